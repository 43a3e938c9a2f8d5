// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of 4ef94abf.
'use strict';

const assert = require('assert');
const { Client } = require('../../..');

async function main(db) {
    const own = db.bucket('js', { w: 'all' });
    const tags = db.bucket('$redis.0').set('tags');

    for await (const event of db.bucket('news').watch({ from: 'snapshot', marks: 100 })) {
        assert.notStrictEqual(event.kind, 'mark');
        if (event.kind === 'put' && event.entry.text === '2')
            break;
    }
    assert.strictEqual((await tags.range({ reverse: true }).next()).value, 'red');
    await own.putMany([['a', '1'], ['b', '2']]);
    await own.deleteMany(['a']);
    assert.deepStrictEqual((await own.getMany(['a', 'b'])).map((it) => it.found), [false, true]);
    const lease = await own.lock('lock', 600000, { renew: true });
    assert.ok(lease.held && lease.fence > 0);
    await lease.release();
}

const db = new Client(process.env.QUORATE_ENDPOINTS, { timeout: 30000, discover: false });
main(db).finally(() => db.close());
