// SPDX-License-Identifier: Apache-2.0
//
// The lesson on key ranges. It draws what the server has computed (../ranges.h).
/* global $, element, shape, countOf, loadBars */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^RANGES_LESSON"}] */
'use strict';

const RANGES_LESSON = {name: 'ranges', title: 'Why hash at all?', draw: drawRanges, steps: [
    [{scene: 0, schemes: ['key-ranges']},
        'A cluster could divide its keys like an encyclopedia, and give each node a quarter of ' +
        'the alphabet. These keys are the English words of the other lessons.',
        'Words do not spread evenly over the alphabet. The fullest node has more than twice as ' +
        'many as the emptiest.'],
    [{scene: 0, schemes: ['key-ranges', 'static', 'ring']},
        'A hash ignores what a key means. Neighbours land on unrelated nodes, so both hashing ' +
        'schemes are more even.',
        'Most of the remaining difference is chance, and shrinks with more keys.'],
    [{scene: 0},
        'Ranges can also adapt, as in CockroachDB. A range splits when it has too many keys or ' +
        'requests, and the pieces move to other nodes.',
        'On words, that is at least as even as hashing, and neighbours stay together.'],
    [{scene: 0, scans: true},
        'This is where ranges win. A range scan reads consecutive keys, and finds them on one ' +
        'or two nodes.',
        'With hashing, any node may have the next key, so a scan must ask all four.',
        'Move the slider to scan other words.'],
    [{scene: 1},
        'Now the keys are order numbers, which grow with time. In the second hour, only that ' +
        'hour\'s new orders get requests.',
        'They all sort after the old ones, so one node takes the whole load under both range ' +
        'schemes. Hashing spreads them like any other keys.'],
    [{scene: 2},
        'An hour later, the busy range has split and its pieces have moved. That came too ' +
        'late: the new orders again fall into the last range.',
        'So quorate hashes, and gives up cheap scans across keys. To test your own keys, run ' +
        'quorate-sim placement ranges --vnodes 4 --trace FILE.'],
]};

const RANGE_SCHEMES = {'key-ranges': 'Fixed key ranges', 'key-split': 'Key ranges that split',
    'static': 'Hashed: static shards (quorate)', 'ring': 'Hashed: consistent hashing'};
const RANGE_NODES = [1, 2, 3, 4];
const SCAN_KEYS = 20;

// Neighbours with the same owner, as {owner, from, to}.
function runsOf(owners) {
    const starts = [...owners.keys()].filter((i) => owners[i] !== owners[i - 1]);

    return starts.map(
        (from, i) => ({owner: owners[from], from, to: starts[i + 1] ?? owners.length}));
}

// The keys outside `lit`, which is [from, to), are pale.
function keyStrip(keys, owners, lit) {
    const percent = (count) => `${100 * count / keys.length}%`;
    const box = (style, from, to) => shape('rect',
        {class: style, x: percent(from), width: percent(to - from), height: '65%'});
    const runs = runsOf(owners);

    return shape('svg', {role: 'img', 'aria-label': `${runs.length} runs of keys with one owner`},
        ...runs.map(({owner, from, to}) => box(`n${owner}`, from, to)),
        box('veil', 0, lit[0]), box('veil', lit[1], keys.length),
        ...runs.filter(({from, to}) => to - from > keys.length / 9).map(
            ({from}) => shape('text', {x: percent(from), y: '95%'}, `${keys[from]}…`)));
}

function rangePanel({keys, busy_from: busyFrom, schemes}, name, scan) {
    const {owners, moved} = schemes[name], busy = owners.slice(busyFrom);
    const loads = RANGE_NODES.map(
        (node) => RANGE_NODES.length * busy.filter((owner) => owner === node).length / busy.length);
    const note = scan ? `found on ${countOf(new Set(owners.slice(...scan)).size, 'node')}`
        : moved ? `${(100 * moved).toFixed(0)}% of the old keys moved` : '';

    return element('section', {id: `strip-${name}`, class: 'strip'},
        element('h2', {}, RANGE_SCHEMES[name], element('b', {}, note)),
        keyStrip(keys, owners, scan ?? [busyFrom, keys.length]),
        loadBars(loads, busyFrom ? RANGE_NODES.length : 1.6));
}

function drawRanges(scene, {schemes = Object.keys(RANGE_SCHEMES), scans}) {
    const {keys} = scene, from = Math.round($('scan-from').value / 100 * (keys.length - SCAN_KEYS));
    const scan = scans && [from, from + SCAN_KEYS];

    return [...schemes.map((name) => rangePanel(scene, name, scan)), element('p', {class: 'soft'},
        `A strip is ${keys.length} keys in order, coloured by their owner. `,
        scan ? `The scan reads “${keys[from]}” to “${keys[scan[1] - 1]}”. ` : '',
        scene.busy_from ? 'Pale keys get no requests. ' : '',
        'Bars: each node\'s load; 1 is even.')];
}
