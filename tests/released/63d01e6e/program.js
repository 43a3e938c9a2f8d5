// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 0.6.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    const entry = await db.get('claim', { pr: 1 });
    assert.strictEqual(entry.found, true);
    assert.strictEqual(entry.fallbackOnly, false);
}

const db = new Client(process.env.QUORATE_ENDPOINTS, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
