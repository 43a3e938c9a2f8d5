// SPDX-License-Identifier: Apache-2.0
//
// node sim_report.js CHROMIUM PICTURE.png FILE...: opens each page (or SVG) in headless Chromium,
// narrow, middling and wide, light and dark, and measures what a reader would see: no chart without
// titles of its axes, no text cut off or upon another, nothing to scroll sideways, nothing fetched.
// PICTURE.png shows the first file. Exits with 0 when all is well.
'use strict';

const path = require('path');
const {Browser} = require('../lib/browser.js');

const WIDTHS = [360, 800, 1280];

// These run in the page, each by itself. They return what is wrong, each a sentence.

function measureCharts() {
    const wrong = [];
    const charts = [...document.querySelectorAll('svg.chart')].filter(
        (chart) => chart.getBoundingClientRect().width > 0);
    const boxes = (chart) => [...chart.querySelectorAll('text:not(.told text)')].map(
        (text) => ({text: text.textContent, box: text.getBoundingClientRect()}));
    // Boxes are as high as a line; letters touch only when they share some of its height.
    const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 0.5 &&
        Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) >
            0.3 * Math.min(a.height, b.height, a.width, b.width);

    if (charts.length === 0)
        wrong.push('there is no chart');
    for (const chart of charts) {
        const name = (chart.querySelector('title') ||
            chart.closest('figure').querySelector('figcaption')).textContent;
        const frame = chart.getBoundingClientRect();
        const texts = boxes(chart);
        const axes = [...chart.querySelectorAll('text.axis')].filter((text) => text.textContent);

        if (axes.length !== 2)
            wrong.push(`"${name}": ${axes.length} titles of axes`);
        if (chart.querySelectorAll('text.tick').length < 2)
            wrong.push(`"${name}": no labels of ticks`);
        for (const id of (chart.getAttribute('aria-labelledby') || 'none').split(' ')) {
            if (document.querySelectorAll(`[id="${id}"]`).length !== 1)
                wrong.push(`"${name}": not one element has the id ${id}`);
        }
        for (const {text, box} of texts) {
            if (!text.trim() || box.width === 0)
                wrong.push(`"${name}": an empty text`);
            if (box.left < frame.left - 0.5 || box.right > frame.right + 0.5 ||
                box.top < frame.top - 0.5 || box.bottom > frame.bottom + 0.5)
                wrong.push(`"${name}": "${text}" is cut off`);
        }
        texts.forEach((a, i) => texts.slice(i + 1).forEach((b) => {
            if (meet(a.box, b.box))
                wrong.push(`"${name}": "${a.text}" and "${b.text}" overlap`);
        }));
        for (const text of chart.querySelectorAll('.told text')) {
            const box = text.getBoundingClientRect();

            if (box.left < frame.left || box.right > frame.right + 0.5)
                wrong.push(`"${name}": the note "${text.textContent}" is cut off`);
        }
        if (/NaN|[" ,](nan|-?inf)[" ,]|undefined/.test(chart.outerHTML))
            wrong.push(`"${name}": a coordinate that is no number`);
    }
    return wrong;
}

function measurePanels() {
    const wrong = [];
    // Panels called "p50, theta 0.99": those that share a part stand below or beside each other.
    const stray = (chart) => {
        const panels = [...chart.querySelectorAll('text.panel')].map((text) => {
            const [first, ...rest] = text.textContent.split(', ');
            const box = text.getBoundingClientRect();

            return {first, rest: rest.join(', '), x: Math.round(box.x), y: Math.round(box.y)};
        });
        const places = (part, axis) =>
            new Set(panels.map((panel) => `${panel[part]} ${panel[axis]}`)).size;
        const parts = (part) => new Set(panels.map((panel) => panel[part])).size;

        return parts('first') * parts('rest') === panels.length && parts('first') > 1 &&
            parts('rest') > 1 && places('rest', 'x') > parts('rest') &&
            places('first', 'x') > parts('first');
    };

    for (const chart of document.querySelectorAll('svg.chart')) {
        const name = (chart.querySelector('title') || chart.closest('figure')).textContent;
        const columns = new Set([...chart.querySelectorAll('text.panel')].map(
            (text) => text.getAttribute('x')));

        if (!chart.getBoundingClientRect().width)
            continue;
        if (stray(chart))
            wrong.push(`"${name}": panels do not line up`);
        if (chart.closest('.phone') && columns.size > 1)
            wrong.push(`"${name}": more than one column on a phone`);
    }
    return wrong;
}

// Hard results have nothing to say in words.
function measurePage(hard) {
    const wrong = [];

    if (document.documentElement.scrollWidth > document.documentElement.clientWidth)
        wrong.push(`the page is ${document.documentElement.scrollWidth} wide`);
    document.querySelectorAll('figure').forEach((figure) => {
        if (figure.querySelectorAll('tbody td').length === 0)
            wrong.push(`"${figure.id}": no numbers beside the chart`);
    });
    document.querySelectorAll('section').forEach((section) => {
        if (!section.querySelector('h2') || (!hard && !section.querySelector('.words')))
            wrong.push(`"${section.id}": no title or no words`);
    });
    document.querySelectorAll('h1, h2, p, dd, figcaption, footer').forEach((element) => {
        const box = element.getBoundingClientRect();

        if (box.left < 0 || box.right > document.documentElement.clientWidth + 0.5)
            wrong.push(`"${element.textContent.slice(0, 40)}" stands out of the page`);
    });
    if (document.querySelector('script, link, img, iframe, object, embed'))
        wrong.push('the page loads something');
    return wrong;
}

// Of a page: its numbers as a file, which is in it.
function savedRows() {
    const link = document.querySelector('a[download]');

    return link ? atob(link.href.split(',')[1]).split('\n') : [];
}

// Where the first value is that can be pointed at.
function valuePlace() {
    const spot = [...document.querySelectorAll('.spot')].find(
        (one) => one.getBoundingClientRect().width);

    spot.scrollIntoView({block: 'center', behavior: 'instant'});
    const box = spot.getBoundingClientRect();

    return {x: box.x + box.width / 2, y: box.y + box.height / 2};
}

function shownNotes() {
    return [...document.querySelectorAll('.told')]
        .filter((note) => getComputedStyle(note).visibility === 'visible')
        .map((note) => note.textContent.trim());
}

// A large result has too many rows to be in the page.
async function checkUse(browser, large) {
    const rows = await browser.evaluate(`(${savedRows})()`);
    const before = await browser.evaluate(`(${shownNotes})()`);
    const place = await browser.evaluate(`(${valuePlace})()`);

    await browser.call('Input.dispatchMouseEvent', {type: 'mouseMoved', ...place});
    const notes = await browser.evaluate(`(${shownNotes})()`);
    const wrong = [];

    if (large ? rows.length > 0 : rows.length < 3 || !rows[0].startsWith('question,scheme,'))
        wrong.push('the numbers cannot be saved');
    if (before.length !== 0 || notes.length !== 1 || !/\d/.test(notes[0]))
        wrong.push(`pointing at a value shows ${notes.length} notes, ${before.length} before`);
    return wrong;
}

function ground() {
    const paper = document.querySelector('.paper');

    return paper ? getComputedStyle(paper).fill : getComputedStyle(document.body).backgroundColor;
}

async function checkFile(browser, file) {
    const alone = file.endsWith('.svg');
    const grounds = new Set();
    let wrong = [];

    await browser.go(`file://${path.resolve(file)}`);
    for (const colors of ['light', 'dark']) {
        await browser.setColors(colors);
        grounds.add(await browser.evaluate(`(${ground})()`));
        // Colours move nothing: in the dark one width is enough.
        for (const width of alone || colors === 'dark' ? [800] : WIDTHS) {
            await browser.setWidth(width);
            const hard = file.endsWith('hard.html');
            const looks = [`(${measureCharts})()`, `(${measurePanels})()`,
                alone ? '[]' : `(${measurePage})(${hard})`];

            for (const look of looks) {
                const found = await browser.evaluate(look);

                wrong = wrong.concat(found.map((text) => `${width}, ${colors}: ${text}`));
            }
        }
    }
    if (grounds.size !== 2)
        wrong.push('light and dark are the same');
    await browser.setColors('light');
    // Series have too many points to point at each.
    if (!alone && !file.endsWith('script.html'))
        wrong = wrong.concat(await checkUse(browser, file.endsWith('large.html')));
    wrong.slice(0, 40).forEach((text) => console.log(`${path.basename(file)}: ${text}`));
    console.log(`${path.basename(file)}: ${wrong.length} faults`);
    return wrong.length;
}

async function main() {
    const [program, picture, ...files] = process.argv.slice(2);
    const browser = new Browser(program);
    const requests = [];
    let faults = 0;

    await browser.open();
    browser.listeners.push((message) => {
        // An error page of the browser brings pictures of its own as data.
        if (message.method === 'Network.requestWillBeSent' &&
            !message.params.request.url.startsWith('data:'))
            requests.push(message.params.request.url);
    });
    for (const file of files) {
        faults += await checkFile(browser, file);
        if (file === files[0]) {
            await browser.setWidth(1280);
            await browser.takePicture(picture);
        }
    }
    if (requests.length !== files.length) {
        console.log(`asked for ${requests.length} documents: ${requests.join(' ')}`);
        faults += 1;
    }
    await browser.close();
    process.exit(faults ? 1 : 0);
}

main().catch((error) => {
    console.log(error.message);
    process.exit(1);
});
