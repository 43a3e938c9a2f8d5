// SPDX-License-Identifier: Apache-2.0
//
// Lists the keys of a bucket. All members are asked for those that they hold themselves, and what
// they tell is put together. Names are written in latin1, a character for each byte, and so sort as
// their bytes do.
'use strict';

const { QuorateError } = require('./wire');
const { TIMEOUT_MS } = require('./cluster');

const PAGE = 1 << 17; // where nodes look through all that they hold a large page costs no more
const PAUSE_MS = 100;
const GRACE_MS = 100;

const byName = (a, b) => (a.name < b.name ? -1 : Number(a.name > b.name));

// The first `limit` of them.
function cut(teller, limit) {
    teller.names.sort(byName);
    teller.isCut = teller.isCut || teller.names.length > limit;
    teller.names.length = Math.min(teller.names.length, limit);
}

// The first names that a member has; null when it cannot tell all.
async function askMember(bucket, member, { epoch, cluster }, { prefix, after, limit, timeout }) {
    const whom = { address: member.client_address, id: member.id, cluster };
    const items = Math.min(limit, 1024);
    const teller = { names: [], isCut: false };
    let answer = {};
    do {
        const options = { prefix, after, place: answer.after, limit: items, timeout };
        answer = await bucket.cluster.askMember('keys', [bucket.name], options, whom);
        if (answer.epoch !== epoch || answer.lacking.length > 0)
            return null;
        for (const { key, dots } of answer.keys)
            teller.names.push({ name: key.toString('latin1'), dots: dots.join() });
        if (teller.names.length >= 2 * limit)
            cut(teller, limit);
    } while (answer.more && !(answer.ordered && teller.names.length >= limit));
    cut(teller, limit);
    teller.isCut = teller.isCut || answer.more;
    return teller;
}

async function tryMember(bucket, member, topology, options) {
    try {
        const isSkipped = member.state === 'dead' && !options.asksDead;
        return isSkipped ? null : await askMember(bucket, member, topology, options);
    } catch (error) {
        if (['INVALID', 'TOO_LARGE', 'DENIED', 'WRONG_CLUSTER'].includes(error.code))
            throw error;
        return null;
    }
}

function wantedOf(r, replicas) {
    const wanted = { one: 1, quorum: (replicas >> 1) + 1, all: replicas }[r] || r;
    if (!(wanted >= 1 && wanted <= replicas))
        throw new QuorateError('INVALID', `keys: r must be 1 to ${replicas}, one, quorum or all`);
    return wanted;
}

// As Promise.all, but once `needed` members have answered, the others count as null if they are
// late. Each key then needs a get, so the wait grows with the time that the page has taken.
function gatherEnough(answers, needed) {
    const began = performance.now();
    let timer;
    let giveUp;
    let count = 0;
    const late = new Promise((resolve) => { giveUp = resolve; });
    return Promise.all(answers.map(async (answer) => {
        const teller = await Promise.race([answer, late]);
        if (teller && ++count === needed)
            timer = setTimeout(giveUp, GRACE_MS + performance.now() - began, null);
        return teller;
    })).finally(() => clearTimeout(timer));
}

// Each key has `replicas` owners, and `r` of them must tell: so many members may be silent.
async function askAll(bucket, options) {
    const { r = 'quorum', timeout } = options;
    const topology = await bucket.cluster.ask('topology', [], { timeout });
    const { epoch, replicas, members } = topology;
    if (!epoch)
        throw new QuorateError('NO_CLUSTER', 'keys: the nodes belong to no cluster yet');
    const most = replicas - wantedOf(r, replicas);
    const owners = members.filter((member) => member.owner && member.shards > 0);
    const told = await gatherEnough(
        owners.map((member) => tryMember(bucket, member, topology, options)), owners.length - most);
    const silent = owners.filter((member, i) => !told[i]).map(({ name }) => name);
    return { told: told.filter(Boolean), replicas, silent, isShort: silent.length > most };
}

// The first names of all. Who told only a part has told `limit`: none of the first is missing.
function combine({ told, replicas }, limit) {
    const all = new Map();
    for (const { name, dots } of told.flatMap(({ names }) => names)) {
        const known = all.get(name) || { name, dots, alike: 0 };
        known.alike += Number(dots !== '' && dots === known.dots);
        all.set(name, known);
    }
    const names = [...all.values()].sort(byName);
    const keys = names.slice(0, limit).map(({ name, alike }) => (
        { key: Buffer.from(name, 'latin1'), isSure: alike === replicas }));
    return { keys, more: told.some(({ isCut }) => isCut) || names.length > limit };
}

// Where fewer nodes than a key has owners say the same of it a get tells whether it is there.
async function readPage(bucket, options) {
    const { r, timeout = TIMEOUT_MS, limit } = options;
    const until = Date.now() + timeout;
    let heard = await askAll(bucket, options);
    while (heard.isShort && Date.now() < until) {
        await new Promise((resolve) => { setTimeout(resolve, PAUSE_MS); });
        // A dead member may only be on the other side of a partition.
        heard = await askAll(bucket, { ...options, asksDead: true });
    }
    if (heard.isShort)
        throw new QuorateError('UNAVAILABLE',
            `keys: too few nodes answered; no answer from ${heard.silent.join(', ')}`);
    const { keys, more } = combine(heard, limit);
    const doubted = keys.filter(({ isSure }) => !isSure);
    const entries = await bucket.getMany(doubted.map(({ key }) => key), { r, pr: 1, timeout });
    const gone = new Set(doubted.filter((one, i) => !entries[i].found));
    return { keys: keys.filter((one) => !gone.has(one)), last: keys[keys.length - 1], more };
}

async function * listKeys(bucket, { after, limit = Infinity, ...options }) {
    let left = limit;
    if (!(limit >= 1))
        throw new QuorateError('INVALID', 'keys: limit must be a number, at least 1');
    let page = { last: { key: after }, more: true };
    while (page.more && left > 0) {
        const place = { after: page.last.key, limit: Math.min(left, PAGE) };
        page = await readPage(bucket, { ...options, ...place });
        left -= page.keys.length;
        for (const { key } of page.keys) {
            const text = key.toString();
            yield key.equals(Buffer.from(text)) ? text : key;
        }
    }
}

module.exports = { listKeys, readPage };
