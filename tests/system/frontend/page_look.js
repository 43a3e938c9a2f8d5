// SPDX-License-Identifier: Apache-2.0
//
// node page_look.js CHROMIUM PICTURE.png URL PID...: opens the page of a node in headless Chromium,
// narrow and wide, light and dark, and looks for what a reader would miss, while the processes are
// killed one after another: the last one is the node that serves the page. Exits with 0 when all is
// well.
'use strict';

const {Browser} = require('../../lib/browser.js');

const LONG_MS = 60000;
const faults = [];
let hasLost = false; // a member

// Runs in the page: what is wrong, each a sentence.
function measure() {
    const wrong = [], page = document.documentElement;

    if (page.scrollWidth > page.clientWidth)
        wrong.push(`the page is ${page.scrollWidth} wide`);
    document.querySelectorAll('h1, h2, p, li, td, th, canvas, output').forEach((element) => {
        const {left, right, width} = element.getBoundingClientRect();

        if (width > 1 && (left < 0 || right > page.clientWidth + 0.5))
            wrong.push(`"${element.textContent.slice(0, 40)}" stands out of the page`);
    });
    document.querySelectorAll('#bands button').forEach((button) => {
        if (button.textContent.length < 20 && button.scrollWidth > button.clientWidth)
            wrong.push(`the label "${button.textContent}" is cut`);
    });
    if (document.images.length || document.querySelector('main b:not(.plot b)'))
        wrong.push('a name was taken for markup');
    return wrong;
}

// What must stay as it is while the page goes on.
function places() {
    return JSON.stringify([scrollY, document.activeElement.id, String(getSelection()),
        [...document.querySelectorAll('h2, tr, canvas')].map(
            (one) => one.getBoundingClientRect().top)]);
}

async function until(browser, what, code) {
    for (const end = Date.now() + LONG_MS; Date.now() < end;) {
        if (await browser.evaluate(code))
            return;
        await new Promise((resolve) => setTimeout(resolve, 100));
    }
    throw new Error(`${what}: waited in vain; the page says ` +
        await browser.evaluate('document.body.innerText'));
}

async function answers(browser, count) {
    await browser.evaluate('globalThis.seen = answeredAt');
    for (let i = 0; i < count; i++) {
        await until(browser, 'another answer', 'answeredAt > seen');
        await browser.evaluate('globalThis.seen = answeredAt');
    }
}

async function lookAt(browser, what) {
    const grounds = new Set();

    for (const colors of ['dark', 'light']) {
        await browser.setColors(colors);
        grounds.add(await browser.evaluate('getComputedStyle(document.body).backgroundColor'));
        for (const width of [390, 1280]) {
            await browser.setWidth(width);
            await browser.evaluate('show()');
            for (const text of await browser.evaluate(`(${measure})()`))
                faults.push(`${what}, ${width}, ${colors}: ${text}`);
        }
    }
    if (grounds.size !== 2)
        faults.push('light and dark are the same');
}

async function checkSteady(browser) {
    await browser.setWidth(390);
    await browser.evaluate('$("shard").focus(); scrollTo(0, 300);' +
        'getSelection().selectAllChildren($("members-title"))');
    await answers(browser, 1);
    const before = await browser.evaluate(`(${places})()`);

    await answers(browser, 2);
    if (await browser.evaluate(`(${places})()`) !== before)
        faults.push('the page moves while it goes on');
    await browser.evaluate('scrollTo(0, 0)');
}

async function write(url, count) {
    for (let i = 0; i < count; i++)
        await (await fetch(`${url}kv/b/key-${i}`, {method: 'PUT', body: 'value'})).text();
}

// The page counts 40 writes, and nothing for its own polling of the tables.
async function checkFigures(browser, url) {
    const total = '[...loads.values()].reduce((sum, {requests}) => sum + requests, 0)';

    await answers(browser, 2);
    const before = await browser.evaluate(total);

    await browser.evaluate('tablesAt = refusedAt = 0; showTables(); showRefused()');
    await write(url, 40);
    await until(browser, 'the load', '$("busiest-clients").innerText.includes("http")');
    await until(browser, 'the latency', '$("put").textContent.endsWith("s")');
    await until(browser, 'the requests', `${total} === ${before + 40}`);
    await until(browser, 'an idle cluster', '$("rate").textContent === "0"');
    await until(browser, 'the keys, with the table', `[...rows.values()].map(({cells}) =>
        cells[4].textContent + ' ' + cells[5].textContent).join() === '16 41,16 41,16 41'`);
}

// A page that has just been opened already has samples from before.
async function checkHistory(browser, url) {
    await until(browser, 'a history', 'earlierSamples(0).then((earlier) => earlier.length > 1)');
    await browser.go(url);
    await until(browser, 'the history', 'samples.some((one) => one.at < performance.timeOrigin)');
}

// As many members and shards as a large cluster has, with names that want to be something else.
async function checkLarge(browser) {
    await browser.evaluate(`fetch = async () => {
        const answer = await (await asked('cluster.json')).json();
        const first = answer.members.find((one) => one.reachable);
        const name = (i) => i % 2 ? 'W'.repeat(60) + i : '<script>throw 1</script>' + i;

        answer.members = Array.from({length: 24}, (_, i) =>
            ({...first, id: String(i), name: name(i), zone: '<b>' + i % 3, reachable: i > 1}));
        answer.shards = 4096;
        answer.owners = Array.from({length: 4096}, (_, i) =>
            [i % 24, (i * 7 + 1) % 24, (i * 5 + 2) % 24]);
        answer.short = [0, 1];
        answer.short_shards = 2;
        answer.digest = 'large';
        return new Response(JSON.stringify(answer));
    }; 0`.replace('fetch = ', 'globalThis.asked = fetch; fetch = '));
    await until(browser, 'a large cluster', 'cluster.shards === 4096');
    await lookAt(browser, '4096 shards');
    await browser.evaluate('fetch = asked; table = {owners: [], heirs: []}; 0');
    await until(browser, 'the real one', 'cluster.shards === 16');
}

// Headless Chromium shows every tab. Returns the title directly after the change.
function setHidden(browser, hidden) {
    return browser.evaluate(`
        Object.defineProperty(document, 'hidden', {value: ${hidden}, configurable: true});
        document.dispatchEvent(new Event('visibilitychange'));
        document.title`);
}

// The serving node hangs while the tab is hidden or frozen.
async function checkReturn(browser, server) {
    const frozen = await browser.evaluate(
        'document.dispatchEvent(new Event("freeze")); document.title');

    await until(browser, 'a thaw', '!isOld');
    await setHidden(browser, true);
    process.kill(server, 'SIGSTOP');
    await until(browser, 'an old answer', 'Date.now() - answeredAt > 2500');
    for (const title of [frozen, await setHidden(browser, false)]) {
        if (!/^Waiting|cannot be reached/.test(title))
            faults.push(`an old verdict passes for the present one: ${title}`);
    }
}

async function main() {
    const [program, picture, url, ...pids] = process.argv.slice(2);
    const server = pids.pop();
    const browser = new Browser(program);

    await browser.open();
    await browser.call('Runtime.enable');
    await browser.call('Log.enable');
    const listener = ({method, params}) => {
        if (method === 'Runtime.exceptionThrown')
            faults.push(`thrown: ${params.exceptionDetails.exception?.description}`);
        // Without a quorum the tables cannot be read: browsers note that by themselves.
        if (method === 'Log.entryAdded' && !(hasLost && params.entry.url === `${url}?page`))
            faults.push(`on the console: ${params.entry.text}`);
        if (method === 'Network.requestWillBeSent' && !params.request.url.startsWith('data:') &&
            !params.request.url.startsWith(url))
            faults.push(`asked for ${params.request.url}`);
    };
    browser.listeners.push(listener);
    await browser.go(url);
    await until(browser, 'all is well', '$("title").textContent === "Healthy"');
    await until(browser, 'a name', '$("members").innerText.includes("<img src=x>")');
    await until(browser, 'tables', '$("tables").innerText.includes("links")');
    if (!await browser.evaluate('$("tables").innerText.replace(/[\u2068\u2069]/g, "")' +
        '.includes("links (code), indexes: byOwner (owner)")'))
        faults.push('the keys of a table are not shown');
    await until(browser, 'refusals', '$("refused").innerText.includes("lpush: 1 time")');
    await checkFigures(browser, url);
    await lookAt(browser, 'all is well');
    await checkSteady(browser);
    await checkHistory(browser, url);
    await checkLarge(browser);
    hasLost = true;
    process.kill(pids.shift(), 'SIGKILL');
    await until(browser, 'one is away', '$("title").textContent.includes("is unreachable")');
    await write(url, 30);
    await until(browser, 'the backlog', '$("owed").textContent === "30"');
    await lookAt(browser, 'one is away');
    await setHidden(browser, true);
    process.kill(pids.shift(), 'SIGKILL');
    await until(browser, 'no quorum in a hidden tab', 'document.title.includes("16 of 16 shards")');
    await setHidden(browser, false);
    await lookAt(browser, 'no quorum');
    await browser.takePicture(picture);
    browser.listeners.splice(browser.listeners.indexOf(listener), 1); // it may complain now
    await checkReturn(browser, server);
    process.kill(server, 'SIGKILL');
    await until(browser, 'no answer', '$("title").textContent.endsWith("cannot be reached")');
    await browser.close();
    faults.slice(0, 40).forEach((text) => console.log(text));
    process.exit(faults.length ? 1 : 0);
}

main().catch((error) => {
    faults.forEach((text) => console.log(text));
    console.log(error.message);
    process.exit(1);
});
