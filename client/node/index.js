// SPDX-License-Identifier: Apache-2.0
//
// The client of quorate for Node.js; index.d.ts is its manual.
//
//     index -> cluster: a request, its repetitions, its one result -> link: a connection -> wire
'use strict';

const { Cluster } = require('./cluster');
const { listKeys } = require('./keys');
const {
    Counter, Members, Hash, Whole, askRecord, isTyped, listTyped, shownResult,
} = require('./types');
const { Lease, Update } = require('./update');
const { watch } = require('./watch');
const { QuorateError, checkBucket } = require('./wire');

const MANY = 256; // requests under way for one getMany

const OPTIONS = {
    get: ['r', 'pr', 'strict', 'latest', 'timeout'],
    put: ['w', 'pw', 'strict', 'ttl', 'context', 'blind', 'if', 'timeout'],
    delete: ['w', 'pw', 'strict', 'context', 'blind', 'if', 'timeout'],
    expire: ['r', 'w', 'pw', 'strict', 'ttl', 'timeout'],
    update: ['r', 'pr', 'w', 'pw', 'strict', 'ttl', 'if', 'timeout'],
    lock: ['wait', 'timeout'],
    deleteWhole: ['w', 'pw', 'strict', 'timeout'],
    keys: ['prefix', 'after', 'limit', 'r', 'timeout'],
    watch: ['prefix', 'cursor', 'from', 'resync', 'part', 'marks', 'signal'],
    add: ['amount', 'w', 'pw', 'strict', 'timeout'],
    group: ['r', 'pr', 'strict', 'timeout'],
    range: ['from', 'to', 'reverse', 'limit', 'r', 'timeout'],
    status: ['timeout'],
    bucket: ['merge', 'r', 'pr', 'w', 'pw', 'strict', 'ttl', 'blind', 'timeout'],
};

// The options of a request, and where it says nothing those of the bucket.
function optionsOf(method, options, defaults = {}) {
    const known = OPTIONS[method];
    const all = {};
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

function toJson(value) {
    let text;
    try {
        text = JSON.stringify(value);
    } catch (error) {
        throw new QuorateError('INVALID', `the value cannot be encoded as JSON: ${error.message}`);
    }
    if (text === undefined)
        throw new QuorateError('INVALID', `the value cannot be encoded as JSON: ${typeof value}`);
    return text;
}

function fromJson(bytes) {
    try {
        return bytes === undefined ? undefined : JSON.parse(bytes);
    } catch (error) {
        throw new QuorateError('INVALID', `the stored value is not JSON: ${error.message}`);
    }
}

class Entry {
    constructor(result, merge) {
        this.found = result.found;
        this.versions = result.values;
        this.context = result.context;
        this.replies = result.replies;
        this.r = result.r;
        this.unanimous = result.unanimous;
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
                "put without a context adds a value: write with update() or blind: 'overwrite', " +
                'set a merge function, or read `values`');
        return values.length > 1 ? Buffer.from(this.merge(values)) : values[0];
    }

    get text() {
        return this.found ? this.value.toString() : undefined;
    }

    get json() {
        return fromJson(this.value);
    }
}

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
                error.entry = new Entry(this.isTyped ? shownResult(result) : result,
                    this.options.merge);
            throw error;
        }
    }

    async get(key, options) {
        return new Entry(await this.ask('get', [key], options), this.options.merge);
    }

    async getMany(keys, options) {
        const all = [...keys];
        const entries = new Array(all.length);
        let next = 0;
        const lane = async () => {
            while (next < all.length) {
                const i = next++;
                entries[i] = await this.get(all[i], options);
            }
        };
        try {
            await Promise.all(all.slice(0, MANY).map(lane));
        } finally {
            next = all.length; // the other lanes end, too
        }
        return entries;
    }

    async put(key, value, options) {
        return this.ask('put', [key, value], options);
    }

    async putJson(key, value, options) {
        return this.put(key, toJson(value), options);
    }

    async delete(key, options) {
        return this.ask('delete', [key], options);
    }

    async expire(key, ttl, options) {
        return this.ask('expire', [key], { ...options, ttl });
    }

    async update(key, change, options) {
        return new Update(this, key, this.optionsOf('update', options)).apply(change);
    }

    async updateJson(key, change, options) {
        return fromJson(await this.update(key, async (bytes) => {
            const changed = await change(fromJson(bytes));
            return changed === undefined ? undefined : toJson(changed);
        }, options));
    }

    async lock(key, ttl, options) {
        const { wait, timeout } = this.optionsOf('lock', options);
        return new Lease(this, key, ttl, timeout).acquire(wait);
    }

    keys(options) {
        return (this.isTyped ? listTyped : listKeys)(this, optionsOf('keys', options));
    }

    watch(options) {
        const entryOf = (result) => new Entry(result, this.options.merge);
        return watch(this, optionsOf('watch', options), entryOf);
    }

    async deleteWhole(key, options) {
        return new Whole(this, key).change('delete', this.optionsOf('deleteWhole', options));
    }

    async expireWhole(key, ttl, options) {
        return new Whole(this, key).change('expire', { ...this.optionsOf('expire', options), ttl });
    }

    counter(key) {
        return new Counter(this, key);
    }

    set(key) {
        return new Members(this, key);
    }

    hash(key) {
        return new Hash(this, key);
    }
}

class Client extends Bucket {
    constructor(endpoints, { valueMax, tls, login, ...options } = {}) {
        const named = endpoints || process.env.QUORATE_ENDPOINTS || '127.0.0.1:7400';
        super(new Cluster(named, { valueMax, tls, login }), 'default', options);
    }

    bucket(name, options) {
        return new Bucket(this.cluster, name, { ...this.options, ...options });
    }

    async status(address, options) {
        const site = address === undefined ? undefined : this.cluster.site(address);
        return this.cluster.ask('status', [], optionsOf('status', options), site);
    }

    close() {
        this.cluster.close();
    }
}

module.exports = { Client, Bucket, QuorateError };
