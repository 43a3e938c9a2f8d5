// SPDX-License-Identifier: Apache-2.0
//
// The hash that assigns a key to a shard, as in node/data/key.c. It is implemented here so that the
// package needs neither a dependency nor a compiler.
'use strict';

const { isTyped, partsOf } = require('./record');

// The constants of the xxHash specification.
const PRIME32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn];
const PRIME = [0x9e3779b185ebca87n, 0xc2b2ae3d27d4eb4fn, 0x165667b19e3779f9n, 0x85ebca77c2b2ae63n,
    0x27d4eb2f165667c5n];
const SECRET = viewOf(Buffer.from(
    'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
    'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
    '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364' +
    'eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e' +
    '2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e', 'hex'));
const SLOT_BITS = 14;

const scratch = new DataView(new ArrayBuffer(8));
const u64 = (value) => BigInt.asUintN(64, value);
const u32 = (value) => BigInt.asUintN(32, value);
const word = (view, at) => view.getBigUint64(at, true);
const half = (view, at) => BigInt(view.getUint32(at, true));
const xorshift = (value, bits) => u64(value) ^ u64(value) >> bits;
const avalanche = (value) => xorshift(xorshift(value, 37n) * 0x165667919e3779f9n, 32n);

function viewOf(bytes) {
    return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function swap(value) {
    scratch.setBigUint64(0, value);
    return word(scratch, 0);
}

function fold(left, right) {
    const product = u64(left) * u64(right);
    return u64(product) ^ product >> 64n;
}

function hashShort(data, size, seed) {
    if (size <= 3) {
        const [first, middle, last] = [0, size >> 1, size - 1].map((at) => data.getUint8(at));
        const low = BigInt((last | size << 8 | first << 16 | middle << 24) >>> 0) ^
            ((half(SECRET, 0) ^ half(SECRET, 4)) + seed);
        return xorshift(xorshift(xorshift(low, 33n) * PRIME[1], 29n) * PRIME[2], 32n);
    }
    if (size <= 8) {
        const key = (word(SECRET, 16) ^ word(SECRET, 24)) + (seed ^ swap(u32(seed)));
        const input = half(data, 0) | half(data, size - 4) << 32n;
        const low = u64(input ^ key) * (PRIME[0] + BigInt(4 * size));
        const high = u64((low >> 64n) + 2n * low);
        return xorshift(xorshift(low ^ high >> 3n, 35n) * 0x9fb21c651e98df25n, 28n);
    }
    const input = word(data, 0) ^ word(data, size - 8);
    const low = u64(input ^ ((word(SECRET, 32) ^ word(SECRET, 40)) - seed)) * PRIME[0];
    const last = word(data, size - 8) ^ ((word(SECRET, 48) ^ word(SECRET, 56)) + seed);
    const high = (low >> 64n) + last + u32(last) * (PRIME32[1] - 1n);
    return avalanche(((low + (BigInt(size - 1) << 54n)) ^ swap(high)) * PRIME[1]);
}

function hashMedium(data, size, seed) {
    let low = BigInt(size) * PRIME[0];
    let high = 0n;
    const mix = (first, second, secret, salt) => {
        const [a, b, c, d] = [first, first + 8, second, second + 8].map((at) => word(data, at));
        const key = (i) => word(SECRET, secret + 8 * i);
        low = (low + fold(a ^ (key(0) + salt), b ^ (key(1) - salt))) ^ (c + d);
        high = (high + fold(c ^ (key(2) + salt), d ^ (key(3) - salt))) ^ (a + b);
    };
    if (size <= 128) {
        for (let at = ((size - 1) >> 5) * 16; at >= 0; at -= 16)
            mix(at, size - 16 - at, 2 * at, seed);
    } else {
        for (let at = 0; at + 32 <= size; at += 32) {
            mix(at, at + 16, at < 128 ? at : at - 125, seed);
            if (at === 96)
                [low, high] = [avalanche(low), avalanche(high)];
        }
        mix(size - 16, size - 32, 103, -seed);
    }
    return avalanche(low + high);
}

function hashLong(data, size, seed) {
    const secret = new DataView(new ArrayBuffer(SECRET.byteLength));
    let lanes = [PRIME32[2], ...PRIME.slice(0, 4), PRIME32[1], PRIME[4], PRIME32[0]];
    const accumulate = (at, secretAt) => {
        for (let i = 0; i < 8; i++) {
            const value = word(data, at + 8 * i);
            const keyed = value ^ word(secret, secretAt + 8 * i);
            lanes[i ^ 1] += value;
            lanes[i] += u32(keyed) * (keyed >> 32n);
        }
    };
    const scramble = (lane, i) => (xorshift(lane, 47n) ^ word(secret, 128 + 8 * i)) * PRIME32[0];
    for (let at = 0; at < secret.byteLength; at += 8)
        secret.setBigUint64(at, word(SECRET, at) + (at % 16 ? -seed : seed), true);
    for (let n = 0; n < (size - 1) >> 6; n++) {
        accumulate(64 * n, n % 16 * 8);
        if (n % 16 === 15)
            lanes = lanes.map(scramble);
    }
    accumulate(size - 64, 121);
    lanes = lanes.map((lane, i) => lane ^ word(secret, 11 + 8 * i));
    return avalanche([0, 2, 4, 6].reduce((sum, i) => sum + fold(lanes[i], lanes[i + 1]),
        BigInt(size) * PRIME[0]));
}

// The low 64 bits of XXH3-128. `bytes` is not empty.
function xxh3Low(bytes, seed) {
    const size = bytes.length;
    const hash = size <= 16 ? hashShort : size <= 240 ? hashMedium : hashLong;
    return hash(viewOf(bytes), size, seed);
}

// The CRC-16 of Redis Cluster, over the key's hash tag if it has one.
function crcOf(key) {
    const open = key.indexOf('{');
    const close = open < 0 ? -1 : key.indexOf('}', open);
    let crc = 0;
    for (const byte of close > open + 1 ? key.subarray(open + 1, close) : key) {
        crc ^= byte << 8;
        for (let bit = 0; bit < 8; bit++)
            crc = (crc << 1 ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
    }
    return crc;
}

// The key's shard is this number modulo the number of shards. Takes Buffers.
function keyHash(seed, bucket, key) {
    const group = isTyped(bucket) && partsOf(key).key;
    const bytes = Buffer.concat([Buffer.from([bucket.length]), bucket, group || key]);
    let hash = Number(u32(xxh3Low(bytes, seed)));
    if (group) {
        const crc = crcOf(group);
        for (let bit = 0; bit < SLOT_BITS; bit++) // appends the slot, reversed
            hash = hash * 2 + (crc >> bit & 1);
    }
    return hash;
}

module.exports = { keyHash };
