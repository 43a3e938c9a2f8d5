// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 0.8.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    const written = await db.put('node', '[9007199254740993]', { w: 'all', strict: true });
    assert.strictEqual(written.fallbacks, 0);
    await db.updateJson('node', (old) => [...old, 2]);
    const read = await db.get('node', { r: 'all', strict: true });
    assert.deepStrictEqual([String(read.value), read.fallbacks], ['[9007199254740993,2]', 0]);
}

const db = new Client(process.env.QUORATE_ENDPOINTS, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
