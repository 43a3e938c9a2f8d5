// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 0.9.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    await db.put('node', 'value', { w: 'all' });
    assert.strictEqual(String((await db.get('node')).value), 'value');
    assert.ok((await db.status()).disk_free_bytes > 0);
}

const db = new Client(process.env.QUORATE_ENDPOINTS, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
