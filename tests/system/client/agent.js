// SPDX-License-Identifier: Apache-2.0
//
// The Node.js agent of tests/lib/agents.sh.
'use strict';

const assert = require('assert');
const { randomBytes } = require('crypto');
const { createInterface } = require('readline');
const { Client } = require('../../../client/node');
const { recordOf } = require('../../../client/node/record');

const client = new Client(process.argv[2], { timeout: 10000, discover: !process.env.AGENT_PINNED });
const range = (from, to) => Array.from({ length: to - from }, (one, i) => from + i);
const keyOf = (n) => (n % 2 ? `${n}{tag${n}}` : `${n}{}`).padEnd(n, 'x');
let lease;
let isLost;
let routes;
let latest; // operation for a key

const { directory } = client.cluster;
const choose = directory.choose.bind(directory);
directory.choose = (operation, now) => {
    latest = operation.route ? operation : latest;
    return choose(operation, now);
};

function record(result) {
    routes.push(`${latest.tried.at(-1).address}=${result.explain.coordinator}`);
    return result;
}

const commands = {
    async use(name, count) {
        const bucket = client.bucket(name, { blind: 'overwrite' });
        routes = [];
        for (const key of range(0, count).map(keyOf)) {
            record(await bucket.put(key, key, { explain: true }));
            assert.strictEqual(record(await bucket.get(key, { explain: true })).text, key);
        }
    },
    routes: async () => routes.join(' '),
    async where(key) {
        return (await client.get(key, { r: 'local', explain: true })).explain.coordinator;
    },
    async lock(key, ttl, wait) {
        const onLost = () => { isLost = true; };
        isLost = false;
        lease = await client.lock(key, Number(ttl), { wait: Number(wait), renew: true, onLost });
        return lease.fence;
    },
    lease: async () => (lease.held ? 'held' : isLost ? 'lost' : 'ended'),
    release: async () => lease.release(),
    async shards(name) {
        const bucket = client.bucket(name);
        const keys = [...range(1, 300), ...range(1010, 1030), 2040].map((n) => randomBytes(n));
        for (const [i, { explain }] of (await bucket.getMany(keys, { explain: true })).entries()) {
            const key = bucket.isTyped ? recordOf(keys[i]) : keys[i];
            assert.strictEqual(directory.topology.shard(name, key), explain.shard,
                `another shard for ${key.toString('hex')}`);
        }
    },
    async watch(name) {
        const feed = client.bucket(name).watch();
        await feed.next();
        await feed.return();
    },
};

async function main() {
    for await (const line of createInterface({ input: process.stdin })) {
        const [command, ...words] = line.split(' ');
        console.log(`${await commands[command](...words).catch(({ message }) => message) || 'ok'}`);
    }
}

main();
