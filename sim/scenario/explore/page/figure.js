// SPDX-License-Identifier: Apache-2.0
//
// The view for lessons that step through one figure. A lesson's name is also the query for its
// data. Each step has its settings and its paragraphs, and `draw` returns the figure's elements.
/* global $, update, address, ask, go, drawGuide, nextLesson */
/* global RANGES_LESSON, STORAGE_LESSON, TAIL_LESSON, CONFLICTS_FIGURE */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^figureView"}] */
'use strict';

// Whether the lesson is a scenario that ends with a figure.
function hasClosingFigure() {
    return address.lesson === CONFLICTS_FIGURE.name;
}

function figureLesson() {
    if (hasClosingFigure() && address.view === 'figure')
        return CONFLICTS_FIGURE;
    return [RANGES_LESSON, STORAGE_LESSON, TAIL_LESSON].find(({name}) => name === address.lesson);
}

function figureStep() {
    return Math.max(1, Math.min(parseInt(address.step) || 1, figureLesson().steps.length));
}

const figureView = {
    async show() {
        const lesson = figureLesson(), {name, steps} = lesson, step = figureStep();
        const [settings, ...paragraphs] = steps[step - 1];

        $('scan').hidden = !settings.scans;
        drawGuide(paragraphs, steps[step] && 'Next step',
            steps.length === 1 ? '' : `${step} of ${steps.length}`);
        update('drawing');
        lesson.data = lesson.data ?? await ask(name, '');
        update('drawing', ...lesson.draw(lesson.data[settings.scene] ?? lesson.data, settings));
    },
    next() {
        if (figureStep() < figureLesson().steps.length)
            go({...address, step: figureStep() + 1});
        else
            nextLesson();
    },
    restart: () => go({lesson: address.lesson}),
    shortcuts: {n: 'next'},
};
