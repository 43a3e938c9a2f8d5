// SPDX-License-Identifier: Apache-2.0
//
// The answer to a `topology` request. node/data/topology.h describes its binary fields.
'use strict';

const { keyHash } = require('./hash');

class Reader {
    constructor(bytes) {
        this.rest = bytes;
    }

    read(size) {
        const bytes = this.rest.subarray(0, size);
        this.rest = this.rest.subarray(size);
        return bytes;
    }

    byte() {
        return this.read(1).readUInt8(0);
    }

    varint() {
        const byte = this.byte();
        return byte < 128 ? byte : byte - 128 + 128 * this.varint();
    }

    text() {
        return this.read(this.byte()).toString();
    }
}

// The reply's own `owners` field omits the shards that a doubling has added.
function currentOwners(changes) {
    const reader = new Reader(changes);
    reader.byte(); // layout
    reader.varint(); // epoch
    reader.read(24); // parent digest, cluster, seed
    const places = reader.varint() * reader.varint();
    reader.varint(); // epoch of the last doubling
    reader.read(9); // doublings, plan
    for (let members = reader.varint(); members > 0; members--) {
        reader.read(8); // id
        for (let i = 0; i < 5; i++) // name, zone, host, addresses
            reader.text();
        reader.varint(); // weight
        reader.read(9); // role, disk
    }
    return reader.read(2 * places);
}

class Topology {
    constructor({ epoch, cluster, seed, replicas, ids, owners, changes, regions, members }) {
        const table = changes && [2, 3].includes(changes[0]) ? currentOwners(changes) : owners;
        this.epoch = epoch;
        this.cluster = cluster;
        this.seed = BigInt(`0x${seed}`);
        this.rows = Array.from({ length: table.length / 2 / replicas }, (row, shard) => Array.from(
            { length: replicas }, (id, i) => ids[table.readUInt16LE(2 * (shard * replicas + i))]));
        this.members = members.filter(({ owner }) => owner);
        this.down = new Set(
            this.members.filter(({ state }) => state !== 'alive').map(({ id }) => id));
        const reader = new Reader(regions || Buffer.alloc(1 + ids.length));
        this.replicasByRegion = new Map(
            Array.from({ length: reader.byte() }, () => [reader.text(), reader.byte()]));
        this.regionOf = new Map(ids.map((id) => [id, reader.text()]));
    }

    shard(bucket, key) {
        return keyHash(this.seed, Buffer.from(bucket), Buffer.from(key)) % this.rows.length;
    }

    // The ids of the key's owners, in preference order.
    owners(bucket, key) {
        return this.rows[this.shard(bucket, key)] || [];
    }
}

module.exports = { Topology };
