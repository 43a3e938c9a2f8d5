// SPDX-License-Identifier: Apache-2.0
//
// The placement view. It draws the rows of `quorate-sim placement --format json`.
/* global $, element, ask, attempt */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(showPlacement)"}] */
'use strict';

const range = (first, last) => Array.from({length: last - first + 1}, (_, i) => first + i);
const powers = (last) => range(0, last).map((exponent) => 2 ** exponent);

// The option, its label, its values, the default and a hint, in the order that the server expects.
const SLIDERS = [
    ['nodes', 'Nodes', range(2, 40), 10, 'Before one more joins'],
    ['shards', 'Shards', powers(12), 256, 'Not used by the ring'],
    ['vnodes', 'Virtual nodes', powers(9), 128, 'Positions of each node on the ring'],
    ['replicas', 'Replicas (N)', range(1, 7), 3, 'Nodes that store each key'],
    ['theta', 'Skew', [0, 0.2, 0.4, 0.6, 0.7, 0.8, 0.9, 0.99, 1.1, 1.2, 1.3, 1.4, 1.6, 1.8, 2],
        0.99, 'Zipf exponent: 0 is uniform load'],
    ['seed', 'Sample', range(1, 20), 1, 'Draws other keys and ring positions'],
];

const FIXED_OPTIONS = [['event', 'add'], ['scheme', 'static,ring,static-balanced'],
    ['keys', '100k'], ['repetitions', 1]];

const SCHEMES = [
    ['static', 'Static sharding', 'A key\'s hash selects a shard, and every node owns about the ' +
        'same number of shards. This is quorate\'s default.'],
    ['ring', 'Consistent hashing', 'Nodes take random positions on a ring, and a key belongs to ' +
        'the nodes that follow its hash.'],
    ['static-balanced', 'Balanced shards', 'The same shards, assigned by their measured load, as ' +
        'after "quorate cluster plan balance".'],
];

let placementRequest = null; // in progress

function settingsOf() {
    return SLIDERS.map(([name, , values]) => [name, values[$(`slider-${name}`).value]]);
}

function resultOf(rows, [scheme, name, text]) {
    const find = (question, subject, metric) => {
        const all = rows.filter((row) => row.scheme === scheme && row.question === question &&
            row.subject === subject && row.metric === metric);

        return all.filter((row) => row.copies === 'all').map((row) => row.mean);
    };

    return {scheme, name, text, loads: find('balance', 'load', 'share'),
        moved: find('movement', 'keys', 'moved')[0], least: find('movement', 'keys', 'minimum')[0]};
}

function schemePanel({scheme, name, text, loads, moved, least}, scale) {
    const percent = (share) => `${(100 * share).toFixed(1)}%`;

    return element('section', {id: `scheme-${scheme}`},
        element('h2', {}, name), element('p', {}, text),
        element('h3', {}, element('b', {}, `${loads[0].toFixed(2)}×`), ' peak load'),
        element('div', {class: 'loads', role: 'img', 'aria-label': 'The load of each node: ' +
            loads.map((load) => load.toFixed(2)).join(', ')},
        ...loads.map((load) => element('i', {style: `height: ${percent(load / scale.load)}`,
            title: `${load.toFixed(2)} times the average`})),
        element('span', {style: `bottom: ${percent(1 / scale.load)}`}, 'average')),
        element('small', {}, 'The load of each node, busiest first'),
        element('h3', {}, element('b', {}, percent(moved)), ' moves on a join'),
        element('div', {class: 'moved'},
            element('i', {style: `width: ${percent(moved / scale.moved)}`}),
            element('span', {style: `left: ${percent(least / scale.moved)}`})),
        element('small', {}, `A fair share of the data is ${percent(least)}`));
}

function drawPlacement(rows, settings) {
    const results = SCHEMES.map((scheme) => resultOf(rows, scheme));
    const [plain, ring, balanced] = results.map(({loads}) => loads[0].toFixed(2));
    const scale = {load: Math.max(1.5, ...results.map(({loads}) => loads[0])),
        moved: Math.max(...results.flatMap(({moved, least}) => [moved, 2 * least]))};

    $('verdict').textContent = `The busiest node carries ${plain} times the average load with ` +
        `static sharding, ${ring} with consistent hashing, and ${balanced} with balanced shards.`;
    $('schemes').replaceChildren(...results.map((result) => schemePanel(result, scale)));
    $('placement-command').replaceChildren('quorate-sim placement balance movement',
        ...[...FIXED_OPTIONS, ...settings].flatMap(
            ([name, value]) => [' ', element('span', {}, `--${name} ${value}`)]));
}

// Sends one request at a time, until the answer matches the sliders.
async function updatePlacement() {
    const formOf = () => new URLSearchParams(settingsOf()).toString();

    for (let form = null; form !== formOf();) {
        const settings = settingsOf();

        form = formOf();
        try {
            drawPlacement((await ask('placement', form)).rows, settings);
            $('placement').className = '';
        } catch (error) {
            $('placement').className = 'stale';
            if (form === formOf())
                throw error;
        }
    }
}

function sliderMoved() {
    const replicas = $('slider-replicas');

    // A key cannot have more replicas than there are nodes.
    replicas.value = Math.min(replicas.value, new Map(settingsOf()).get('nodes') - 1);
    for (const [name, value] of settingsOf()) {
        $(`shown-${name}`).textContent = value;
        $(`slider-${name}`).setAttribute('aria-valuetext', value);
    }
    placementRequest = placementRequest ||
        attempt(updatePlacement).then(() => placementRequest = null);
}

function showPlacement() {
    if ($('sliders').children.length)
        return;
    $('sliders').append(...SLIDERS.map(([name, label, values, initial, hint]) => element('div', {},
        element('label', {for: `slider-${name}`}, label, element('span', {id: `shown-${name}`})),
        element('input', {type: 'range', id: `slider-${name}`, min: 0, max: values.length - 1,
            value: values.indexOf(initial), oninput: sliderMoved}),
        element('small', {}, hint))));
    sliderMoved();
}
