// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 0.7.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    const options = { onFallback: assert.fail };
    await db.update('node', () => '[1]', options);
    assert.deepStrictEqual(await db.updateJson('node', (old) => [...old, 2], options), [1, 2]);
    assert.strictEqual(await db.bucket('$redis.0', { pr: 0 }).counter('visits').get(), 42);
}

const endpoints = process.env.QUORATE_ENDPOINTS;
assert.throws(() => new Client(endpoints, { secrets: 'absent' }), { message: /ca\.crt/ });
Object.assign(process.env, { QUORATE_SECRETS: 'absent', QUORATE_TLS: 'no' });
const db = new Client(endpoints, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
