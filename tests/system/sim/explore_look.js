// SPDX-License-Identifier: Apache-2.0
//
// node explore_look.js QUORATE_SIM FOLDER: uses the explorer as a reader would, and compares what
// it shows with the output of `story` and `placement`. With PICTURES=1, it saves screenshots of
// every view in FOLDER; README.png is the picture in the README.
'use strict';

const assert = require('assert');
const {execFileSync} = require('child_process');
const fs = require('fs');
const http = require('http');
const path = require('path');
const {Explorer} = require('../../lib/explorer.js');

const [simulator, folder] = process.argv.slice(2);
const page = new Explorer('chromium');

// What each lesson's text claims, as patterns for its replies and sentences, in order.
const CLAIMS = [
    [/n1 .* sends the write .* to n2 and n3/, /2 acknowledged/, /n5 .* the forwarded request/,
        /gets: n1a:1=book/, /gets: ok/, /gets: UNAVAILABLE/],
    [/gets: ok, n1a:2/, /gets: n1a:1=10/, /n3 .* stores price = 12/, /gets: n1a:2=12/],
    [/fallback copy .* to n4 and n5/, /as siblings/, /gets: n1a:2=book,pen n3a:1=book,ink/,
        /stores cart = book,pen,ink/],
    [/n4 .* becomes a fallback node/, /3 acknowledged/, /n3 receives the missing .* from n4/,
        /n4 .*erases cart/],
    [/n3 receives the missing writes \(2 keys\).* erases coupon/, /gets: not found/],
    [/Paxos/, /splits its shards, of which there are now 4/, /n5 .*becomes a pending replica/,
        /n5 .*becomes an owner/, /gets: \S+=book/],
    [/indirect probe \(probe n[12]\)/, /marks n4 as suspect/, /n4 .*refutes/, /marks n3 as suspect/,
        /marks n3 as dead/],
];

function story(text) {
    return execFileSync(simulator, ['story', '-'], {input: text, encoding: 'utf8'});
}

// The rows of `show KEY`, one for each node that is running, in the page's terms.
function replicasOf(output) {
    return output.split('\n').flatMap((line) => {
        const [, nodes, role, clock, versions] =
            /^([n\d ]+?)(?: \((.*)\))? {2}(\{.*?\}) \| (.*) \| /.exec(line) || [];

        return nodes?.split(' ').map((node) =>
            [node, {guest: 'fallback', heir: 'pending'}[role] || 'owner', versions, clock]) || [];
    }).sort();
}

function readPage() {
    const all = (selector, within = document) => [...within.querySelectorAll(selector)];

    return {
        log: all('#log button:not(.future)').map((button) =>
            [button.firstChild.textContent, button.lastChild.textContent]),
        key: all('#keys [aria-pressed=true]')[0]?.textContent,
        replicas: all('#replicas li:not(.down)').map((row) => [
            row.children[0].textContent, row.children[2].textContent,
            all('.version', row).map((chip) => chip.textContent.replace(' ', '=')).join(' ') || '-',
            all('small code', row)[0].textContent]),
        members: all('.card:not(.client)').map((card) => card.id.replace('card-', 'n') +
            (card.matches('.down') ? ' is down' : ' sees') + all('.member', card).map(
            (member) => ` n${member.textContent}=${member.classList[1]}`).join('')),
    };
}

// Runs the commands that the page lists through `story`, and compares replies and final state.
async function compareWithStory() {
    const shown = await page.run(readPage), isGossip = shown.log[0][0].startsWith('gossip');
    const commands = [...shown.log.map(([command]) => command),
        isGossip ? 'show members' : `show key=${shown.key}`];
    const outputs = story(commands.join('\n')).trim().split('\n\n').map(
        (block) => block.split('----\n')[1]);

    assert.strictEqual(await page.text('error'), '');
    shown.log.forEach(([command, reply], i) => {
        if (/^(put|get|del|plan) /.test(command) && !command.endsWith(' async'))
            assert.strictEqual(reply, outputs[i].split('\n')[0], command);
    });
    if (isGossip)
        assert.deepStrictEqual(shown.members, outputs.at(-1).split('\n'));
    else
        assert.deepStrictEqual(shown.replicas, replicasOf(outputs.at(-1)), commands.join('\n'));
    return shown;
}

// Moves the slider over the whole run, and returns the text of these elements at each position.
function scrub(...ids) {
    return page.run((names) => {
        const slider = document.getElementById('position');

        return Array.from({length: Number(slider.max) + 1}, (_, position) => {
            slider.value = position;
            slider.dispatchEvent(new Event('input'));
            return names.map((id) => document.getElementById(id)[
                id === 'stage' ? 'innerHTML' : 'textContent']).join('\n');
        });
    }, ids);
}

function findOverflow() {
    const boxes = [document.documentElement, ...document.querySelectorAll('.column, #narration')];
    const cards = [...document.querySelectorAll('.card')].map((one) => one.getBoundingClientRect());

    return [...boxes.filter((box) => box.scrollHeight > box.clientHeight + 1 ||
        box.scrollWidth > box.clientWidth + 1).map((box) => `${box.id || 'the page'} scrolls`),
    ...cards.filter((a, i) => cards.slice(0, i).some((b) => a.left < b.right && b.left < a.right &&
        a.top < b.bottom && b.top < a.bottom)).map(() => 'cards overlap')];
}

async function look(name) {
    const sizes = [[1920, 970, 'dark'], [1366, 660, 'light']];

    for (const [width, height, colors] of sizes.slice(process.env.PICTURES ? 0 : 1)) {
        await page.setSize(width, height);
        for (const problem of await page.run(findOverflow))
            page.problems.push(`${name}, ${width} wide: ${problem}`);
        if (!process.env.PICTURES)
            continue;
        await page.setColors(colors);
        await page.takePicture(path.join(folder, `${name}-${width}.png`));
    }
}

async function lessonsMatchStory() {
    assert.strictEqual((await page.texts('#lesson option')).length, CLAIMS.length + 1);
    for (const [i, claims] of CLAIMS.entries()) {
        assert.match(await page.text('model'), i === 6 ? /real gossip code/ : /is a model/);
        while (await page.text('next') === 'Run this step') {
            await page.click('next');
            await compareWithStory();
        }
        await look(`lesson-${i + 1}`);
        const sentences = await page.evaluate('state.run.frames.map((frame) => ' +
            'frame.weight === "routine" ? "-" : describe(frame, state.run)[0])');

        assert.deepStrictEqual(sentences.filter((text) => /undefined|null|NaN|^$/.test(text)), []);
        claims.reduce((from, claim) => {
            const found = sentences.findIndex((text, at) => at >= from && claim.test(text));

            assert.ok(found >= 0, `lesson ${i + 1} does not show ${claim}`);
            return found;
        }, 0);
        if (i === 2 && process.env.PICTURES) {
            await page.choose('position', sentences.findIndex((text) => /as siblings/.test(text)));
            await page.choose('speed', 1);
            await page.takePicture(path.join(folder, 'README.png'));
            await page.choose('speed', 'Infinity');
            await page.choose('position', sentences.length);
        }
        await page.click('next');
    }
}

async function press(key, code) {
    const text = key === 'Enter' ? '\r' : key.length === 1 ? key : undefined;

    for (const type of ['keyDown', 'keyUp'])
        await page.call('Input.dispatchKeyEvent', {type, key, text, windowsVirtualKeyCode: code});
    await page.idle();
}

// Presses Tab until this control has the focus.
async function tabTo(id) {
    for (let i = 0; await page.evaluate('document.activeElement.id') !== id; i++) {
        assert.ok(i < 60, `Tab does not reach ${id}`);
        await press('Tab', 9);
    }
}

// At normal speeds, playback passes through the frames and moves the messages in between.
async function playbackIsAnimated() {
    await page.choose('lesson', 0);
    await page.choose('speed', 0.5);
    await page.click('play');
    await page.run(() => new Promise((resolve) => {
        const places = new Set();

        new MutationObserver(() => {
            places.add(document.querySelector('#messages text')?.getAttribute('x'));
            if (places.size > 3)
                resolve();
        }).observe(document.getElementById('messages'), {childList: true});
    }));
    assert.strictEqual(await page.text('play'), 'Pause');
    await page.click('play');
    assert.strictEqual(await page.text('play'), 'Play');
    await page.choose('speed', 'Infinity');
}

async function keyboardSuffices() {
    await page.choose('lesson', 0);
    await press('n', 78);
    assert.strictEqual(await page.text('progress'), '2 of 4');
    await tabTo('value');
    await page.call('Input.insertText', {text: 'pen'});
    await press('Enter', 13);
    assert.match(await page.text('prose'), /left the lesson/);
    await tabTo('get');
    await press('Enter', 13);
    assert.match((await compareWithStory()).log.at(-1)[1], /^n1a:2=pen \(/);
    await press('ArrowLeft', 37);
    assert.match(await page.text('sentence'), /sends the reply to the client/);
    assert.deepStrictEqual(await page.texts('#messages text'), ['reply']);
    await press('ArrowRight', 39);
    assert.match(await page.text('sentence'), /The client gets: n1a:2=pen/);
}

// The coordinator is killed while its write is on the way to the other replicas.
async function actionsInterruptRequests() {
    await page.choose('lesson', 0);
    await page.click('step');
    await page.click('step');
    assert.deepStrictEqual(await page.texts('#messages text'), ['write', 'write']);
    await page.choose('node', 'n1');
    await page.click('power');
    const {log, members} = await compareWithStory();

    assert.match(log[1][1], /outcome unknown/);
    assert.match(members[1], /^n2 sees n1=dead n2=alive/);
}

const MARKUP = '</script><img/src=x/onerror=alert(1)>';

async function freePlayMatchesStory() {
    const steps = [
        ['put', {key: MARKUP, value: '<b>é</b>', w: '3'}, /^put .* w=3 /],
        ['put', {value: 'two', context: false, via: 'n2', w: '1'}, /w=1 save=c1$/],
        ['get', {r: '3'}, /=<b>é<\/b>.*3 answered/],
        ['del', {context: true}, /^del .* token=c1/],
        ['put', {}, /^put /], ['pause', {node: 'n2'}, /^pause n2/], ['get', {}, / async/],
        ['pause', {}, /^resume n2/], ['link', {other: 'n3'}, /^cut n2 \| n3/],
        ['link', {}, /^mend n2 \| n3/], ['isolate', {}, /^isolate n2/], ['heal', {}, /^heal/],
        ['power', {}, /^stop n2/], ['power', {}, /^start n2/], ['add', {}, /^plan .* join n6 ok/],
        ['add', {}, /^plan .* join n7 ok/], ['double', {}, /^plan .* double ok/],
    ];

    await page.choose('lesson', 'free');
    for (const [button, fields, expected] of steps) {
        const before = (await page.texts('#log li')).length;

        for (const [id, value] of Object.entries(fields))
            await page.choose(id, value);
        await page.click(button);
        const added = (await compareWithStory()).log.slice(before);

        assert.ok(added.some(([command, reply]) =>
            expected.test(command) || expected.test(`${command} ${reply}`)), `${added}`);
    }
    await look('free');
    await page.choose('value', 'two words');
    await page.click('put');
    assert.match(await page.text('error'), /must be one word/);
    assert.deepStrictEqual(await page.texts('#keys button'), [MARKUP]);
    assert.strictEqual(await page.evaluate('document.images.length'), 0);
}

async function save(button, name) {
    const file = path.join(folder, name);

    await page.click(button);
    while (!fs.existsSync(file) || !fs.statSync(file).size)
        await new Promise((resolve) => setTimeout(resolve, 20));
    return file;
}

async function savedRunsReplay() {
    const parts = ['stage', 'narration', 'replicas', 'time'];

    await page.call('Page.setDownloadBehavior', {behavior: 'allow', downloadPath: folder});
    await page.choose('lesson', 1);
    await page.choose('position', 1000);
    await page.choose('value', MARKUP);
    await page.click('put');
    const original = await scrub(...parts);
    const scenario = await save('save-scenario', 'quorate-run.txt');
    const html = await save('save-page', 'quorate-run.html');
    const {result} = await page.call('Runtime.evaluate',
        {expression: 'document.getElementById("file")'});

    assert.strictEqual(story(fs.readFileSync(scenario)), fs.readFileSync(scenario, 'utf8'));
    await page.call('DOM.setFileInputFiles', {files: [scenario], objectId: result.objectId});
    while ((await page.texts('#lesson option')).at(-1) !== 'quorate-run.txt')
        await page.idle();
    assert.deepStrictEqual(await scrub(...parts), original);

    assert.deepStrictEqual(page.requests.filter((url) => !url.includes(page.url.slice(0, -1)) &&
        !url.startsWith('data:')), []);
    page.requests.length = 0;
    await page.load(`file://${html}`);
    assert.deepStrictEqual(await scrub(...parts), original);
    assert.deepStrictEqual(page.requests.filter((url) => !/^(data|file):/.test(url)), []);
    await look('replay');
    await page.load(page.url);
}

async function compareWithPlacement(options) {
    const args = `placement balance movement --event add --keys 100k --repetitions 1 ${options}`;
    const [header, ...rows] = execFileSync(simulator, [...args.split(' '), '--format', 'csv',
        '--scheme', 'static,ring,static-balanced'], {encoding: 'utf8'}).split(/\r?\n/).map(
        (line) => line.split(','));
    const means = (wanted) => rows.filter((row) => Object.entries(wanted).every(
        ([name, value]) => row[header.indexOf(name)] === value)).map(
        (row) => Number(row[header.indexOf('mean')]));

    for (const scheme of ['static', 'ring', 'static-balanced']) {
        const load = {scheme, question: 'balance', subject: 'load', copies: 'all'};
        const [moved] = means({scheme, subject: 'keys', copies: 'all', metric: 'moved'});
        const bars = await page.run((id) => [...document.querySelectorAll(`#${id} .loads i`)].map(
            (bar) => parseFloat(bar.title).toFixed(2)), `scheme-${scheme}`);

        assert.deepStrictEqual(await page.texts(`#scheme-${scheme} h3 b`),
            [`${means({...load, metric: 'peak/average'})[0].toFixed(2)}×`,
                `${(100 * moved).toFixed(1)}%`]);
        assert.deepStrictEqual(bars, means({...load, metric: 'share'}).map((x) => x.toFixed(2)));
    }
}

async function placementMatches() {
    await page.click('show-placement');
    await compareWithPlacement('--theta 0.99');
    await look('placement');
    await tabTo('slider-nodes');
    await press('ArrowRight', 39);
    for (const [name, position] of [['shards', 5], ['vnodes', 2], ['replicas', 1], ['theta', 9]])
        await page.choose(`slider-${name}`, position);
    await compareWithPlacement('--nodes 11 --shards 32 --vnodes 4 --replicas 2 --theta 1.2');
}

function post(body) {
    return new Promise((resolve, reject) => {
        http.request(`${page.url}run`, {method: 'POST'}, (response) => response.once('data',
            (text) => resolve(`${response.statusCode} ${text}`))).on('error', reject).end(body);
    });
}

async function serverLimitsRuns() {
    assert.match(await post('#'.repeat(1 << 20)), /^413 .* 64 KiB/);
    assert.match(await post('cluster\nload count=9999'), /^400 .* 4 MiB/);
    assert.match(await post('cluster'), /^200 /);
}

async function main() {
    try {
        await page.start(simulator);
        for (const test of [lessonsMatchStory, playbackIsAnimated, keyboardSuffices,
            actionsInterruptRequests, freePlayMatchesStory, savedRunsReplay, placementMatches,
            serverLimitsRuns]) {
            await test().catch((error) => {
                page.problems.push(error);
                return page.takePicture(path.join(folder, `${test.name}.png`));
            });
            if (page.problems.length)
                process.exitCode = 1;
            console.log(test.name, page.problems.length ? page.problems.splice(0) : 'ok');
        }
    } finally {
        await page.close();
    }
}

main();
