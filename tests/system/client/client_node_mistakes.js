// SPDX-License-Identifier: Apache-2.0
//
// Programming mistakes that the Node.js client refuses or warns about, and unusual but correct
// programs that resemble them.
'use strict';

const assert = require('assert');
const { Client } = require('quorate');

const client = new Client(undefined, { timeout: 20000 });
const INVALID = { code: 'INVALID', unknown: false };
const union = (values) => [...new Set(values.flatMap((value) => JSON.parse(value)))];

const warnings = [];
process.emitWarning = (text) => warnings.push(text);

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
    for (const result of ['hi', hi, hi.buffer, [...hi], [0x6869 >> 8, 0x6869], ['104', '105']]) {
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
    for (const value of [new Set([1]), new Map([[1, 2]]), [1].values()])
        await assert.rejects(client.updateJson(key, () => value), INVALID);
    await assert.rejects(client.putJson(key, Promise.resolve([1]), { context }), INVALID);
    await assertStored(key, '["old"]');

    const accepted = [{}, new Map(), { size: 1, next: 2 }, { inner: new Set([1]) }, null,
        { size: 1, toJSON: () => ({}) }, Object.create({ size: 10, next() {} })];
    for (const value of accepted) {
        await client.updateJson(key, () => value);
        await assertStored(key, JSON.stringify(value));
    }
}

// The call must warn only the first time.
async function assertWarns(pattern, call) {
    await call();
    await call();
    assert.strictEqual(warnings.length, 1);
    assert.match(warnings.pop(), pattern);
}

async function checkWarnings() {
    const key = keyNew();
    for (const options of [null, 0, false, () => {}])
        await client.put(key, '1', options);
    await Promise.all(['1', '2'].map(client.put.bind(client, key)));
    await Promise.all([1, 2].map(client.putJson.bind(client, key)));
    const [, set] = ['other', key].map(client.set, client);
    await set.add('');
    assert.strictEqual(await set.delete(undefined), true);
    assert.deepStrictEqual(warnings, []);

    await assertWarns(/ttl/, () => client.put(key, '3', 500));
    await assertWarns(/use put/, () => client.set(key, '4'));
    await assertStored(key, '1', '2', '3');
    const hash = client.hash(keyNew());
    await assertWarns(/undefined/, () => hash.set(undefined, 'x'));
    assert.strictEqual(String(await hash.get('')), 'x');
}

async function main() {
    await checkWrongMerges();
    await checkRightMerges();
    await checkSubclass();
    await checkJson();
    await checkWarnings();
}

main();
