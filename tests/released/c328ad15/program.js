// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 0.5.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    assert.strictEqual(await db.counter('visits').get(), 42);
    assert.strictEqual((await db.set('tags').range({ reverse: true }).next()).value, 'red');
    for await (const event of db.bucket('$redis.0').watch({ from: 'snapshot', marks: 100 })) {
        assert.notStrictEqual(event.kind, 'mark');
        if (event.type === 'zset' && event.field === 'ann')
            break;
    }
}

const db = new Client(process.env.QUORATE_ENDPOINTS, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
