// SPDX-License-Identifier: Apache-2.0
//
// The lesson on a slow node. It draws the time series of sim/cluster/scripts/slow-node.txt.
/* global element */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^TAIL_LESSON"}] */
'use strict';

const TAIL_LESSON = {name: 'tail', title: 'A slow node and the tail', draw: drawTail, steps: [
    [{scene: 'rows', views: ['median']},
        'Three nodes each have a replica of every key. From second 2 on, n3 pauses for 100 ms ' +
        'twice a second, as under a CPU limit. That is too short to look like a crash.',
        'The median latency hardly changes at any R or W, because most requests miss the pauses.'],
    [{scene: 'rows', views: ['median', 'healthy']},
        'The tail is the slowest requests. One in a hundred takes longer than the 99th ' +
        'percentile, or p99. Look first at the requests that the healthy n1 coordinates.',
        'Quorums of 1 and 2 hide the slow replica. A write takes the first acknowledgements, and ' +
        'a read asks another replica if one is late.',
        'A quorum of 3 must wait for n3.'],
    [{scene: 'rows', views: ['healthy', 'all']},
        'But these clients choose a node at random, so n3 coordinates a third of the requests. ' +
        'Those wait for its pauses, even at R = W = 1.',
        'A small quorum protects against a slow replica, but not against a slow coordinator.'],
    [{scene: 'rows', views: ['all', 'aside']},
        'Now nodes may step aside, as real ones do by default. n3 compares its delays with those ' +
        'of its peers. After a few seconds, it asks clients to use other nodes.',
        'The tail recovers at quorums of 1 and 2. n3 is still a replica, so a quorum of 3 stays ' +
        'slow.',
        'To try other faults, copy the script slow-node.txt, and run your version with ' +
        'quorate-sim cluster.'],
]};

const TAIL_VIEWS = {
    median: {title: 'Median of all requests', percentile: 'p50'},
    healthy: {title: 'p99 of the requests that n1 coordinates', node: 'n1'},
    all: {title: 'p99 of all requests'},
    aside: {title: 'p99 of all requests, with stepping aside', option: ' step-aside'},
};

function tailPanel(rows, quorum, {percentile = 'p99', node = 'all', option = ''}) {
    const seconds = rows.filter(
        (row) => row.variant === `r=${quorum} w=${quorum}${option}` && row.node === node);
    const ms = (row, kind) => row[`${kind}_${percentile}`];
    const label = (row, kind) => `${kind} ${Number(ms(row, kind).toPrecision(2))} ms`;
    const kinds = ['read', 'write'];

    return element('section', {}, element('h2', {}, `R = W = ${quorum}`),
        element('div', {class: 'seconds'},
            ...[1, 10, 100].map((line) => element('small',
                {style: `--decades: ${Math.log10(line)}`}, `${line} ms`)),
            ...seconds.map((row) => element('div', {}, ...kinds.map((kind) => element('i',
                {class: kind, title: label(row, kind),
                    style: `--decades: ${Math.log10(ms(row, kind))}`})),
            element('span', {}, row.at)))),
        element('p', {}, 'At the end:',
            ...kinds.map((kind) => element('b', {class: kind}, label(seconds.at(-1), kind)))));
}

function drawTail(rows, {views}) {
    return [...views.map((name) => element('div', {id: `tail-${name}`, class: 'tail'},
        element('h2', {}, TAIL_VIEWS[name].title), element('div', {class: 'parts'},
            ...[1, 2, 3].map((quorum) => tailPanel(rows, quorum, TAIL_VIEWS[name]))))),
    element('p', {class: 'soft'}, 'Each pair of bars is one second of the node\'s real code in ' +
        'virtual time. The scale is logarithmic. A p99 from so few requests is approximate.')];
}
