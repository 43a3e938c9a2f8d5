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

module.exports = { ownersOf, readFromOwners, survey };
