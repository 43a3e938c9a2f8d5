// SPDX-License-Identifier: Apache-2.0
//
// The Comparison view. It draws the results of `quorate-sim placement` (../compare.h).
/* global $, element, update, address, ask, attempt, amend, offered */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(comparisonView)"}] */
'use strict';

const range = (first, last) => Array.from({length: last - first + 1}, (_, i) => first + i);
const powers = (last) => range(0, last).map((exponent) => 2 ** exponent);

// The option, its label, its values, the default and a hint, in the order that the server expects.
const SLIDERS = [
    ['nodes', 'Nodes', range(2, 40), 10, 'Before one more joins'],
    ['shards', 'Shards', powers(12), 256, 'For static and balanced shards'],
    ['vnodes', 'Virtual nodes', powers(9), 128, 'Positions of each node on the ring'],
    ['replicas', 'Replicas (N)', range(1, 7), 3, 'Nodes that store each key'],
    ['theta', 'Skew', [0, 0.2, 0.4, 0.6, 0.7, 0.8, 0.9, 0.99, 1.1, 1.2, 1.3, 1.4, 1.6, 1.8, 2],
        0.99, 'Zipf exponent: 0 is uniform load'],
];

const SCHEMES = [
    ['modulo', 'Hash modulo nodes', 'The remainder of a key\'s hash selects the node.'],
    ['ring', 'Consistent hashing', 'A key belongs to the nodes that follow its hash on a ring.'],
    ['static', 'Static sharding', 'A table deals equal shards to the nodes, as quorate does.'],
    ['static-balanced', 'Balanced shards', 'The same shards, assigned by their measured load.'],
];

let comparedForm = null; // whose results are on display

function resultOf(rows, [scheme, name, text]) {
    const find = (metric) => rows.filter((row) => row.scheme === scheme && row.metric === metric);

    return {scheme, name, text, peak: find('peak/average')[0], moved: find('moved')[0],
        loads: find('share').map((row) => row.mean), least: find('minimum')[0].mean};
}

function headline({mean, p5, p95}, format, text) {
    return element('h3', {}, element('b', {}, format(mean)), text,
        element('small', {}, `range ${format(p5)} to ${format(p95)}`));
}

function schemePanel({scheme, name, text, peak, loads, moved, least}, scale) {
    const percent = (share) => `${(100 * share).toFixed(1)}%`;

    return element('section', {id: `scheme-${scheme}`},
        element('h2', {}, name), element('p', {}, text),
        headline(peak, (load) => `${load.toFixed(2)}×`, ' peak load'),
        element('div', {class: 'loads', role: 'img', 'aria-label': 'The load of each node: ' +
            loads.map((load) => load.toFixed(2)).join(', ')},
        ...loads.map((load) => element('i', {style: `height: ${percent(load / scale.load)}`,
            title: `${load.toFixed(2)} times the average`})),
        element('span', {style: `bottom: ${percent(1 / scale.load)}`}, 'average')),
        element('small', {}, 'Each node\'s load, busiest first'),
        headline(moved, percent, ' moves on a join'),
        element('div', {class: 'moved'},
            element('i', {style: `width: ${percent(moved.mean / scale.moved)}`}),
            element('span', {style: `left: ${percent(least / scale.moved)}`})),
        element('small', {}, `A fair share is ${percent(least)}`));
}

function drawComparison({verdict, result: {command, rows}}) {
    const results = SCHEMES.map((scheme) => resultOf(rows, scheme));
    const [, ring, plain] = results.map(({peak: {mean, p5, p95}}) =>
        `${mean.toFixed(2)} (${p5.toFixed(2)} to ${p95.toFixed(2)})`);
    const scale = {load: Math.max(1.5, ...results.map(({peak}) => peak.mean)),
        moved: Math.max(...results.flatMap(({moved, least}) => [moved.mean, 2 * least]))};

    update('verdict', `Over ${rows[0].repetitions} samples, the busiest node carries ${plain} ` +
        `times the average load with static sharding, and ${ring} with consistent hashing. `,
    element('b', {}, verdict));
    update('schemes', ...results.map((result) => schemePanel(result, scale)));
    update('placement-command', ...command.split(/ (?=--)/).flatMap(
        (option) => [element('span', {}, option), ' ']));
}

function sliderValues(name) {
    return offered('comparison', name, SLIDERS.find((slider) => slider[0] === name)[2]);
}

// Moves the sliders to the values in the address, or else to their defaults, and returns those.
function drawSliders() {
    const given = new URLSearchParams(address.sliders);
    const isOffered = (name) => sliderValues(name).map(String).includes(given.get(name));
    const settings = new URLSearchParams(
        SLIDERS.map(([name, , , initial]) => [name, isOffered(name) ? given.get(name) : initial]));
    const replicas = Number(settings.get('replicas')), nodes = Number(settings.get('nodes'));

    for (const [name, value] of settings) {
        $(`slider-${name}`).value = sliderValues(name).indexOf(Number(value));
        $(`slider-${name}`).setAttribute('aria-valuetext', value);
        update(`shown-${name}`, name === 'replicas' && replicas > nodes
            ? `${nodes}, as there are only ${nodes} nodes` : value);
    }
    settings.set('replicas', Math.min(replicas, nodes));
    return settings;
}

function sliderOf([name, label, , , hint]) {
    const values = sliderValues(name);
    const input = element('input', {type: 'range', id: `slider-${name}`, max: values.length - 1});

    input.disabled = values.length === 1;
    input.oninput = () => {
        const settings = new URLSearchParams(address.sliders);

        settings.set(name, values[input.value]);
        amend({sliders: String(settings)});
        drawSliders();
        attempt(showComparison);
    };
    return element('div', {},
        element('label', {for: input.id}, label, element('span', {id: `shown-${name}`})), input,
        element('small', {}, hint));
}

// A drag queues many calls. Each asks for the newest settings, so most have nothing left to do.
async function showComparison() {
    if (!$('sliders').children.length)
        $('sliders').append(...SLIDERS.map(sliderOf));
    const form = String(drawSliders());

    if (form !== comparedForm) {
        $('results').classList.add('stale');
        drawComparison(await ask('comparison', form));
        comparedForm = form;
    }
    $('results').classList.remove('stale');
}

const comparisonView = {show: showComparison};
