// SPDX-License-Identifier: Apache-2.0
//
// The Cluster view: playback of a run, and the steps of a lesson. An action appends commands to the
// scenario, the server runs the whole scenario again, and the page plays the new part. Runs are
// deterministic, so the old part stays the same.
/* global $, element, update, enable, drawNodes, drawMessages, drawReplicas, drawControls, choose */
/* global readRun, scenarioUpTo, describe, describeCommand, describeReply, describeMessage */
/* global LESSONS, SAVED, isLive, address, ask, attempt, go, remember, amend, drawGuide */
/* global nextLesson, freePlay, hasClosingFigure */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(clusterView|connectPlayback)"}] */
'use strict';

const BEAT_MS = 1300;

const state = {
    scenario: null, // the text of the run
    run: null,
    frame: null, // on display
    beat: 0, // the position of playback: at the frame's beat, or on the way to the next
    goal: null, // the index of the frame at which playback stops; null: it is paused
    playback: null, // identifies the animation that is in charge
    isSettling: false, // playback is at a fault and the time in which the nodes notice it
    key: null, // whose replicas are shown
    client: 'Alice', // who sends the next request
};

// ---- runs

function firstKey() {
    return state.run.keys[0] ?? 'cart';
}

async function showCluster() {
    const scenario = address.run ?? (address.lesson === 'free' ? freePlay()
        : LESSONS.find(({name}) => name === address.lesson)?.text);

    if (scenario === undefined)
        throw new Error(`There is no lesson "${address.lesson}". Choose one from the list.`);
    if (scenario !== state.scenario) {
        state.run = readRun(SAVED ?? await ask('run', scenario));
        state.scenario = scenario;
        state.key = state.run.keys.includes(address.field) ? address.field : state.run.keys[0];
        document.body.classList.toggle('pool', state.run.isGossip);
    }
    $('key').value = address.field ?? firstKey();
    state.client = address.client === 'Bob' ? 'Bob' : 'Alice';
    $('setup').hidden = address.lesson !== 'free';
    if (address.lesson === 'free') {
        amend({run: scenario});
        $('setup-gossip').checked = state.run.isGossip;
        for (const [name, value] of state.run.commands[0].options) {
            if ($(`setup-${name}`))
                $(`setup-${name}`).value = value;
        }
    }
    moveTo(Math.max(0, Math.min(parseInt(address.at) || 0, lastIndex())));
}

// Replaces everything after the frame on display with these commands. Returns the first new frame.
async function extend(commands) {
    const lines = scenarioUpTo(state.run, state.frame);
    const kept = lines.filter((line) => line && !line.startsWith('#')).length;
    const scenario = [...lines, ...commands].join('\n') + '\n';
    const leaves = !address.run && currentStep();

    state.run = readRun(await ask('run', scenario).catch((error) => {
        throw new Error(error.message.replace(/^line \d+: /, '')); // the user sees no lines
    }));
    state.scenario = scenario;
    remember({...address, run: scenario, left: leaves ? state.frame.index : address.left});
    return state.run.commands[kept].first;
}

// `commandsOf` is called when earlier actions have finished, and may throw.
function act(commandsOf) {
    return attempt(async () => {
        const finishes = state.goal !== null && state.isSettling;

        if (document.body.classList.contains('outdated'))
            throw new Error('This address shows no run. Choose a lesson from the list.');
        stop();
        if (finishes)
            moveTo(lastIndex());
        const commands = commandsOf();

        moveTo(await extend(commands));
        playTo(lastIndex());
        state.isSettling = commands.length > 1 && commands.at(-1) === 'pass 5s';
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
    amend({at: index || undefined});
    draw();
}

function stop() {
    if (state.goal === null)
        return;
    state.goal = null;
    update('play', 'Play');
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
    state.isSettling = false;
    update('play', 'Pause');
    drawLesson();
    advance();
}

function togglePlay() {
    if (state.goal !== null)
        stop();
    else if (state.frame.index < lastIndex())
        playTo(lastIndex());
    else if (isLive)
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
        if (state.frame.index < lastIndex() || !isLive)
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
    const ending = paragraphsOf(epilogue).length ? epilogue : steps.at(-1)?.prose;
    const closing = hasClosingFigure() ? 'Show the chart' : undefined;

    update('title', title || 'Scenario');
    if (address.left !== undefined) {
        drawGuide(['You have left the lesson, and the cluster is yours.'], 'Back to the lesson');
        return;
    }
    drawGuide([...number === 1 || !steps.length ? introduction : [],
        ...paragraphsOf(step?.prose || ending || [])],
    step ? (state.goal === null ? 'Run this step' : 'Skip ahead') : closing,
    step && `${number} of ${steps.length}`);
}

function continueLesson() {
    const step = currentStep();

    if (address.left !== undefined) {
        go({lesson: address.lesson, at: address.left});
    } else if (!step && hasClosingFigure()) {
        go({lesson: address.lesson, view: 'figure'});
    } else if (!step) {
        nextLesson();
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

    if (current)
        log.scrollTop = current.offsetTop + current.offsetHeight / 2 - log.clientHeight / 2;
}

function logEntry(command, i) {
    const {run, frame} = state, reply = command.answered <= frame.index && command.reply;
    const outcome = !reply ? [] : [element('span',
        {class: reply.failed ? 'failed' : reply.missed ? 'stale' : '', title: reply.text},
        (reply.missed ? 'stale: ' : '') + describeReply(command))];

    return element('li', {}, element('button', {tabindex: -1, title: command.text,
        class: command.first > frame.index ? 'future' : '',
        'aria-current': command === frame.command, onclick() {
            stop();
            moveTo(state.run.commands[i].last);
        }}, describeCommand(command, run)[0], ...outcome));
}

function drawKeys(chosen) {
    const {keys} = state.run;

    if ([...$('keys').children].map((key) => key.textContent).join('\n') !== keys.join('\n')) {
        $('keys').replaceChildren(...keys.map((key) => element('button', {onclick() {
            state.key = $('key').value = key;
            draw();
        }}, key)));
    }
    keys.forEach((key, i) => $('keys').children[i].setAttribute('aria-pressed', i === chosen));
}

function narratedMessages() {
    const {arrived, sent} = narrated();

    return arrived ? [arrived, ...sent] : sent;
}

function inspect(messages) {
    stop();
    update('inspected', ...messages.map((message) => describeMessage(message, state.run)).map(
        ({title, purpose, fields}, i, all) => element('section', {}, element('h2', {}, title),
            element('p', {class: 'soft'}, purpose === all[i - 1]?.purpose ? '' : purpose),
            element('dl', {}, ...fields.flatMap(
                ([name, text]) => [element('dt', {}, name), element('dd', {}, text)])))));
    if (messages.length)
        $('inspector').showModal();
}

function draw() {
    const {run, frame} = state, keyIndex = Math.max(0, run.keys.indexOf(state.key));
    const [sentence, why] = describe(narrated(), run);

    drawNodes(frame, run, keyIndex, choose);
    drawMessages(frame, run, state.beat, $('routine').checked);
    drawReplicas(frame, run, keyIndex);
    drawKeys(keyIndex);
    drawLesson();
    update('log', ...run.commands.map(logEntry));
    requestAnimationFrame(scrollLog);
    enable('inspect', narratedMessages().length);
    $('narration').className = narrated().replies.some(({reply}) => reply.missed) ? 'stale' : '';
    drawControls();
    update('sentence', sentence);
    update('why', why || '');
    $('position').max = lastIndex();
    $('position').value = frame.index;
    update('time', `${(frame.us / 1e6).toFixed(4)} s`);
    update('model', run.isGossip ? 'This is the real gossip code, in virtual time.'
        : 'Real node code. Membership is a model, not real gossip.');
}

function connectPlayback() {
    const clicks = {back: stepBack, step: stepForward, play: togglePlay,
        inspect: () => inspect(narratedMessages()),
        'inspector-close': () => $('inspector').close()};

    Object.entries(clicks).forEach(([id, action]) => $(id).onclick = () => void action());
    // A moving label is replaced before a click could end.
    $('messages').onpointerdown = ({target}) => inspect(
        [state.run.messages[target.parentNode.dataset.message]].filter(Boolean));
    $('routine').oninput = draw;
    $('position').oninput = () => {
        stop();
        moveTo(Number($('position').value));
    };
    window.onresize = scrollLog;
}

const clusterView = {
    show: showCluster,
    next: continueLesson,
    restart: () => go({lesson: address.lesson,
        run: address.lesson === 'file' ? address.run : undefined}),
    shortcuts: {ArrowLeft: 'back', ArrowRight: 'step', p: 'play', n: 'next', i: 'inspect'},
};
