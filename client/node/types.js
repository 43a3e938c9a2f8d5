// SPDX-License-Identifier: Apache-2.0
//
// Buckets of types, "$redis.NAME": what people call a text, counter, set or hash there, and the
// records that it is made of. docs/reference/protocol.md describes those ("Buckets of types").
'use strict';

const { QuorateError, given } = require('./wire');
const { readPage } = require('./keys');
const { boundOf, bytesOf, isTyped, partsOf, recordOf } = require('./record');

const TEXT = 0;
const SUM = 1;
const PAGE = 1024;
const MANY = 128; // requests at once for one key
const PASSES_MAX = 3; // over the records of a key
const LEAST = -(2n ** 63n);
const MOST = 2n ** 63n - 1n;

// ---- values -------------------------------------------------------------------------------------

// What one node has added to the text that `text` names; null: to none.
function sumOf({ value, expires_ms }) {
    const actor = value.readBigUInt64LE(1).toString(16).padStart(16, '0');
    let counter = 0n;
    for (let at = 9, shift = 0n; ; at++, shift += 7n) {
        counter |= BigInt(value[at] & 127) << shift;
        if (value[at] < 128)
            break;
    }
    return {
        text: counter ? `${actor}:${counter}` : null,
        amount: value.readBigInt64LE(value.length - 8),
        expires_ms,
    };
}

function totalOf(text, sums) {
    const begun = text && /^(0|-?[1-9]\d*)$/.test(text) ? BigInt(text) : 0n;
    const total = sums.reduce((all, { amount }) => all + amount, begun);
    return total < LEAST ? LEAST : total > MOST ? MOST : total;
}

// The one version that stands for all of a record; none: it has no value.
function shown(versions) {
    const later = (a, b) => (b.stamp >= a.stamp ? b : a);
    const texts = versions.filter(({ value }) => value[0] === TEXT);
    const newest = texts.length > 0 ? texts.reduce(later) : null;
    const sums = versions.filter(({ value }) => value[0] === SUM).map(sumOf)
        .filter(({ text }) => text === (newest && newest.dot));
    if (!newest && sums.length === 0)
        return [];
    let value = newest && newest.value.subarray(1);
    if (sums.length > 0)
        value = Buffer.from(String(totalOf(value && value.toString(), sums)));
    const isForEver = !newest && sums.some(({ expires_ms }) => expires_ms === null);
    const { expires_ms } = newest || sums[0];
    return [{ ...versions.reduce(later), value, expires_ms: isForEver ? null : expires_ms }];
}

function shownResult(result) {
    if (!result.values)
        return result;
    const values = shown(result.values);
    return { ...result, found: values.length > 0, values };
}

// ---- requests -----------------------------------------------------------------------------------

// Of a record: params are those of the method, behind the bucket.
async function askRecord(bucket, method, [key, value], options, [kind, field] = []) {
    const name = kind && given(field, 'field or member');
    const params = [bucket.name, recordOf(key, kind, name)];
    if (method === 'put')
        params.push(Buffer.concat([Buffer.from([TEXT]), bytesOf(value, 'value')]));
    return shownResult(await bucket.cluster.ask(method, params, { ...options, title: key }));
}

// A bare number, set or hash cannot carry the mark that an entry has.
function fromOwners(result, { pr }) {
    if (result.fallback_only && pr !== 0)
        throw new QuorateError('UNAVAILABLE', 'no owner of the key answered; to accept the ' +
            'partial value of the fallback nodes, pass { pr: 0 } to new Client() or bucket()');
    return result;
}

class Typed {
    constructor(bucket, key) {
        if (!isTyped(bucket.name))
            throw new QuorateError('INVALID',
                'counters, sets and hashes are in buckets named $redis.NAME');
        this.bucket = bucket;
        this.key = key;
    }

    async ask(method, part, options, value) {
        const all = this.bucket.optionsOf(method, options);
        return fromOwners(await askRecord(this.bucket, method, [this.key, value], all, part), all);
    }

    // The records of the key.
    async * pages(options) {
        const params = [this.bucket.name, recordOf(this.key)];
        let page = { more: true };
        while (page.more) {
            page = await this.bucket.cluster.ask('group', params,
                { ...options, place: page.after, title: this.key });
            yield fromOwners(page, { ...this.bucket.options, ...options }).items;
        }
    }

    // A range of names of one kind, in order: [name, value].
    async * ordered(kind, options) {
        const { from = '', to = '', limit = Infinity, ...others } =
            this.bucket.optionsOf('range', options);
        if (limit !== Infinity && !(Number.isInteger(limit) && limit >= 0))
            throw new QuorateError('INVALID', 'limit must be a whole number from 0');
        const page = { ...others, limit: Math.max(Math.min(limit, PAGE), 1),
            from: boundOf(kind, from, 'lower bound'), to: boundOf(kind, to, 'upper bound') };
        if (page.to.length === 1)
            page.to[0]++; // up to the next kind
        let left = limit;
        for await (const items of this.pages(page)) {
            for (const item of items) {
                const [version] = shown(item.values);
                if (version && left-- > 0)
                    yield [textOrBytes(partsOf(item.key).field), version.value];
            }
            if (left <= 0)
                return;
        }
    }

    // All of one kind, page by page: [name, value].
    async * all(kind, options) {
        let isOther = false;
        let isThere = false;
        for await (const items of this.pages(this.bucket.optionsOf('group', options))) {
            for (const item of items) {
                const parts = partsOf(item.key);
                const [version] = shown(item.values);
                isThere = isThere || parts.kind === kind;
                isOther = isOther || parts.kind !== kind;
                if (version && parts.kind === kind)
                    yield [parts.field, version.value];
            }
        }
        if (isOther && !isThere)
            throw new QuorateError('KIND', 'the key holds another kind of value');
    }
}

// Waits for all promises. Of several errors, it throws one with an unknown outcome first.
async function allOf(promises) {
    const errors = (await Promise.allSettled(promises)).map(({ reason }) => reason).filter(Boolean);
    if (errors.length > 0)
        throw errors.find(({ unknown }) => unknown) || errors[0];
}

class Whole extends Typed {
    // Deletes or expires all records of the key. Later passes catch records added meanwhile.
    async change(method, options) {
        const { r, pr, strict, timeout } = options;
        const writing = { ...options, pr: null, r: method === 'expire' ? r : null };
        const done = new Set();
        const isLeft = ({ key }) => !done.has(key.toString('latin1'));
        const changeOne = async ({ key, context }) => {
            await this.bucket.cluster.ask(method, [this.bucket.name, key],
                { ...writing, title: this.key, context: method === 'delete' ? context : null });
            done.add(key.toString('latin1'));
        };
        try {
            for (let pass = 0, before = -1; pass < PASSES_MAX && done.size > before; pass++) {
                before = done.size;
                for await (const items of this.pages({ r, pr, strict, timeout, limit: MANY }))
                    await allOf(items.filter(isLeft).map(changeOne));
            }
        } catch (error) {
            if (done.size > 0) {
                error.message +=
                    `; ${done.size} members or fields were already changed: repeat the call`;
                error.unknown = true;
            }
            throw error;
        }
        return done.size;
    }
}

class Counter extends Typed {
    async add(amount = 1, options) {
        given(amount, 'amount');
        return (await this.ask('add', [], { ...options, amount })).number;
    }

    async get(options) {
        const { values } = await this.ask('get', [], options);
        return values.length > 0 ? Number(values[0].value) : 0;
    }

    async delete(options) {
        return Boolean((await this.ask('delete', [], options)).replaced);
    }
}

class Members extends Typed {
    // As the callback of an array's `map` or `forEach`, it gets an index and the array.
    async add(member, options, array = null) {
        const own = Array.isArray(array) ? undefined : options;
        return !(await this.ask('put', ['s', member], own, '')).replaced;
    }

    async delete(member, options) {
        return Boolean((await this.ask('delete', ['s', member], options)).replaced);
    }

    async has(member, options) {
        return (await this.ask('get', ['s', member], options)).found;
    }

    async * values(options) {
        for await (const [member] of this.all('s', options))
            yield textOrBytes(member);
    }

    async * range(options) {
        for await (const [member] of this.ordered('s', options))
            yield member;
    }
}

class Hash extends Typed {
    async set(field, value, options) {
        return !(await this.ask('put', ['h', field], options, value)).replaced;
    }

    async get(field, options) {
        const { values } = await this.ask('get', ['h', field], options);
        return values.length > 0 ? values[0].value : undefined;
    }

    async add(field, amount = 1, options) {
        given(amount, 'amount');
        return (await this.ask('add', ['h', field], { ...options, amount })).number;
    }

    async delete(field, options) {
        return Boolean((await this.ask('delete', ['h', field], options)).replaced);
    }

    async * entries(options) {
        for await (const [field, value] of this.all('h', options))
            yield [textOrBytes(field), value];
    }

    range(options) {
        return this.ordered('h', options);
    }
}

function textOrBytes(bytes) {
    const text = bytes.toString();
    return bytes.equals(Buffer.from(text)) ? text : bytes;
}

// ---- keys of a bucket ---------------------------------------------------------------------------

// Each key once: where its first record was met the listing goes on behind all of them.
async function * listTyped(bucket, { prefix = '', after, limit = Infinity, ...options }) {
    const behind = (key) => Buffer.concat([recordOf(key), Buffer.from([255])]);
    const start = bytesOf(prefix, 'prefix');
    let left = limit;
    let last = after === undefined ? null : bytesOf(after, 'key');
    let page = { more: true };
    let place = last ? behind(last) : undefined;
    while (page.more && left > 0) {
        page = await readPage(bucket.records, { ...options, after: place, limit: PAGE });
        for (const { key: record } of page.keys) {
            const { key } = partsOf(record);
            if (last && key.equals(last))
                continue;
            last = key;
            if (key.indexOf(start) === 0 && left-- > 0)
                yield textOrBytes(key);
        }
        place = page.last && page.last.key;
        if (place && last && partsOf(place).key.equals(last))
            place = behind(last);
    }
}

module.exports = { Counter, Members, Hash, Whole, askRecord, isTyped, listTyped, shownResult };
