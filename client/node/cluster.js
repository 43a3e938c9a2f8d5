// SPDX-License-Identifier: Apache-2.0
//
// Requests, from their start to their one result: which node is asked, whether and when another is.
// Any node takes any request, but directory.js prefers an owner of the key. What failed is
// repeated by the rules of libquorate's retry.c, which docs/internals/decisions.md explains ("The
// client library").
'use strict';

const { performance } = require('perf_hooks');
const { Directory } = require('./directory');
const { Discovery } = require('./discovery');
const { KeyOrder, ownersOf, readFromOwners, survey } = require('./owners');
const { QuorateError, lastOptionsAt, pack, stamp, withOwnersFirst } = require('./wire');
const { NO_ANSWER, SILENCE_MS, codeAndText, wayOf } = require('./link');

const TIMEOUT_MS = 2000;
const TIMEOUT_MS_MAX = 60000;
const OPERATIONS_MAX = 1024; // under way at once; the others wait for their turn
const QUEUE_MS_MAX = 60000;
const SWEEP_MS = 20;
const STALL_MS = 100; // for so long the program itself was busy
const STALLS_MAX = 10; // of one operation; enough turns to connect, log in and get an answer
const GRACE_MS = 100; // a node's TIMEOUT, which can tell more, comes before ours
const PATIENCE_MS = 50; // a node has at least so long before another is asked
const DOUBT_MS = 500; // silent so long, its connection is given up too
const PAUSE_MS_MAX = 400;
const ATTEMPTS_MAX = 6; // that reach a node
const SURVEYS_MAX = 3;
const RESEND_MAX = 64 << 10; // a larger request should not be sent twice
const CHANGES = ['put', 'delete', 'expire', 'add', 'bucket_set'];
const KEYED = ['get', 'put', 'delete', 'expire', 'add', 'group'];
const REGIONAL = [...KEYED, 'changes'];

// ---- whether it may be asked again --------------------------------------------------------------

// What nodes refuse for a reason of their own, before they do anything. The first four last, as
// long as nobody makes room, repairs the disk or forms the cluster.
const LASTING = ['DISK_FULL', 'READ_ONLY', 'DAMAGED', 'NO_CLUSTER'];
const OF_NODE = [...LASTING, 'SHUTDOWN', 'NOT_SERVING'];
const REFUSED = [...OF_NODE, 'OVERLOADED', 'UNAVAILABLE'];
// Complaints about the request itself, which come before anything is done, too.
const WRONG = ['INVALID', 'TOO_LARGE', 'NOT_FOUND', 'PRECONDITION', 'CLUSTER_EXISTS', 'CONFLICT',
    'WRONG_CLUSTER', 'TOKEN', 'METHOD', 'SIBLINGS', 'DISK_FULL', 'DAMAGED', 'COLLISION',
    'READ_ONLY', 'KIND', 'DENIED'];
const OF_WAY = ['CONNECT', 'CLOSED', 'PROTOCOL'];

// Whether the request itself is at fault, so that repeating it later cannot help.
const isWrong = (code) => WRONG.includes(code) && !OF_NODE.includes(code);

// How an attempt failed.
class Failure {
    constructor(code, text, { answered = false, sent = false, result = {} }) {
        this.code = code;
        this.text = text;
        this.answered = answered; // by the node; else by the way there
        this.sent = sent; // not answered: the node may have it
        this.acks = result.acks || 0; // answered: replicas that have the write
        this.result = result; // answered: what came beside the error
    }

    isRefusal(codes) {
        return this.answered && !this.acks && codes.includes(this.code);
    }

    // A write may have taken effect, or may still do so.
    isUnknown(isRead) {
        if (isRead)
            return false;
        return this.answered ? !this.isRefusal(REFUSED) && !WRONG.includes(this.code) : this.sent;
    }

    // The same request may be repeated without any harm, and with some hope.
    isRetryable(isRead) {
        if (this.isUnknown(isRead))
            return false;
        if (this.answered)
            return this.isRefusal(REFUSED) || this.code === 'CLOSED'; // between nodes
        return OF_WAY.includes(this.code);
    }

    // The same node would fail in the same way after a pause.
    isLasting() {
        return this.code === 'CONNECT' || LASTING.includes(this.code);
    }
}

// ---- one request --------------------------------------------------------------------------------

function timeoutOf({ timeout = TIMEOUT_MS }) {
    if (!Number.isInteger(timeout) || timeout < 1 || timeout > TIMEOUT_MS_MAX)
        throw new QuorateError('INVALID', `timeout must be 1 to ${TIMEOUT_MS_MAX} milliseconds`);
    return timeout;
}

// A key in a sentence.
function shown(key) {
    if (key === undefined)
        return '';
    const text = typeof key === 'string' ? key : `0x${Buffer.from(key).toString('hex')}`;
    return text.length > 60 ? ` ${text.slice(0, 60)}...` : ` ${text}`;
}

class Operation {
    constructor(cluster, method, params, options, only) {
        this.cluster = cluster;
        this.method = method;
        this.key = options.title === undefined ? params[1] : options.title;
        this.route = KEYED.includes(method) ? [params[0], params[1]] : null;
        this.isRegional = REGIONAL.includes(method);
        this.isRead = !CHANGES.includes(method);
        this.isTimed = !this.isRead || method === 'get'; // the node is told how much time is left
        this.only = only; // this site, or undefined
        this.source = options.source; // for the put of an update, the site that served its read
        this.member = options.member; // the id of the node that must answer; others relay to it
        this.request = { params, options };
        this.isRelayed = false;
        this.lostLogins = null; // the nodes that have asked for a new login
        this.startedAt = performance.now();
        this.timeout = timeoutOf(options);
        this.bytes = pack(method, params, options, this.isTimed, cluster.valueMax);
        this.optionsAt = lastOptionsAt();
        this.seeksOwners = Boolean(this.route) && !only &&
            (cluster.discovery.isOn || cluster.directory.endpoints.length > 1);
        this.mayDecline = false; // the node that has the request now
        this.isCheck = false; // that node will only report, and not execute it
        this.position = 0; // among the requests that its link has sent
        this.endSurvey = null; // while a survey runs, a function that stops waiting for it
        this.hasSurveyed = false;
        this.surveysLeft = this.seeksOwners ? SURVEYS_MAX : 0;
        this.number = cluster.created++;
        this.keyId = this.keyLine = null; // see KeyOrder
        this.isHeld = false; // behind an earlier operation of that line
        this.isHurried = false; // it or a later operation of that line has waited long enough
        this.isOnce = false; // a step of another operation, which is not retried
        this.hedges = 0; // slow nodes that were left for another one
        this.stalls = 0;
        this.tried = []; // sites
        this.attempts = 0; // that a node heard of
        this.failure = null; // the last
        this.firstReply = null; // during a search, the arguments of take() that started it
        this.hasSearched = false;
        this.link = null; // it waits for an answer there; null: for its turn, or in a pause
        this.isOver = false; // it has failed
        this.promise = new Promise((resolve, reject) => {
            this.resolve = resolve;
            this.reject = reject;
        });
    }

    // It waits for its turn, as long as others are answered, but not for ever.
    queue(now) {
        const until = Math.max(this.startedAt, this.cluster.heardAt) + this.timeout;
        if (!this.isOver && now >= Math.min(until, this.startedAt + QUEUE_MS_MAX))
            this.fail(new Failure('TIMEOUT', 'timed out in the queue: nothing was done', {}));
    }

    // Its time runs from its turn on.
    start(now) {
        this.startedAt = now;
        this.deadline = now + this.timeout;
        this.try(now);
    }

    try(now, site = this.only || this.cluster.directory.choose(this, now)) {
        if (!site || site.isDenied(now)) {
            const failure = site ? new Failure('DENIED', site.denial, { answered: true })
                : new Failure('CONNECT', 'no node of the region can be reached', {});
            this.link = null;
            this.alarm = Infinity;
            process.nextTick(() => this.fail(failure));
            return;
        }
        if (this.tried.length > 0)
            this.bytes = Buffer.from(this.bytes); // what was written may still be on its way
        this.tried.push(site);
        this.askedAt = now;
        this.isSent = false;
        this.link = site.open();
        this.link.ask(this);
        this.wait(now);
    }

    get halfTime() {
        return (this.startedAt + this.deadline) / 2;
    }

    get mayHaveRun() {
        return this.isSent && !this.isCheck;
    }

    // Takes the request back from its link if it could overtake an earlier call of its key.
    hold() {
        const { order } = this.cluster;
        if (!order.blocks(this) || this.only || this.firstReply)
            return false;
        order.join(this);
        this.takeBack();
        return true;
    }

    takeBack() {
        this.link.forget(this);
        this.tried.pop();
        [this.link, this.isHeld, this.alarm] = [null, true, this.halfTime];
    }

    // In its turn, goes to the site that was chosen for its key, if there is one.
    follow(now) {
        const line = this.keyLine;
        const site = this.isHurried && KeyOrder.anchorSite(line, this) || line.site;
        [this.isHeld, this.alarm] = [line.operations[0] !== this, this.halfTime];
        if (this.isHeld)
            return;
        if (site || this.isHurried)
            [this.seeksOwners, this.hasSurveyed] = [false, true];
        this.try(now, site);
    }

    // Sends the key's calls up to this one now, without waiting for their checks and surveys.
    flushLine(now) {
        const line = this.keyLine;
        for (const other of line.operations.filter(({ number }) => number <= this.number)) {
            other.isHurried = true;
            if (other.isCheck && other.isSent && other.link) {
                line.site = line.site || other.link.site;
                other.takeBack();
            }
            if (other.endSurvey)
                other.endSurvey(null);
            else if (!other.link && !other.firstReply)
                other.follow(now);
        }
    }

    // The bytes to write. From now on the node may have them.
    leave(now) {
        this.isSent = true;
        this.heard = this.link.heard;
        this.position = this.link.sentCount++;
        if (this.member) {
            const { params, options } = this.request;
            this.isRelayed = this.isTimed = this.link.nodeId !== this.member;
            const node = this.isRelayed ? this.member : undefined;
            this.bytes = pack(this.method, params, { ...options, node }, this.isTimed);
        }
        const bytes = this.bytesFor(this.link);
        return stamp(bytes, this.id, this.deadline - now, this.isTimed,
            (this.isCheck ? bytes : this.bytes).length);
    }

    // A node that reaches too few owners declines, and reports how many it reaches. A read allows
    // that only in doubt, because a node serves plain reads in batches.
    bytesFor(link) {
        const { hello, isPinging, hasOffered } = link;
        const isDegraded = hello.degraded || this.cluster.directory.topology?.down.size;
        const isSmall = this.bytes.length <= RESEND_MAX;
        this.mayDecline = this.seeksOwners && !this.firstReply &&
            (isDegraded || (this.isRead ? isPinging : isSmall));
        this.isCheck = Boolean(this.mayDecline && isDegraded && !isSmall);
        if (!this.mayDecline && this.route && !this.isRead && !this.only && !this.firstReply)
            this.mayDecline = KeyOrder.followsOffer(this);
        if (this.isCheck)
            this.cluster.order.join(this);
        else
            this.cluster.order.leave(this, this.hasSurveyed && !this.isRead);
        if (!this.mayDecline)
            return this.bytes;
        if (!this.isCheck) {
            link.hasOffered = true;
            return withOwnersFirst(this.bytes, this.optionsAt, hasOffered);
        }
        const options = { ...this.request.options, owners: 'check' };
        return pack(this.method, this.keyParams, options, true);
    }

    get keyParams() {
        return this.method === 'put' ? [...this.route, ''] : this.route;
    }

    // Repeats a read at one site or, with 'check', asks for its report. A failure gives {}.
    askOnce(site, ms, owners) {
        const options = { ...this.request.options, owners, timeout: Math.max(Math.floor(ms), 1) };
        const step = new Operation(this.cluster, this.method, this.keyParams, options, site);
        step.isOnce = step.hasSearched = true;
        if (!owners) // The application may have reused the buffer of its key.
            step.bytes = Buffer.from(this.bytes);
        this.cluster.operations.add(step);
        step.start(performance.now());
        return step.promise.catch(({ result }) => (owners ? result : {}));
    }

    async declined(link, { owners_reachable: reached = 0, owners_needed: needed, region }) {
        const [{ site }, line] = [link, this.cluster.order.join(this)];
        if (!this.isCheck)
            this.cluster.order.reserve(this, link);
        if (reached < needed)
            KeyOrder.anchorAdmitted(line, link);
        [this.alarm, this.tried, this.attempts] = [Infinity, [], 0];
        const end = (best) => {
            this.endSurvey = null;
            if (!line.site || line.site === site)
                line.site = best || site;
            this.surveysLeft = best ? this.surveysLeft - 1 : 0;
            if (!this.isOver)
                this.follow(performance.now());
        };
        this.endSurvey = end;
        const best = reached < needed ? await survey(this, site, reached, region) : site;
        if (this.endSurvey === end)
            end(best);
    }

    // The node has said its first word: true where this may leave.
    greeted() {
        const torn = this.cluster.findTorn();
        if (torn) {
            this.fail(new Failure('WRONG_CLUSTER', torn, {}));
            return false;
        }
        if (this.cluster.directory.allows(this, this.link.site))
            return true;
        this.link.forget(this);
        if (this.isOnce)
            this.fail(new Failure('CONNECT', 'the node is in another region', {}));
        else if (this.firstReply)
            this.search(performance.now());
        else
            this.try(performance.now());
        return false;
    }

    // ---- waiting

    // Another node may be asked meanwhile: for a read, and for what has not left.
    mayMove(now) {
        const isHedged = this.isRead && this.method !== 'changes';
        return !this.only && (isHedged || !this.link.isUp) && this.attempts < ATTEMPTS_MAX &&
            this.tried.length < this.cluster.directory.sites.length &&
            now + 2 * PATIENCE_MS <= this.deadline;
    }

    // Sets when to look again for an answer.
    wait(now) {
        const left = this.deadline - now;
        // After a survey, an early hedge could end on the wrong side of a partition.
        const usual = this.hasSurveyed ? left : Math.max(this.cluster.patience(), PATIENCE_MS);
        const patience = this.link.isUp ? Math.min(left / 2, usual * 2 ** this.hedges) : left / 8;
        this.alarm = this.deadline + GRACE_MS;
        if (this.mayLeaveInSearch())
            this.alarm = now + left / 3;
        else if (this.mayMove(now))
            this.alarm = now + Math.max(patience, PATIENCE_MS);
    }

    // After the program was busy, the replies that came since the previous sweep may be unread.
    isDueInStall(now, previous) {
        return ++this.stalls > STALLS_MAX && previous >= this.alarm &&
            (previous >= this.deadline || now < this.deadline);
    }

    ring(now) {
        if (this.link?.isDelivering(now, this.deadline))
            return;
        if (this.mayLeaveInSearch())
            this.searchSilent(now);
        else if (this.isHeld && this.isHurried && now >= this.deadline)
            this.fail(new Failure('TIMEOUT', 'timed out in the queue: nothing was done', {}));
        else if (this.isHeld)
            this.flushLine(now);
        else if (this.link === null)
            this.try(now);
        else if (now >= this.deadline)
            this.late(now);
        else if (!this.mayMove(now) || this.link.isLoggingIn(now) || !this.move(now))
            this.wait(now);
    }

    // To another node that is well, if there is one. Where this one is only slow that takes of the
    // budget; where it says nothing to anybody and half of the time is over it does not.
    move(now) {
        const { link, cluster } = this;
        const isLost = now - link.since > SILENCE_MS && now * 2 >= this.startedAt + this.deadline;
        const next = cluster.directory.choose(this, now) || link.site;
        const isWell = !this.tried.includes(next) && next.failures === 0 && !next.isSilent(now) &&
            (next.isUp || !next.member);
        if (!isWell || link.isUp && !isLost && !cluster.spend())
            return false;
        link.forget(this, link.isUp && now - this.askedAt >= DOUBT_MS);
        this.hedges += link.isUp;
        if (link.isUp)
            this.attempts++;
        else
            this.tried.pop(); // it has heard nothing of this
        this.try(now, next);
        return true;
    }

    late(now) {
        const { site: { address }, socket, obstacle } = this.link;
        const text = `no answer from ${address} in ${Math.round(now - this.startedAt)} ms`;
        const failure = !socket.connecting ? new Failure('TIMEOUT', text, { sent: this.mayHaveRun })
            : new Failure('CONNECT', `cannot connect to ${address}: ${obstacle}`, {});
        this.link.forget(this, true);
        this.link = null;
        this.fail(failure);
    }

    // ---- searching
    //
    // A node that answers from fallback nodes alone, or with UNAVAILABLE, may be cut off from the
    // key's owners. The operation then asks the owners and a few endpoints, each once. If none of
    // them does better, it continues with the first reply.

    search(now) {
        const { cluster: { directory, discovery }, firstReply, tried } = this;
        const site = directory.chooseUntried(this, tried.length < ATTEMPTS_MAX, now);
        const isEarly = now * 2 < this.startedAt + this.deadline;
        discovery.isOutdated = true;
        this.link = null;
        if (site && now + PATIENCE_MS < this.deadline) {
            this.try(now, site);
        } else if (isEarly && !directory.topology && discovery.pending) {
            this.alarm = now; // The owners may be known by the next sweep.
        } else {
            this.firstReply = null;
            this.hasSearched = true;
            this.take(...firstReply);
        }
    }

    // A search can give up on any request but a write that may have been sent.
    mayLeaveInSearch() {
        return this.firstReply !== null && (!this.link || this.isRead || !this.isSent);
    }

    searchSilent(now) {
        const { link } = this;
        if (link?.isLoggingIn(now) && now < this.deadline)
            return;
        if (link && !link.isUp)
            link.site.failed();
        if (link)
            link.forget(this, link.isUp);
        this.search(now);
    }

    // ---- answers

    answered(error, result) {
        const { link } = this;
        this.link = null;
        this.cluster.heardAt = performance.now();
        if (this.route)
            this.cluster.discovery.notice(result);
        const lacksOwners = error ? error.startsWith('UNAVAILABLE ') && !result.acks
            : result.fallback_only;
        if (result.owners_needed && this.mayDecline) {
            if (result.owners_reachable !== result.owners_needed)
                link.hello.degraded = true;
            this.declined(link, result);
        } else if (lacksOwners && this.route && !this.hasSearched) {
            if (!this.firstReply) // Owners that were only slow get another chance.
                [this.firstReply, this.tried] = [[link, error, result], [link.site]];
            this.search(performance.now());
        } else {
            this.take(link, error, result);
        }
    }

    take(link, error, result) {
        if (error) {
            this.refused(link, ...codeAndText(error), result);
            return;
        }
        if (this.method === 'changes')
            this.cluster.directory.feedSite = link.site;
        if (this.method === 'get') {
            this.cluster.learn(performance.now() - this.askedAt);
            result.source = link.site;
        }
        if (this.route && !result.fallbacks)
            result.fallbacks = 0;
        const owners = this.isRead && this.seeksOwners && result.fallbacks && ownersOf(result);
        if (!this.mayDecline && owners > 0 && owners < (result.r || Infinity)) {
            this.alarm = Infinity;
            readFromOwners(this, link.site, result).then((best) => this.succeed(best));
        } else {
            this.succeed(result);
        }
    }

    succeed(result) {
        this.cluster.ended(this);
        this.resolve(result);
    }

    refused(link, code, text, result) {
        const { site } = link;
        const isOld = this.isRelayed && code === 'INVALID' && text.includes(': no option ');
        const isLoginLost = code === 'DENIED' && text.endsWith('log in again') && site.way.login;
        this.failure = new Failure(code, text, { answered: true, result });
        if ([...OF_NODE, 'UNAVAILABLE', 'STALE'].includes(code) && !this.isOnce)
            this.cluster.discovery.isOutdated = true;
        if (code === 'SHUTDOWN')
            site.failed();
        if (isLoginLost)
            link.retire();
        if (isLoginLost && !this.lostLogins?.has(site)) {
            // The node did nothing, and a new connection logs in.
            this.lostLogins = new Set(this.lostLogins).add(site);
            this.try(performance.now(), site);
        } else if (isOld || this.isRelayed && code === 'CLOSED') {
            this.failure = new Failure('CONNECT', `${site.address} cannot relay: ${text}`, {});
            this.again(true);
        } else {
            const isCutOff = this.method === 'changes' && code === 'UNAVAILABLE';
            this.again(isCutOff || this.failure.isRefusal(OF_NODE));
        }
    }

    // What a node said earlier tells more than that another could not be reached: it stays the
    // reason. So does any failure, compared to an unreachable address that was only discovered.
    wayFailed(code, text, isAnswer) {
        const { member } = this.link.site;
        this.link = null;
        if (isAnswer || this.isSent || !this.failure || !this.failure.answered && !member)
            this.failure = new Failure(code, text, { answered: isAnswer, sent: this.mayHaveRun });
        this.again(true, code === 'CONNECT' && !member && text.endsWith(NO_ANSWER));
    }

    // Asks again where that does no harm and there is hope. Where the way or the node was at fault:
    // at once, and for free, a node that was not asked yet. Else after a pause, within the budget.
    // `isSilent`: connecting has timed out, which is retried until the deadline.
    again(isOfSite, isSilent = false) {
        const { cluster, failure, tried } = this;
        const now = performance.now();
        const isReadLate = this.isRead && failure.code === 'TIMEOUT';
        if (this.firstReply && (isReadLate || failure.isRetryable(this.isRead))) {
            this.search(now);
            return;
        }
        // One refusal on the owners' side of a partition is no reason to change sides.
        if (this.hasSurveyed)
            this.seeksOwners = this.surveysLeft > 0 && now < this.halfTime;
        const isFree = isOfSite && !this.only && (isSilent ||
            cluster.directory.choices(this, now).some((site) => !tried.includes(site)));
        if (!isFree || failure.answered || failure.sent)
            this.attempts++;
        const pause = 1 + Math.random() * Math.min(10 << this.attempts, PAUSE_MS_MAX);
        this.alarm = now + (isFree ? 0 : pause);
        const isLasting = failure.isLasting() && this.hedges === 0;
        if (!failure.isRetryable(this.isRead) || this.attempts >= ATTEMPTS_MAX || this.isOnce ||
            this.alarm >= this.deadline || !isFree && (isLasting || !cluster.spend()))
            this.fail(failure);
        else if (isFree)
            this.try(now);
    }

    fail(failure) {
        const { code, text, answered } = failure;
        const isUnknown = failure.isUnknown(this.isRead);
        const title = text.startsWith(this.method) ? '' : `${this.method}${shown(this.key)}: `;
        const hint = isUnknown && !answered ? ': it may still take effect' : '';
        if (this.link)
            this.link.forget(this);
        this.isOver = true;
        this.cluster.ended(this);
        const error = new QuorateError(code, title + text + hint, isUnknown);
        Object.defineProperty(error, 'result', { value: failure.result });
        if (failure.result.explain)
            error.explain = failure.result.explain;
        this.reject(error);
    }
}

// ---- all nodes ----------------------------------------------------------------------------------

// First come, first served, however many there are: an array by itself gets slow then.
class Line {
    constructor() {
        this.first = []; // the next one is the last
        this.others = [];
    }

    get size() {
        return this.first.length + this.others.length;
    }

    push(one) {
        this.others.push(one);
    }

    shift() {
        if (this.first.length === 0)
            [this.first, this.others] = [this.others.reverse(), []];
        return this.first.pop();
    }

    all() {
        return [...this.first, ...this.others];
    }
}

class Cluster {
    constructor(endpoints, { valueMax, tls, login, discover = true, region }, way) {
        if (region && (typeof region !== 'string' || !discover))
            throw new QuorateError('INVALID', 'region must be a string, and requires discovery');
        this.directory = new Directory(endpoints, way || wayOf(tls, login),
            region === undefined && discover ? process.env.QUORATE_REGION : region);
        this.discovery = new Discovery(this, discover);
        this.branches = new Set();
        this.valueMax = valueMax;
        this.operations = new Set(); // under way
        this.line = new Line(); // those that wait for their turn
        this.order = new KeyOrder();
        this.created = 0; // operations
        this.heardAt = 0; // when a node answered last, or was asked after nobody was
        this.timer = null;
        this.isClosed = false;
        this.isTorn = false;
        this.budget = 10; // repetitions that may still be made: a tenth of the requests, and a few
        this.mean = 0; // of what gets took lately, and
        this.deviation = 0;
    }

    // The same nodes with new connections, which also close with this cluster.
    branch() {
        const { endpoints, way, region, regions, topology } = this.directory;
        const other = new Cluster(endpoints.map(({ address }) => address),
            { discover: this.discovery.isOn, region }, way);
        other.directory.regions = regions;
        if (topology)
            other.directory.learn(topology);
        other.isClosed = this.isClosed;
        this.branches.add(other);
        return other;
    }

    findTorn() {
        const torn = this.directory.findTorn();
        this.isTorn = torn !== undefined;
        return torn;
    }

    // ---- repetitions

    spend() {
        const isLeft = this.budget >= 1;
        this.budget -= isLeft;
        return isLeft;
    }

    learn(took) {
        this.deviation += (Math.abs(took - this.mean) - this.deviation) / 4;
        this.mean += (took - this.mean) / 8;
    }

    // How long a get may take, as for a segment of TCP (RFC 6298): mean and four deviations.
    patience() {
        return this.mean > 0 ? this.mean + 4 * this.deviation : Infinity;
    }

    // ---- requests

    // Asks any node, or only the one of that site.
    async ask(method, params, options, only) {
        if (this.directory.region && REGIONAL.includes(method))
            await this.discovery.findRegion(options.timeout);
        const torn = this.isTorn && this.findTorn();
        if (this.isClosed || torn)
            throw new QuorateError(torn ? 'WRONG_CLUSTER' : 'CLOSED',
                torn || 'the client is closed');
        const operation = new Operation(this, method, params, options, only);
        this.discovery.refreshIfDue(operation.startedAt);
        this.budget = Math.min(this.budget + 0.1, 50);
        this.line.push(operation);
        if (this.line.size === 1)
            process.nextTick(() => this.next()); // its time does not run while others are made
        try {
            return await operation.promise;
        } catch (error) {
            // What came with an answer knows nothing of who asked; here it learns.
            Error.captureStackTrace(error, this.ask);
            throw error;
        }
    }

    // Asks one member, at its own address or relayed by an endpoint. An address that has failed is
    // tried last.
    async askMember(method, params, options, { address, ...member }) {
        const own = this.directory.site(address, member);
        const [first, second] = own.failures > 0 ? [undefined, own] : [own, undefined];
        const all = { ...options, member: member.id };
        try {
            return await this.ask(method, params, all, first);
        } catch (error) {
            if (![...OF_WAY, 'TIMEOUT'].includes(error.code))
                throw error;
        }
        return this.ask(method, params, all, second);
    }

    next() {
        const now = performance.now();
        if (this.operations.size === 0)
            this.heardAt = now;
        while (this.line.size > 0 && this.operations.size < OPERATIONS_MAX) {
            const operation = this.line.shift();
            if (operation.isOver)
                continue;
            this.operations.add(operation);
            operation.start(now);
        }
        if (!this.timer && this.operations.size > 0) {
            this.swept = now;
            this.timer = setInterval(() => this.sweep(), SWEEP_MS);
        }
    }

    ended(operation) {
        this.operations.delete(operation);
        this.order.leave(operation);
        if (this.line.size > 0)
            this.next();
    }

    // Looks after the operations. While there are any this keeps the process alive.
    sweep() {
        const now = performance.now();
        this.findTorn(); // an endpoint may have connected in the background
        const [isStalled, previous] = [now - this.swept > STALL_MS, this.swept];
        this.swept = now;
        for (const operation of this.operations) {
            if (isStalled ? operation.isDueInStall(now, previous) : now >= operation.alarm)
                operation.ring(now);
        }
        if (isStalled)
            return;
        for (const operation of this.line.all())
            operation.queue(now);
        // The checks that outlive their survey must not keep the process alive.
        if (this.line.size === 0 && [...this.operations].every(({ isOnce }) => isOnce))
            this.operations.forEach((step) => step.fail(new Failure('CLOSED', 'abandoned', {})));
        for (const link of this.directory.links())
            link.sweep(now, this.operations.size === 0);
        if (this.operations.size === 0) {
            clearInterval(this.timer);
            this.timer = null;
        }
    }

    close() {
        this.isClosed = true;
        for (const other of this.branches)
            other.close();
        const asked = [...this.line.all(), ...this.operations];
        this.line = new Line();
        for (const operation of asked) {
            const sent = operation.link !== null && operation.mayHaveRun;
            operation.fail(new Failure('CLOSED', 'the client was closed', { sent }));
        }
        for (const link of this.directory.links())
            link.end('CLOSED', 'the client was closed');
        clearInterval(this.timer);
    }
}

module.exports = { Cluster, TIMEOUT_MS, isWrong };
