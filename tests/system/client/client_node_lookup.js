// SPDX-License-Identifier: Apache-2.0
// The probe of a name asks every name server, without waiting for the first one.
'use strict';

const assert = require('assert');
const dgram = require('dgram');
const dns = require('dns');
const { once } = require('events');
const { probeAndLookUp } = require('../../../client/node/lookup');

async function main() {
    const servers = [0, 1].map(() => dgram.createSocket('udp4').bind(0, '127.0.0.1'));
    await Promise.all(servers.map((server) => once(server, 'listening')));
    dns.promises.Resolver = class extends dns.promises.Resolver {
        constructor() {
            super();
            this.setServers(servers.map((server) => `127.0.0.1:${server.address().port}`));
        }
    };
    const ended = new AbortController();
    const results = probeAndLookUp('silent.test', {}, ended.signal, 0);
    ended.abort(); // only the queries that were sent at once can arrive
    const signal = AbortSignal.timeout(30000);
    await Promise.all(servers.map((server) => once(server, 'message', { signal })));
    assert.strictEqual((await results)[0].name, 'AbortError');
    servers.forEach((server) => server.close());
}

main();
