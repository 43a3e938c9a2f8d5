// SPDX-License-Identifier: Apache-2.0
// Unmodified Node.js libraries, with concurrent clients at all nodes: redis_libraries.js URL...
'use strict';

const assert = require('assert');
const { promisify } = require('util');
const Redis = require('ioredis');
const Redlock = require('redlock');
const { RateLimiterRedis, RateLimiterRes } = require('rate-limiter-flexible');
const { RedisStore } = require('rate-limit-redis');
const { rateLimit } = require('express-rate-limit');
const SlidingWindow = require('ratelimiter');
const express = require('express');

const LIMIT = 100;
const urls = process.argv.slice(2);
const clients = Array.from({ length: 9 }, (_, i) => new Redis(urls[i % urls.length]));

async function redlock() {
    let holders = 0;
    await Promise.all(clients.map(async (client) => {
        const locks = new Redlock([client], { retryCount: 20000, retryDelay: 10, retryJitter: 5 });
        for (let i = 0; i < 10; i++) {
            const lock = await locks.lock('redlock', 600000);
            holders += 1;
            await lock.extend(600000);
            assert.strictEqual(holders--, 1, 'the lock has two holders');
            await lock.unlock();
        }
    }));
    assert.strictEqual(await clients[0].exists('redlock'), 0, 'the lock was not released');
}

// Each client gets a function that makes one request and says whether it was admitted.
async function assertLimit(name, prepare) {
    let admitted = 0;
    await Promise.all(clients.map(async (client) => {
        const request = await prepare(client);
        for (let i = 0; i < 20; i++) {
            if (await request()) admitted += 1;
        }
    }));
    assert.strictEqual(admitted, LIMIT, `${name} admitted ${admitted}`);
}

function flexible(client) {
    const limiter = new RateLimiterRedis({ storeClient: client, points: LIMIT, duration: 3600 });
    return () => limiter.consume('ada').then(() => true, (refusal) => {
        assert(refusal instanceof RateLimiterRes, refusal);
        return false;
    });
}

function sliding(client) {
    const limiter = new SlidingWindow({ id: 'ada', db: client, max: LIMIT, duration: 3600000 });
    return async () => (await promisify(limiter.get).call(limiter)).remaining > 0;
}

async function behindExpress(client) {
    const store = new RedisStore({ sendCommand: (...args) => client.call(...args) });
    const server = express()
        .use(rateLimit({ store, limit: LIMIT, windowMs: 3600000 }))
        .get('/', (request, response) => response.end())
        .listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    return async () => {
        const response = await fetch(`http://127.0.0.1:${server.address().port}/`);
        await response.text();
        assert([200, 429].includes(response.status), `status ${response.status}`);
        return response.ok;
    };
}

async function main() {
    await redlock();
    await assertLimit('rate-limiter-flexible', flexible);
    await assertLimit('ratelimiter', sliding);
    await assertLimit('rate-limit-redis', behindExpress);
}

main().then(() => process.exit(0), (error) => {
    console.error(error);
    process.exit(1);
});
