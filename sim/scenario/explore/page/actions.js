// SPDX-License-Identifier: Apache-2.0
//
// The controls of the Cluster view. Each action is a few commands of a scenario.
/* global $, element, update, enable, state, act, go, contextOf, amend, firstKey */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(connectActions)"}] */
'use strict';

const SPARE_NODES = 2;

function freePlay() {
    const nodes = Number($('setup-founders').value);
    const size = `nodes=${nodes + SPARE_NODES} founders=${nodes}`;

    if ($('setup-gossip').checked)
        return `# Free play\n\ngossip ${size}\n`;
    return `# Free play\n\ncluster ${size} ` +
        `replicas=${Math.min($('setup-replicas').value, nodes)} ` +
        `shards=${$('setup-shards').value}\n`;
}

// ---- controls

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

function chosenContext() {
    return contextOf(state.run, state.frame, state.client, $('key').value);
}

// The names of the nodes that are selected for a partition, or of the others.
function sideOf(isSelected) {
    return [...$('side').querySelectorAll(`[aria-pressed=${isSelected}]`)].map(
        (button) => button.textContent);
}

function drawSide(names) {
    if ($('side').textContent === names.join(''))
        return;
    $('side').replaceChildren(...names.map((name, i) => element('button',
        {id: `side-${name}`, 'aria-pressed': i < names.length >> 1, onclick({target}) {
            target.setAttribute('aria-pressed', !sideOf(true).includes(name));
            drawControls();
        }}, name)));
}

function drawControls() {
    const {nodes} = state.frame, n = nodes.find((node) => node.n)?.n || 0;
    const names = nodes.filter((node) => node.state !== 'spare').map((node) => `n${node.node}`);
    const levels = Array.from({length: n}, (_, i) => String(i + 1));

    ['via', 'node'].forEach((id) => offer(id, names));
    ['r', 'w'].forEach((id) => offer(id, levels, levels[n >> 1]));
    offer('other', names.filter((name) => name !== $('node').value));
    const node = chosenNode('node');

    update('power', node.state === 'down' ? 'Restart' : 'Kill');
    update('pause', node.state === 'paused' ? 'Resume' : 'Pause');
    update('link', node.cut.includes(chosenNode('other')?.node) ? 'Mend' : 'Cut');
    update('token', chosenContext()?.clock ?? '(none yet)');
    for (const client of ['Alice', 'Bob'])
        $(`as-${client.toLowerCase()}`).setAttribute('aria-pressed', client === state.client);
    drawSide(names);
    amend({field: $('key').value === firstKey() ? undefined : $('key').value,
        client: state.client === 'Alice' ? undefined : state.client});
    enable('partition', sideOf(true).length && sideOf(false).length);
    enable('pause', node.state !== 'down');
    enable('heal', nodes.some((one) => one.cut.length));
    enable('add', nodes.some((one) => one.state === 'spare'));
}

// Takes the number of a node, or the name of a client.
function choose(id) {
    if (typeof id === 'string')
        state.client = id;
    else
        $('node').value = $('via').value = `n${id}`;
    drawControls();
}

// ---- actions

// Options whose values the user has typed. A blank would end a word, so it needs encoding.
function typedOptions(options) {
    const words = Object.entries(options).map(([name, text]) => `${name}=${text}`);

    if (!words.some((word) => /\s/.test(word)))
        return words.join(' ');
    return `${words.map((word) => word.replace(/[\s%]/g, encodeURIComponent)).join(' ')} encoded`;
}

function request(verb) {
    const key = $('key').value, context = verb !== 'get' && $('context').checked && chosenContext();
    const {keys} = state.run, isPaused = chosenNode('via').state === 'paused';
    const command = [verb, `via=${$('via').value}`,
        typedOptions(verb === 'put' ? {key, value: $('value').value} : {key}),
        verb === 'get' ? `r=${$('r').value}` : `w=${$('w').value}`,
        $('strict').checked && 'strict', context && `token=${context.name}`,
        `save=${state.client.toLowerCase()}${[...keys, key].indexOf(key) + 1}`,
        isPaused && 'async'].filter(Boolean).join(' ');

    if (!key)
        throw new Error('Type a key first.');
    return isPaused ? [command, 'pass 1s'] : [command];
}

function plan(change) {
    const via = state.frame.nodes.find((node) => node.state === 'up' && node.shards);

    return [`plan via=n${via?.node ?? 1} ${change}`, 'until settled within=20s'];
}

// Time normally passes after a fault, so that the other nodes can notice it.
const fault = (command) => [command, ...$('settle').checked ? ['pass 5s'] : []];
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
    partition: () => fault(`cut ${sideOf(true).join(' ')} | ${sideOf(false).join(' ')}`),
    heal: () => fault('heal'),
    double: () => plan('double'),
    add() {
        const name = `n${state.frame.nodes.find((node) => node.state === 'spare').node}`;

        return [`start ${name}`, 'pass 1s', ...state.run.isGossip ? [] : plan(`join ${name}`)];
    },
};

function connectActions() {
    for (const [id, commandsOf] of Object.entries(ACTIONS))
        $(id).onclick = () => act(commandsOf);
    for (const client of ['Alice', 'Bob'])
        $(`as-${client.toLowerCase()}`).onclick = () => choose(client);
    for (const control of $('setup').querySelectorAll('select, input'))
        control.onchange = () => go({lesson: 'free', run: freePlay()});
    ['node', 'other', 'key'].forEach((id) => $(id).oninput = drawControls);
    $('value').onkeydown = (event) => void (event.key === 'Enter' && $('put').click());
}
