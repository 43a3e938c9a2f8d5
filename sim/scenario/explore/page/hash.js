// SPDX-License-Identifier: Apache-2.0
//
// The hash of a key, for an exported page, which has no server to ask. It is the low half of
// XXH3-128 (node/data/key.c), for inputs of 3 to 128 bytes. A test compares it with the node's.
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^hashOf"}] */
'use strict';

// The constants are those of the xxHash specification.
const XXH_PRIMES = [0x9e3779b185ebca87n, 0xc2b2ae3d27d4eb4fn, 0x165667b19e3779f9n];
const XXH_SECRET = new DataView(Uint8Array.from((
    'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f' +
    'cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c' +
    '3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364').match(/../g),
(digits) => parseInt(digits, 16)).buffer);

const low64 = (value) => BigInt.asUintN(64, value);
const read32 = (bytes, at) => BigInt(bytes.getUint32(at, true));
const read64 = (bytes, at) => bytes.getBigUint64(at, true);
const secretPair = (at) => read64(XXH_SECRET, at) ^ read64(XXH_SECRET, at + 8);
const xorShift = (value, bits) => low64(value) ^ low64(value) >> bits;
const avalanche = (value) => xorShift(xorShift(value, 37n) * 0x165667919e3779f9n, 32n);
const byteSwap = (value) => new DataView(BigUint64Array.of(value).buffer).getBigUint64(0);

function hashOf3(input, size, seed) {
    const [first, middle, last] = [...new Uint8Array(input.buffer)].map(BigInt);
    const keyed = (middle << 24n | first << 16n | BigInt(size) << 8n | last) ^
        (read32(XXH_SECRET, 0) ^ read32(XXH_SECRET, 4)) + seed;

    return xorShift(xorShift(xorShift(keyed, 33n) * XXH_PRIMES[1], 29n) * XXH_PRIMES[2], 32n);
}

function hashOf8(input, size, seed) {
    const keyed = (read32(input, 0) | read32(input, size - 4) << 32n) ^
        secretPair(16) + (seed ^ byteSwap(seed & 0xffffffffn));
    const product = low64(keyed) * (XXH_PRIMES[0] + BigInt(4 * size));
    const high = low64((product >> 64n) + 2n * product);

    return xorShift(xorShift(product ^ high >> 3n, 35n) * 0x9fb21c651e98df25n, 28n);
}

function hashOf16(input, size, seed) {
    const last = read64(input, size - 8), keyed = last ^ secretPair(48) + seed;
    const product = low64(read64(input, 0) ^ last ^ secretPair(32) - seed) * XXH_PRIMES[0];
    const high = (product >> 64n) + keyed + (keyed & 0xffffffffn) * 0x85ebca76n;

    return avalanche((product + (BigInt(size - 1) << 54n) ^ byteSwap(high)) * XXH_PRIMES[1]);
}

// Pairs of 16-byte blocks are mixed from the middle of the input outwards.
function hashOf128(input, size, seed) {
    const mix = (sum, own, other, secret) => {
        const product = low64(read64(input, own) ^ read64(XXH_SECRET, secret) + seed) *
            low64(read64(input, own + 8) ^ read64(XXH_SECRET, secret + 8) - seed);

        return sum + (product ^ product >> 64n) ^ read64(input, other) + read64(input, other + 8);
    };
    let low = BigInt(size) * XXH_PRIMES[0], high = 0n;

    for (let at = 16 * Math.floor((size - 1) / 32); at >= 0; at -= 16) {
        low = mix(low, at, size - at - 16, 2 * at);
        high = mix(high, size - at - 16, at, 2 * at + 16);
    }
    return avalanche(low + high);
}

// The input begins with the length and the name of the explorer's bucket.
function hashOf(key, seed) {
    const input = new DataView(new TextEncoder().encode(`\x01b${key}`).buffer);
    const size = input.byteLength;

    if (size > 128)
        throw new Error('An exported page takes keys of at most 126 bytes.');
    return (size > 16 ? hashOf128 : size > 8 ? hashOf16 : size > 3 ? hashOf8 : hashOf3)(
        input, size, seed);
}
