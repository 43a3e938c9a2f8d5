// SPDX-License-Identifier: Apache-2.0
//
// The change feed. Each feed has its own connections, because a request that waits for events would
// make a shared connection look stalled.
'use strict';

const { setTimeout: pause } = require('timers/promises');
const { QuorateError } = require('./wire');

const WAIT_MS = 5000; // for an event, in one request
const TIMEOUT_MS = 7000;
const RETRY_MS = 250;
const TRANSIENT = ['UNAVAILABLE', 'TIMEOUT', 'OVERLOADED', 'NO_CLUSTER', 'NOT_SERVING', 'SHUTDOWN',
    'CONNECT', 'CLOSED', 'DAMAGED', 'PRECONDITION'];

function textOrBytes(bytes) {
    const text = bytes.toString();
    return bytes.equals(Buffer.from(text)) ? text : bytes;
}

function eventOf({ event: kind, ...event }, entryOf) {
    if (kind !== 'put' && kind !== 'delete')
        return { kind, ...event };
    const { key, hash, type, field, values, later, context } = event;
    const shown = { kind, key: textOrBytes(key), hash };
    if (type)
        shown.type = type;
    if (type === 'hash' || type === 'set' || type === 'zset')
        shown.field = textOrBytes(field);
    if (kind === 'put')
        shown.entry = entryOf({ found: true, values, context, replies: 1, r: 1, unanimous: true });
    if (later)
        shown.later = later;
    return shown;
}

function requestOf({ prefix, cursor, from, resync, part = [0, 1], marks }) {
    if (!Array.isArray(part) || part.length !== 2 || !(part[0] >= 0 && part[0] < part[1]))
        throw new QuorateError('INVALID', 'watch: part must be [i, n] with i from 0 to n - 1');
    if (cursor !== undefined && !(cursor instanceof Uint8Array && cursor.length > 0))
        throw new QuorateError('INVALID', 'watch: cursor must be the Buffer of a cursor event');
    return {
        prefix, cursor, from, resync, marks, part: part[0], parts: part[1], timeout: TIMEOUT_MS,
    };
}

function patched(base, patch) {
    const parts = [];
    for (let at = 0; at < patch.length;) {
        const [offset, kept, added] = [0, 4, 8].map((field) => patch.readUInt32LE(at + field));
        at += 12 + added;
        parts.push(base.subarray(offset, offset + kept), patch.subarray(at - added, at));
    }
    return Buffer.concat(parts);
}

// A handle stands for the cursor at the node that served the last page, which answers with a patch.
async function askPage(cluster, name, request, handle) {
    if (handle) {
        try {
            const page = await cluster.ask('changes', [name], { ...request, cursor: handle });
            return { ...page, cursor: patched(request.cursor, page.cursor) };
        } catch (error) {
            if (error.code !== 'NOT_FOUND')
                throw error;
        }
    }
    return cluster.ask('changes', [name], request);
}

// Transient errors are retried, except for the first page.
async function readPage(cluster, name, { handle, ...request }, signal) {
    for (let isFirst = true; ; isFirst = false) {
        try {
            signal.throwIfAborted();
            return await askPage(cluster, name, request, isFirst && handle);
        } catch (error) {
            signal.throwIfAborted();
            if (!TRANSIENT.includes(error.code) || !request.waitMs || cluster.isClosed)
                throw error;
        }
        await pause(RETRY_MS);
    }
}

async function * watch(bucket, options, entryOf) {
    const { signal = new AbortController().signal } = options;
    const request = requestOf(options);
    const cluster = bucket.cluster.branch();
    const close = () => cluster.close();
    signal.addEventListener('abort', close);
    try {
        for (;;) {
            const page = await readPage(cluster, bucket.name, request, signal);
            const { events, cursor, handle } = page;
            for (const event of events)
                yield eventOf(event, entryOf);
            Object.assign(request, { cursor, handle, waitMs: WAIT_MS });
            yield { kind: 'cursor', cursor };
        }
    } finally {
        signal.removeEventListener('abort', close);
        bucket.cluster.branches.delete(cluster);
        close();
    }
}

module.exports = { watch };
