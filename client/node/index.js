// SPDX-License-Identifier: Apache-2.0
//
// The client of quorate for Node.js; index.d.ts is its manual.
//
//     index -> cluster: a request, its repetitions, its one result -> link: a connection -> wire
'use strict';

const { Cluster } = require('./cluster');
const { changeJson, fromJson, toJson } = require('./json');
const { listKeys } = require('./keys');
const { bytesOf } = require('./record');
const {
    Counter, Members, Hash, Whole, askRecord, isTyped, listTyped, shownResult,
} = require('./types');
const { tlsOfSecrets } = require('./link');
const { Lease } = require('./lock');
const { Update } = require('./update');
const { watch } = require('./watch');
const { QuorateError, checkBucket, given } = require('./wire');

const MANY = 256; // requests under way for one batch

const OPTIONS = {
    get: ['r', 'pr', 'strict', 'latest', 'explain', 'timeout'],
    put: ['w', 'pw', 'strict', 'ttl', 'context', 'blind', 'if', 'explain', 'timeout'],
    putMany: ['w', 'pw', 'strict', 'ttl', 'blind', 'explain', 'timeout'],
    delete: ['w', 'pw', 'strict', 'context', 'blind', 'if', 'explain', 'timeout'],
    deleteMany: ['w', 'pw', 'strict', 'explain', 'timeout'],
    expire: ['r', 'w', 'pw', 'strict', 'ttl', 'explain', 'timeout'],
    update: ['r', 'pr', 'w', 'pw', 'strict', 'ttl', 'if', 'onFallback', 'timeout'],
    lock: ['wait', 'renew', 'onLost', 'timeout'],
    deleteWhole: ['r', 'pr', 'w', 'pw', 'strict', 'timeout'],
    expireWhole: ['r', 'pr', 'w', 'pw', 'strict', 'ttl', 'timeout'],
    keys: ['prefix', 'after', 'limit', 'r', 'timeout'],
    watch: ['prefix', 'cursor', 'from', 'resync', 'part', 'marks', 'signal'],
    add: ['amount', 'w', 'pw', 'strict', 'timeout'],
    group: ['r', 'pr', 'strict', 'timeout'],
    range: ['from', 'to', 'reverse', 'limit', 'r', 'timeout'],
    properties: ['timeout'],
    setProperties: ['conflict', 'r', 'pr', 'w', 'pw', 'strict', 'ttl', 'max_rate', 'max_bytes',
        'reset', 'timeout'],
    status: ['timeout'],
    bucket: ['merge', 'r', 'pr', 'w', 'pw', 'strict', 'ttl', 'blind', 'timeout'],
};

// The options of a request, and where it says nothing those of the bucket.
function optionsOf(method, options, defaults = {}) {
    const known = OPTIONS[method];
    const all = {};
    if (options && typeof options !== 'object' && known.includes('ttl'))
        throw new QuorateError('INVALID', `the options of ${method} must be an object, such as ` +
            `{ ttl: MILLISECONDS }, not a ${typeof options}`);
    for (const name in options) {
        if (!known.includes(name))
            throw new QuorateError('INVALID',
                `${method} has no option ${name}; it has ${known.join(', ')}`);
    }
    for (const name of known) {
        const value = options && options[name] !== undefined ? options[name] : defaults[name];
        if (value !== undefined && value !== null)
            all[name] = value;
    }
    return all;
}

// Different ones, in the order of their bytes: who merges the same comes to the same.
function distinct(values) {
    const sorted = [...values].sort(Buffer.compare);
    return sorted.filter((value, i) => i === 0 || !value.equals(sorted[i - 1]));
}

// Rejects a single key, which JavaScript would iterate character by character.
function listOf(what, items) {
    if (typeof items === 'string' || items instanceof Uint8Array || !Object(items)[Symbol.iterator])
        throw new QuorateError('INVALID', `${what} must be an array or another iterable`);
    return [...items];
}

// Runs up to MANY calls at once, and stops at the first error.
async function mapMany(items, call) {
    const results = new Array(items.length);
    let next = 0;
    const lane = async () => {
        while (next < items.length) {
            const i = next++;
            results[i] = await call(items[i]);
        }
    };
    try {
        await Promise.all(items.slice(0, MANY).map(lane));
    } finally {
        next = items.length; // the other lanes end, too
    }
    return results;
}

// Attempts every write, even if some fail.
async function writeMany(items, write) {
    const results = await mapMany(items, (item) => write(item).catch((error) => error));
    const errors = results.filter((result) => result instanceof Error);
    if (errors.length === 0)
        return results;
    const text = `${errors.length} of ${items.length} writes failed; the first: `;
    const unknown = errors.length < items.length || errors.some((error) => error.unknown);
    const failure = new QuorateError(errors[0].code, text + errors[0].message, unknown);
    throw Object.defineProperty(failure, 'results', { value: results });
}

class Entry {
    constructor(result, merge) {
        this.found = result.found;
        this.versions = result.values;
        this.context = result.context;
        this.replies = result.replies;
        this.fallbacks = result.fallbacks || 0;
        this.r = result.r;
        this.unanimous = result.unanimous;
        this.fallbackOnly = result.fallback_only === true;
        if (result.explain)
            this.explain = result.explain;
        Object.defineProperty(this, 'merge', { value: merge });
    }

    get values() {
        return this.versions.map((version) => version.value);
    }

    get value() {
        if (this.versions.length < 2)
            return this.found ? this.versions[0].value : undefined;
        const values = distinct(this.values);
        if (values.length > 1 && !this.merge)
            throw new QuorateError('CONFLICT', `the key has ${values.length} siblings, because a ` +
                'put without a context adds a value: set a merge function, or read `values` and ' +
                "put one value with this entry's context");
        return values.length > 1 ? bytesOf(this.merge(values), 'result of merge') : values[0];
    }

    get text() {
        return this.found ? this.value.toString() : undefined;
    }

    get json() {
        return fromJson(this.value);
    }
}

// The functions that updateJson passes to `update`. A subclass can override that method with its
// own parameters and default options, so neither can say that the values are JSON.
const jsonChanges = new WeakSet();

class Bucket {
    constructor(cluster, name, options) {
        this.cluster = cluster;
        this.name = name;
        this.options = optionsOf('bucket', options);
        checkBucket(name);
        this.isTyped = isTyped(name);
        if (this.options.merge && typeof this.options.merge !== 'function')
            throw new QuorateError('INVALID', 'merge must be a function: (values) => one value');
    }

    // The same as it is stored, where the bucket is one of types.
    get records() {
        return Object.create(this, { isTyped: { value: false } });
    }

    optionsOf(method, options) {
        return optionsOf(method, options, this.options);
    }

    entryOf(result) {
        return new Entry(result, this.options.merge);
    }

    async ask(method, params, options) {
        return this.send(method, params, this.optionsOf(method, options));
    }

    // Takes options that are complete and checked.
    async send(method, params, all) {
        try {
            if (this.isTyped)
                return await askRecord(this, method, params, all);
            return await this.cluster.ask(method, [this.name, ...params], all);
        } catch (error) {
            const { code, result } = error;
            if (code === 'KIND' && ['delete', 'expire'].includes(method))
                error.message += `; use ${method}Whole() for a hash or set`;
            if (code === 'PRECONDITION' && result && result.values)
                error.entry = this.entryOf(this.isTyped ? shownResult(result) : result);
            throw error;
        }
    }

    async get(key, options) {
        const all = this.optionsOf('get', options);
        const entry = this.entryOf(await this.send('get', [key], all));
        if (entry.fallbackOnly && !entry.found && all.pr !== 0)
            throw new QuorateError('UNAVAILABLE', 'no owner of the key answered, and the ' +
                'fallback nodes have no value, so the key may exist; { pr: 0 } accepts that');
        return entry;
    }

    async getMany(keys, options) {
        return mapMany(listOf('keys', keys), (key) => this.get(key, options));
    }

    // As the callback of an array's `map` or `forEach`, it gets an index and the array.
    async put(key, value, options, array = null) {
        return this.ask('put', [key, value], Array.isArray(array) ? undefined : options);
    }

    async putJson(key, value, options, array = null) {
        return this.put(key, toJson(value), Array.isArray(array) ? undefined : options);
    }

    async delete(key, options) {
        return this.ask('delete', [key], options);
    }

    async putMany(items, options) {
        const all = optionsOf('putMany', options);
        const puts = listOf('items', items);
        if (!puts.every((put) => Array.isArray(put) && [2, 3].includes(put.length)))
            throw new QuorateError('INVALID',
                'each item must be [key, value] or [key, value, context]');
        const put = ([key, value, context]) => this.put(key, value, { ...all, context });
        return writeMany(puts, put);
    }

    async deleteMany(keys, options) {
        const all = optionsOf('deleteMany', options);
        const deletes = listOf('keys', keys).map((item) => (Array.isArray(item) ? item : [item]));
        return writeMany(deletes, ([key, context]) => this.delete(key, { ...all, context }));
    }

    async expire(key, ttl, options) {
        return this.ask('expire', [key], { ...options, ttl: given(ttl, 'ttl') });
    }

    async update(key, change, options) {
        const all = this.optionsOf('update', options);
        const checked = async (old) => {
            const before = old && Buffer.from(old);
            const value = await change(old);
            if (value === undefined && old && !old.equals(before))
                throw new QuorateError('INVALID', 'update: the function changed its argument but ' +
                    'did not return it, so nothing was written; return the new value');
            return value;
        };
        return new Update(this, key, { ...all, isJson: jsonChanges.has(change) }).apply(checked);
    }

    async updateJson(key, change, options) {
        const changeBytes = (bytes) => changeJson(change, bytes);
        jsonChanges.add(changeBytes);
        return fromJson(await this.update(key, changeBytes, options));
    }

    async lock(key, ttl, options) {
        const { wait, ...others } = this.optionsOf('lock', options);
        return new Lease(this, key, ttl, others).acquire(wait);
    }

    async properties(options) {
        return this.cluster.ask('bucket_show', [this.name], this.optionsOf('properties', options));
    }

    async setProperties(properties) {
        const all = optionsOf('setProperties', properties, { timeout: this.options.timeout });
        return this.cluster.ask('bucket_set', [this.name], all);
    }

    keys(options) {
        return (this.isTyped ? listTyped : listKeys)(this, optionsOf('keys', options));
    }

    watch(options) {
        return watch(this, optionsOf('watch', options), (result) => this.entryOf(result));
    }

    // The bucket of the counters, sets and hashes.
    get types() {
        return this;
    }

    async deleteWhole(key, options) {
        return new Whole(this.types, key).change('delete', this.optionsOf('deleteWhole', options));
    }

    async expireWhole(key, ttl, options) {
        const all = { ...this.optionsOf('expireWhole', options), ttl: given(ttl, 'ttl') };
        return new Whole(this.types, key).change('expire', all);
    }

    counter(key) {
        return new Counter(this.types, key);
    }

    set(key, value = undefined, array = null) {
        if (value !== undefined && !Array.isArray(array))
            throw new QuorateError('INVALID', 'set(key) names a set; use put to write a value');
        return new Members(this.types, key);
    }

    hash(key) {
        return new Hash(this.types, key);
    }
}

class Client extends Bucket {
    constructor(endpoints, { valueMax, tls, secrets, login, discover, region, ...options } = {}) {
        const named = endpoints || process.env.QUORATE_ENDPOINTS || '127.0.0.1:7400';
        if (tls && secrets)
            throw new QuorateError('INVALID', 'give either tls or secrets');
        const way = { tls: secrets ? tlsOfSecrets(secrets) : tls, login };
        super(new Cluster(named, { ...way, valueMax, discover, region }), 'default', options);
    }

    bucket(name, options) {
        return new Bucket(this.cluster, name, this.optionsOf('bucket', options));
    }

    get types() {
        return this.bucket('$redis.0');
    }

    async status(address, options) {
        const site = address === undefined ? undefined : this.cluster.directory.site(address);
        return this.cluster.ask('status', [], optionsOf('status', options), site);
    }

    close() {
        this.cluster.close();
    }
}

module.exports = { Client, Bucket, QuorateError };
