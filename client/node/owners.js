// SPDX-License-Identifier: Apache-2.0
//
// Finds a node that reaches enough owners of a key: see "Routing" in client/README.md.
'use strict';

const { performance } = require('perf_hooks');

const STAGGER_MS = 50; // before the next node is asked as well

// A page of a set or hash has no count of replies.
const ownersOf = (reply) => (reply.items ? +!reply.fallback_only : reply.replies - reply.fallbacks);

async function waitAtMost(ms, promise) {
    let timer;
    await Promise.race([promise, new Promise((resolve) => { timer = setTimeout(resolve, ms); })]);
    clearTimeout(timer);
}

// Returns the site that reaches the most owners, if those are more than `first` has reached.
async function survey(operation, first, reached, region) {
    const { directory, discovery } = operation.cluster;
    const until = (2 * performance.now() + operation.deadline) / 3;
    const left = () => Math.max(until - performance.now(), 0);
    const pending = new Set();
    let [best, most, needed] = [undefined, reached, Infinity];
    const check = async (site) => {
        const report = await operation.askOnce(site, left(), 'check');
        if (report.owners_reachable > most && report.region === region)
            [best, most, needed] = [site, report.owners_reachable, report.owners_needed];
    };
    if (!directory.topology && discovery.pending)
        await waitAtMost(left() / 2, discovery.pending.catch(() => {}));
    const sites = directory.candidates(operation, true, performance.now()).filter(
        (site) => site !== first && site.failures < 2);
    while (most < needed && sites.length + pending.size > 0 && left() && !operation.isOver) {
        if (sites.length > 0) {
            const promise = check(sites.shift()).then(() => pending.delete(promise));
            pending.add(promise);
        }
        await waitAtMost(Math.min(STAGGER_MS, left()), Promise.race(pending));
    }
    return best;
}

// Repeats a read that needed fallback nodes at a node that reaches more owners, if there is one.
async function readFromOwners(operation, first, reply) {
    const site = await survey(operation, first, ownersOf(reply), reply.region);
    const other = site && !operation.isOver &&
        await operation.askOnce(site, (operation.deadline - performance.now()) * 0.75);
    return other && ownersOf(other) >= ownersOf(reply) ? other : reply;
}

// Keeps the calls of a key in order while one of them looks for the key's owners.
class KeyOrder {
    constructor() {
        // For each such key, its unsent operations, oldest first, and the site that a check or
        // survey has chosen for them all.
        this.lines = new Map();
    }

    static keyOf(operation) {
        if (!operation.keyId)
            operation.keyId = operation.route.map((one) => Buffer.from(one).toString('hex')).join();
        return operation.keyId;
    }

    // Whether the node may yet decline an earlier call of the same key.
    static followsOffer(operation) {
        return [...operation.link.questions.values()].some((other) => other.isSent &&
            other.mayDecline && KeyOrder.keyOf(other) === KeyOrder.keyOf(operation));
    }

    // The node that has declined an operation declines the key's later writes too, so they keep
    // their place. It may serve the reads behind a write, so those are taken back.
    reserve(operation, link) {
        const others = operation.keyLine ? [] : link.questions.values();
        const { key } = this.join(operation);
        for (const other of others) {
            if (!other.route || other.number < operation.number || KeyOrder.keyOf(other) !== key)
                continue;
            if (other.isRead && !operation.isRead)
                other.hold(performance.now());
            else if (other.mayDecline)
                this.join(other);
        }
    }

    join(operation) {
        if (!operation.keyLine) {
            const key = KeyOrder.keyOf(operation);
            const line = this.lines.get(key) || { key, operations: [], site: undefined };
            const at = line.operations.findIndex(({ number }) => number > operation.number);
            line.operations.splice(at < 0 ? line.operations.length : at, 0, operation);
            this.lines.set(key, line);
            operation.keyLine = line;
        }
        return operation.keyLine;
    }

    blocks(operation) {
        const line = this.lines.size > 0 && operation.route &&
            (operation.keyLine || this.lines.get(KeyOrder.keyOf(operation)));
        return line && line.operations[0].number < operation.number;
    }

    leave(operation) {
        const line = operation.keyLine;
        if (!line)
            return;
        operation.keyLine = null;
        line.operations.splice(line.operations.indexOf(operation), 1);
        if (line.operations.length === 0)
            this.lines.delete(line.key);
        else if (line.operations[0].isHeld && !operation.cluster.isClosed)
            line.operations[0].follow(performance.now());
    }
}

module.exports = { KeyOrder, ownersOf, readFromOwners, survey };
