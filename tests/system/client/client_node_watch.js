// SPDX-License-Identifier: Apache-2.0
//
// The change feed of the Node.js client, on a cluster.
'use strict';

const assert = require('assert');
const { Client } = require('quorate');

async function until(feed, kind) {
    for (;;) {
        const { value } = await feed.next();
        if (value.kind === kind)
            return value;
    }
}

async function checkLaterValues(bucket) {
    let put;
    do { // until the node that answers has the bucket's properties
        const feed = bucket.watch({ from: 'snapshot' });
        put = await until(feed, 'put');
        await feed.return();
    } while (put.entry.values.length > 1);
    assert.strictEqual(put.entry.text, 'winner');
    assert.deepStrictEqual(put.later.map(({ value, expires_ms }) => [value, expires_ms]),
        [[Buffer.from('loser'), null]]);
}

async function main() {
    const client = new Client(undefined, { timeout: 10000 });
    const bucket = client.bucket('watched');
    const first = bucket.watch({ prefix: 'a' });
    const { cursor } = await until(first, 'cursor');
    await bucket.put('b', 'outside');
    await bucket.put('a1', 'one', { w: 'all' });
    const { key, entry, later } = await until(first, 'put');
    assert.deepStrictEqual([key, entry.text, later], ['a1', 'one', undefined]);
    await first.return();

    await bucket.delete('a1', { context: entry.context, w: 'all' });
    const resumed = bucket.watch({ prefix: 'a', cursor });
    assert.strictEqual((await until(resumed, 'delete')).key, 'a1');
    await assert.rejects(bucket.watch({ cursor }).next(), { code: 'INVALID' });
    await assert.rejects(bucket.watch({ part: [2, 2] }).next(), { code: 'INVALID' });

    await checkLaterValues(client.bucket('outlived'));

    const stop = new AbortController();
    const snapshot = bucket.watch({ from: 'snapshot', marks: 1, signal: stop.signal });
    assert.strictEqual((await until(snapshot, 'reset')).reason, 'snapshot');
    assert.strictEqual((await until(snapshot, 'put')).key, 'b');
    assert.ok((await until(snapshot, 'mark')).time_ms > 1e12);
    const aborted = assert.rejects(until(snapshot, 'none'), { name: 'AbortError' });
    stop.abort();
    await aborted;

    const closed = assert.rejects(until(resumed, 'none'), { code: 'CLOSED' });
    client.close();
    await closed;
}

main();
