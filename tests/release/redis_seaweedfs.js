// SPDX-License-Identifier: Apache-2.0
// Uses a SeaweedFS filer, and kills a process half way: redis_seaweedfs.js URL PID
'use strict';

const assert = require('assert');
const http = require('http');
const consumers = require('stream/consumers');
const { setTimeout: sleep } = require('timers/promises');

const CLIENTS = 6;
const FILES = 60; // of each client
const [url, victim] = process.argv.slice(2);
const files = new Map(); // the contents that must exist, by path
const removed = [];
let uploads = 0;
let retries = 0;

// A request that is in flight when the node dies can fail, so the clients repeat it.
async function retry(step) {
    for (let attempt = 1; ; attempt++) {
        try {
            return await step(attempt);
        } catch (error) {
            if (attempt === 200) throw error;
            retries += 1;
            await sleep(500);
        }
    }
}

// Each request has its own connection. On one that it has timed out, the filer lists no entries.
async function send(method, path, body) {
    const options = { method, agent: false, headers: { Accept: 'application/json' } };
    const response = await new Promise((resolve, reject) => {
        http.request(url + path, options, resolve).on('error', reject).end(body);
    });
    return { status: response.statusCode, text: await consumers.text(response) };
}

async function call(method, path, body) {
    const { status, text } = await send(method, path, body);
    assert(status < 300, `${method} ${path}: ${status} ${text}`);
    return text;
}

async function isAbsent(path) {
    return (await send('HEAD', path)).status === 404;
}

// The filer creates a file with SET and then lists it with ZADD. If a fault separates the two, its
// retry finds the file and omits the ZADD. So a retry first deletes the file, but keeps the chunks,
// which the source of a rename shares.
async function create(attempt, path, request) {
    if (attempt > 1) await call('DELETE', `${path}?skipChunkDeletion=true`);
    return call(...request);
}

async function checkListing(folder) {
    const listed = [];
    for (let last = ''; ;) {
        const query = `${folder}?limit=7&lastFileName=${last}`;
        const page = JSON.parse(await retry(() => call('GET', query)));
        if (!page.Entries?.length) break;
        listed.push(...page.Entries.map((entry) => entry.FullPath));
        last = page.LastFileName;
    }
    const expected = [...files.keys()].filter((path) => path.startsWith(folder));
    assert.deepStrictEqual(listed, expected.sort());
}

// Of three files, one stays, one is renamed and one is deleted.
async function useFile(client, number) {
    const path = `/old${client}/f${number}`;
    const target = `/new${client}/f${number}`;
    const content = path.repeat(100 + number);
    await retry((attempt) => create(attempt, path, ['PUT', path, content]));
    if (++uploads === CLIENTS * FILES / 2) process.kill(Number(victim), 'SIGKILL');
    if (number % 3 === 0) {
        files.set(path, content);
        return;
    }
    if (number % 3 === 1) {
        await retry(async (attempt) => (attempt > 1 && await isAbsent(path)) ||
            create(attempt, target, ['POST', `${target}?mv.from=${path}`]));
        files.set(target, content);
    } else {
        await retry(() => call('DELETE', path));
    }
    removed.push(path);
}

async function work(client) {
    for (let number = 0; number < FILES; number++) {
        await useFile(client, number);
        if (number % 10 !== 9) continue;
        await checkListing(`/old${client}/`);
        await checkListing(`/new${client}/`);
    }
}

async function main() {
    await retry(() => call('PUT', '/ready', 'yes'));
    retries = 0;
    await Promise.all(Array.from({ length: CLIENTS }, (_, client) => work(client)));
    for (const [path, content] of files) assert.strictEqual(await call('GET', path), content);
    for (const path of removed) assert(await isAbsent(path), `${path} still exists`);
    console.log(`note: ${uploads} uploads, ${files.size} files kept, ${retries} retries`);
}

main().then(() => process.exit(0), (error) => {
    console.error(error);
    process.exit(1);
});
