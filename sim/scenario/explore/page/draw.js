// SPDX-License-Identifier: Apache-2.0
//
// Draws the nodes, their messages and the list of replicas. Text from a run enters the page only
// as text nodes.
/* global labelOf, versionsOf, contextOf */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(draw|enable)"}] */
'use strict';

const PHONE = matchMedia('(max-width: 600px)'); // as in page.css
const STAGE = {}; // placesOf sets its width and height
const CARD = {width: 160, phoneWidth: 132, height: 86, phoneRow: 110};
const CLIENT = {width: 150, height: 38, gap: 14};
const HUES = [205, 35, 140, 300, 0, 60, 255, 175];

function $(id) {
    return document.getElementById(id);
}

function fill(made, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (name === 'style') // the content security policy forbids the attribute
            made.style.cssText = value;
        else if (name.startsWith('on'))
            made[name] = value;
        else
            made.setAttribute(name, value);
    }
    made.append(...children);
    return made;
}

function element(tag, attributes = {}, ...children) {
    return fill(document.createElement(tag), attributes, children);
}

function shape(tag, attributes = {}, ...children) {
    return fill(document.createElementNS($('stage').namespaceURI, tag), attributes, children);
}

// Sets the content of an element. Children that would not change stay in place, which saves layout
// and keeps a screen reader from repeating them.
function update(id, ...content) {
    const parent = $(id);

    content.forEach((item, i) => {
        const child = typeof item === 'string' ? new Text(item) : item, old = parent.childNodes[i];

        if (!old)
            parent.append(child);
        else if (!old.isEqualNode(child))
            old.replaceWith(child);
    });
    while (parent.childNodes.length > content.length)
        parent.lastChild.remove();
}

// A disabled button keeps the focus, so that the keyboard does not lose its place.
function enable(id, isEnabled) {
    $(id).setAttribute('aria-disabled', !isEnabled);
}

// ---- geometry

// The numbers of the nodes, in groups between which every link is cut.
function sidesOf({nodes}) {
    const isLinked = (a, b) => !nodes[a - 1].cut.includes(b) || !nodes[b - 1].cut.includes(a);
    let sides = [];

    for (const {node} of nodes.filter((one) => one.state !== 'spare')) {
        const joined = sides.filter((side) => side.some((other) => isLinked(node, other)));

        sides = [...sides.filter((side) => !joined.includes(side)), [...joined.flat(), node]];
    }
    return sides.map((side) => side.sort()).sort();
}

// A slot's offset from the centre. The slots go round an ellipse, or on a phone two columns.
function offsetOf(slot, slots, {width, height}) {
    const angleOf = (one) => 2 * Math.PI * one / slots, down = -Math.cos(angleOf(slot));
    const widest = Math.max(0.5, Math.sin(angleOf(Math.round(slots / 4))));
    const lowest = Math.max(0.5, -Math.cos(angleOf(slots >> 1)));
    const right = (STAGE.width - width - 4) / 2, bottom = (STAGE.height - height - 4) / 2;

    if (PHONE.matches) {
        return [slot && Math.sign(2 * slot - slots) * right,
            bottom - ((slots >> 1) - Math.min(slot, slots - slot)) * CARD.phoneRow];
    }
    return [-Math.sin(angleOf(slot)) / widest * right, (down > 0 ? down / lowest : down) * bottom];
}

// The cards stand side after side, with the clients at the top. Messages use a port that faces the
// centre. Returns the places by node number and by client name.
function placesOf(frame, run) {
    const numbers = sidesOf(frame).flat(), slots = numbers.length + !run.isGossip;
    const width = PHONE.matches ? CARD.phoneWidth : CARD.width;
    const height = run.isGossip ? 50 : CARD.height, middle = PHONE.matches ? 185 : 350;
    const clientAt = (x) => ({...CLIENT, x, y: 0, port: [x + CLIENT.width / 2, CLIENT.height]});
    const places = {Alice: clientAt(middle - CLIENT.gap - CLIENT.width),
        Bob: clientAt(middle + CLIENT.gap), 0: {port: [middle, 0]}};

    STAGE.width = 2 * middle;
    STAGE.height = PHONE.matches ? 54 + (slots >> 1) * CARD.phoneRow : 470;
    numbers.forEach((number, i) => {
        const [x, y] = offsetOf(i + !run.isGossip, slots, {width, height});
        const inward = 1 - Math.min(width / 2 / Math.abs(x), height / 2 / Math.abs(y));
        const port = PHONE.matches && x ? [x - Math.sign(x) * width / 2, y]
            : [x * inward, y * inward];

        places[number] = {x: middle + x - width / 2, y: STAGE.height / 2 + y - height / 2, width,
            height, offset: [x, y], port: [middle + port[0], STAGE.height / 2 + port[1]]};
    });
    return places;
}

// A wall runs from the centre through each gap between two sides. The one at the top ends below the
// clients, which reach every node.
function wallsOf(sides, places, run) {
    const centre = `M${STAGE.width / 2},${STAGE.height / 2}`;

    return sides.length < 2 ? [] : sides.map((side, i) => {
        const [a, b] = [sides.at(i - 1).at(-1), side[0]].map((number) => places[number].offset);

        return shape('path', {class: 'wall', d: i || run.isGossip
            ? `${centre} l${a[0] + b[0]},${a[1] + b[1]}` : `${centre} V${CLIENT.height + 12}`});
    });
}

// The cut links that no wall accounts for.
function cutsOf(side, {nodes}, places) {
    return side.flatMap((from) => nodes[from - 1].cut.filter(
        (to) => side.includes(to) && (to > from || !nodes[to - 1].cut.includes(from))).map((to) => {
        const {d, at} = curve(places[from], places[to]), [x, y] = at(0.5);

        return shape('g', {}, shape('path', {d}), shape('text', {x, y: y + 6}, '✕'));
    }));
}

// A curve between two ports that bends towards the centre, and a function for the points on it.
function curve(from, to) {
    const [a, b] = [from.port, to.port];
    const bend = [STAGE.width / 2, STAGE.height / 2].map(
        (centre, axis) => 0.4 * centre + 0.3 * (a[axis] + b[axis]));

    return {d: `M${a} Q${bend} ${b}`, at: (t) => [0, 1].map(
        (axis) => (1 - t) ** 2 * a[axis] + 2 * t * (1 - t) * bend[axis] + t ** 2 * b[axis])};
}

// ---- nodes

// A version has the same colour on every node. Colours are given out in the order of the writes.
function hueOf(dot, run) {
    run.dots = run.dots || [...new Set(run.frames.filter((one) => one.nodes !== one.before).flatMap(
        (frame) => frame.nodes.flatMap((node) => node.replicas || []).flatMap(versionsOf)).map(
        (version) => version.dot))];
    return HUES[run.dots.indexOf(dot) % HUES.length];
}

function chip({dot, value}, run, showsDot) {
    return element('span', {class: 'version', style: `--hue: ${hueOf(dot, run)}`,
        title: `${dot}=${value}`}, ...showsDot ? [element('code', {}, dot), ' '] : [], value);
}

function roleOf(node, keyIndex) {
    return node.shards?.[node.replicas[keyIndex]?.shard] || '';
}

function shardRow(node, keyIndex) {
    const cells = node.shards.map((role, shard) => element('i', {
        class: `shard ${role} ${role && node.replicas[keyIndex]?.shard === shard ? 'chosen' : ''}`,
        title: `shard ${shard}: ${role || 'not stored here'}`}, role ? shard : ''));

    return element('div', {class: cells.length > 8 ? 'many' : ''}, element('small', {}, 'shards'),
        ...cells);
}

function memberRow(node, frame) {
    return element('div', {class: 'sees'}, element('small', {}, 'sees'), ...node.sees.flatMap(
        (state, i) => frame.nodes[i].state === 'spare' ? [] : element('i',
            {class: `member ${state}`, title: `n${node.node} sees n${i + 1} as ${state}`}, i + 1)));
}

function card(node, frame, run, keyIndex) {
    const status = node.state !== 'up' ? node.state
        : run.isGossip ? `incarnation ${node.incarnation}`
        : node.shards ? roleOf(node, keyIndex) : 'joining';
    const rows = [element('div', {}, element('b', {}, `n${node.node}`), element('em', {}, status))];

    if (!run.isGossip) {
        rows.push(element('div', {}, ...versionsOf(node.replicas?.[keyIndex]).map(
            (version) => chip(version, run, false))));
        rows.push(node.shards ? shardRow(node, keyIndex) : element('div'));
    }
    if (node.sees)
        rows.push(memberRow(node, frame));
    return rows;
}

// `choose` gets the number of a node or the name of a client that was clicked.
function drawNodes(frame, run, keyIndex, choose) {
    const places = placesOf(frame, run), sides = sidesOf(frame);
    const active = frame.weight === 'routine' ? null : frame.arrived?.to ?? frame.sent[0]?.from;
    const placed = (id, style, rows) => {
        const {x, y, width, height} = places[id];

        return shape('foreignObject', {x, y, width, height}, element('div', {id: `card-${id}`,
            class: `card ${style} ${id === active ? 'active' : ''}`, onclick: () => choose(id)},
        ...rows));
    };
    const clients = run.isGossip ? [] : ['Alice', 'Bob'].map((name) => {
        const clock = contextOf(run, frame, name, run.keys[keyIndex])?.clock ?? 'no context';

        return placed(name, 'client', [element('b', {}, name),
            element('code', {title: `${name}'s causal context: ${clock}`}, clock)]);
    });

    $('stage').setAttribute('viewBox', `0 0 ${STAGE.width} ${STAGE.height}`);
    update('cards', ...clients, ...frame.nodes.filter((node) => places[node.node]).map(
        (node) => placed(node.node, node.state, card(node, frame, run, keyIndex))));
    update('cuts', ...wallsOf(sides, places, run),
        ...sides.flatMap((side) => cutsOf(side, frame, places)));
}

// ---- messages

// How far a message has come, from 0 to 1, or null if it is not in flight. Messages take under a
// millisecond and timers take seconds, so the scale is the order of events instead of time.
function progressOf(message, frame, run, beat) {
    const since = beat - run.frames[message.sent].beat;
    const isLost = message.arrived === undefined;

    if (frame.index < message.sent || frame.index >= message.arrived)
        return null;
    if (message.blocked || isLost)
        return since < (message.weight === 'routine' ? 0.1 : 2) ? 0.4 + since * 0.05 : null;
    return 0.4 + 0.6 * since / (run.frames[message.arrived].beat - run.frames[message.sent].beat);
}

// `taken` has the places of earlier labels, which this one avoids.
function marker(message, [x, y], taken) {
    const label = (message.blocked ? '✕ ' : '') + labelOf(message);
    const width = 14 + 6.6 * label.length;

    while (taken.some((one) => Math.abs(one.x - x) < (one.width + width) / 2 &&
        Math.abs(one.y - y) < 18))
        y += 6;
    taken.push({x, y, width});
    return [shape('rect', {x: x - width / 2, y: y - 9, width, height: 18, rx: 9}),
        shape('text', {x, y: y + 4}, label)];
}

function drawMessages(frame, run, beat, showsRoutine) {
    const places = placesOf(frame, run), lines = [], markers = [], taken = [];

    for (const message of run.messages) {
        const hasArrived = message === frame.arrived;
        const progress = hasArrived ? 1 : progressOf(message, frame, run, beat);
        const style = {class: message.blocked && !hasArrived ? 'blocked' : '',
            'data-message': message.index};

        if (progress === null || !places[message.from] || !places[message.to])
            continue;
        const {d, at} = curve(...[message.from, message.to].map(
            (number) => places[number || message.command?.client] ?? places[0]));

        if (message.weight === 'routine' && !showsRoutine) {
            if (!hasArrived)
                lines.push(shape('circle', {cx: at(progress)[0], cy: at(progress)[1], r: 3}));
            continue;
        }
        lines.push(shape('g', style, shape('path',
            hasArrived ? {d, class: 'arrived', 'marker-end': 'url(#arrow)'} : {d})));
        if (!hasArrived)
            markers.push(shape('g', style, ...marker(message, at(progress), taken)));
    }
    update('messages', ...lines, ...markers);
}

// ---- replicas

function drawReplicas(frame, run, keyIndex) {
    const rows = frame.nodes.filter((node) => roleOf(node, keyIndex)).map((node) => {
        const replica = node.replicas[keyIndex];
        const chips = versionsOf(replica).map((version) => chip(version, run, true));

        return element('li', {class: node.state},
            element('b', {}, `n${node.node}`),
            element('div', {}, ...chips.length ? chips : [element('small', {}, 'no value')]),
            element('small', {}, node.state === 'down' ? 'down' : roleOf(node, keyIndex)),
            element('small', {}, `shard ${replica.shard}, clock `,
                element('code', {}, replica.clock)));
    });

    update('replicas', ...rows);
    $('no-key').hidden = rows.length > 0;
}
