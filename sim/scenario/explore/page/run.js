// SPDX-License-Identifier: Apache-2.0
//
// Turns a recording (sim/scenario/story/recording.h) into frames that can be drawn in any order,
// and turns a position in the run back into a scenario.
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(readRun|scenarioUpTo|contextOf)"}] */
'use strict';

// How long playback dwells on a frame, in beats.
const DWELL = {major: 1, minor: 0.4, routine: 0.03};

// A frame that has only such messages is skipped when stepping. Most are sent all the time. A round
// of Paxos is shown as one step, its decision.
const ROUTINE = new Set(['offer', 'topology_get', 'topology', 'usage', 'access', 'accessed',
    'resume', 'read_properties', 'properties_read', 'ping', 'ack', 'rumour', 'exchange', 'promise',
    'promised', 'accept', 'accepted', 'commit', 'committed']);
const MINOR = new Set(['nack', 'ping_request', 'tcp_ping']);

function isWait(command) {
    return ['pass', 'run', 'until'].includes(command.verb);
}

// A client consists of the causal contexts that it holds. Bob's have names that begin with "bob".
function clientOf(verb, options) {
    if (['plan', 'status', 'bucket'].includes(verb))
        return 'the operator';
    return (options.get('save') ?? options.get('token'))?.startsWith('bob') ? 'Bob' : 'Alice';
}

function newCommand(event, prose, frameIndex) {
    const {words} = event;
    const options = new Map(words.filter((word) => word.includes('=')).map(
        (word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]));

    return {text: event.text, verb: words[0], words, options, prose, us: event.us,
        client: clientOf(words[0], options), first: frameIndex};
}

// Each takes one type of event. `reader` holds what is needed only while reading.
const READERS = {
    prose(event, frame, run) {
        run.epilogue.push(event.text);
    },
    command(event, frame, run) {
        frame.begins = newCommand(event, run.epilogue.splice(0), frame.index);
        run.commands.push(frame.begins);
    },
    result(event, frame, run) {
        Object.assign(run.commands.at(-1), {result: event.text, last: frame.index});
    },
    request(event, frame, run, reader) {
        reader.requests.set(event.ticket, run.commands.at(-1));
    },
    reply(event, frame, run, reader) {
        const commandOf = (ticket) => reader.requests.get(ticket);
        const command = commandOf(event.ticket);

        command.answered = frame.index;
        command.reply = {...event, text: event.text.trim(), missed: commandOf(event.missed),
            replaced: event.replaced?.map(commandOf), concurrent: event.concurrent?.map(commandOf)};
        frame.replies.push(command);
    },
    sent(event, frame, run, reader) {
        const message = {...event, sent: frame.index, index: run.messages.length,
            command: event.from ? undefined : run.commands.at(-1)};
        const id = `${event.from} ${event.to} ${event.id}`;

        reader.inFlight.set(id, [...reader.inFlight.get(id) || [], message]);
        frame.sent.push(message);
        run.messages.push(message);
    },
    arrived(event, frame, run, reader) {
        const queue = reader.inFlight.get(`${event.from} ${event.to} ${event.id}`);

        frame.arrived = queue?.shift() || {...event, sent: frame.index};
        frame.arrived.arrived = frame.index;
    },
    // A node that is down reports no data, so it keeps what it had last.
    node(event, frame) {
        frame.nodes = [...frame.nodes];
        frame.nodes[event.node - 1] = {...frame.nodes[event.node - 1], sees: null, ...event};
    },
};

function messageWeight(message, frame, run) {
    if (MINOR.has(message.kind))
        return 'minor';
    if (!ROUTINE.has(message.kind))
        return 'major';
    if (!run.isGossip || message.kind === 'rumour')
        return 'routine';
    // The first second shows what probes look like. Later, only those that fail are of interest,
    // and the indirect probes that follow.
    if (frame.us <= 1e6 || (message.blocked && message.kind === 'ping') ||
        (frame.arrived && frame.arrived.weight === 'minor'))
        return 'minor';
    return 'routine';
}

function frameWeight(frame, run) {
    const changed = (...names) => frame.nodes.some((node, i) => node !== frame.before[i] &&
        names.some((name) =>
            JSON.stringify(node[name]) !== JSON.stringify(frame.before[i]?.[name])));
    const weights = [frame.arrived, ...frame.sent].map((message) => message?.weight);

    if (frame.begins || frame.replies.length || frame.decided || weights.includes('major') ||
        changed('replicas', 'incarnation') || (run.isGossip && changed('sees')))
        return 'major';
    return weights.includes('minor') || changed('sees', 'shards') ? 'minor' : 'routine';
}

function newestEpoch(nodes) {
    return Math.max(1, ...nodes.map((node) => node.epoch || 0));
}

// A routine message that has an effect was not routine after all. Nor was the clock that made a
// replica ask for missing writes, so its departure becomes a step.
function promoteCauses(frame, run) {
    if (frame.arrived?.weight === 'routine' && frame.weight !== 'routine')
        frame.arrived.weight = 'effective';
    for (const request of frame.sent.filter(({kind}) => kind === 'sync')) {
        const clock = run.messages.findLast(({kind, from, to, arrived, clocks}) =>
            kind === 'offer' && from === request.to && to === request.from && arrived &&
            clocks.length);

        if (clock)
            clock.weight = run.frames[clock.sent].weight = 'major';
    }
}

function readRun(recording) {
    const run = {recording, keys: recording.keys, frames: [], commands: [], messages: [],
        epilogue: []};
    const reader = {requests: new Map(), inFlight: new Map()};
    let nodes = [], beat = 0;

    for (const {us, events} of recording.frames) {
        const frame = {index: run.frames.length, us, before: nodes, nodes, sent: [], replies: []};

        events.forEach((event) => READERS[event.event](event, frame, run, reader));
        if (events.every((event) => event.event === 'prose'))
            continue;
        run.isGossip = run.commands[0].verb === 'gossip';
        for (const message of frame.sent) {
            if (message.kind === 'object' && frame.arrived?.kind === 'read_properties')
                message.kind = 'properties_read';
            message.weight = messageWeight(message, frame, run);
        }
        frame.command = run.commands.at(-1);
        if (frame.arrived?.kind === 'reply')
            frame.arrived.command = frame.replies[0];
        if (frame.index && newestEpoch(frame.nodes) > newestEpoch(frame.before))
            frame.decided = newestEpoch(frame.nodes);
        frame.weight = frameWeight(frame, run);
        promoteCauses(frame, run);
        nodes = frame.nodes;
        run.frames.push(frame);
    }
    for (const frame of run.frames) {
        frame.beat = beat;
        beat += DWELL[frame.begins && (isWait(frame.begins) || !frame.index) ? 'minor'
            : frame.weight];
    }
    if (!run.frames.length)
        throw new Error('the scenario has no commands');
    return run;
}

// The newest causal context that the client holds for this key, and its name in the scenario.
function contextOf(run, frame, client, key) {
    const [newest] = run.commands.filter((one) => one.client === client &&
        one.options.get('key') === key && one.options.has('save') && one.answered <= frame.index &&
        one.reply.context).sort((a, b) => b.answered - a.answered);

    return newest && {name: newest.options.get('save'), clock: newest.reply.context};
}

// The lines of a scenario that ends at this frame. A command that is still in progress is
// shortened, so that the next one takes effect while its messages are in flight.
function scenarioUpTo(run, frame) {
    const {command} = frame;
    const lines = run.commands.slice(0, run.commands.indexOf(command) + 1).flatMap(
        (one) => [...one.prose, one.text]);
    const elapsed = frame.us > command.us ? [`pass ${frame.us - command.us}us`] : [];
    const isUnanswered = ['put', 'get', 'del', 'plan'].includes(command.verb) &&
        frame.index < command.answered && !command.words.includes('async');

    if (frame.index < command.last && isWait(command))
        lines.splice(-1, 1, ...elapsed);
    else if (frame.index < command.last && isUnanswered)
        lines.splice(-1, 1, `${command.text} async`, ...elapsed);
    else if (command === run.commands.at(-1))
        lines.push(...run.epilogue);
    return lines;
}
