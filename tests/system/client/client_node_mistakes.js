// SPDX-License-Identifier: Apache-2.0
//
// Programming mistakes that the Node.js client refuses, and unusual but correct programs that
// resemble them.
'use strict';

const assert = require('assert');
const { Client } = require('quorate');

const client = new Client(undefined, { timeout: 20000 });
const INVALID = { code: 'INVALID', unknown: false };
const union = (values) => [...new Set(values.flatMap((value) => JSON.parse(value)))];

let keyCount = 0;
const keyNew = () => `mistake${keyCount++}`;

async function assertStored(key, ...expected) {
    const { values } = await client.get(key);
    assert.deepStrictEqual([...new Set(values.map(String))].sort(), expected.sort());
}

// Another write arrives between the update's read and its write.
function race(bucket, method, key, mine, other) {
    return bucket[method](key, async () => {
        await client.put(key, other);
        return mine;
    });
}

async function checkSiblingsStay(bucket, method, mine, other) {
    const key = keyNew();
    const texts = [mine, other].map((value) => JSON.stringify(value));
    await race(bucket, method, key, method === 'update' ? texts[0] : mine, texts[1]);
    await assert.rejects(bucket[method](key, (value) => value), { ...INVALID, message: /merge/ });
    await assertStored(key, ...texts);
}

async function checkWrongMerges() {
    const cases = [
        [union, 'update', ['pen'], ['tea']],
        [union, 'update', ['17'], ['4200']],
        [union, 'update', [{ a: 1 }], [{ b: 2 }]],
        [(values) => values.slice(-1), 'update', 1, 2],
        [union, 'update', [1, 2], [300]],
        [union, 'updateJson', ['pen'], ['tea']],
        [union, 'updateJson', [17], [4200]],
        [([one]) => JSON.parse(one), 'updateJson', { length: 3 }, { length: 4 }],
        [([one]) => String(JSON.parse(one)), 'updateJson', { a: 1 }, { b: 2 }],
    ];
    for (const [merge, ...others] of cases)
        await checkSiblingsStay(client.bucket('default', { merge }), ...others);
}

async function checkRightMerges() {
    const hi = new Uint8Array([104, 105]);
    for (const result of ['hi', hi]) {
        const key = keyNew();
        await race(client.bucket('default', { merge: () => result }), 'update', key, '1', '2');
        await assertStored(key, 'hi');
    }
    const key = keyNew();
    const merge = (values) => JSON.stringify(union(values));
    await race(client.bucket('default', { merge }), 'updateJson', key, [1], '[2]');
    await assertStored(key, '[1,2]');
}

async function checkSubclass() {
    const calls = [];
    class Recording extends Client {
        update(key, change, ...others) {
            calls.push(others);
            return super.update(key, change);
        }
    }
    const recording = new Recording(undefined, { timeout: 20000, merge: union });
    await checkSiblingsStay(recording, 'updateJson', [17], [4200]);
    assert.deepStrictEqual(calls, [[undefined], [undefined]]);

    class Tagging extends Client {
        put(key, value, options, tag = '0') {
            return super.put(key, value + tag, options);
        }
    }
    const tagging = new Tagging(undefined, { timeout: 20000 });
    const key = keyNew();
    await Promise.all([5].map(tagging.putJson.bind(tagging, key)));
    await assertStored(key, '50');
}

async function checkJson() {
    const key = keyNew();
    const { context } = await client.putJson(key, ['old']);
    const lost = [new Set([1]), new Map([[1, 2]]), [1].values(), NaN, -Infinity, new Date(NaN),
        new Error('why'), /a/, new ArrayBuffer(1), new URLSearchParams('a=1')];
    for (const value of lost.flatMap((one) => [one, { inner: [one] }]))
        await assert.rejects(client.updateJson(key, () => value), INVALID);
    await assert.rejects(client.putJson(key, Promise.resolve([1]), { context }), INVALID);
    await assertStored(key, '["old"]');

    const accepted = [{}, new Map(), { size: 1, next: 2 }, { at: new Date(), no: undefined }, null,
        { size: 1, toJSON: () => ({}) }, Object.create({ size: 10, next() {} })];
    for (const value of accepted) {
        await client.updateJson(key, () => value);
        await assertStored(key, JSON.stringify(value));
    }
}

async function checkChangesInPlace() {
    const stored = '{"cart":[{"id":1},{"id":2}],"n":1}';
    const wrong = [(old) => old.cart.push(3), (old) => old.cart.pop(), (old) => old.n++,
        (old) => old.cart.reverse(), (old) => old.cart.splice(0, 1), (old) => delete old.n,
        (old) => { old.n = 2; }, (old) => (old.tags = ['a'])];
    const key = keyNew();
    await client.put(key, stored);
    for (const change of wrong)
        await assert.rejects(client.updateJson(key, change), { ...INVALID, message: /argument/ });
    await assert.rejects(client.update(key, (old) => { old.fill(0); }), INVALID);
    await assertStored(key, stored);

    const right = [(old) => { old.n++; return old; }, (old) => ({ ...old, last: old.cart.pop() }),
        (old) => old.cart, (old) => old.splice(1), (old) => old.length, () => undefined];
    for (const change of right) {
        const own = keyNew();
        const start = right.indexOf(change) < 3 ? stored : '[1,2]';
        await client.put(own, start);
        await client.updateJson(own, change);
        await assertStored(own, JSON.stringify(change(JSON.parse(start))) || start);
    }
}

async function checkLongFractions() {
    const [key, printed] = [keyNew(), keyNew()];
    await client.put(key, '[99999999999999.99]');
    await assert.rejects(client.updateJson(key, (old) => [...old, 1]), INVALID);
    await assertStored(key, '[99999999999999.99]');
    await client.put(printed, '[0.10000000000000001,0.30000000000000004,1.50000000000000000]');
    await client.updateJson(printed, (old) => old);
    await assertStored(printed, '[0.1,0.30000000000000004,1.5]');
}

async function checkArguments() {
    const key = keyNew();
    for (const options of [null, 0, false])
        await client.put(key, '1', options);
    await Promise.all(['1', '2'].map(client.put.bind(client, key)));
    await Promise.all([1, 2].map(client.putJson.bind(client, key)));
    const [, set] = ['other', key].map(client.set, client);
    await Promise.all(['', 'a'].map(set.add, set));
    const hash = client.hash(keyNew());
    const wrong = [() => client.put(key, '3', 500), () => client.putJson(key, 3, 500),
        () => client.update(key, () => '3', 500), () => client.putMany([[key, '3']], 500),
        () => client.set(key, '4'), () => client.set(key, 4), () => client.put(key, '\ud83d'),
        () => client.expire(key), () => client.expireWhole(key), () => set.add(undefined),
        () => set.has(undefined), () => set.delete(undefined), () => set.add('\ud83d'),
        () => hash.set(undefined, 'x'), () => hash.get(undefined), () => hash.set('f', 'x', 500),
        () => hash.add(undefined), () => client.counter(keyNew()).add(null)];
    for (const call of wrong)
        await assert.rejects(async () => call(), INVALID, String(call));
    await assertStored(key, '1', '2');
    assert.strictEqual(await set.has(''), true);

    const expiring = new Client(undefined, { timeout: 20000, ttl: 600000 });
    for (const ttl of [undefined, null]) {
        const own = keyNew();
        await expiring.bucket('default', { ttl }).put(own, '\u{1f600}');
        const [{ expires_ms }] = (await client.get(own)).versions;
        assert.strictEqual(Boolean(expires_ms), ttl === undefined);
    }
}

async function main() {
    await checkWrongMerges();
    await checkRightMerges();
    await checkSubclass();
    await checkJson();
    await checkChangesInPlace();
    await checkLongFractions();
    await checkArguments();
}

main();
