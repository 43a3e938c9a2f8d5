// SPDX-License-Identifier: Apache-2.0
//
// The explorer's Placement and Comparison views, for explore_look.js.
'use strict';

const assert = require('assert');
const {execFileSync} = require('child_process');

// Runs in the page. For each key of a table: the label and the owners of its row.
function readTable(id) {
    return Object.fromEntries([...document.querySelectorAll(`#${id} .key`)].map((dot) => {
        const [label, owners] = dot.closest('tr').cells;

        return [dot.dataset.key, {label: label.textContent, moved: dot.matches('.moved'),
            owners: owners.textContent.match(/n\d/g).sort().join(' ')}];
    }));
}

// Writes the keys to a cluster that `story` runs, and asks which nodes store each.
async function ownersMatchNodes(page, simulator) {
    const table = await page.run(readTable, 'map-static');
    const commands = (verb) => Object.keys(table).map(
        (key) => `${verb} key=${encodeURIComponent(key)} encoded\n`).join('');
    const input = await page.evaluate('shownMap.scenario') + commands('put') + commands('show');
    const output = execFileSync(simulator, ['story', '-'], {input, encoding: 'utf8'});

    assert.deepStrictEqual(Object.values(table).map(({owners}) => owners),
        output.match(/^[n\d ]+(?= {2}\{.*\} \| n)/gm));
    return table;
}

// Applies each rule to the hash on display.
async function routesFollowHash(page) {
    const hash = BigInt(`0x${(await page.texts('#map-hash code'))[0]}`);
    const {nodes, shards, ring} = await page.evaluate('shownMap');
    const [modulo, walk, shard] = await page.texts('.route');
    const arc = ring.rows.find(({end}) => end >= Number(hash) / 2 ** 64) ?? ring.rows[0];
    const [remainder, number] = [nodes, shards].map((count) => Number(hash % BigInt(count)));

    assert.ok(modulo.includes(`= ${remainder} → n${remainder + 1}`), modulo);
    assert.ok(walk.includes(`→ n${arc.owners.join('n')} `), walk);
    assert.ok(shard.includes(`${number.toString(2)} = shard ${number} → ` +
        (await page.texts('#map-static tr.chosen td'))[0]), shard);
}

// Under uniform load, a bar is the node's part of the rows, or of the ring's circumference.
async function barsAreShares(page) {
    const map = await page.evaluate('shownMap');

    for (const name of ['modulo', 'ring', 'static']) {
        const {rows} = map[name], bars = await page.texts(`#map-${name} .shares div`);
        const shares = Array(map.nodes).fill(0);

        rows.forEach(({owners: [node], end}, i) => shares[node - 1] +=
            name === 'ring' ? (end - rows.at(i - 1).end + 1) % 1 : 1 / rows.length);
        shares.forEach((share, i) => assert.ok(
            Math.abs(parseFloat(bars[i]) - share * map.nodes) < 0.006, `${name}: ${bars}`));
    }
}

async function shardingLessonHolds(page, simulator) {
    const numbers = async (selector) => (await page.texts(selector)).map(parseFloat);
    const steps = [];

    for (let step = 1; step <= 8; step++) {
        assert.strictEqual(await page.text('progress'), `${step} of 8`);
        await routesFollowHash(page);
        if (step <= 5)
            await barsAreShares(page);
        await page.look(`sharding-${step}`);
        steps.push({table: await ownersMatchNodes(page, simulator),
            moved: await numbers('.movement b'),
            purged: (await page.texts('#map-static td small')).filter(Boolean),
            owners: await page.texts('#map-static td .node'),
            bars: await numbers('#map-static .shares div'),
            peaks: await Promise.all(['modulo', 'ring', 'static'].map(
                async (name) => Math.max(...await numbers(`#map-${name} .shares div`))))});
        await page.click('next');
    }
    const [plain, virtual, joined, doubled, grown, hot, balanced, replicated] = steps;
    const moved = Object.keys(plain.table).filter((key) => joined.table[key].moved);

    assert.ok(virtual.peaks[1] < plain.peaks[1]);
    assert.ok(joined.moved[0] > 30 && joined.moved[1] < 30 && joined.moved[2] === moved.length);
    assert.deepStrictEqual(joined.purged,
        [`${plain.table[moved[0]].owners} purges ${moved.length}`]);
    assert.deepStrictEqual([doubled.moved, doubled.purged], [[0, 0, 0], []]);
    for (const [key, {label, owners}] of Object.entries(joined.table)) {
        assert.strictEqual(owners, moved.includes(key) ? 'n5' : plain.table[key].owners);
        assert.strictEqual(doubled.table[key].label.slice(1, 4), label.slice(0, 3));
    }
    assert.match(grown.owners.sort().join(''), /^((n\d)\2{1,2}(?!\2)){6}$/);
    assert.ok(hot.peaks.every((peak) => peak >= 1.2)); // the hottest key alone has 29.5%
    assert.deepStrictEqual(virtual.bars, [1, 1, 1, 1]);
    assert.ok(grown.peaks[2] < joined.peaks[2]);
    assert.ok(Math.min(...grown.bars) > Math.min(...joined.bars));
    assert.ok(steps.slice(0, 5).every(({peaks: [, ring, table]}) => table < ring));
    assert.deepStrictEqual(balanced.peaks.slice(0, 2), hot.peaks.slice(0, 2));
    assert.ok(balanced.peaks[2] < hot.peaks[2] - 0.3 && balanced.moved[2] > 0);
    assert.ok(Math.abs(balanced.peaks[2] - 4 * 0.295) < 0.03);
    assert.ok(replicated.peaks.every((peak, i) => peak < hot.peaks[i]));
    await page.load(`${page.url}#step=6`);
    await page.click('map-double');
    await page.click('map-balance');
    assert.deepStrictEqual(await numbers('#map-static .shares div'), balanced.bars);
    await page.click('map-watch');
    await page.click('next');
    assert.match(await page.text('log'), /commits a change: balance/);
}

async function typedKeysAreFollowed(page, simulator) {
    const key = '<img src=x> é&%+';

    await page.choose('lesson', 'sharding');
    await page.choose('map-replicas', 2);
    await page.click('map-double');
    await page.click('map-join');
    await page.choose('map-key', key);
    await page.reload();
    await routesFollowHash(page);
    const {owners} = (await ownersMatchNodes(page, simulator))[key];

    await page.click('map-watch');
    await page.click('next');
    assert.strictEqual((await page.texts('#replicas b')).join(' '), owners);
    assert.strictEqual(await page.evaluate('document.images.length'), 0);
}

async function viewsShowTheirKey(page) {
    const long = 'session:550e8400-e29b-41d4-a716-446655440000';
    const chosen = () => page.evaluate('[$("map-key").value, shownMap.keys[shownMap.chosen].name]');

    await page.load(page.url);
    await page.click('map-join');
    assert.ok(Math.abs((await page.texts('#map-ring .movement b'))[0] - 12) <= 4); // a fifth of 60
    await page.evaluate('$("map-key").select()');
    await page.call('Input.insertText', {text: long});
    await page.idle();
    assert.deepStrictEqual(await chosen(), [long, long]);
    await page.back();
    assert.deepStrictEqual(await chosen(), ['user:1', 'user:1']);
    await page.choose('map-key', 'k'.repeat(3000));
    assert.ok(await page.text('error') && await page.evaluate('$("map").matches(".stale")'));

    await page.load(`${page.url}#step=3&key=apple`);
    assert.match((await page.texts('#map-modulo .route'))[0], /was n/);
    assert.strictEqual((await page.texts('#map-modulo .key.chosen.moved')).length, 1);
    await page.load(`${page.url}#view=comparison&sliders=nodes%3D2%26replicas%3Dx`);
    assert.strictEqual(await page.text('shown-replicas'), '2, as there are only 2 nodes');
    await page.load(page.url);
}

async function compareWithPlacement(page, simulator, options) {
    const placement = (more) => execFileSync(simulator,
        `placement balance --keys 10k --repetitions 10 ${options} ${more}`.split(' '),
        {encoding: 'utf8', maxBuffer: 1 << 24});
    const schemes = ['modulo', 'ring', 'static', 'static-balanced'];
    const {rows} = JSON.parse(placement(`movement --event add --format json --scheme ${schemes}`));
    const find = (wanted) => rows.filter((row) => Object.entries(wanted).every(
        ([name, value]) => row[name] === value));
    const figures = ([{mean, p5, p95}], format) =>
        [format(mean), `range ${format(p5)} to ${format(p95)}`];

    assert.ok(placement('--scheme ring,static').split('\n').includes(await page.text('verdict b')));
    for (const scheme of schemes) {
        const load = {scheme, question: 'balance', subject: 'load', copies: 'all'};
        const bars = await page.run((id) => [...document.querySelectorAll(`#${id} .loads i`)].map(
            (bar) => parseFloat(bar.title).toFixed(2)), `scheme-${scheme}`);

        assert.deepStrictEqual(await page.texts(`#scheme-${scheme} h3 > *`), [
            ...figures(find({...load, metric: 'peak/average'}), (x) => `${x.toFixed(2)}×`),
            ...figures(find({scheme, subject: 'keys', copies: 'all', metric: 'moved'}),
                (x) => `${(100 * x).toFixed(1)}%`)]);
        assert.deepStrictEqual(bars,
            find({...load, metric: 'share'}).map(({mean}) => mean.toFixed(2)));
    }
}

async function comparisonMatchesPlacement(page, simulator) {
    await page.click('show-comparison');
    await compareWithPlacement(page, simulator, '--theta 0.99');
    assert.match(await page.text('verdict'), /not significant/);
    await page.look('comparison');
    await page.run((positions) => Object.entries(positions).forEach(([name, position]) => {
        document.getElementById(`slider-${name}`).value = position;
        document.getElementById(`slider-${name}`).dispatchEvent(new Event('input'));
    }), {nodes: 9, shards: 5, vnodes: 2, replicas: 1, theta: 9});
    await page.idle();
    await compareWithPlacement(page, simulator,
        '--nodes 11 --shards 32 --vnodes 4 --replicas 2 --theta 1.2');
}

exports.placementTests =
    [shardingLessonHolds, typedKeysAreFollowed, viewsShowTheirKey, comparisonMatchesPlacement];
