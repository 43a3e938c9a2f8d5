// SPDX-License-Identifier: Apache-2.0
//
// node worker.js TREE ADDRESSES: a worker of compare.py.
'use strict';

const readline = require('readline');

const [tree, addresses] = process.argv.slice(2);
const KEYS = Array.from({ length: 1000 }, (_, i) => `user:${String(i).padStart(11, '0')}`);
const VALUE = Buffer.alloc(100, 'v');
const BATCH = 100;

function check(value) {
    if (value.length !== VALUE.length)
        throw new Error('a read returned another value');
}

function redisCalls() {
    const Redis = require('ioredis');
    const db = new Redis(addresses);
    const pipeline = (commands) => db.pipeline(commands).exec();
    console.log('ioredis', require('ioredis/package.json').version);
    return {
        get: async (key) => check(await db.getBuffer(key)),
        put: (key) => db.set(key, VALUE),
        getBatch: async (keys) => (await pipeline(keys.map((key) => ['getBuffer', key])))
            .forEach(([, value]) => check(value)),
        putBatch: (keys) => pipeline(keys.map((key) => ['set', key, VALUE])),
    };
}

function quorateCalls() {
    const { Client } = require(`${tree}/client/node`);
    const db = new Client(addresses, { timeout: 20000 }).bucket('b');
    console.log(require(`${tree}/package.json`).version);
    return {
        get: async (key) => check((await db.get(key)).value),
        put: (key) => db.put(key, VALUE),
        getBatch: async (keys) => (await db.getMany(keys)).forEach(({ value }) => check(value)),
        putBatch: (keys) => db.putMany(keys.map((key) => [key, VALUE])),
    };
}

const calls = tree === 'redis' ? redisCalls() : quorateCalls();

async function run(line) {
    const [name, callers, seconds] = line.split(' ');
    const isBatch = callers === '0';
    const call = calls[isBatch ? `${name}Batch` : name];
    const end = performance.now() + seconds * 1000;
    const before = process.cpuUsage();
    let count = 0;
    await Promise.all(Array.from({ length: Number(callers) || 1 }, async () => {
        while (performance.now() < end) {
            const at = count % KEYS.length;
            count += isBatch ? BATCH : 1;
            await call(isBatch ? KEYS.slice(at, at + BATCH) : KEYS[at]);
        }
    }));
    const { user, system } = process.cpuUsage(before);
    console.log(`${count} ${user + system}`);
}

readline.createInterface({ input: process.stdin }).on('line', run).on('close', process.exit);
