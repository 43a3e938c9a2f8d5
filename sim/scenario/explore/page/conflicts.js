// SPDX-License-Identifier: Apache-2.0
//
// The figure that follows the scenario of the same name: the chart of quorate-sim conflicts.
/* global element */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^CONFLICTS_FIGURE"}] */
'use strict';

const CONFLICTS_FIGURE = {name: 'conflicts', draw: drawConflicts, steps: [
    [{},
        'Here, many shoppers update carts on five nodes for 30 seconds. One cluster stays ' +
        'healthy, and the other is partitioned for 20 of those seconds.',
        'Last-write-wins loses updates even in the healthy cluster. Vector clocks lose none, ' +
        'but removed items reappear.',
        'Compare-and-set avoids both, but refuses updates on the side of a partition that has ' +
        'too few of a cart\'s owners. A replicated set mostly refuses removals there. A few of ' +
        'its removals can also miss their items while the partition heals.'],
]};

function drawConflicts({command, sentence, 'conflicts-outcomes.svg': chart}) {
    const src = `data:image/svg+xml,${encodeURIComponent(chart)}`;

    return [element('div', {id: 'chart'}, element('img', {alt: sentence, src})),
        element('p', {class: 'soft'}, 'The same figures in a terminal: ',
            element('code', {}, command))];
}
