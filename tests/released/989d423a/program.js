// SPDX-License-Identifier: Apache-2.0
// A program written against the Node.js client of release 1.2.
'use strict';

const assert = require('assert');
const { Client, QuorateError } = require('../../..');

async function all(generator) {
    const items = [];

    for await (const item of generator)
        items.push(item);
    return items;
}

async function main(db) {
    const lists = db.bucket('js', { merge: (values) => values.map(String).sort().join('') });
    const types = db.bucket('$redis.0');

    assert.strictEqual((await db.get('plain-007', { r: 'all' })).text, 'value number 7');
    assert.deepStrictEqual((await db.getMany(['plain-001', 'plain-101'])).map((it) => it.found),
        [true, false]);
    assert.strictEqual((await all(db.keys({ prefix: 'plain-00' }))).length, 9);
    await lists.put('k', 'a');
    await lists.put('k', 'b', { ttl: 600000 });
    await lists.update('k', (old) => `${old}c`);
    assert.strictEqual((await lists.get('k')).text, 'abc');
    assert.ok((await lists.expire('k', 600000)).expires_ms > Date.now());
    await assert.rejects(db.put('claim', 'bob', { if: 'absent' }), (error) =>
        error instanceof QuorateError && error.code === 'PRECONDITION' && !error.unknown &&
        error.entry.text === 'ann');
    assert.deepStrictEqual((await all(types.set('tags').values())).sort(), ['blue', 'red']);
    assert.strictEqual(String(await types.hash('ada').get('born')), '1815');
    assert.strictEqual(await types.counter('js-visits').add(2), 2);
    assert.ok((await db.status()).name);
}

const db = new Client(process.env.QUORATE_ENDPOINTS);
main(db).finally(() => db.close());
