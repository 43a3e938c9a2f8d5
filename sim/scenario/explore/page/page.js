// SPDX-License-Identifier: Apache-2.0
//
// Navigation, the server and files. The address holds everything that is needed to show a view
// again, so a reload, the Back button and a link all take the same path:
//
//   view            placement, cluster or comparison; the default follows from the lesson
//   lesson          its name, "free" or "file"
//   run, at, left   a scenario that differs from the lesson, the frame on display, and the frame at
//                   which the user left the lesson
//   field, client   the key and the client of the next request
//   step, map, key  the Placement view; a lesson with a figure also has a step
//   sliders         the Comparison view
/* global $, element, update, capitalized, state, connectPlayback, connectActions, connectMap */
/* global readRun, PHONE */
/* global LESSONS, ANSWERS, MAP_LESSON, mapView, clusterView, comparisonView */
/* global RANGES_LESSON, STORAGE_LESSON, TAIL_LESSON, figureLesson, figureView */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(ask|amend|offered|draw|next)"}] */
'use strict';

const AMEND_MS = 350; // browsers limit how often a page may change its address
const TABS = {placement: mapView, cluster: clusterView, comparison: comparisonView};
const VIEWS = {...TABS, figure: figureView};

// The page is served, or was exported with ANSWERS, or was saved with one recording.
const SAVED = JSON.parse($('saved').textContent || 'null');
const isLive = !SAVED && !ANSWERS;

const tasks = {last: Promise.resolve(), waiting: 0};
let address = {}, amendment = null;

// ---- the server

async function fetched(path, options) {
    const response = await fetch(path, options).catch(() => {
        throw new Error('quorate-sim explore does not answer. Is it still running?');
    });

    if (!response.ok)
        throw new Error(await response.text());
    return response;
}

async function ask(path, body) {
    if (ANSWERS && !Object.hasOwn(ANSWERS[path], body))
        throw new Error('This exported page cannot compute that. Run quorate-sim explore.');
    if (ANSWERS)
        return ANSWERS[path][body];
    return (await fetched(path, {method: 'POST', body})).json();
}

// Those values of a form's field that can be answered.
function offered(path, name, values) {
    return values.filter((value) => !ANSWERS || Object.keys(ANSWERS[path]).some(
        (form) => new URLSearchParams(form).get(name) === String(value)));
}

// Runs tasks one after another, and shows their errors.
function attempt(task) {
    tasks.waiting += 1;
    document.body.setAttribute('aria-busy', true);
    tasks.last = tasks.last.then(task).then(() => '', (error) => error.message).then((message) => {
        update('error', message.startsWith('quorate') ? message : capitalized(message));
        tasks.waiting -= 1;
        document.body.setAttribute('aria-busy', tasks.waiting > 0);
    });
    return tasks.last;
}

// ---- the address

function writeAddress(method) {
    clearTimeout(amendment);
    amendment = null;
    history[method](null, '', '#' + new URLSearchParams(Object.entries(address).filter(
        ([, value]) => value !== undefined)));
}

// Changes the current entry of the browser's history.
function amend(changes) {
    Object.assign(address, changes);
    amendment = amendment ?? setTimeout(writeAddress, AMEND_MS, 'replaceState');
}

// Adds an entry.
function remember(next) {
    writeAddress('replaceState');
    address = next;
    writeAddress('pushState');
}

function viewName() {
    if (Object.hasOwn(TABS, address.view))
        return address.view;
    return address.lesson === MAP_LESSON.name ? 'placement' : figureLesson() ? 'figure' : 'cluster';
}

async function show() {
    const name = viewName();

    stop();
    for (const part of document.querySelectorAll('[data-view]'))
        part.hidden = !part.dataset.view.includes(name);
    for (const view of Object.keys(TABS))
        $(`show-${view}`).setAttribute('aria-pressed', view === name);
    $('lesson').value = name === 'placement' ? MAP_LESSON.name : address.lesson;
    $('setup').hidden = true;
    document.body.classList.add('outdated'); // which remains if the view fails
    await VIEWS[name].show();
    document.body.classList.remove('outdated');
}

function go(next) {
    return attempt(() => {
        remember(next);
        return show();
    });
}

function followAddress() {
    const fields = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

    stop();
    clearTimeout(amendment);
    amendment = null;
    attempt(() => {
        address = SAVED ? {lesson: 'file', run: '', at: fields.at}
            : {lesson: MAP_LESSON.name, ...fields};
        return show();
    });
}

// The other views keep their state.
function switchView(view) {
    const from = figureLesson() ? {lesson: MAP_LESSON.name} : address;
    const needsRun = view === 'cluster' && from.lesson === MAP_LESSON.name;

    go({...from, view, lesson: needsRun ? LESSONS[0].name : from.lesson});
}

// ---- lessons

function followingLesson() {
    const option = $('lesson').options[$('lesson').selectedIndex + 1];

    return option && !option.hidden ? option.value : undefined;
}

function nextLesson() {
    if (followingLesson())
        go({lesson: followingLesson()});
}

// Without an action, the lesson has ended, and the button leads to the next.
function drawGuide(paragraphs, action, progress = '') {
    update('prose', ...paragraphs.map((text) => element('p', {}, text)));
    update('next', action ?? (followingLesson() === 'free' ? 'Free play' : 'Next lesson'));
    update('progress', progress);
    $('next').hidden = !action && !followingLesson();
}

function listLessons() {
    const lessons = [MAP_LESSON, RANGES_LESSON, ...LESSONS.map(
        ({name, text}) => ({name, title: text.slice(2, text.indexOf('\n'))})),
    STORAGE_LESSON, TAIL_LESSON];

    $('lesson').append(
        ...lessons.map(({name, title}, i) => new Option(`${i + 1}. ${title}`, name)),
        ...isLive ? [new Option('Free play', 'free')] : [],
        element('option', {value: 'file', hidden: '', disabled: ''}, 'Your scenario'));
}

// ---- files

function download(name, type, text) {
    const href = URL.createObjectURL(new Blob([text], {type}));

    element('a', {download: name, href}).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// The page with its style, scripts and recording inside.
async function savePage() {
    const textOf = async (path) => (await fetched(path)).text();
    const parts = (await textOf('.')).split(/<(?:link rel="stylesheet" href|script src)="(.*)">.*/);
    const inlined = await Promise.all(parts.map(async (part, i) => {
        const tag = part.endsWith('.css') ? 'style' : 'script';

        return i % 2 ? `<${tag}>\n${await textOf(part)}</${tag}>` : part;
    }));
    const recording = JSON.stringify(state.run.recording).replace(/</g, '\\u003c');

    download('quorate-run.html', 'text/html',
        inlined.join('').replace('type="application/json">', (tag) => tag + recording));
}

async function openFile() {
    const run = (await $('file').files[0].text()).replace(/[ \t\r]+$/gm, '');

    $('file').value = '';
    readRun(await ask('run', run)); // an invalid file must not replace the run on display
    remember({lesson: 'file', run});
    await show();
}

// ---- start

function keyPressed(event) {
    const button = VIEWS[viewName()].shortcuts?.[event.key];

    if (!button || event.ctrlKey || event.metaKey || event.altKey || $('inspector').open ||
        event.target.matches('select, input:not([type=checkbox])'))
        return;
    event.preventDefault();
    $(button).click();
}

function connectPage() {
    const clicks = {
        next: () => VIEWS[viewName()].next(),
        restart: () => VIEWS[viewName()].restart(),
        open: () => $('file').click(),
        'save-page': () => attempt(savePage),
        'save-scenario': () => download('quorate-run.txt', 'text/plain',
            state.run.recording.scenario),
    };

    Object.entries(clicks).forEach(([id, action]) => $(id).onclick = () => void action());
    Object.keys(TABS).forEach((view) => $(`show-${view}`).onclick = () => switchView(view));
    $('lesson').onchange = () => go({lesson: $('lesson').value});
    $('scan-from').oninput = () => attempt(show);
    $('file').onchange = () => attempt(openFile);
    document.addEventListener('click', (event) => {
        if (event.target.matches('[aria-disabled=true]'))
            event.stopPropagation();
    }, {capture: true});
    document.onkeydown = keyPressed;
    window.onpopstate = followAddress;
    PHONE.onchange = () => attempt(show);
}

document.body.classList.add(SAVED ? 'saved' : ANSWERS ? 'exported' : 'served');
listLessons();
connectPage();
connectPlayback();
connectActions();
connectMap();
followAddress();
