// SPDX-License-Identifier: Apache-2.0
//
// Lease locks. client/quorate_lock.h describes the stored format, which all clients share.
'use strict';

const { randomInt } = require('crypto');
const { performance } = require('perf_hooks');
const { setTimeout: sleep } = require('timers/promises');
const { isWrong } = require('./cluster');
const { Update, expiryOf } = require('./update');
const { QuorateError } = require('./wire');

const OUTAGE_MS = 20000; // how long failures are retried when the caller has set no limit
const CLAIM_MIN = 2 ** 43; // claims are expiry times from the year 2248 on
const TIMER_MS_MAX = 2 ** 31 - 1;

const pause = () => sleep(50 + Math.random() * 100);

// A lock's value is "FENCE UNTIL_MS". The key is never deleted, so the fence keeps growing.
function leaseOf({ value = '0 0' }) {
    const [, fence, until] = /^(\d{1,15}) (\d{1,19})$/.exec(value) || [];
    if (fence === undefined)
        throw new QuorateError('INVALID', 'lock: the key holds a value that is not a lock');
    return { fence: Number(fence), until: Number(until) };
}

class Lease {
    constructor(bucket, key, ttl, { timeout, renew, onLost }) {
        if (!Number.isSafeInteger(ttl) || ttl < 1)
            throw new QuorateError('INVALID', 'lock: ttl must be a whole number of milliseconds');
        if (onLost !== undefined && typeof onLost !== 'function')
            throw new QuorateError('INVALID', 'lock: onLost must be a function');
        this.fence = 0;
        this.ttl = ttl;
        this.until = 0;
        this.isReleased = false;
        this.isEnded = false; // released or reported lost; a renewal may still be in flight
        Object.defineProperties(this, {
            update: { value: new Update(bucket, key, { if: 'unchanged', ttl: 0, timeout }) },
            keeper: { value: { renew, onLost, timer: null, isRenewing: false } },
        });
    }

    get left() {
        return this.isEnded ? 0 : this.until - Date.now();
    }

    get held() {
        return this.left > 0;
    }

    isTransient(error) {
        return error instanceof QuorateError && !isWrong(error.code) &&
            !this.update.bucket.cluster.isClosed;
    }

    // Returns false if another write came first.
    async store(entry, ttl, claim = 0) {
        const until = ttl && Date.now() + ttl;
        try {
            await this.update.write(entry, `${this.fence} ${until}`, claim);
        } catch (error) {
            if (!error.entry)
                throw error;
            return false;
        }
        this.until = until;
        return true;
    }

    // Returns false if another client holds the lock.
    async take(claim) {
        for (;;) {
            const entry = await this.update.read();
            const { fence, until } = leaseOf(entry);
            const isOurs = expiryOf(entry) === claim;
            if (!isOurs && until > Date.now())
                return false;
            this.fence = isOurs ? fence : fence + 1;
            if (await this.store(entry, this.ttl, claim))
                return true;
        }
    }

    // Two clients can write identical values, so a random expiry time, the claim, identifies the
    // writes of this call after an unknown outcome.
    async acquire(wait = Infinity) {
        if (typeof wait !== 'number' || !(wait >= 0))
            throw new QuorateError('INVALID', 'lock: wait must be a number of milliseconds');
        const claim = randomInt(CLAIM_MIN, 2 * CLAIM_MIN);
        const end = performance.now() + wait;
        let answered = performance.now();
        let resolveBy = 0; // set while a write of this call may hold the lock
        for (;; await pause()) {
            try {
                if (await this.take(claim))
                    break;
                [answered, resolveBy] = [performance.now(), 0];
                if (answered >= end)
                    throw new QuorateError('PRECONDITION', 'lock: another client holds the lock');
            } catch (error) {
                if (error.unknown && !resolveBy)
                    resolveBy = performance.now() + Math.min(this.ttl, OUTAGE_MS);
                const limit = Math.max(wait === Infinity ? answered + OUTAGE_MS : end, resolveBy);
                if (!this.isTransient(error) || performance.now() >= limit)
                    throw Object.assign(error, { unknown: resolveBy > 0 });
            }
        }
        if (this.keeper.renew || this.keeper.onLost)
            this.schedule();
        return this;
    }

    // Renews the lease, or releases it if `ttl` is 0. Both can be repeated safely.
    async hold(ttl) {
        const end = performance.now() + Math.min(this.until - Date.now(), OUTAGE_MS);
        let unknown = false;
        let stored;
        for (;;) {
            try {
                const entry = await this.update.read();
                stored = leaseOf(entry);
                if (stored.fence !== this.fence || !stored.until || ttl && this.isEnded)
                    break;
                if (await this.store(entry, ttl))
                    return;
            } catch (error) {
                unknown = unknown || error.unknown;
                if (!this.isTransient(error) || performance.now() >= end)
                    throw Object.assign(error, { unknown });
                await pause();
            }
        }
        this.until = 0;
        const isTaken = stored.fence !== this.fence;
        // The next holder may already have followed a release whose answer was lost.
        if (ttl || isTaken && !unknown)
            throw new QuorateError('PRECONDITION', `lock: lease ${this.fence} ${
                isTaken ? 'ended: another client took the lock' : 'was released or lost'}`);
    }

    // The timer runs independently of renewals, so one that hangs cannot delay `onLost`.
    schedule() {
        const delay = Math.max(1, Math.min(this.ttl / 3, this.left, TIMER_MS_MAX));
        clearTimeout(this.keeper.timer);
        if (!this.isEnded)
            this.keeper.timer = setTimeout(() => this.keep(), delay).unref();
    }

    keep() {
        const { keeper } = this;
        if (!this.held) {
            this.isEnded = true;
            if (keeper.onLost)
                keeper.onLost();
        } else if (keeper.renew && !keeper.isRenewing) {
            const next = () => {
                keeper.isRenewing = false;
                this.schedule();
            };
            keeper.isRenewing = true;
            this.renew().then(next, next);
        }
        this.schedule();
    }

    async renew() {
        await this.hold(this.ttl);
    }

    async release() {
        this.isEnded = true;
        clearTimeout(this.keeper.timer);
        if (!this.isReleased)
            await this.hold(0);
        this.isReleased = true;
    }
}

module.exports = { Lease };
