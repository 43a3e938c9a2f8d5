// SPDX-License-Identifier: Apache-2.0
//
// The controls. An action appends commands to the scenario, the server runs the whole scenario
// again, and the page plays the new part. Runs are deterministic, so the old part stays the same.
/* global $, element, update, drawNodes, drawMessages, drawReplicas */
/* global readRun, scenarioUpTo, describe, showPlacement */
'use strict';

const BEAT_MS = 1300;
const SPARE_NODES = 2;

const isReplay = $('saved').textContent !== '';
const state = {
    lessons: [],
    run: null,
    frame: null, // on display
    beat: 0, // the position of playback: at the frame's beat, or on the way to the next
    goal: null, // the index of the frame at which playback stops; null: it is paused
    playback: null, // identifies the animation that is in charge
    key: null, // whose replicas are shown
    hasDeviated: false, // from the lesson
    tasks: Promise.resolve(),
    waiting: 0, // the number of unfinished tasks
};

// ---- the server

async function ask(path, body) {
    const method = body === undefined ? 'GET' : 'POST';
    const response = await fetch(path, {method, body}).catch(() => {
        throw new Error('quorate-sim explore does not answer. Is it still running?');
    });

    if (!response.ok)
        throw new Error(await response.text());
    return response.json();
}

// Runs tasks one after another, and shows their errors.
function attempt(task) {
    state.waiting += 1;
    document.body.setAttribute('aria-busy', true);
    state.tasks = state.tasks.then(task).then(() => '', (error) => {
        stop();
        return error.message;
    }).then((message) => {
        update('error', message);
        state.waiting -= 1;
        document.body.setAttribute('aria-busy', state.waiting > 0);
    });
    return state.tasks;
}

function begin(recording) {
    state.run = readRun(recording);
    state.hasDeviated = false;
    state.key = state.run.keys[0];
    $('key').value = state.key ?? 'cart';
    document.body.classList.toggle('pool', state.run.isGossip);
    moveTo(0);
    stop();
}

function freePlay() {
    const nodes = Number($('setup-nodes').value);

    $('setup-n').value = Math.min($('setup-n').value, nodes);
    return `# Free play\n\ncluster nodes=${nodes + SPARE_NODES} founders=${nodes} ` +
        `replicas=${$('setup-n').value} shards=${$('setup-shards').value}\n`;
}

async function loadLesson() {
    const choice = $('lesson').value;

    begin(await ask('run', choice === 'free' ? freePlay() : state.lessons[choice]));
    $('setup').hidden = choice !== 'free';
}

// Replaces everything after the frame on display with these commands. Returns the first new frame.
async function extend(commands) {
    const lines = scenarioUpTo(state.run, state.frame);
    const kept = lines.filter((line) => line && !line.startsWith('#')).length;
    const wasAtEnd = state.frame.command === state.run.commands.at(-1);

    state.run = readRun(await ask('run', [...lines, ...commands].join('\n') + '\n'));
    state.hasDeviated = state.hasDeviated || !wasAtEnd;
    return state.run.commands[kept].first;
}

// `commandsOf` is called when earlier actions have finished, and may throw.
function act(commandsOf) {
    return attempt(async () => {
        stop();
        moveTo(await extend(commandsOf()));
        playTo(lastIndex());
    });
}

// ---- time

function lastIndex() {
    return state.run.frames.length - 1;
}

function moveTo(index) {
    const {command} = state.run.frames[index];

    // The selected key follows the requests.
    if (command !== state.frame?.command && state.run.keys.includes(command.options.get('key')))
        state.key = command.options.get('key');
    state.frame = state.run.frames[index];
    state.beat = state.frame.beat;
    draw();
}

function stop() {
    state.goal = null;
    update('play', 'Play');
    if (state.frame)
        drawLesson();
}

function playTo(goal) {
    let last = performance.now();
    const playback = state.playback = {};
    const advance = () => {
        const {frames} = state.run, now = performance.now();
        const beat = state.beat + Math.max(now - last, 1) / BEAT_MS * $('speed').value;
        let {index} = state.frame;

        if (state.goal === null || state.playback !== playback)
            return;
        last = now;
        while (index < goal && frames[index + 1].beat <= beat)
            index += 1;
        if (index !== state.frame.index)
            moveTo(index);
        state.beat = Math.min(beat, frames[goal].beat);
        if (!matchMedia('(prefers-reduced-motion)').matches)
            drawMessages(state.frame, state.run, state.beat, $('routine').checked);
        if (index < goal)
            requestAnimationFrame(advance);
        else
            stop();
    };

    state.goal = goal;
    update('play', 'Pause');
    drawLesson();
    advance();
}

function togglePlay() {
    if (state.goal !== null)
        stop();
    else if (state.frame.index < lastIndex())
        playTo(lastIndex());
    else if (!isReplay)
        act(() => ['pass 5s']);
}

function isStop(frame) {
    return frame.weight !== 'routine' ||
        ($('routine').checked && Boolean(frame.arrived || frame.sent.length));
}

function stopBefore(index) {
    return state.run.frames.slice(0, index).reverse().find(isStop) || state.run.frames[0];
}

// The frame that the sentence is about. A finished request ends with its reply.
function narrated() {
    const {index, command} = state.frame;

    return stopBefore((index === command.last && command.answered < index ? command.answered
        : index) + 1);
}

function stepBack() {
    stop();
    moveTo(stopBefore(narrated().index).index);
}

// At the end of the run, more time passes.
function stepForward() {
    return attempt(async () => {
        const nextStop = (from) => state.run.frames.slice(from).find(isStop)?.index ?? lastIndex();

        stop();
        if (state.frame.index < lastIndex() || isReplay)
            moveTo(nextStop(state.frame.index + 1));
        else
            moveTo(nextStop(await extend(['pass 5s']) + 1));
    });
}

// ---- lessons

function paragraphsOf(prose) {
    return prose.map((line) => line.replace(/^# ?/, '')).join('\n').split(/\n\n+/).map(
        (text) => text.trim().replace(/ ([=+>]) /g, '\u00a0$1\u00a0')).filter(Boolean);
}

// A step is a comment and the commands below it.
function lessonSteps() {
    const {commands} = state.run;
    const firsts = commands.filter((one, i) => i > 0 && paragraphsOf(one.prose).length);

    return firsts.map((first, i) => ({prose: first.prose, first: first.first,
        last: firsts[i + 1] ? firsts[i + 1].first - 1 : lastIndex()}));
}

function currentStep() {
    return lessonSteps().find((step) => step.last > state.frame.index);
}

function drawLesson() {
    const steps = lessonSteps(), step = currentStep(), {epilogue, commands} = state.run;
    const number = steps.findIndex((one) => one.first === step?.first) + 1;
    const [title, ...introduction] = paragraphsOf(commands[0].prose);
    const following = $('lesson').options[$('lesson').selectedIndex + 1];
    const ending = paragraphsOf(epilogue).length ? epilogue : steps.at(-1)?.prose;
    const paragraphs = state.hasDeviated && steps.length
        ? ['You have left the lesson, and the cluster is yours. Restart returns to the lesson.']
        : [...number === 1 || !steps.length ? introduction : [],
            ...paragraphsOf(step?.prose || ending || [])];

    update('title', title || 'Scenario');
    update('prose', ...paragraphs.map((text) => element('p', {}, text)));
    $('next').hidden = !step && !following;
    if (step)
        update('next', state.goal === null ? 'Run this step' : 'Skip ahead');
    else
        update('next', following?.value === 'free' ? 'Free play' : 'Next lesson');
    update('progress', step && !state.hasDeviated ? `${number} of ${steps.length}` : '');
}

function next() {
    const step = currentStep();

    if ($('next').hidden)
        return;
    if (!step) {
        $('lesson').selectedIndex += 1;
        attempt(loadLesson);
    } else if (state.goal !== null) {
        stop();
        moveTo(step.last);
    } else {
        moveTo(Math.max(step.first, state.frame.index));
        playTo(step.last);
    }
}

// ---- drawing

function scrollLog() {
    const log = $('log'), current = log.querySelector('[aria-current=true]');

    log.scrollTop = current.offsetTop + current.offsetHeight / 2 - log.clientHeight / 2;
}

function drawLog() {
    const {run, frame} = state;

    update('log', ...run.commands.map((command, i) => {
        const reply = command.answered <= frame.index ? command.reply : '';
        const hasFailed = /^([A-Z_]+:|nobody|n\d is gone)/.test(reply);

        return element('li', {}, element('button', {tabindex: -1,
            class: command.first > frame.index ? 'future' : '',
            'aria-current': command === frame.command, onclick() {
                stop();
                moveTo(state.run.commands[i].last);
            }}, command.text, element('samp', {class: hasFailed ? 'failed' : ''}, reply)));
    }));
    requestAnimationFrame(scrollLog);
}

function drawKeys(chosen) {
    const {keys} = state.run;

    if ([...$('keys').children].map((key) => key.textContent).join(' ') !== keys.join(' ')) {
        $('keys').replaceChildren(...keys.map((key) => element('button', {onclick() {
            state.key = $('key').value = key;
            draw();
        }}, key)));
    }
    keys.forEach((key, i) => $('keys').children[i].setAttribute('aria-pressed', i === chosen));
}

// Keeps the choice if it is still offered.
function offer(id, choices, otherwise) {
    const select = $(id), chosen = select.value;

    if ([...select.options].map((option) => option.value).join() === choices.join())
        return;
    select.replaceChildren(...choices.map((choice) => element('option', {}, choice)));
    select.value = choices.includes(chosen) ? chosen : otherwise ?? choices[0];
}

function chosenNode(id) {
    return state.frame.nodes[$(id).value.slice(1) - 1];
}

// The newest causal context that the client has received for this key.
function contextOf(key) {
    const replies = state.run.commands.filter((command) => command.options.get('key') === key &&
        command.answered <= state.frame.index).sort((a, b) => b.answered - a.answered);

    return replies.map(({reply}) => /; (\S+) is (\{.*\})$/m.exec(reply)).find(Boolean);
}

function drawControls() {
    const {nodes} = state.frame, n = nodes.find((node) => node.n)?.n || 0;
    const names = nodes.filter((node) => node.state !== 'spare').map((node) => `n${node.node}`);
    const levels = Array.from({length: n}, (_, i) => String(i + 1));
    const enable = (id, isEnabled) => $(id).setAttribute('aria-disabled', !isEnabled);

    ['via', 'node'].forEach((id) => offer(id, names));
    ['r', 'w'].forEach((id) => offer(id, levels, levels[n >> 1]));
    offer('other', names.filter((name) => name !== $('node').value));
    const node = chosenNode('node');

    update('power', node.state === 'down' ? 'Restart' : 'Kill');
    update('pause', node.state === 'paused' ? 'Resume' : 'Pause');
    update('link', node.cut.includes(chosenNode('other')?.node) ? 'Mend' : 'Cut');
    update('token', contextOf($('key').value)?.[2] || '(none yet)');
    enable('pause', node.state !== 'down');
    enable('heal', nodes.some((one) => one.cut.length));
    enable('add', nodes.some((one) => one.state === 'spare'));
}

function draw() {
    const {run, frame} = state, keyIndex = Math.max(0, run.keys.indexOf(state.key));
    const [sentence, why] = describe(narrated(), run);

    drawNodes(frame, run, keyIndex, (number) => {
        $('node').value = $('via').value = `n${number}`;
        drawControls();
    });
    drawMessages(frame, run, state.beat, $('routine').checked);
    drawReplicas(frame, run, keyIndex);
    drawKeys(keyIndex);
    drawLesson();
    drawLog();
    drawControls();
    update('sentence', sentence);
    update('why', why || '');
    $('position').max = lastIndex();
    $('position').value = frame.index;
    update('time', `${(frame.us / 1e6).toFixed(4)} s`);
    update('model', run.isGossip ? 'This is the real gossip code, in virtual time.'
        : 'Real node code. Membership is a model, not real gossip.');
}

// ---- actions

function wordOf(id) {
    const word = $(id).value;

    if (!word || /\s/.test(word))
        throw new Error(`The ${id} must be one word, because it becomes part of a command.`);
    return word;
}

function request(verb) {
    const key = wordOf('key'), context = verb !== 'get' && $('context').checked && contextOf(key);
    const {keys} = state.run, isPaused = chosenNode('via').state === 'paused';
    const command = [verb, `via=${$('via').value}`, `key=${key}`,
        verb === 'put' && `value=${wordOf('value')}`,
        verb === 'get' ? `r=${$('r').value}` : `w=${$('w').value}`,
        $('strict').checked && 'strict', context && `token=${context[1]}`,
        `save=c${(keys.includes(key) ? keys.indexOf(key) : keys.length) + 1}`,
        isPaused && 'async'].filter(Boolean).join(' ');

    return isPaused ? [command, 'pass 1s'] : [command];
}

function plan(change) {
    const via = state.frame.nodes.find((node) => node.state === 'up' && node.shards);

    return [`plan via=n${via?.node ?? 1} ${change}`, 'until settled within=20s'];
}

// Time passes after a fault, so that the other nodes can notice it.
const fault = (command) => [command, 'pass 5s'];
const ACTIONS = {
    put: () => request('put'),
    get: () => request('get'),
    del: () => request('del'),
    power: () => fault(`${chosenNode('node').state === 'down' ? 'start' : 'stop'} ` +
        $('node').value),
    pause: () => fault(`${$('pause').textContent.toLowerCase()} ${$('node').value}`),
    isolate: () => fault(`isolate ${$('node').value}`),
    link: () => fault(`${$('link').textContent.toLowerCase()} ${$('node').value} | ` +
        $('other').value),
    heal: () => fault('heal'),
    double: () => plan('double'),
    add() {
        const name = `n${state.frame.nodes.find((node) => node.state === 'spare').node}`;

        return [`start ${name}`, 'pass 1s', ...state.run.isGossip ? [] : plan(`join ${name}`)];
    },
};

// ---- files

function download(name, type, text) {
    const href = URL.createObjectURL(new Blob([text], {type}));

    element('a', {download: name, href}).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// The page with its style, scripts and recording inside.
async function savePage() {
    const textOf = async (path) => (await fetch(path)).text();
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
    const text = (await $('file').files[0].text()).replace(/[ \t\r]+$/gm, '');
    const name = $('file').files[0].name;

    $('file').value = '';
    begin(await ask('run', text));
    $('lesson').append(element('option', {value: state.lessons.push(text) - 1}, name));
    $('lesson').selectedIndex = $('lesson').length - 1;
    $('setup').hidden = true;
    drawLesson();
}

// ---- start

function showView(name) {
    for (const view of ['cluster', 'placement']) {
        $(view).hidden = view !== name;
        $(`show-${view}`).setAttribute('aria-pressed', view === name);
    }
    $('files').hidden = name !== 'cluster';
    stop();
    if (name === 'placement')
        showPlacement();
}

function keyPressed(event) {
    const shortcuts = {ArrowLeft: stepBack, ArrowRight: stepForward, p: togglePlay, n: next};
    const action = shortcuts[event.key];

    if (!action || event.ctrlKey || event.metaKey || event.altKey || $('cluster').hidden ||
        event.target.matches('select, input:not([type=checkbox])'))
        return;
    event.preventDefault();
    action();
}

function connectControls() {
    const clicks = {
        back: stepBack, step: stepForward, play: togglePlay, next,
        restart: () => attempt(isReplay ? () => begin(state.run.recording) : loadLesson),
        open: () => $('file').click(),
        'save-page': () => attempt(savePage),
        'save-scenario': () => download('quorate-run.txt', 'text/plain',
            state.run.recording.scenario),
        'show-cluster': () => showView('cluster'),
        'show-placement': () => showView('placement'),
    };

    Object.entries(clicks).forEach(([id, action]) => $(id).onclick = () => void action());
    for (const [id, commandsOf] of Object.entries(ACTIONS))
        $(id).onclick = () => $(id).getAttribute('aria-disabled') === 'true' || act(commandsOf);
    for (const id of ['lesson', 'setup-nodes', 'setup-n', 'setup-shards'])
        $(id).onchange = () => attempt(loadLesson);
    ['node', 'other', 'key', 'routine'].forEach((id) => $(id).oninput = draw);
    $('value').onkeydown = (event) => void (event.key === 'Enter' && $('put').click());
    $('file').onchange = () => attempt(openFile);
    $('position').oninput = () => {
        stop();
        moveTo(Number($('position').value));
    };
    document.onkeydown = keyPressed;
    window.onresize = scrollLog;
}

attempt(async () => {
    document.body.classList.toggle('replay', isReplay);
    if (isReplay) {
        begin(JSON.parse($('saved').textContent));
    } else {
        state.lessons = await ask('lessons');
        $('lesson').append(...state.lessons.map((text, i) => element('option', {value: i},
            `${i + 1}. ${text.slice(2, text.indexOf('\n'))}`)),
        element('option', {value: 'free'}, 'Free play'));
        await loadLesson();
    }
    connectControls();
});
