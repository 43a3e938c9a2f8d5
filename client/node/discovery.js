// SPDX-License-Identifier: Apache-2.0
//
// Decides when to fetch the topology, and passes it to the directory.
'use strict';
/* global WeakRef */

const { performance } = require('perf_hooks');
const { Topology } = require('./topology');
const { QuorateError } = require('./wire');

const REFRESH_MS = 30000; // the topology is fetched at this interval,
const UNSETTLED_MS = 2000; // or at this one while it is unknown or a member is down,
const OUTDATED_MS = 250; // or at this one after signs of a change

// Lets an idle client follow the topology, without keeping an abandoned one alive.
function keepFresh(reference) {
    const discovery = reference.deref();
    if (discovery && !discovery.cluster.isClosed) {
        discovery.refreshIfDue(performance.now());
        setTimeout(keepFresh, UNSETTLED_MS, reference).unref();
    }
}

class Discovery {
    constructor(cluster, isOn) {
        this.cluster = cluster;
        this.directory = cluster.directory;
        this.isOn = isOn;
        this.pending = null;
        this.refreshedAt = -Infinity;
        this.isOutdated = false;
        this.losses = 0; // at the latest refresh
    }

    // The result of a forwarded request has the epoch of the node that forwarded it.
    notice({ epoch }) {
        const { topology } = this.directory;
        if (topology && epoch > topology.epoch)
            this.isOutdated = true;
    }

    refreshIfDue(now) {
        const { topology, way } = this.directory;
        let interval = topology && topology.down.size === 0 ? REFRESH_MS : UNSETTLED_MS;
        if (this.isOutdated || this.losses !== way.losses)
            interval = OUTDATED_MS;
        if (this.isOn && !this.pending && now >= this.refreshedAt + interval)
            this.refresh().catch(() => {}); // requests report their own failures
    }

    refresh(timeout) {
        if (this.pending)
            return this.pending;
        if (this.refreshedAt === -Infinity)
            setTimeout(keepFresh, UNSETTLED_MS, new WeakRef(this)).unref();
        this.refreshedAt = performance.now();
        this.isOutdated = false;
        this.losses = this.directory.way.losses;
        this.pending = this.fetch(timeout).finally(() => { this.pending = null; });
        return this.pending;
    }

    async fetch(timeout) {
        const reply = await this.cluster.ask('topology', [], { timeout });
        if (!reply.epoch)
            throw new QuorateError('NO_CLUSTER', 'the node belongs to no cluster yet');
        try {
            this.directory.learn(new Topology(reply));
        } catch (error) {
            throw new QuorateError('PROTOCOL', 'the node sent a malformed topology');
        }
    }

    // With a region, no request for a key is sent before the topology is known.
    async findRegion(timeout) {
        const { directory } = this;
        if (!directory.topology)
            await this.refresh(timeout);
        if (directory.isConfined && directory.members.size === 0) {
            this.refreshIfDue(performance.now());
            throw new QuorateError('INVALID', `no member is in the region '${directory.region}'`);
        }
    }
}

module.exports = { Discovery };
