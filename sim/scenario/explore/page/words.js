// SPDX-License-Identifier: Apache-2.0
//
// Describes a frame in the terms of the manual. It only puts recorded facts into words.
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(describe|labelOf|versionsOf)"}] */
'use strict';

// For each kind of message: its label in the picture, its name in a sentence, and its purpose.
const KINDS = {
    request: ['request', 'the request', 'Any node accepts any request. If it is no owner of the ' +
        'key\'s shard, it forwards the request to one.'],
    reply: ['reply', 'the reply'],
    forward: ['forward', 'the forwarded request', 'The node that executes a request and collects ' +
        'the answers of the replicas is its coordinator.'],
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

const ROLES = {owner: 'an owner', pending: 'a pending replica', fallback: 'a fallback node'};

function labelOf(message) {
    return message.kind === 'request' && message.detail || KINDS[message.kind]?.[0] || message.kind;
}

function nameOf(number) {
    return number ? `n${number}` : 'the client';
}

function listOf(items) {
    return items.length > 1 ? `${items.slice(0, -1).join(', ')} and ${items.at(-1)}` : items[0];
}

function nounOf(message) {
    const noun = KINDS[message.kind]?.[1] || `the message "${message.kind}"`;

    return message.detail && message.kind !== 'request' ? `${noun} (${message.detail})` : noun;
}

// "n1a:2=red n3a:1=blue" as [{dot, value}]; "-" is none.
function versionsOf(replica) {
    return (replica?.versions || '-').split(/ (?=\S+:\d+=)/).filter((text) => text !== '-').map(
        (text) => ({dot: text.split('=', 1)[0], value: text.slice(text.indexOf('=') + 1)}));
}

function describeCommand({verb, words, options, text}, run) {
    const nodes = listOf(words.slice(1)), key = options.get('key') ?? 'k';
    const sides = words.slice(1).join(' ').split('|').map((side) => listOf(side.trim().split(' ')));
    const level = (name) => options.has(name) ? `, with ${name.toUpperCase()} = ` +
        options.get(name) : '';
    const via = `via ${options.get('via') || 'n1'}`;
    const context = options.has('token') ? 'It carries a causal context, and replaces only the ' +
        'versions that the client has seen.' : 'It carries no causal context.';
    const sentences = {
        cluster: ['The cluster is running, and has no keys yet.',
            'Each card shows a node\'s values for the selected key, its shards, and how it sees ' +
            'the other members.'],
        gossip: ['The nodes have joined one gossip pool.',
            'Each card shows how that node sees the members.'],
        put: [`The client puts ${key} = ${options.get('value') ?? ''} ${via}${level('w')}.`,
            context],
        get: [`The client gets ${key} ${via}${level('r')}.`],
        del: [`The client deletes ${key} ${via}${level('w')}.`, context],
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

    if (['pass', 'run', 'until'].includes(verb))
        return ['Time passes.', 'Grey dots are routine messages, such as ' +
            (run.isGossip ? 'probes that succeed.' : 'the clocks that replicas exchange.')];
    return Object.hasOwn(sentences, verb) ? sentences[verb] : [`The scenario runs: ${text}`];
}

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
        const values = versionsOf(node.replicas?.[i]).map((version) => version.value);

        if ((node.replicas?.[i].versions || '-') === (before.replicas?.[i].versions || '-'))
            return [];
        if (values.length > 1)
            return [`keeps ${listOf(values)} as siblings of ${key}`];
        return [values.length ? `stores ${key} = ${values[0]}` : `erases ${key}`];
    });
}

// What each node did in this frame, as verb phrases by node number.
function deedsOf(frame, run, isShown) {
    const deeds = new Map(), sends = new Map();
    const add = (number, phrases) => deeds.set(number, [...deeds.get(number) || [], ...phrases]);
    const {arrived} = frame;

    if (arrived?.to)
        add(arrived.to, [`receives ${nounOf(arrived)} from ${nameOf(arrived.from)}`]);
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
            nameOf(message.to) + (message.blocked ? ' (unreachable)' : '')])});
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
    const replies = frame.replies.map((one) => `The client gets: ${one.reply.split(/[;\n]/)[0]}.`);
    const purpose = [...frame.sent.filter(isShown), frame.arrived].map(
        (message) => KINDS[message?.kind]?.[2]).find(Boolean);
    const context = frame.replies.map((one) => / is (\{.*\})$/m.exec(one.reply)?.[1]).find(Boolean);

    return [[command, ...said, ...replies].filter(Boolean).join(' '), frame.begins ? note
        : context ? `The reply carries the causal context ${context}.` : change || purpose];
}
