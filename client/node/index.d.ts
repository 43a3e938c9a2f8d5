// SPDX-License-Identifier: Apache-2.0
/// <reference types="node" />

/** A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/** A consistency level: a number of replicas up to the replication factor, or a name. */
export type Level = number | 'one' | 'quorum' | 'all' | 'local' | 'each';

/** All durations are in milliseconds. */
export interface ReadOptions {
    /** How many replicas must answer. Default: the bucket's setting, or else a quorum. */
    r?: Level;
    /** How many of those must be owners of the key rather than fallback nodes. */
    pr?: Level;
    /** Uses owners only. */
    strict?: boolean;
    /** Makes the read see every conditional write acknowledged before it. */
    latest?: boolean;
    /** Sets the result's `explain`. */
    explain?: boolean;
    /**
     * Covers all retries. Up to 1024 requests are in flight; the timeout of a queued request starts
     * when it leaves the queue. Default: 2000.
     */
    timeout?: number;
}

export interface WriteOptions {
    /** How many replicas must store the write durably. Default: the bucket's, or else a quorum. */
    w?: Level;
    /** How many of those must be owners of the key rather than fallback nodes. */
    pw?: Level;
    strict?: boolean;
    timeout?: number;
    /** Sets the result's `explain`. */
    explain?: boolean;
    /** The causal context of an earlier result for the key. The write replaces what it covers. */
    context?: Uint8Array | null;
    /**
     * Makes the write conditional: the key has no value, has one, or has not been written since
     * `context`. If the condition fails, the error is PRECONDITION and its `entry` is the current
     * state. One of several competing writes succeeds.
     */
    if?: 'absent' | 'present' | 'unchanged';
    /**
     * What a write without a context does: add a sibling, or replace all values that the
     * coordinating replica has seen.
     */
    blind?: 'siblings' | 'overwrite';
}

export interface PutOptions extends WriteOptions {
    /** Time to live. If it is omitted or 0, the bucket's time to live applies, if it has one. */
    ttl?: number;
}

export interface UpdateOptions extends Omit<ReadOptions & PutOptions, 'explain'> {
    /** A new time to live; 0 removes the expiry. Default: the key keeps its expiry time. */
    ttl?: number;
    /** 'unchanged' makes the update a compare-and-set loop. No other condition is accepted. */
    if?: WriteOptions['if'];
    /**
     * If no owner of the key answers, an update fails with UNAVAILABLE, unless the bucket keeps
     * siblings. There, it calls this function before `change`, which does not see the owners'
     * values, and the result becomes their sibling.
     */
    onFallback?: () => unknown;
}

export interface ExpireOptions {
    explain?: boolean;
    r?: Level;
    w?: Level;
    pw?: Level;
    strict?: boolean;
    timeout?: number;
}

export interface KeysOptions {
    /** Lists only keys that start with this prefix. */
    prefix?: Bytes;
    /** Lists only keys that come after this key. */
    after?: Bytes;
    /** The maximum number of keys. */
    limit?: number;
    /** How many owners of each key must answer. Default: a quorum. */
    r?: Level;
    /** Applies to each request. A listing may need many. */
    timeout?: number;
}

export interface WatchOptions {
    /** Watches only keys that start with this prefix. */
    prefix?: Bytes;
    /** Continues from a 'cursor' event of a feed with the same bucket, prefix and part. */
    cursor?: Uint8Array | null;
    /** Where a new feed starts. 'snapshot' sends the existing keys first. Default: 'now'. */
    from?: 'now' | 'snapshot';
    /** After a gap, sends the affected keys again instead of failing with GAP. */
    resync?: boolean;
    /** `[i, n]` divides the keys among n consumers; this one is number i, from 0. */
    part?: [number, number];
    /** The interval between 'mark' events. Default: none are sent. */
    marks?: number;
    /** Ends the feed, which then throws the signal's reason. */
    signal?: AbortSignal;
}

export interface KeyEvent {
    /** A string, or a Buffer if the key is not UTF-8. */
    key: string | Buffer;
    /** From 0 to 65535, and constant for a key. */
    hash: number;
    /** In a typed bucket, where each field and member has its own events. */
    type?: 'string' | 'hash' | 'set' | 'zset';
    field?: string | Buffer;
}

export type FeedEvent =
    /**
     * The key now has these values. In a last-write-wins or typed bucket, `later` has what
     * concurrent writes leave when the value expires, each from the expiry of the one before it.
     */
    | KeyEvent & { kind: 'put'; entry: Entry; later?: Version[] }
    /** The key now has no value. */
    | KeyEvent & { kind: 'delete' }
    /** The keys whose hash is from `first` to `last` are about to be sent again. */
    | {
        kind: 'reset';
        first: number;
        last: number;
        reason: 'snapshot' | 'trimmed' | 'lost' | 'unreachable';
    }
    /** Remove the keys in this range that have had no put since their reset. */
    | { kind: 'sweep'; first: number; last: number }
    /** Every write that a strict quorum read would have seen at this time has been delivered. */
    | { kind: 'mark'; time_ms: number }
    /** Continues the feed after the events so far. */
    | { kind: 'cursor'; cursor: Buffer };

export interface LockOptions {
    /**
     * How long to wait for a held lock and to retry node failures; 0 tries once. Default: no limit
     * for a held lock, and 20 seconds for failures.
     */
    wait?: number;
    /** Renews the lease in the background until it is released. The process may still exit. */
    renew?: boolean;
    /** Called once if the lease ends in any other way than by `release`. */
    onLost?: () => void;
    /** Applies to each request. */
    timeout?: number;
}

/** How a request was executed. */
export interface Explanation {
    shard: number;
    epoch: number;
    /** The name of the node that executed the request. */
    coordinator: string;
    /** In preference order. The role 'guest' marks a fallback node. */
    replicas: {
        node: string;
        role: 'owner' | 'guest';
        asked: boolean;
        answered_us: number | null;
        dots: string[];
        outcome: string;
        repaired: boolean;
    }[];
    /** The coordinator's decisions. */
    trace: string[];
}

/** What the cluster stores about a bucket. It applies to all clients. */
export interface Properties extends Record<'r' | 'w' | 'pr' | 'pw', Level | 'default'> {
    conflict: 'siblings' | 'lww';
    strict: boolean;
    ttl_ms: number;
    /** Quotas in requests a second and in bytes; absent if not set. Setting 0 removes one. */
    max_rate?: number;
    max_bytes?: number;
    source?: 'bucket' | 'cluster' | 'unknown';
}

export interface PropertyChanges extends Partial<Omit<Properties, 'ttl_ms' | 'source'>> {
    ttl?: number;
    /** Returns the bucket to the cluster's defaults. Use it alone. */
    reset?: boolean;
    timeout?: number;
}

/** One value of a key, with its metadata. */
export interface Version {
    value: Buffer;
    /** Identifies the write that created the value. */
    dot: string;
    /** The write's hybrid timestamp, in hexadecimal. */
    stamp: string;
    /** When the value was written, in milliseconds since 1970. */
    stamp_ms: number;
    /** When the value expires, in milliseconds since 1970, or null for never. */
    expires_ms: number | null;
}

/** The result of a read: no value, one value, or the siblings left by concurrent writes. */
export interface Entry {
    readonly found: boolean;
    /**
     * The value, or undefined if the key has none. Siblings with equal bytes count as one value.
     * Different siblings are passed to `merge`; without `merge`, reading this throws CONFLICT.
     */
    readonly value: Buffer | undefined;
    /** `value`, decoded as UTF-8. */
    readonly text: string | undefined;
    /** `value`, parsed as JSON. Throws INVALID if the value is not JSON. */
    readonly json: unknown;
    /** All values, unmerged. */
    readonly values: Buffer[];
    readonly versions: Version[];
    /** The causal context. Pass it to a write to replace all of `values`. */
    readonly context: Buffer | null;
    /** How many replicas answered, of the `r` that were required. */
    readonly replies: number;
    readonly r: number;
    /** Whether all of those replicas held the same values. */
    readonly unanimous: boolean;
    /**
     * No owner of the key answered, so stored values may be missing. Such a read throws
     * UNAVAILABLE if it finds nothing, unless `pr` is 0, and always with `pr: 1`.
     */
    readonly fallbackOnly: boolean;
    /** How many of the `replies` came from fallback nodes rather than owners. */
    readonly fallbacks?: number;
    readonly explain?: Explanation;
}

export interface Written {
    /** The causal context with which a later write can replace this one. */
    context: Buffer | null;
    /** How many replicas stored the write durably, of the `w` that were required. */
    acks: number;
    /** How many of those are fallback nodes rather than owners. */
    fallbacks?: number;
    w: number;
    /** Identifies this write. */
    dot: string;
    explain?: Explanation;
}

export interface Expired extends Omit<Written, 'dot'> {
    /** False if the key had no value. Nothing was written in that case. */
    found: boolean;
    dot: string | null;
    /** The new expiry time in milliseconds since 1970, or null for never. */
    expires_ms: number | null;
}

/** A held lock. */
export interface Lease {
    /**
     * The fencing number, which is greater than that of every earlier holder. A process can pause
     * and resume after its lease has expired, so the protected resource must reject any request
     * whose fencing number is lower than one it has already seen.
     */
    readonly fence: number;
    /** False once the lease has run out, was released, or is known to be taken. */
    readonly held: boolean;
    /**
     * Extends the lease to its `ttl` from now. Fails with PRECONDITION if the lease was released
     * or another client has taken the lock.
     */
    renew(): Promise<void>;
    /** Frees the lock. Fails with PRECONDITION if another client has taken it meanwhile. */
    release(): Promise<void>;
}

/**
 * Turns siblings into one value. It receives the distinct values in byte order. A list of strings
 * or objects as its result causes INVALID, as does text that is not JSON in `updateJson`.
 */
export type Merge = (values: Buffer[]) => Bytes;

/** Defaults for the requests of a bucket. */
export interface BucketOptions {
    merge?: Merge;
    r?: Level;
    w?: Level;
    pr?: Level;
    pw?: Level;
    strict?: boolean;
    timeout?: number;
    /** Applies to `put` and `update`, so each of them restarts the time to live. */
    ttl?: number;
    blind?: 'siblings' | 'overwrite';
}

/** The keys of one bucket. Every promise rejects with a QuorateError. */
export class Bucket {
    /** Reads a key. A missing key is not an error: `found` is false. */
    get(key: Bytes, options?: ReadOptions): Promise<Entry>;
    /** Reads many keys concurrently and returns their entries in order. Fails if any read fails. */
    getMany(keys: Iterable<Bytes>, options?: ReadOptions): Promise<Entry[]>;
    /**
     * Writes a value. Without `context`, `if` or `blind: 'overwrite'`, existing values stay as
     * siblings, unless the bucket uses last-write-wins.
     */
    put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Written>;
    /**
     * Encodes `value` as JSON and calls `put`. Read it back with `Entry.json`. Fails with INVALID
     * for a promise, an iterator, or a Map or Set with entries.
     */
    putJson(key: Bytes, value: unknown, options?: PutOptions): Promise<Written>;
    /**
     * Deletes the values that `context` covers or, without a context, all values that the
     * coordinating replica has seen.
     */
    delete(key: Bytes, options?: WriteOptions): Promise<Written>;
    /**
     * Writes a Map, or items of [key, value] or [key, value, context], and returns the results in
     * order. The writes are concurrent and independent. If any fails, the others are still made,
     * and the error has `results`.
     */
    putMany(
        items: Iterable<readonly [Bytes, Bytes, WriteOptions['context']?]>,
        options?: Omit<PutOptions, 'context' | 'if'>,
    ): Promise<Written[]>;
    /** Like `putMany`, for keys or items of [key, context]. */
    deleteMany(
        keys: Iterable<Bytes | readonly [Bytes, WriteOptions['context']]>,
        options?: Omit<WriteOptions, 'context' | 'if' | 'blind'>,
    ): Promise<Written[]>;
    properties(options?: { timeout?: number }): Promise<Properties>;
    /** Changes the given properties and returns all properties. */
    setProperties(changes: PropertyChanges): Promise<Properties>;
    /** Sets the value to expire in `ttl`; 0 removes the expiry. Siblings cause CONFLICT. */
    expire(key: Bytes, ttl: number, options?: ExpireOptions): Promise<Expired>;
    /**
     * Yields keys in byte order (in a typed bucket, shorter keys come first), as strings, or as
     * Buffers if they are not UTF-8. The listing is not a snapshot, and may include a key that was
     * just deleted. Fails with UNAVAILABLE if too few replicas answer.
     */
    keys(options?: KeysOptions): AsyncGenerator<string | Buffer, void, void>;
    /**
     * Yields the current state of each changed key, without end. A new feed starts when the
     * iteration does. After the first event, the feed waits out unreachable nodes instead of
     * failing. Fails with GAP if the consumer has fallen too far behind and `resync` is not set.
     */
    watch(options?: WatchOptions): AsyncGenerator<FeedEvent, void, void>;
    /**
     * Reads the key, calls `change` with its value (undefined if it has none), and replaces what
     * was read with the result. If `change` returns undefined, nothing is written. Returns the
     * key's resulting value. `change` may be called more than once.
     *
     * By default, concurrent writes survive as siblings until `merge` combines them. With
     * `if: 'unchanged'`, the update backs off and starts again if another write comes first, and
     * fails with PRECONDITION after 100 attempts. An error without `unknown` means that nothing
     * was written.
     */
    update(
        key: Bytes,
        change: (value: Buffer | undefined) => Bytes | undefined | Promise<Bytes | undefined>,
        options?: UpdateOptions,
    ): Promise<Buffer | undefined>;
    /**
     * Like `update`, but `change` works on decoded JSON values. `merge` still works on bytes.
     * `change` sees integers beyond 2^53 rounded, but they keep their stored digits, even if they
     * move or are copied. The call fails with INVALID rather than round a stored number: integers
     * that round to the same Number, a copy that could be a new, exact number such as 1e18, or a
     * long fraction. It also fails if `change` modifies its argument and returns only a part of it.
     */
    updateJson<T>(
        key: Bytes,
        change: (value: T | undefined) => T | undefined | Promise<T | undefined>,
        options?: UpdateOptions,
    ): Promise<T | undefined>;
    /**
     * Acquires the lock stored in `key` for `ttl`. Fails with PRECONDITION if it is still held
     * after `wait`. After an error with `unknown`, the lock may stay taken for `ttl`.
     *
     * Clients judge expiry by their own wall clocks. Clock skew can end a lease early or late, but
     * never repeats a fencing number. Do not delete or write the key in any other way.
     */
    lock(key: Bytes, ttl: number, options?: LockOptions): Promise<Lease>;
}

export interface AddOptions {
    w?: Level;
    pw?: Level;
    strict?: boolean;
    timeout?: number;
}

export type WholeOptions = AddOptions & Pick<ReadOptions, 'r' | 'pr'>;

/** A replicated counter. Counting continues on both sides of a partition. */
export class Counter {
    /**
     * Adds `amount` (default 1) and returns the total. The total is exact up to 2^53; beyond that,
     * read the key's text. After an error with `unknown`, the amount may have been added.
     */
    add(amount?: number, options?: AddOptions): Promise<number>;
    /** Returns the total, or 0 if the counter does not exist. */
    get(options?: ReadOptions): Promise<number>;
    /** Returns true if the counter existed. */
    delete(options?: WriteOptions): Promise<boolean>;
}

/**
 * A range of names in byte order. Reading it costs what it returns. A key of another type has an
 * empty range.
 */
export interface RangeOptions extends Pick<ReadOptions, 'r' | 'timeout'> {
    /** The least name, inclusive. */
    from?: Bytes;
    /** The greatest name, exclusive. Empty or missing: no bound. */
    to?: Bytes;
    /** Yields the greatest name first. */
    reverse?: boolean;
    /** Yields at most so many. */
    limit?: number;
}

/** A replicated set. Members replicate individually, so concurrent changes are all kept. */
export class Members {
    /** Returns true if the member is new. */
    add(member: Bytes, options?: WriteOptions): Promise<boolean>;
    /** Returns true if the member existed. */
    delete(member: Bytes, options?: WriteOptions): Promise<boolean>;
    has(member: Bytes, options?: ReadOptions): Promise<boolean>;
    /** Yields all members in no particular order, as strings, or as Buffers if not UTF-8. */
    values(options?: ReadOptions): AsyncGenerator<string | Buffer, void, void>;
    /** Yields the members in a range, in order. */
    range(options?: RangeOptions): AsyncGenerator<string | Buffer, void, void>;
}

/** A replicated hash: a map from fields to values. */
export class Hash {
    /** Returns true if the field is new. */
    set(field: Bytes, value: Bytes, options?: PutOptions): Promise<boolean>;
    get(field: Bytes, options?: ReadOptions): Promise<Buffer | undefined>;
    /** Like `Counter.add`, for a counter in a field. */
    add(field: Bytes, amount?: number, options?: AddOptions): Promise<number>;
    /** Returns true if the field existed. */
    delete(field: Bytes, options?: WriteOptions): Promise<boolean>;
    /** Yields all fields with their values, in no particular order. */
    entries(options?: ReadOptions): AsyncGenerator<[string | Buffer, Buffer], void, void>;
    /** Yields the fields in a range with their values, in order. */
    range(options?: RangeOptions): AsyncGenerator<[string | Buffer, Buffer], void, void>;
}

/**
 * A typed bucket, named "$redis.NAME". Its keys hold strings, counters, sets and hashes, and never
 * have siblings. An operation on a key of another type fails with KIND.
 */
export class TypedBucket extends Bucket {
    counter(key: Bytes): Counter;
    set(key: Bytes): Members;
    hash(key: Bytes): Hash;
    /**
     * Deletes a key of any type, including a whole hash or set. Returns the number of members or
     * fields; a string or counter counts as one.
     *
     * This is not atomic: readers may see a partly deleted key, and members added meanwhile may
     * stay. A failure part of the way through sets `unknown`, and repeating the call is safe.
     */
    deleteWhole(key: Bytes, options?: WholeOptions): Promise<number>;
    /**
     * Like `deleteWhole`, but sets every member or field to expire in `ttl`; 0 removes the expiry.
     * Members and fields that are added later inherit the expiry.
     */
    expireWhole(key: Bytes, ttl: number, options?: WholeOptions): Promise<number>;
}

export interface ClientOptions extends BucketOptions {
    /**
     * False uses only the endpoints. By default, the client also uses the other members in their
     * regions, and sends each request to an owner of its key.
     */
    discover?: boolean;
    /** Sends requests for keys only to members of this region. Default: QUORATE_REGION. */
    region?: string;
    /** The largest value that `put` accepts, in bytes. Default: 8 MiB, like the nodes. */
    valueMax?: number;
    /**
     * Enables TLS with these options for `tls.connect`, such as `{ ca: readFileSync('ca.crt') }`.
     * Default: the files named by QUORATE_TLS_CA, QUORATE_TLS_CERT and QUORATE_TLS_KEY, if any.
     */
    tls?: { ca?: Bytes; cert?: Bytes; key?: Bytes; [option: string]: unknown };
    /**
     * In place of `tls`, a directory from `quorate secrets`, such as 'secrets/admin'.
     * Default: QUORATE_SECRETS.
     */
    secrets?: string;
    /**
     * Default: QUORATE_USER with QUORATE_PASSWORD or the first line of QUORATE_PASSWORD_FILE. A
     * connection that loses its login logs in again. After a rejected login, requests fail with
     * DENIED at once until the next attempt, at most 8 seconds later.
     */
    login?: { user: string; password: Bytes };
}

/**
 * A client of one cluster. It keeps plain values in the bucket "default", and counters, sets and
 * hashes in "$redis.0". `bucket` selects another.
 */
export class Client extends TypedBucket {
    /** `endpoints` is "host:port,host:port". Default: QUORATE_ENDPOINTS, or else 127.0.0.1:7400. */
    constructor(endpoints?: string | string[], options?: ClientOptions);
    bucket(name: `$redis.${string}`, options?: BucketOptions): TypedBucket;
    bucket(name: Bytes, options?: BucketOptions): Bucket;
    /** Returns the counters of the node at "host:port", or of any node. */
    status(address?: string, options?: { timeout?: number }): Promise<Record<string, unknown>>;
    /** Closes all connections. Requests in flight fail with CLOSED. */
    close(): void;
}

export class QuorateError extends Error {
    /** The protocol's error code, such as TIMEOUT, UNAVAILABLE or INVALID. */
    code: string;
    /** True if the write may have taken effect, or may still take effect. */
    unknown: boolean;
    /** After PRECONDITION, the key's current state, if the user may read the key. */
    entry?: Entry;
    /** After `putMany` or `deleteMany`, the outcome for each key. */
    results?: (Written | QuorateError)[];
    /** If the call asked for it and a node answered. */
    explain?: Explanation;
}
