// SPDX-License-Identifier: Apache-2.0
//
// The Node.js adapter of clients.py.
'use strict';

const { createInterface } = require('readline');
const { setTimeout: sleep } = require('timers/promises');
const { Client } = require(`${process.env.QUORATE_TREE || '../../../..'}/client/node`);

let client;
let cancelMs;

const ok = () => 'ok';
const kindOf = ({ unknown }) => (unknown ? 'unknown' : 'refused');
const judge = (isRight) => (isRight ? 'ok' : 'wrong');
const judgeEntry = (entry) => (entry.fallbackOnly ? 'fallback' : judge(entry.text === '100'));
const increment = (old = 0) => String(Number(old) + 1);

async function first(items) {
    const { value } = await items.next();
    await items.return();
    return value;
}

const calls = {
    get: (bucket, key) => bucket.get(key).then(judgeEntry),
    get_strict: (bucket, key) => bucket.get(key, { strict: true }).then(judgeEntry),
    get_pr0: (bucket, key) => bucket.get(key, { pr: 0 }).then(judgeEntry),
    get_latest: (bucket, key) => bucket.get(key, { latest: true }).then(judgeEntry),
    get_many: async (bucket, key) => (await bucket.getMany(Array(8).fill(key))).map(judgeEntry)
        .find((outcome) => outcome !== 'ok') || 'ok',
    counter_get: async (bucket, key) => judge(await bucket.counter(key).get() === 100),
    members: async (bucket, key) => judge(await first(bucket.set(key).values()) === '100'),
    keys: async (bucket, prefix) => judge(await first(bucket.keys({ prefix })) === prefix),
    watch: (bucket, prefix) => first(bucket.watch({ prefix })).then(judge),
    where: async (bucket, key) => (await bucket.get(key, { explain: true })).explain.coordinator,
    put: (bucket, key) => bucket.put(key, '101').then(ok),
    put_strict: (bucket, key) => bucket.put(key, '101', { strict: true }).then(ok),
    put_many: (bucket, key) => bucket.putMany([[key, '101']]).then(ok),
    delete: (bucket, key) => bucket.delete(key, { strict: true }).then(ok),
    expire: (bucket, key) => bucket.expire(key, 3600000).then(ok),
    create: (bucket, key) => bucket.put(key, '101', { if: 'absent' }).then(ok),
    cas: (bucket, key) => bucket.update(key, increment, { if: 'unchanged' }).then(ok),
    add: (bucket, key) => bucket.counter(key).add().then(ok),
    set_add: (bucket, key) => bucket.set(key).add('101').then(ok),
    hash_add: (bucket, key) => bucket.hash(key).add('f').then(ok),
    delete_whole: (bucket, key) => bucket.deleteWhole(key).then(ok),
    lock: (bucket, key) => bucket.lock(key, 3600000, { wait: 0 }).then(ok),
    who: async (bucket, key) => `ok ${(await bucket.put(key, '101')).fallbacks} ${
        (await bucket.get(key)).fallbacks}`,
    async update(bucket, key) {
        let outcome = 'ok';
        await bucket.update(key, increment, { onFallback: () => { outcome = 'fallback'; } });
        return outcome;
    },
    async burst(bucket, key) {
        const add = () => calls.add(bucket, key).catch((error) => `${kindOf(error)} ${error.code}`);
        return `${(await Promise.all(Array.from({ length: 1500 }, add))).join(' ; ')} ;`;
    },
};

const union = (values) => [...new Set(values.join(''))].sort().join('');
const showEntry = (entry) => `${entry.fallbackOnly ? 'fallback' : 'ok'} ${entry.values.join(' ')}`;

async function callWithValue(command, name, key, value) {
    const bucket = client.bucket(name, { merge: union });
    let outcome;
    const change = (old = '') => {
        outcome = `ok ${old}`;
        return command === 'swap' ? value : union([old, value]);
    };
    return {
        read: () => bucket.get(key).then(showEntry),
        latest: () => bucket.get(key, { latest: true }).then(showEntry),
        write: () => bucket.put(key, value, { blind: 'overwrite' }).then(ok),
        claim: () => bucket.put(key, value, { if: 'absent' }).then(ok),
        remove: () => bucket.delete(key).then(ok),
        append: () => bucket.update(key, change).then(() => outcome),
        swap: () => bucket.update(key, change, { if: 'unchanged' }).then(() => outcome),
        count: async () => `ok ${await bucket.counter(key).add()}`,
    }[command]();
}

function openClient([endpoints, timeout, cancel, discover, secrets, password]) {
    if (client)
        client.close();
    cancelMs = Number(cancel);
    client = new Client(endpoints, {
        timeout: Number(timeout),
        discover: discover === '1',
        merge: ([value]) => value,
        ...secrets !== '-' && { secrets },
        ...password !== '-' && { login: { user: 'app', password } },
    });
    return 'ok';
}

async function obey([command, ...words]) {
    if (command === 'open')
        return openClient(words);
    if (words.length === 3)
        return callWithValue(command, ...words);
    const outcome = calls[command](client.bucket(words[0]), words[1]);
    return cancelMs ? Promise.race([outcome, sleep(cancelMs, 'unknown TIMEOUT')]) : outcome;
}

async function main() {
    const describe = (error) => `${kindOf(error)} ${error.message.replace(/\n/g, ' ')}`;
    for await (const line of createInterface({ input: process.stdin }))
        console.log(await obey(line.split(' ')).catch(describe));
}

main();
