// SPDX-License-Identifier: Apache-2.0
//
// node tests/bench/explore.js [QUORATE_SIM]: measures the time from a click in the explorer until
// Chromium has painted the first frame of the action. One session on five nodes grows to 40
// actions, and the server runs the whole scenario again for each. Fails if any takes over 200 ms.
'use strict';

const fs = require('fs');
const {Explorer} = require('../lib/explorer.js');

const LIMIT_MS = 200;
const ROUND = ['put', 'get', 'power', 'put', 'power', 'isolate', 'del', 'heal'];
const ROUNDS = 5;

// Runs in the page. A task that is queued in an animation frame runs after that frame is painted.
async function timeClick(id) {
    const started = performance.now();

    await document.getElementById(id).onclick();
    await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    return performance.now() - started;
}

// The CPU time of the page's thread and of the server's finished workers, in ms. Unlike the times
// above, it hardly depends on what else the machine is doing.
async function cpuTimes(page) {
    const {metrics} = await page.call('Performance.getMetrics');
    const stat = fs.readFileSync(`/proc/${page.server.pid}/stat`, 'utf8').split(' ');

    return [1000 * metrics.find(({name}) => name === 'ThreadTime').value,
        10 * (Number(stat[15]) + Number(stat[16]))];
}

async function main() {
    const page = new Explorer('chromium'), times = [];

    try {
        await page.start(process.argv[2] || 'build/release/bin/quorate-sim');
        await page.choose('lesson', 'free');
        await page.choose('node', 'n3');
        await page.call('Performance.enable');
        const before = await cpuTimes(page);

        for (let i = 0; i < ROUNDS * ROUND.length; i++) {
            times.push(await page.run(timeClick, ROUND[i % ROUND.length]));
            if (await page.text('error'))
                throw new Error(await page.text('error'));
        }
        const [browser, server] = (await cpuTimes(page)).map(
            (ms, i) => Math.round((ms - before[i]) / times.length));

        console.log(`mean CPU time of an action: page ${browser} ms, server ${server} ms`);
    } finally {
        await page.close();
    }
    console.log(`each action, in ms: ${times.map(Math.round).join(' ')}`);
    times.sort((a, b) => a - b);
    console.log(`${times.length} actions: median ${Math.round(times[times.length >> 1])} ms, ` +
        `slowest ${Math.round(times.at(-1))} ms, limit ${LIMIT_MS} ms`);
    process.exitCode = times.at(-1) > LIMIT_MS ? 1 : 0;
}

main();
