// SPDX-License-Identifier: Apache-2.0
//
// node explore_look.js QUORATE_SIM FOLDER: uses the explorer as a reader would, and compares what
// it shows with the output of `story` and `placement`. With PICTURES=1, it saves screenshots of
// every view in FOLDER; the README has sharding-3-1366.png. ONLY=PATTERN selects tests.
'use strict';

const assert = require('assert');
const {execFileSync} = require('child_process');
const fs = require('fs');
const http = require('http');
const path = require('path');
const {figureTests} = require('./explore_figures.js');
const {placementTests} = require('./explore_placement.js');
const {Explorer} = require('../../lib/explorer.js');

const [simulator, folder] = process.argv.slice(2);
const page = new Explorer('chromium');

// What each lesson's text claims, as patterns for its replies and sentences, in order.
const CLAIMS = {
    'quorum-write': [/n1 .* sends the write .* to n2 and n3/, /written to 2 replicas as n1a:1/,
        /n5 .* the forwarded request/, /gets: “book”/, /gets: written .* replaces “book”/,
        /gets: UNAVAILABLE.* counts only owners/],
    'stale-read': [/as n1a:2/, /Bob gets: “10”.* missed “12” .* 1 \+ 2 is not more than N = 3/,
        /n3 .* stores price = “12”/, /Bob gets: “12”/],
    'siblings': [/fallback copy .* to n4 and n5/, /Bob gets: .* concurrent with “book,pen”/,
        /as siblings/, /gets: “book,pen” and “book,ink”/, /replaces “book,pen” .* and “book,ink”/],
    'conflicts': [/use last-write-wins/, /Alice gets: “book,ink”, from/, /keep siblings/,
        /Alice gets: “pen” and “book,ink”/, /Bob gets: “book,pen,ink”/],
    'hinted-handoff': [/n4 .* becomes a fallback node/, /to 3 replicas/,
        /n4 .*sends a shard clock to .*n3/, /n3 receives the missing .* from n4/,
        /n4 .*erases cart/],
    'sloppy-quorum': [/n3 .* sends .* to n[45]/, /Bob gets: “10”, from 2 .* counts fallback nodes/,
        /Bob gets: UNAVAILABLE/, /Bob gets: “12”/],
    'anti-entropy': [/sends a shard clock to .*n3/,
        /n3 receives the missing writes \(2 keys\).* erases coupon/, /gets: not found/],
    'doubling': [/Paxos/, /splits its shards, of which there are now 4/,
        /n5 .*becomes a pending replica/, /n5 .*becomes an owner/, /gets: “book”/],
    'gossip': [/indirect probe \(probe n[12]\)/, /marks n4 as suspect/, /n4 .*refutes/,
        /marks n3 as suspect/, /marks n3 as dead/],
};

function story(text) {
    return execFileSync(simulator, ['story', '-'], {input: text, encoding: 'utf8'});
}

// The rows of `show KEY`, one for each node that is running, in the page's terms.
function replicasOf(output) {
    return output.split('\n').flatMap((line) => {
        const [, nodes, role, clock, versions] =
            /^([n\d ]+?)(?: \((.*)\))? {2}(\{.*?\}) \| (.*) \| /.exec(line) || [];

        return nodes?.split(' ').map((node) =>
            [node, {guest: 'fallback', heir: 'pending'}[role] || 'owner',
                versions.replace(/\\(.)/g, '$1'), clock]) || [];
    }).sort();
}

function readPage() {
    const all = (selector, within = document) => [...within.querySelectorAll(selector)];

    return {
        log: all('#log button:not(.future)').map((button) =>
            [button.title, button.lastChild.title ?? '']),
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
        isGossip ? 'show members' : `show key=${encodeURIComponent(shown.key)} encoded`];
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

async function conflictsChartMatchesCommand() {
    await page.click('next');
    await page.evaluate('$("chart").firstChild.decode()');
    await page.look('conflicts-chart');
    const [command] = await page.texts('#drawing code');
    const source = await page.evaluate('$("chart").firstChild.src');

    execFileSync(simulator, [...command.split(' ').slice(1), '--charts', folder]);
    assert.strictEqual(decodeURIComponent(source.split(',')[1]),
        fs.readFileSync(path.join(folder, 'conflicts-outcomes.svg'), 'utf8'));
}

async function lessonsMatchStory() {
    await page.choose('lesson', 'quorum-write');
    for (const [name, claims] of Object.entries(CLAIMS)) {
        assert.ok((await page.evaluate('location.hash')).startsWith(`#lesson=${name}`));
        assert.match(await page.text('model'), name === 'gossip' ? /real gossip code/ : /a model/);
        while (await page.text('next') === 'Run this step') {
            await page.click('next');
            await compareWithStory();
            if (process.env.PICTURES && name === 'conflicts')
                await page.look(`${name}-${parseInt(await page.text('progress')) || 'end'}`);
        }
        await page.look(name);
        const sentences = await page.evaluate('state.run.frames.filter(isStop).map(' +
            '(frame) => describe(frame, state.run).join(" "))');
        const count = (pattern) => sentences.filter((text) => pattern.test(text)).length;

        assert.deepStrictEqual(sentences.filter((text) => /undefined|null|NaN|^ /.test(text)), []);
        assert.strictEqual(count(/gets: .*read missed/), Number(/stale|sloppy/.test(name)));
        assert.strictEqual(count(/Paxos/),
            await page.evaluate('newestEpoch(state.frame.nodes)') - 1);
        claims.reduce((from, claim) => {
            const found = sentences.findIndex((text, at) => at >= from && claim.test(text));

            assert.ok(found >= 0, `${name} does not show ${claim}:\n${sentences.join('\n')}`);
            return found;
        }, 0);
        if (name === 'conflicts')
            await conflictsChartMatchesCommand();
        await page.click('next');
    }
    assert.strictEqual(await page.evaluate('address.lesson'), 'storage');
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
    await page.choose('lesson', 'quorum-write');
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
    await page.choose('lesson', 'quorum-write');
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
    assert.match(await page.text('sentence'), /sends the reply to Alice/);
    assert.deepStrictEqual(await page.texts('#messages text'), ['reply']);
    await press('ArrowRight', 39);
    assert.match(await page.text('sentence'), /Alice gets: “pen”/);
}

// The coordinator is killed while its write is on the way to the other replicas.
async function actionsInterruptRequests() {
    await page.choose('lesson', 'quorum-write');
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
        ['put', {value: 'two', context: false, via: 'n2', w: '1'}, /w=1 save=alice1$/],
        ['get', {r: '3'}, /=<b>é<\/b>.*3 answered/],
        ['del', {context: true}, /^del .* token=alice1/],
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
    await page.look('free');
    assert.deepStrictEqual(await page.texts('#keys button'), [MARKUP]);
    assert.strictEqual(await page.evaluate('document.images.length'), 0);
}

async function perform(button, fields = {}) {
    for (const [id, value] of Object.entries(fields))
        await page.choose(id, value);
    await page.click(button);
    return page.text('narration');
}

async function twoClientsMakeSiblings() {
    await page.load(`${page.url}#lesson=free`);
    await perform('put', {value: 'book'});
    await page.click('as-bob');
    await page.click('get');
    await page.click('partition');
    assert.strictEqual((await page.texts('#cuts .wall')).length, 2);
    assert.match(await perform('put', {value: 'ink', via: 'n5', w: 1}),
        /replaces “book” .* Bob had seen/);
    await page.click('card-Alice');
    assert.match(await perform('put', {value: 'pen', via: 'n2'}), /concurrent with “ink”/);
    assert.strictEqual(new Set(await page.texts('.client code')).size, 2);
    await page.look('partition');
    await page.click('heal');
    assert.match(await perform('get', {r: 3}), /“pen” and “ink”.*siblings/s);
    assert.match(await perform('del'), /replaces “ink” .* and “pen”/);
    assert.match(await perform('get'), /not found.*The reply carries/s);
    await compareWithStory();
}

async function freePlayRunsGossip() {
    await page.choose('lesson', 'free');
    await perform('partition', {'setup-gossip': true, settle: false});
    assert.deepStrictEqual((await compareWithStory()).log.map(([command]) => command),
        ['gossip nodes=7 founders=5', 'cut n1 n2 | n3 n4 n5']);
    await page.look('free-gossip');
    await page.choose('setup-gossip', false);
}

async function textStaysAsTyped() {
    await page.choose('lesson', 'free');
    for (const value of ['a;b', '{"a": "\\1"}', ' 100%  n1a:9=x strict ', '']) {
        await perform('put', {key: 'my cart', value});
        assert.ok((await perform('get')).includes(`gets: “${value}”, from`), value);
        await compareWithStory();
    }
    for (let key = 2; key <= 9; key++)
        await perform('get', {key});
    assert.match(await page.text('error'), /^The explorer shows at most 8 keys/);
}

async function messagesOpen() {
    await page.choose('lesson', 'quorum-write');
    await page.click('step');
    await page.click('step');
    const {x, y} = await page.evaluate(
        'document.querySelector("#messages text").getBoundingClientRect().toJSON()');

    for (const type of ['mousePressed', 'mouseReleased'])
        await page.call('Input.dispatchMouseEvent', {type, x: x + 5, y: y + 5, button: 'left'});
    assert.deepStrictEqual((await page.texts('#inspector[open] :is(h2, dd)')).slice(0, 4),
        ['n1 → n2: the write', 'cart', '“book” (n1a:1)', '{n1a:1}']);
    await page.click('inspector-close');
    await press('i', 73);
    assert.strictEqual((await page.texts('#inspector[open] h2'))[0], 'Alice → n1: the request');
    await page.look('inspector');
    await page.click('inspector-close');
}

async function runsSurviveNavigation() {
    const seen = () => page.texts('#prose, #log, #time, #replicas');

    await page.load(`${page.url}#lesson=siblings`);
    await page.click('next');
    const inLesson = await seen();

    await perform('put', {value: 'a & b'});
    const afterPut = await seen();

    assert.notDeepStrictEqual(afterPut, inLesson);
    await page.reload();
    assert.deepStrictEqual(await seen(), afterPut);
    await page.click('show-placement');
    await page.click('show-cluster');
    assert.deepStrictEqual(await seen(), afterPut);
    assert.strictEqual(await page.text('next'), 'Back to the lesson');
    await page.click('next');
    assert.deepStrictEqual(await seen(), inLesson);
    await page.click('restart');
    for (const expected of [inLesson, afterPut]) {
        await page.back();
        assert.deepStrictEqual(await seen(), expected);
    }
    await page.load(`${page.url}#lesson=absent`);
    assert.match(await page.text('error'), /no lesson "absent"/);
}

async function requestsKeepTheirFields() {
    await page.load(`${page.url}#lesson=free`);
    await page.click('as-bob');
    for (const [key, value] of [['a', 1], ['b', 1], ['b', 'oops']])
        await perform('put', {key, value});
    await page.back();
    await page.reload();
    await perform('put', {value: 2});
    assert.match(await page.evaluate('state.scenario'), /key=b value=2 .*save=bob2\n$/);
    const {result} = await page.call('Runtime.evaluate', {expression: '$("file")'});
    const run = await page.evaluate('address.run');

    fs.writeFileSync(path.join(folder, 'empty.txt'), '');
    await page.call('DOM.setFileInputFiles',
        {files: [path.join(folder, 'empty.txt')], objectId: result.objectId});
    while (!await page.text('error'))
        await page.idle();
    assert.strictEqual(await page.evaluate('address.run'), run);
}

async function faultsGetTheirTime() {
    await page.load(`${page.url}#lesson=free`);
    await page.choose('speed', '0.5');
    await page.click('partition');
    await page.click('put');
    assert.match(await page.evaluate('state.scenario'), /\npass 5s\n.*put /s);
    assert.strictEqual(await page.evaluate('describeWait({words: ["pass", "3563225us"]})'),
        'Time passes: 3.56 s.');
    await page.load(page.url);
}

// Runs in the page. Text in a picture is scaled with the picture.
function findUnreadable() {
    const found = [], walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    const narrowest = (selector) => Math.min(...[...document.querySelectorAll(selector)].map(
        (one) => one.getBoundingClientRect().width || Infinity));

    while (walker.nextNode()) {
        const {parentElement: parent, data} = walker.currentNode;
        const size = parseFloat(getComputedStyle(parent).fontSize) *
            (parent.closest('svg')?.getScreenCTM().a ?? 1);

        if (data.trim() && size > 0 && size < 9.5 && parent.getBoundingClientRect().width)
            found.push(`"${data}" has ${size.toFixed(1)} px`);
    }
    for (const [selector, width] of [['#position', 100], ['.seconds', 250], ['#chart img', 650]]) {
        if (narrowest(selector) < width)
            found.push(`${selector} is ${narrowest(selector)} px wide`);
    }
    return found;
}

async function lessonsFitPhones() {
    await page.setSize(390, 844);
    await page.load(page.url);
    for (let step = 1; await page.evaluate('address.lesson') !== 'free'; step++) {
        const name = `phone-${step}-${await page.evaluate('address.lesson')}`;
        const overflow = await page.overflow();

        assert.deepStrictEqual([...await page.run(findUnreadable),
            ...overflow.filter((text) => !text.includes('fold'))], [], name);
        if (page.pictures)
            await page.takePicture(path.join(folder, `${name}.png`));
        await page.click('next');
    }
    await page.setSize(1366, 660);
}

// Goes through every lesson, and returns what each step shows.
async function tour() {
    const steps = [], seen = () => page.texts('#prose, #error, .column:not([hidden], #guide) ' +
        ':is(#map-schemes, #drawing, #narration, #replicas)');

    while (await page.evaluate('!$("next").hidden && $("next").textContent !== "Free play"')) {
        await page.click('next');
        steps.push(await seen());
    }
    await page.click('show-comparison');
    return [...steps, await page.text('results')];
}

// The lengths are on both sides of each case of the hash function.
async function typedKeys() {
    const text = 'apple, <pear> & 7 plums in a wicker bowl', seen = [];

    for (const key of [...[1, 2, 6, 7, 14, 15, 30, 31].map((size) => text.slice(0, size)),
        'user:9', 'äö€'.repeat(10), '€語'.repeat(20)]) {
        await page.choose('map-key', key);
        assert.strictEqual(await page.text('error'), '');
        seen.push(await page.texts('#map-hash, .route, tr.chosen'));
    }
    return seen;
}

async function exportNeedsNoServer() {
    const site = path.join(folder, 'site');
    const index = execFileSync(simulator, ['explore', '--export', site], {encoding: 'utf8'}).trim();
    const host = http.createServer((request, response) => fs.readFile(
        path.join(folder, request.url), (error, bytes) => response.end(bytes))).unref();

    await page.load(page.url);
    const served = await tour();

    assert.ok(served.length > 40);
    page.requests.length = 0;
    await page.load(`file://${index}`);
    await page.look('exported');
    assert.deepStrictEqual(await tour(), served);
    await page.choose('slider-theta', 0);
    assert.match(await page.text('verdict'), /Static sharding is more even/);
    assert.deepStrictEqual(page.requests.filter((url) => !/^(data|file):/.test(url)), []);

    await new Promise((resolve) => host.listen(0, '127.0.0.1', resolve));
    await page.load(`http://127.0.0.1:${host.address().port}/site/index.html#step=3&key=user:7`);
    assert.match(await page.text('map-static'), /purges/);
    const exported = await typedKeys();

    host.close();
    await page.load(`${page.url}#step=3`);
    assert.deepStrictEqual(exported, await typedKeys());
}

async function save(button, name) {
    const file = path.join(folder, name);

    await page.click(button);
    while (!fs.existsSync(file) || !fs.statSync(file).size)
        await new Promise((resolve) => setTimeout(resolve, 20));
    return file;
}

async function openScenario(file) {
    const {result} = await page.call('Runtime.evaluate',
        {expression: 'document.getElementById("file")'});

    await page.call('DOM.setFileInputFiles', {files: [file], objectId: result.objectId});
    while (!await page.evaluate('location.hash.includes("lesson=file")'))
        assert.strictEqual(await page.text('error'), '');
    await page.idle();
}

// Quotes and percent signs had no special meaning when this file was saved.
async function releasedScenariosOpen() {
    await page.choose('lesson', 'free');
    await openScenario(path.join(__dirname, 'explore_saved_0_5.txt'));
    await page.choose('position', 1e6);
    await compareWithStory();
    assert.match(await page.text('sentence'), /gets: (“"10%20"”| and |“encoded”){3}, from 3/);
}

async function savedRunsReplay() {
    const parts = ['stage', 'narration', 'replicas', 'time'];

    await page.call('Page.setDownloadBehavior', {behavior: 'allow', downloadPath: folder});
    await page.choose('lesson', 'stale-read');
    await page.choose('position', 1000);
    await page.choose('value', MARKUP);
    await page.click('put');
    const original = await scrub(...parts);
    const scenario = await save('save-scenario', 'quorate-run.txt');
    const html = await save('save-page', 'quorate-run.html');

    assert.strictEqual(story(fs.readFileSync(scenario)), fs.readFileSync(scenario, 'utf8'));
    await openScenario(scenario);
    assert.deepStrictEqual(await scrub(...parts), original);

    assert.deepStrictEqual(page.requests.filter((url) => !url.includes(page.url.slice(0, -1)) &&
        !url.startsWith('data:')), []);
    page.requests.length = 0;
    await page.load(`file://${html}`);
    assert.deepStrictEqual(await scrub(...parts), original);
    assert.deepStrictEqual(page.requests.filter((url) => !/^(data|file):/.test(url)), []);
    await page.look('replay');
    await page.load(page.url);
}

function post(body) {
    return new Promise((resolve, reject) => {
        http.request(`${page.url}run`, {method: 'POST'}, (response) => response.once('data',
            (text) => resolve(`${response.statusCode} ${text}`))).on('error', reject).end(body);
    });
}

async function serverLimitsRuns() {
    assert.match(await post('#'.repeat(1 << 20)), /^413 .* 64 KiB/);
    assert.match(await post('cluster\nload count=9999'), /^400 .* 8 MiB/);
    assert.match(await post('cluster'), /^200 /);
}

async function main() {
    const tests = [...placementTests, ...figureTests,
        lessonsMatchStory, playbackIsAnimated, keyboardSuffices,
        actionsInterruptRequests, freePlayMatchesStory, twoClientsMakeSiblings, textStaysAsTyped,
        messagesOpen, runsSurviveNavigation, releasedScenariosOpen, savedRunsReplay,
        requestsKeepTheirFields, faultsGetTheirTime, lessonsFitPhones,
        freePlayRunsGossip, exportNeedsNoServer, serverLimitsRuns];

    try {
        await page.start(simulator, process.env.PICTURES && folder);
        for (const test of tests.filter(({name}) => name.match(process.env.ONLY ?? ''))) {
            await test(page, simulator).catch((error) => {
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
