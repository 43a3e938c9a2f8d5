// SPDX-License-Identifier: Apache-2.0
//
// Checks what the lessons on key ranges, storage and a slow node claim against their figures, for
// explore_look.js.
'use strict';
const assert = require('assert');
const {execFileSync, spawnSync} = require('child_process');
const fs = require('fs');
const os = require('os');

// Returns what `read` finds in the page at each step.
async function stepsOf(page, lesson, read) {
    const steps = [];

    await page.choose('lesson', lesson);
    while (await page.evaluate('address.lesson') === lesson) {
        assert.strictEqual(await page.text('error'), '');
        steps.push(await page.run(read));
        await page.look(`${lesson}-${steps.length}`);
        await page.click('next');
    }
    return steps;
}

function readStrips() {
    return Object.fromEntries([...document.querySelectorAll('.strip')].map((strip) => {
        const bars = [...strip.querySelectorAll('.shares div')].map(
            (bar) => parseFloat(bar.textContent));

        return [strip.id.replace('strip-', ''), {peak: Math.max(...bars), least: Math.min(...bars),
            note: strip.querySelector('b').textContent,
            runs: strip.querySelectorAll('rect:not(.veil)').length}];
    }));
}

async function rangesLessonHolds(page, simulator) {
    const [fixed, hashed, split, , second, third] = await stepsOf(page, 'ranges', readStrips);
    const input = await page.evaluate('RANGES_LESSON.data[0].keys.join("\\n")');
    const {rows} = JSON.parse(execFileSync(simulator, ('placement ranges --trace - -n 4 -N 1 ' +
        '--vnodes 2,128 --repetitions 1 -f json').split(' '), {input, stdio: 'pipe'}));

    for (const [scheme, {peak}] of Object.entries(split)) {
        const {mean} = rows.find((row) => row.scheme === scheme && row.subject === 'load' &&
            row.vnodes === {'key-split': 2, 'ring': 128}[scheme]);

        assert.ok(Math.abs(mean - peak) < 0.006, scheme);
    }
    assert.ok(fixed['key-ranges'].peak > 2 * fixed['key-ranges'].least);
    for (const scheme of ['static', 'ring']) {
        assert.ok(hashed[scheme].peak < fixed['key-ranges'].peak && hashed[scheme].runs > 200);
        assert.ok(split['key-split'].peak <= hashed[scheme].peak && split['key-split'].runs < 20);
        assert.ok(second[scheme].peak < 1.25 && third[scheme].peak < 1.25);
    }
    for (const hour of [second, third])
        assert.deepStrictEqual([hour['key-ranges'].peak, hour['key-split'].peak], [4, 4]);
    assert.ok(parseInt(third['key-split'].note) > 10);
    assert.ok(third['key-split'].runs > second['key-split'].runs);
    await page.load(`${page.url}#lesson=ranges&step=4`);
    for (const from of [0, 30, 55, 100]) {
        await page.choose('scan-from', from);
        assert.match((await page.texts('.strip b')).join('').replace(/\D/g, ''),
            /^[12]{2}[34]{2}$/);
    }
}

function readStore() {
    const texts = (within, selector) => [...within.querySelectorAll(selector)].map(
        (one) => one.textContent);

    return {parts: texts(document, '.parts p'), prose: texts(document, '#prose')[0],
        title: texts(document, '#drawing h2')[0],
        file: texts(document, '#file-pages :is(.path, .fault, .new)').map(Number),
        pages: [...document.querySelectorAll('.page')].map((box) => {
            const [head, role, ...lines] = texts(box, 'text');

            return {number: parseInt(head), kind: head.split(' ')[1], role, lines};
        })};
}

async function storageLessonHolds(page, simulator) {
    const steps = await stepsOf(page, 'storage', readStore);
    const [first, mapped, fault, put, synced, copied, cost, reader, split, crash, restart] = steps;
    const pages = (step, role) => step.pages.filter((one) => one.role === role);
    const kinds = (step, role) => pages(step, role).map(({kind}) => kind).join(' ');
    const lines = (step, role, kind = 'leaf') => pages(step, role).filter(
        (one) => one.kind === kind).flatMap((one) => one.lines);
    const cart = (step, role) => / cart = (\w+)/.exec(lines(step, role).join())[1];
    const added = /new key, (\w+),/.exec(split.prose)[1];

    assert.deepStrictEqual(steps.map(({parts}) => parts), [['empty', 'empty', 'book'], [], [],
        ['cart = pen (not synced)', 'cart = pen', 'waits for the sync'],
        ['cart = pen (on disk)', 'cart = pen', 'pen'], ['empty', 'empty', 'pen'], [],
        ['empty', 'empty', 'pen; the old reader gets book'], ['empty', 'empty', 'pen'],
        ['cart = ink (on disk)', 'lost', 'the node is down'],
        ['cart = ink (on disk)', 'cart = ink', 'ink']]);
    assert.deepStrictEqual(lines(first, ''), lines(first, '').sort());
    assert.deepStrictEqual([cart(mapped, 'path'), cart(fault, 'fault')], ['book', 'book']);
    assert.match(mapped.title,
        RegExp(`byte [1-9]\\d+ of page ${pages(fault, 'fault')[0].number}$`));
    for (const [step, role] of [[mapped, 'path'], [cost, 'new']]) {
        assert.strictEqual(kinds(step, role), 'meta tables root leaf');
        assert.deepStrictEqual(new Set(step.file), new Set(pages(step, role).map(
            ({number}) => number)));
    }
    assert.deepStrictEqual([put.pages, synced.pages], [first.pages, first.pages]);
    assert.strictEqual(kinds(copied, 'new'), 'meta tables root leaf');
    assert.deepStrictEqual(reader.pages.filter(({role}) => role !== 'new').map(
        (one) => ({...one, role: ''})), first.pages);
    assert.deepStrictEqual([cart(reader, 'snapshot'), cart(reader, 'new')], ['book', 'pen']);
    assert.strictEqual(kinds(split, 'new'), 'meta tables root leaf leaf');
    assert.strictEqual(lines(split, 'old').length, 4);
    assert.deepStrictEqual(lines(split, 'new').filter((line) => !line.includes(` ${added} =`)),
        lines(split, 'old'));
    assert.strictEqual(lines(split, 'new', 'root').length, lines(split, 'old', 'root').length + 1);
    assert.strictEqual(kinds(crash, 'unused'), 'tables root leaf');
    assert.deepStrictEqual([cart(crash, ''), cart(crash, 'unused')], ['pen', 'ink']);
    assert.deepStrictEqual(restart.pages, pages(crash, ''));

    assert.ok(!fs.readdirSync(os.tmpdir()).some((name) => name.startsWith('quorate-lesson')));
    const {status, stderr} = spawnSync(simulator, ['explore', '--export', `${os.tmpdir()}/failed`],
        {env: {...process.env, TMPDIR: `${os.tmpdir()}/absent`}});

    assert.match(`${status} ${stderr}`, /^8 .*cannot write its LMDB file .* set TMPDIR/);
}

// For each view and quorum, a character for each bar: "." is under 5 ms, and "#" is over 30 ms.
function readTails() {
    const mark = (ms) => ms < 5 ? '.' : ms > 30 ? '#' : '?';

    return Object.fromEntries([...document.querySelectorAll('.tail')].map((view) => [
        view.id.replace('tail-', ''), [...view.querySelectorAll('.seconds')].map(
            (panel) => [...panel.querySelectorAll('i')].map(
                (bar) => mark(Number(bar.title.split(' ')[1]))).join('')).join(' ')]));
}

async function tailLessonHolds(page) {
    const [{median}, {healthy}, {all}, {aside}] = await stepsOf(page, 'tail', readTails);

    assert.match(median, /^(\.{20} ?){3}$/);
    assert.match(healthy, /^(\.{20} ){2}\.{4}#{16}$/);
    assert.match(all, /^(\.{4}#{16} ?){3}$/);
    assert.match(aside, /^(\.{4}##\S{8}\.{6} ){2}\.{4}#{16}$/);
    // Short pauses must not add up to a broken link.
    assert.ok(await page.evaluate('TAIL_LESSON.data.rows.every((row) => row.failed === 0)'));
}

exports.figureTests = [rangesLessonHolds, storageLessonHolds, tailLessonHolds];
