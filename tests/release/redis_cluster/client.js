// SPDX-License-Identifier: Apache-2.0
// The cluster client of ioredis, for driver.py.
'use strict';
const readline = require('readline');
const { Cluster } = require('ioredis');

const db = new Cluster(process.argv.slice(3),
    process.argv[2] === 'replicas' ? { scaleReads: 'slave' } : {});
const onMasters = (call) => Promise.all(db.nodes('master').map(call));
const verbs = {
    set: (key) => db.set(key, 'v'),
    get: (key) => db.get(key),
    list: async (match) => (await onMasters(
        (node) => node.scanStream({ match, count: 100 }).toArray())).flat(2).length,
    flush: () => onMasters((node) => node.flushdb()),
};

async function main() {
    for await (const line of readline.createInterface({ input: process.stdin })) {
        const [verb, key] = line.split(' ');
        console.log(await verbs[verb](key).then(String, (error) => `error ${error}`));
    }
    db.disconnect();
}

main();
