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

// Keeps the calls of a key in order while one of them looks for the key's owners: see
// "Order of calls" in client/README.md.
class KeyOrder {
    constructor() {
        // For each such key, its unsent operations, oldest first, and the site that a check or
        // survey has chosen for them all. Its anchors are sent writes: until they end, later
        // operations use no other site.
        this.lines = new Map();
    }

    static keyOf(operation) {
        if (!operation.keyId)
            operation.keyId = operation.route.map((one) => Buffer.from(one).toString('hex')).join();
        return operation.keyId;
    }

    // Whether the node may yet decline an earlier call of the same key.
    static followsOffer(operation) {
        const { link } = operation;
        return link.hasOffered && [...link.questions.values()].some((other) =>
            other !== operation && other.isSent && other.mayDecline && !other.isCheck &&
            KeyOrder.keyOf(other) === KeyOrder.keyOf(operation));
    }

    // The node has declined this operation. So it has admitted the earlier ones, and treats the
    // later ones as checks if it may decline them. It may serve the other reads, which start again.
    reserve(operation, link) {
        link.hasOffered = false;
        for (const other of link.questions.values()) {
            if (!other.route || !other.isSent || other.isCheck)
                continue;
            if (other.position < operation.position) {
                other.mayDecline = false;
            } else if (other.mayDecline) {
                other.isCheck = true;
                this.join(other);
            } else if (other.isRead) {
                other.hold();
            }
        }
    }

    // The writes that the node has admitted must end before their key moves to another node.
    static anchorAdmitted(line, link) {
        for (const other of link.questions.values()) {
            if (other.route && !other.isRead && !other.keyLine && !other.only &&
                KeyOrder.keyOf(other) === line.key)
                line.anchors.add(other);
        }
    }

    lineOf(operation) {
        return this.lines.size > 0 && operation.route && this.lines.get(KeyOrder.keyOf(operation));
    }

    join(operation) {
        if (!operation.keyLine) {
            const key = KeyOrder.keyOf(operation);
            const line = this.lines.get(key) ||
                { key, operations: [], anchors: new Set(), site: undefined };
            const at = line.operations.findIndex(({ number }) => number > operation.number);
            line.operations.splice(at < 0 ? line.operations.length : at, 0, operation);
            line.anchors.delete(operation);
            this.lines.set(key, line);
            operation.keyLine = line;
        }
        return operation.keyLine;
    }

    // The only site to which the operation may be sent now, or undefined if it may use any.
    static anchorSite(line, operation) {
        for (const { number, link } of operation.hedges ? [] : line.anchors) {
            if (number < operation.number && link && link.site.link === link)
                return link.site;
        }
        return undefined;
    }

    blocks(operation) {
        const line = this.lineOf(operation);
        const { site } = operation.link;
        return line && (line.operations[0]?.number < operation.number ||
            (KeyOrder.anchorSite(line, operation) || site) !== site);
    }

    // The operation is being sent, or has ended.
    leave(operation, isAnchor = false) {
        const line = this.lineOf(operation);
        if (!line || !operation.keyLine && !line.anchors.delete(operation))
            return;
        if (operation.keyLine)
            line.operations.splice(line.operations.indexOf(operation), 1);
        operation.keyLine = null;
        if (isAnchor)
            line.anchors.add(operation);
        const [next] = line.operations;
        if (!next)
            line.site = undefined;
        if (!next && line.anchors.size === 0)
            this.lines.delete(line.key);
        else if (next?.isHeld && !operation.cluster.isClosed)
            next.follow(performance.now());
    }
}

module.exports = { KeyOrder, ownersOf, readFromOwners, survey };
