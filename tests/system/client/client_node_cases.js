// SPDX-License-Identifier: Apache-2.0
//
// node client_node_cases.js: the cases that all clients share, with that of Node.js, on the cluster
// of QUORATE_ENDPOINTS. client/cases.json says what its words mean.
'use strict';

const assert = require('assert');
const { execFileSync } = require('child_process');
const { setTimeout: sleep } = require('timers/promises');
const { Client } = require('quorate');
// A busy machine can exceed the fixed timeout of a login.
const cases = require('../../../client/cases.json').cases
    .filter(({ name }) => !process.env.PLAIN || name !== 'logins');

// The other words of a step are options.
const WORDS = ['do', 'bucket', 'key', 'keys', 'value', 'save', 'values', 'each', 'expires', 'found',
    'listed', 'number', 'changed', 'members', 'fields', 'member', 'field', 'amount', 'error',
    'meanwhile', 'keepsExpiry', 'json', 'fence', 'eventually', 'required', 'has', 'quota',
    'items', 'outcomes'];

function bytesOf(word) {
    if (typeof word === 'string')
        return word;
    return word.hex === undefined ? word.text.repeat(word.times) : Buffer.from(word.hex, 'hex');
}

function sameValues(entry, wanted) {
    const shown = (all) => all.map((value) => Buffer.from(value).toString('latin1')).sort();
    assert.strictEqual(entry.found, wanted.length > 0);
    assert.deepStrictEqual(shown(entry.values), shown(wanted.map(bytesOf)));
}

function optionsOf(step, saved) {
    const options = Object.fromEntries(
        Object.entries(step).filter(([name]) => !WORDS.includes(name)));
    const { context, prefix, after } = options;
    if (context)
        options.context = typeof context === 'string' ? saved.get(context) : bytesOf(context);
    if (prefix)
        options.prefix = bytesOf(prefix);
    if (after)
        options.after = bytesOf(after);
    return options;
}

async function listed(bucket, options) {
    const keys = [];
    for await (const key of bucket.keys(options))
        keys.push(key);
    return keys;
}

async function gather(generator) {
    const found = [];
    for await (const one of generator)
        found.push(one);
    return found;
}

const setOf = (bucket, step) => bucket.set(bytesOf(step.key));
const hashOf = (bucket, step) => bucket.hash(bytesOf(step.key));
const rangeOf = ({ from = '', to = '', reverse, limit }) => (
    { from: bytesOf(from), to: bytesOf(to), reverse, limit });

// Of buckets of types.
const typed = {
    add: (bucket, step, options) => bucket.counter(bytesOf(step.key)).add(step.amount, options),
    setAdd: (bucket, step) => setOf(bucket, step).add(bytesOf(step.member)),
    setRemove: (bucket, step) => setOf(bucket, step).delete(bytesOf(step.member)),
    setHas: async (bucket, step) => (
        { found: await setOf(bucket, step).has(bytesOf(step.member)) }),
    setMembers: (bucket, step) => gather(setOf(bucket, step).values()),
    setRange: (bucket, step) => gather(setOf(bucket, step).range(rangeOf(step))),
    hashRange: async (bucket, step) => (await gather(hashOf(bucket, step).range(rangeOf(step))))
        .flat().map(String),
    hashPut: (bucket, step) => hashOf(bucket, step).set(step.field, bytesOf(step.value)),
    hashGet: async (bucket, step) => {
        const value = await hashOf(bucket, step).get(step.field);
        return { found: value !== undefined, values: value === undefined ? [] : [value] };
    },
    hashAdd: (bucket, step) => hashOf(bucket, step).add(step.field, step.amount),
    deleteWhole: (bucket, step) => bucket.deleteWhole(step.key),
    expireWhole: (bucket, step) => bucket.expireWhole(step.key, step.ttl),
    hashRemove: (bucket, step) => hashOf(bucket, step).delete(step.field),
    hashFields: async (bucket, step) => Object.fromEntries(
        (await gather(hashOf(bucket, step).entries()))
            .map(([field, value]) => [field, String(value)])),
};

async function get(bucket, step, options) {
    for (let tries = step.eventually ? 600 : 0; ; tries--) {
        try {
            return await bucket.get(bytesOf(step.key), options);
        } catch (error) {
            if (tries === 0 || error.code !== 'DENIED')
                throw error;
            await sleep(100);
        }
    }
}

async function update(bucket, { key, value, meanwhile, keepsExpiry }, options) {
    const others = meanwhile ? [meanwhile] : [];
    const expiries = async () => (await bucket.get(key)).versions.map((one) => one.expires_ms);
    const before = await expiries();
    await bucket.update(key, async (old) => {
        if (others.length > 0)
            await bucket.put(key, others.pop(), { if: old ? 'present' : 'absent' });
        return value && `${old || ''}${value}`;
    }, options);
    if (keepsExpiry)
        assert.deepStrictEqual(await expiries(), [before[0] || 'an expiry']);
}

function command(bucket, step) {
    const root = step.asRoot && { QUORATE_USER: 'root', QUORATE_PASSWORD: 'root' };
    execFileSync(`${process.env.QUORATE_BIN}/quorate`, ['--timeout', '20s', ...step.arguments],
        { input: bytesOf(step.input || ''), env: { ...process.env, ...root }, stdio: 'pipe' });
}

async function writeMany(bucket, step, options, saved) {
    const items = step.items.map(({ key, value, context }) => (
        [key, ...value ? [value] : [], saved.get(context)]));
    const outcomes = await bucket[step.do](items, options).then(
        (results) => results.map(({ acks }) => acks && 'OK'),
        ({ results, unknown }) => {
            assert.strictEqual(unknown, step.outcomes.includes('OK'));
            return results.map(({ code = 'OK' }) => code);
        });
    assert.deepStrictEqual(outcomes, step.outcomes);
}

const works = {
    ...typed,
    get,
    update,
    command,
    putMany: writeMany,
    deleteMany: writeMany,
    levels: (bucket, step, options, saved) => saved.set('levels', options),
    properties: (bucket) => bucket.properties(),
    setProperties: (bucket, step, options) => bucket.setProperties(options),
    putJson: (bucket, step, options) => bucket.putJson(step.key, step.value, options),
    getJson: async (bucket, step) => (await bucket.get(step.key)).json,
    updateJson: (bucket, step) => bucket.updateJson(step.key, (old = []) => [...old, step.value]),
    lock: (bucket, step, { ttl, ...options }) => bucket.lock(step.key, ttl, options),
    renew: (bucket, step, options, saved) => saved.get(step.lease).renew(),
    release: (bucket, step, options, saved) => saved.get(step.lease).release(),
    login: (bucket, { user, password }, options, saved) => saved.set('client',
        new Client(undefined, { login: { user, password: bytesOf(password) }, timeout: 20000 })),
    put: (bucket, step, options) => bucket.put(bytesOf(step.key), bytesOf(step.value), options),
    delete: (bucket, step, options) => bucket.delete(bytesOf(step.key), options),
    expire: (bucket, step, { ttl, ...options }) => bucket.expire(bytesOf(step.key), ttl, options),
    getMany: (bucket, step, options) => bucket.getMany(step.keys.map(bytesOf), options),
    keys: (bucket, step, options) => listed(bucket, options),
    status: (bucket, step, options, saved) => saved.get('client').status(),
};

function isWanted(error, step, saved) {
    assert.strictEqual(error.code, step.error);
    assert.strictEqual(error.unknown, false);
    if (step.values)
        sameValues(error.entry, step.values);
    if (step.save)
        saved.set(step.save, error.entry.context);
    return true;
}

async function runStep(name, step, saved) {
    const bucket = saved.get('client').bucket(bytesOf(step.bucket || name),
        step.bucket ? {} : saved.get('levels'));
    const result = await works[step.do](bucket, step, optionsOf(step, saved), saved);
    if (step.values)
        sameValues(result, step.values);
    if (step.required)
        assert.strictEqual(result.r || result.w, step.required);
    if (step.explain)
        assert.strictEqual(result.explain.replicas.length, 3);
    if (step.has)
        assert.deepStrictEqual([result.conflict, result.w, result.ttl_ms], step.has);
    if (step.quota)
        assert.deepStrictEqual([result.max_rate ?? 0, result.max_bytes ?? 0], step.quota);
    if (step.each)
        step.each.forEach((wanted, i) => sameValues(result[i], wanted));
    if (step.expires !== undefined)
        assert.strictEqual(result.versions[0].expires_ms !== null, step.expires);
    if (step.found !== undefined)
        assert.strictEqual(result.found, step.found);
    if (step.listed)
        assert.deepStrictEqual(result, step.listed.map(bytesOf));
    if (step.members)
        assert.deepStrictEqual(new Set(result), new Set(step.members.map(bytesOf)));
    for (const word of ['number', 'changed', 'fields', 'json']) {
        if (step[word] !== undefined)
            assert.deepStrictEqual(result, step[word]);
    }
    if (step.fence)
        assert.strictEqual(result.fence, step.fence);
    if (step.save)
        saved.set(step.save, step.fence ? result : result.context);
    if (step.do === 'status')
        assert.match(result.name, /^n\d$/);
}

async function main() {
    const client = new Client(undefined, { timeout: 20000 });
    for (const { name, steps } of cases) {
        const saved = new Map([['client', client]]);
        for (const [i, step] of steps.entries()) {
            const run = (async () => runStep(name, step, saved))();
            const told = `${name}, step ${i + 1}`;
            if (step.error)
                await assert.rejects(run, (error) => isWanted(error, step, saved), told);
            else
                await run.catch((error) => { throw new Error(`${told}: ${error.stack}`); });
        }
    }
    console.log(`${cases.length} cases`);
}

main();
