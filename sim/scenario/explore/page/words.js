// SPDX-License-Identifier: Apache-2.0
//
// Describes a frame in the terms of the manual. It only puts recorded facts into words.
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(describe|labelOf|versionsOf)"}] */
'use strict';

// For each kind of message: its label in the picture, its name in a sentence, and its purpose.
const KINDS = {
    request: ['request', 'the request'],
    reply: ['reply', 'the reply'],
    forward: ['forward', 'the forwarded request', 'Any node accepts any request. If it does not ' +
        'own the key\'s shard, it forwards the request to an owner, the coordinator.'],
    forwarded: ['result', 'the result of the request'],
    apply: ['write', 'the write', 'The coordinator gives a write a unique ID, its dot, and sends ' +
        'it to all N replicas.'],
    apply_delete: ['delete', 'the delete', 'A delete is a write without a value. It removes the ' +
        'versions in its causal context.'],
    apply_fallback: ['write', 'the fallback copy of the write', 'A fallback node stores writes ' +
        'for an owner that cannot be reached, until it can hand them off.'],
    applied: ['ack', 'an acknowledgement', 'A replica acknowledges a write only once it is on ' +
        'disk. The coordinator waits for W replicas, counting its own.'],
    read: ['read', 'a read request', 'The coordinator reads R replicas, counting its own.'],
    object: ['versions', 'the versions of the key', 'The coordinator merges the answers. It ' +
        'drops a version that another replica has seen and replaced.'],
    confirm: ['compare', 'a request to compare versions', 'The coordinator reads its own ' +
        'replica, and asks another whether it has the same versions.'],
    confirmed: ['answer', 'the result of the comparison', 'Values cross the network only if the ' +
        'replicas differ.'],
    read_repair: ['repair', 'a read repair', 'A replica that answered a read with stale data is ' +
        'sent the newer versions.'],
    read_properties: ['bucket?', 'a request for the bucket\'s properties', 'A coordinator caches ' +
        'the properties of a bucket, such as its default R and W.'],
    properties_read: ['bucket', 'the bucket\'s properties'],
    offer: ['clock', 'a shard clock', 'In anti-entropy, replicas offer each other their shard ' +
        'clocks, which list the writes that they have seen.'],
    sync: ['fetch', 'a request for missing writes', 'The offered clock has dots that this ' +
        'replica lacks, so it asks for exactly those writes.'],
    synced: ['writes', 'the missing writes', 'Anti-entropy and hinted handoff both transfer ' +
        'only the writes that a clock lacks.'],
    fill: ['copy?', 'a request for a whole shard', 'A new or far-behind replica needs a full ' +
        'shard transfer.'],
    filled: ['shard', 'a page of the shard', 'A full shard transfer copies all keys, in pages.'],
    topology_get: ['topology?', 'a request for the topology'],
    topology: ['topology', 'the topology', 'The topology lists the members and the owners of ' +
        'every shard. Its version number is the epoch.'],
    promise: ['prepare', 'a Paxos prepare', 'The members decide the next topology with Paxos.'],
    promised: ['promise', 'a Paxos promise', 'A proposer needs promises from a majority.'],
    accept: ['propose', 'a proposed topology', 'The members decide the next topology with Paxos.'],
    accepted: ['accepted', 'a vote for the topology', 'A topology is decided once a majority has ' +
        'accepted it.'],
    resume: ['restarted', 'notice of a restart'],
    cancel: ['cancel', 'a cancellation of the request'],
    ping: ['ping', 'a ping', 'Each node probes one member per interval. Rumours travel with the ' +
        'probes.'],
    ack: ['ack', 'an acknowledgement', 'An acknowledgement, direct or relayed, ends the probe.'],
    ping_request: ['probe?', 'a request for an indirect probe', 'The ping got no answer in time, ' +
        'so other members try their own paths to the target.'],
    nack: ['nack', 'a negative acknowledgement', 'The helper got no answer either. Its reply ' +
        'shows the prober that its own network works.'],
    tcp_ping: ['TCP ping', 'a ping over TCP', 'In case only datagrams are being lost, the prober ' +
        'also tries a connection.'],
    rumour: ['rumour', 'a rumour', 'Each node passes news on to a few random members, a limited ' +
        'number of times.'],
    exchange: ['members', 'a full member list', 'Nodes exchange their lists when they join, and ' +
        'periodically.'],
};

// Changes of state that deserve an explanation more than the message that caused them.
const NOTES = [
    [/ as siblings /, 'Neither write has seen the other, so the replica keeps both.'],
    [/^gives up /, 'A node erases a shard that it does not own once the owners have its writes.'],
    [/^splits /, 'One more bit of a key\'s hash now selects its shard. No data is copied.'],
    [/^refutes /, 'Only a node itself can raise its incarnation, which overrides older rumours.'],
    [/ as suspect$/, 'A suspect is still a member, and has some seconds to refute the rumour.'],
    [/ as dead$/, 'This is one node\'s opinion. It routes around the member, but no shard ' +
        'changes its owners.'],
];

const CONFLICT_RULES = {lww: 'use last-write-wins', siblings: 'keep siblings'};
const ROLES = {owner: 'an owner', pending: 'a pending replica', fallback: 'a fallback node'};

function labelOf(message) {
    return message.kind === 'request' && message.detail || KINDS[message.kind]?.[0] || message.kind;
}

function nameOf(number, message) {
    return number ? `n${number}` : message.command?.client ?? 'the client';
}

function capitalized(text) {
    return /^n\d/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

function countOf(count, noun) {
    return `${count} ${noun}${Number(count) === 1 ? '' : 's'}`;
}

function listOf(items) {
    return items.length > 1 ? `${items.slice(0, -1).join(', ')} and ${items.at(-1)}` : items[0];
}

function nounOf(message) {
    const noun = KINDS[message.kind]?.[1] || `the message "${message.kind}"`;
    const detail = message.detail ?? valuesOf(message);

    return detail && message.kind !== 'request' ? `${noun} (${detail})` : noun;
}

function versionsOf(holder) {
    return holder?.versions || [];
}

function quoted(value) {
    return `“${value}”`;
}

function valuesOf(holder) {
    return listOf(versionsOf(holder).map((version) => quoted(version.value)));
}

// ---- commands and replies

function describeWait({verb, words}) {
    const goal = {converged: 'the replicas agree', settled: 'the change is complete',
        suspect: `${words[2]} is a suspect`, alive: `all see ${words[2]} as alive`,
        dead: `all see ${words[2]} as dead`}[words[1]];

    if (verb === 'until')
        return goal ? `Time passes until ${goal}.` : 'Time passes.';
    const us = words[1].endsWith('us') && parseInt(words[1]);
    const [size, unit] = us >= 1e6 ? [1e6, 's'] : us >= 1e3 ? [1e3, 'ms'] : [1, 'µs'];

    return `Time passes: ${us ? `${Number((us / size).toPrecision(3))} ${unit}`
        : words[1].replace(/^\d+/, '$& ')}.`;
}

function describeCommand({verb, words, options, text, client}, run) {
    const founders = run.frames[0].nodes.filter((node) => node.state !== 'spare');
    const nodes = listOf(words.slice(1)), key = options.get('key') ?? 'k';
    const sides = words.slice(1).join(' ').split('|').map((side) => listOf(side.trim().split(' ')));
    const how = (level) => [`via ${options.get('via') || 'n1'}`,
        options.has(level) && `with ${level.toUpperCase()}\u00a0=\u00a0${options.get(level)}`,
        words.includes('strict') && '(strict)'].filter(Boolean).join(' ');
    const context = options.has('token') ? 'It carries a causal context, and replaces only the ' +
        `versions that ${client} has seen.` : 'It carries no causal context.';
    const sentences = {
        cluster: [`A cluster starts with ${countOf(founders.length, 'node')} and ` +
            `${countOf(options.get('shards') ?? 1, 'shard')}.`,
        'Each card shows a node\'s values for the selected key, its shards, and how it sees ' +
            'the other members.'],
        gossip: ['The nodes have joined one gossip pool.',
            'Each card shows how that node sees the members.'],
        put: [`${client} puts ${key} = ${quoted(options.get('value') ?? '')} ${how('w')}.`,
            context],
        get: [`${client} reads ${key} ${how('r')}.`],
        del: [`${client} deletes ${key} ${how('w')}.`, context],
        plan: [`The operator commits a change: ${words.filter(
            (word, i) => i && !word.includes('=') && word !== 'async').join(' ')}.`],
        stop: [`The process of ${nodes} is killed.`, run.isGossip ? '' : 'Its disk survives.'],
        start: [`The process of ${nodes} starts.`, run.isGossip ? '' : 'Each start is a new ' +
            'actor (n1a, n1b and so on), so no dot is ever issued twice.'],
        pause: [`${nodes} is paused.`, 'Its connections stay open, but it does not respond.'],
        resume: [`${nodes} resumes, and handles the messages that have been waiting.`],
        cut: [`The network is cut between ${sides[0]} on one side and ${sides[1]} on the other.`],
        mend: [`${sides[0]} can reach ${sides[1]} again.`],
        isolate: [`${nodes} is cut off from all other nodes.`, 'Clients can still reach it.'],
        heal: ['All links work again.'],
    };

    if (verb === 'bucket' && words.length === 3 && Object.hasOwn(CONFLICT_RULES, words[2]))
        return [`The operator makes the bucket ${CONFLICT_RULES[words[2]]}.`];
    if (['pass', 'run', 'until'].includes(verb))
        return [describeWait({verb, words}), 'Grey dots are routine messages, such as ' +
            (run.isGossip ? 'probes that succeed.' : 'the clocks that replicas exchange.')];
    return Object.hasOwn(sentences, verb) ? sentences[verb] : [`The scenario runs: ${text}`];
}

function describeReply({reply}) {
    const replicas = countOf(reply.replicas, 'replica');

    if (reply.versions)
        return `${valuesOf(reply) ?? 'not found'}, from ${replicas}`;
    if (reply.dot)
        return `written to ${replicas} as ${reply.dot}`;
    // The advice at the end of an error is about the command line.
    return reply.text.split(reply.failed ? /; try again|\n/ : '\n')[0];
}

function writeOf({verb, options, reply}) {
    return `${verb === 'del' ? 'the delete' : quoted(options.get('value') ?? '')} (${reply.dot})`;
}

function explainStaleRead({missed, cause, replicas}, frame) {
    const sum = `R + W = ${replicas} + ${missed.reply.replicas}`;
    const n = frame.nodes.find((node) => node.n).n;

    return `The read missed ${writeOf(missed)}, which had been acknowledged. ` + {
        small: `${sum} is not more than N = ${n}, so the two quorums need not share a replica.`,
        sloppy: `${sum} exceeds N = ${n}, but that guarantees an overlap only among the owners. ` +
            'A sloppy quorum also counts fallback nodes.',
        lost: 'None of the replicas that answered has that write any more.',
    }[cause];
}

function explainWrite({client, options, reply}) {
    const [replaced, concurrent] = [reply.replaced, reply.concurrent].map(
        (writes) => listOf(writes.map(writeOf)));
    const hasContext = options.has('token');

    return [replaced && `It replaces ${replaced}, which ` + (hasContext
        ? `${client} had seen and passed back in the causal context.` : 'the coordinator found.'),
    concurrent && `It is concurrent with ${concurrent}, because ` + (hasContext
        ? `${client} had not seen that.` : 'it was sent without a causal context.'),
    ].filter(Boolean).join(' ');
}

// The server has related the reply to the earlier writes (sim/scenario/story/history.h).
function explainReply(command, frame) {
    const {reply, client, words} = command;

    if (reply.missed)
        return explainStaleRead(reply, frame);
    if (reply.failed && reply.text.startsWith('UNAVAILABLE') && words.includes('strict'))
        return 'A strict quorum counts only owners, and too few of them can be reached.';
    if (reply.versions?.length > 1)
        return `These are siblings. If ${client} writes with this reply's context, that ` +
            'replaces them all.';
    return reply.dot && explainWrite(command) ||
        reply.context && `The reply carries the causal context ${reply.context}.`;
}

// ---- messages

// The title of a message, its purpose, and its fields as [name, text].
function describeMessage(message, run) {
    const {command, kind, from, to} = message;
    const sentUs = run.frames[message.sent].us, arrival = run.frames[message.arrived];
    const versions = (holder) => holder.versions && (holder.versions.map(
        ({dot, value}) => `${quoted(value)} (${dot})`).join(', ') || 'none');
    const fields = [
        ['Request', command && describeCommand(command, run)[0]],
        ['Result', command && !to && describeReply(command)],
        ['Contents', !command && message.detail], ['Key', message.key],
        ['Versions', versions(message)],
        ...(message.items || []).map((item) => [item.key || 'A deleted key', versions(item)]),
        ...(message.clocks || []).map(({shard, clock}) => [`Clock of shard ${shard}`, clock]),
        ['Causal context', to ? message.context : command?.reply.context],
        ['Sent', `at ${(sentUs / 1e6).toFixed(4)} s${message.blocked ? ', into a cut link' : ''}`],
        ['Arrives', arrival ? `${(arrival.us - sentUs) / 1000} ms later` : 'not within this run']];

    return {title: `${nameOf(from, message)} → ${nameOf(to, message)}: ${nounOf({kind})}`,
        purpose: KINDS[kind]?.[2] ?? '', fields: fields.filter(([, text]) => text)};
}

// ---- frames

// Groups the indexes at which two lists differ by their new values.
function differences(before, after) {
    const groups = new Map();

    after.forEach((value, i) => {
        if (value !== before[i])
            groups.set(value, [...groups.get(value) || [], i]);
    });
    return [...groups];
}

function describeShards(before, node) {
    if (!node.shards)
        return [];
    if (!before.shards)
        return [`joins with the topology of epoch ${node.epoch}`];
    if (node.shards.length !== before.shards.length)
        return [`splits its shards, of which there are now ${node.shards.length}`];
    return [...node.epoch === before.epoch ? [] : [`adopts epoch ${node.epoch}`],
        ...differences(before.shards, node.shards).map(([role, shards]) => {
            const which = `shard${shards.length > 1 ? 's' : ''} ${listOf(shards)}`;

            return role ? `becomes ${ROLES[role]} for ${which}` : `gives up ${which}`;
        })];
}

function describeReplicas(before, node, keys) {
    return keys.flatMap((key, i) => {
        const replica = node.replicas?.[i], versions = versionsOf(replica);

        if (JSON.stringify(versions) === JSON.stringify(versionsOf(before.replicas?.[i])))
            return [];
        if (versions.length > 1)
            return [`keeps ${valuesOf(replica)} as siblings of ${key}`];
        return [versions.length ? `stores ${key} = ${valuesOf(replica)}` : `erases ${key}`];
    });
}

// What each node did in this frame, as verb phrases by node number.
function deedsOf(frame, run, isShown) {
    const deeds = new Map(), sends = new Map();
    const add = (number, phrases) => deeds.set(number, [...deeds.get(number) || [], ...phrases]);
    const {arrived} = frame;

    if (arrived?.to && !frame.decided && isShown(arrived))
        add(arrived.to, [`receives ${nounOf(arrived)} from ${nameOf(arrived.from, arrived)}`]);
    frame.before.forEach((before, i) => {
        const node = frame.nodes[i];

        add(node.node, [...describeShards(before, node),
            ...describeReplicas(before, node, run.keys)]);
        if (!before.sees || !node.sees)
            return;
        add(node.node, differences(before.sees, node.sees).map(([state, members]) => {
            const names = listOf(members.map((member) => nameOf(member + 1)));

            return state === 'unknown' ? `forgets ${names}` : `marks ${names} as ${state}`;
        }));
        if (node.incarnation > before.incarnation)
            add(node.node, [`refutes the rumour with incarnation ${node.incarnation}`]);
    });
    for (const message of frame.sent.filter((one) => one.from && isShown(one))) {
        const noun = arrived && nounOf(arrived) === nounOf(message) && !message.detail ? 'it'
            : nounOf(message);
        const group = `${message.from} ${noun}`;

        sends.set(group, {from: message.from, noun, to: new Set([...sends.get(group)?.to || [],
            nameOf(message.to, message) + (message.blocked ? ' (unreachable)' : '')])});
    }
    sends.forEach(({from, noun, to}) => add(from, [`sends ${noun} to ${listOf([...to].sort())}`]));
    return [...deeds].filter(([, phrases]) => phrases.length);
}

// Returns a sentence about what happened, and one that explains it.
function describe(frame, run) {
    const isShown = (message) => frame.weight === 'routine' || message.weight !== 'routine';
    const [command, note] = frame.begins ? describeCommand(frame.begins, run) : [];
    const deeds = deedsOf(frame, run, isShown);
    const said = deeds.map(([number, phrases]) => `${nameOf(number)} ${listOf(phrases)}.`);
    const change = NOTES.find(([pattern]) => deeds.some(
        ([, phrases]) => phrases.some((phrase) => pattern.test(phrase))))?.[1];
    const replies = frame.replies.map(
        (one) => `${capitalized(one.client)} gets: ${describeReply(one)}.`);
    const purpose = [...frame.sent.filter(isShown), frame.arrived].map(
        (message) => KINDS[message?.kind]?.[2]).find(Boolean);
    const decision = frame.decided && 'A majority has agreed on the next topology, with Paxos.';
    const answered = [...frame.replies, ...frame.sent.map((one) => !one.to && one.command)];
    const [outcome] = answered.filter(Boolean).map((one) => explainReply(one, frame));

    return [[command, decision, ...said, ...replies].filter(Boolean).join(' '), frame.begins ? note
        : frame.replies.length ? outcome
        : change || decision && KINDS.topology[2] || purpose || outcome];
}
