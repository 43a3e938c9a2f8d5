// SPDX-License-Identifier: Apache-2.0
//
// The keys of the records in typed buckets; see docs/reference/protocol.md.
'use strict';

const { QuorateError, checkText } = require('./wire');

const SIZE_MAX = 2040;

function isTyped(name) {
    const bytes = Buffer.isBuffer(name) ? name : Buffer.from(name);
    return bytes.length > 7 && bytes.indexOf('$redis.') === 0;
}

function bytesOf(data, what) {
    if (typeof data !== 'string' && !(data instanceof Uint8Array))
        throw new QuorateError('INVALID', `the ${what} must be a string or a Buffer`);
    const bytes = Buffer.from(data);
    if (typeof data === 'string')
        checkText(data, bytes.length, what);
    return bytes;
}

function boundOf(kind, name, what) {
    const bytes = bytesOf(name, what);
    if (bytes.length > SIZE_MAX)
        throw new QuorateError('TOO_LARGE',
            `the ${what} has ${bytes.length} bytes: at most ${SIZE_MAX} are allowed`);
    return Buffer.concat([Buffer.from(kind), bytes]);
}

// The record of a key; `kind`: '' for its text, 'h' for a field of a hash, 's' for a member.
function recordOf(key, kind = '', field = '') {
    const group = bytesOf(key, 'key');
    const rest = Buffer.concat([Buffer.from(kind), bytesOf(field, 'field')]);
    const { length } = group;
    if (length + rest.length > SIZE_MAX)
        throw new QuorateError('TOO_LARGE',
            `the key has ${length + rest.length} bytes: at most ${SIZE_MAX} are allowed`);
    const size = length < 128 ? [length] : [length & 127 | 128, length >> 7];
    return Buffer.concat([Buffer.from(size), group, rest]);
}

function partsOf(record) {
    const from = record[0] < 128 ? 1 : 2;
    const end = from + (from === 1 ? record[0] : record[0] & 127 | record[1] << 7);
    return {
        key: record.subarray(from, end),
        kind: record.toString('latin1', end, end + 1),
        field: record.subarray(end + 1),
    };
}

module.exports = { boundOf, bytesOf, isTyped, partsOf, recordOf };
