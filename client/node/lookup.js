// SPDX-License-Identifier: Apache-2.0
//
// Node.js runs only two calls of dns.lookup at a time, cannot cancel them, and does not exit before
// they end. So that a name without an answer does not delay other names, a DNS query, which can be
// cancelled, first finds out whether there is any answer. The address always comes from dns.lookup.
'use strict';

const dns = require('dns');
const fs = require('fs');
const { setTimeout: sleep } = require('timers/promises');

const PROBE_MS = 1000;

let silentLookups = Promise.resolve(); // they run one at a time

// The words of the lines of a file that match a pattern.
function wordsIn(path, pattern) {
    try {
        return fs.readFileSync(path, 'latin1').toLowerCase().match(pattern).join(' ').match(/\S+/g);
    } catch {
        return [];
    }
}

// Gives the arguments for the callback of dns.lookup.
function lookUp(host, options) {
    return new Promise((done) => {
        dns.lookup(host, options, (...results) => done(results));
    });
}

// The same for one of several names. It gives an error if `signal` aborts before dns.lookup.
// `waitedMs` have passed since the first probe, so even calls with short timeouts get a result.
async function probeAndLookUp(host, options, signal, waitedMs) {
    const name = host.toLowerCase();
    if (/(^|\.)localhost$/.test(name) || wordsIn('/etc/hosts', /^\s*[^#\s].*/gm).includes(name))
        return lookUp(host, options);
    // All name servers are asked at once, or a dead one would delay both the probe and the lookup.
    const resolvers = new dns.promises.Resolver().getServers().map((server) => {
        const resolver = new dns.promises.Resolver();
        resolver.setServers([server]);
        return resolver;
    });
    const domains = wordsIn('/etc/resolv.conf', /(?<=^search\s).*\S/gm);
    let results;
    const start = () => {
        resolvers.forEach((resolver) => resolver.cancel());
        results = results || (signal.aborted ? [signal.reason] : lookUp(host, options));
        return results;
    };
    const late = sleep(Math.max(0, PROBE_MS - waitedMs), null, { ref: false })
        .then(() => results || (silentLookups = silentLookups.then(start)));
    signal.addEventListener('abort', start);
    return Promise.race([late, ...resolvers.flatMap((resolver) => [
        resolver.resolve4(host).then(start, ({ code }) => code === dns.TIMEOUT ? late : start()),
        ...domains.map((domain) => resolver.resolve4(`${host}.${domain}`).then(start, () => late)),
    ])]);
}

module.exports = { lookUp, probeAndLookUp };
