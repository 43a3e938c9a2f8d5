// SPDX-License-Identifier: Apache-2.0
//
// The connection to a node, with many questions under way.
//
//     connecting -> greeting (a ping, and a login where there is a user) -> up -> ended
//
// The system accepts connections also for a node that hangs, so questions are held until the ping
// is answered, and may be taken elsewhere meanwhile. What is asked in one turn leaves in one write.
'use strict';

const { X509Certificate } = require('crypto');
const fs = require('fs');
const net = require('net');
const tls = require('tls');
const { resolve } = require('path');
const { performance } = require('perf_hooks');
const { setTimeout: sleep } = require('timers/promises');
const { lookUp, probeAndLookUp } = require('./lookup');
const { QuorateError, pack, readMessage, stamp } = require('./wire');

const REPLY_MAX = 256 << 20;
const UNWANTED_MAX = 256 << 10; // a larger unwanted reply costs more than a new connection
const CONNECT_MS = 1000; // for the last address of a name
const ADDRESS_MS = 250; // for each earlier address; both grow after a failure
const LOOKUP_MS = 1000; // after this, the result of the previous lookup is used
const PING_MS = 1000; // between pings, while a node is a candidate for requests
const NO_ANSWER = 'no answer in time';
const LOGIN_MS = 10000; // a node may have many to check, and rejects a password a second late
const SILENCE_MS = 100; // a node that owes answers and says nothing for so long is not preferred
const AVOID_MS = 250; // after a failure, doubled each time up to AVOID_MS_MAX
const AVOID_MS_MAX = 8000;
const WARM_UP_MS = 2000; // a restarted node delays reads, so it is not preferred for so long
const BUSY = 8; // answers owed that make a connection to another node worth while
const SECRETS_ADVICE = '; QUORATE_SECRETS enables TLS: if the node has no TLS, set QUORATE_TLS=no';
const PING = pack('ping', [], {}, false); // its id is 0, which no question has

class Link {
    constructor(site) {
        this.site = site;
        this.isUp = false;
        this.isKnown = false; // the node has answered the ping: a login is under way
        this.nodeId = undefined; // from that answer
        this.hello = {}; // the latest answer to a ping
        this.pingedAt = performance.now();
        this.isPinging = false; // so `hello` may be outdated
        this.warmAt = 0;
        this.isEnded = false;
        this.questions = new Map(); // operations by id, oldest first
        this.lastId = 0;
        this.sentCount = 0;
        this.hasOffered = false; // a request that may be declined was sent since the last decline
        this.isOwing = false; // the node has been silent since a request that nothing waits for
        this.leaving = []; // operations, at the end of the turn
        this.heard = 0; // how often bytes came
        this.since = performance.now(); // it has been silent, if it owes anything
        this.chunks = []; // of an answer that has not come whole
        this.size = 0;
        this.wanted = 1;
        this.arriving = 0; // the id of that answer, if it is known
        this.arrivingSince = 0;
        this.ended = new AbortController();
        this.connect(site);
    }

    connect({ host, port, failures, way: { secure } }) {
        const addressMs = ADDRESS_MS * (failures ? 4 : 1);
        const allowTime = (addresses) => {
            const ms = CONNECT_MS * (failures ? 2 : 1) + addressMs * (addresses - 1);
            [this.until, this.obstacle] = [performance.now() + ms, NO_ANSWER];
        };
        const lookup = (name, options, done) => {
            [this.until, this.obstacle] = [Infinity, 'the name lookup has not finished'];
            this.site.lookUp(options, this.ended.signal).then((results) => {
                allowTime([results[1]].flat().length);
                done(...results);
            });
        };
        const to = { host, port, lookup, noDelay: true, autoSelectFamily: true,
            autoSelectFamilyAttemptTimeout: addressMs };
        allowTime(1);
        if (secure?.reload)
            secure.reload();
        this.socket = secure ? tls.connect({ ...to, ...secure }) : net.connect(to);
        this.socket.unref(); // operations keep the process alive, see Cluster.sweep
        this.socket.on(secure ? 'secureConnect' : 'connect', () => this.greet());
        this.socket.on('data', (bytes) => this.take(bytes));
        this.socket.on('error', ({ code, message }) => {
            const isHandshake = !this.socket.authorized && /^(ECONNRESET|ERR_SSL_)/.test(code);
            this.broke((message || code).trim() + (isHandshake && secure?.advice || ''));
        });
        this.socket.on('close', () => this.broke('closed by the node'));
    }

    greet() {
        this.socket.setNoDelay(true).unref().write(PING);
    }

    // ---- questions

    nextId() {
        do
            this.lastId = this.lastId % 0xffffffff + 1;
        while (this.questions.has(this.lastId));
        return this.lastId;
    }

    get isIdle() {
        return this.questions.size === 0 && !this.isOwing;
    }

    // Sends a ping, so that the node counts as silent unless it answers.
    probe() {
        if (!this.isUp || !this.isIdle)
            return;
        this.since = performance.now();
        this.isOwing = true;
        this.socket.write(stamp(Buffer.from(PING), this.nextId()));
    }

    // 1 if the node reports itself as slow, and 2 if cut off. Renews an old report.
    avoidance(now) {
        if (now > this.pingedAt + PING_MS) {
            [this.pingedAt, this.isPinging] = [now, true];
            this.socket.write(PING);
        }
        return Math.min(this.hello.avoid || 0, 2);
    }

    // A wanted answer is arriving. Once its rate is known, that must meet the deadline.
    isDelivering(now, deadline) {
        const [took, left] = [now - this.arrivingSince, deadline - now];
        return this.questions.has(this.arriving) && now - this.since < left / 4 &&
            (took < left / 2 || took * (this.wanted - this.size) < left * this.size);
    }

    ask(operation) {
        if (this.isUp && this.isIdle)
            this.since = operation.askedAt;
        operation.id = this.nextId();
        this.questions.set(operation.id, operation);
        if (this.isUp)
            this.send(operation);
    }

    send(operation) {
        if (this.leaving.push(operation) === 1)
            process.nextTick(() => this.flush());
    }

    flush() {
        const now = performance.now();
        const parts = [];
        for (const operation of this.leaving) {
            if (operation.link === this && !operation.isSent && !operation.hold())
                parts.push(operation.leave(now));
        }
        this.leaving = [];
        if (parts.length > 0)
            this.socket.write(parts.length === 1 ? parts[0] : Buffer.concat(parts));
    }

    // The answer is no longer wanted. `isDoubted`: it did not come in time. Where nothing at all
    // has come since the question the other end may be gone without a word: the link is asked
    // nothing more, and closes with its last question.
    forget(operation, isDoubted = false) {
        this.questions.delete(operation.id);
        this.isOwing = this.isOwing || operation.isSent && operation.heard === this.heard;
        if (isDoubted && operation.heard === this.heard && this.site.link === this) {
            this.site.link = null;
            this.site.failed();
        }
        if (this.site.link !== this)
            this.retire();
    }

    // The link takes no new requests, and closes after the last answer.
    retire() {
        if (this.site.link === this)
            this.site.link = null;
        if (this.questions.size === 0)
            this.socket.destroy();
    }

    // ---- answers

    take(bytes) {
        this.heard++;
        this.isOwing = false;
        this.since = performance.now();
        this.chunks.push(bytes);
        this.size += bytes.length;
        const isLarge = this.arriving && Math.max(this.size, this.wanted) > UNWANTED_MAX;
        if (isLarge && !this.questions.has(this.arriving))
            this.retire(); // Only closing stops the transfer.
        if (this.size < this.wanted)
            return;
        const all = this.chunks.length === 1 ? bytes : Buffer.concat(this.chunks);
        const at = this.read(all);
        this.chunks = at < all.length ? [all.subarray(at)] : [];
        this.size = all.length - at;
    }

    // Returns where the first answer begins that has not come whole.
    read(bytes) {
        let at = 0;
        this.wanted = 1;
        while (at < bytes.length && !this.isEnded) {
            const { message, end, wanted = 1 } = this.readOne(bytes, at);
            this.wanted = wanted;
            if (end === undefined)
                break;
            at = end;
            this.arriving = 0;
            this.answered(...message);
        }
        return at;
    }

    // An answer: [1, id, error, result].
    readOne(bytes, at) {
        try {
            const read = readMessage(bytes, at);
            if (read.wanted > REPLY_MAX)
                throw new Error('too large');
            if (read.end !== undefined)
                checkAnswer(read.message);
            else if (!this.arriving)
                [this.arriving, this.arrivingSince] = [idOf(bytes, at), this.since];
            return read;
        } catch (error) {
            this.end('PROTOCOL',
                `${this.site.address}: the server does not speak the quorate protocol`);
            return {};
        }
    }

    answered(type, id, error, answer) {
        const result = answer || {};
        const operation = this.questions.get(id);
        if (id === 0 && !error && (this.isUp || !this.isKnown)) // not the login
            [this.hello, this.isPinging] = [result, false];
        if (id === 0 && !this.isUp) {
            this.greeted(error, result);
        } else if (operation) { // else it was given up
            this.forget(operation);
            operation.answered(error, result);
        }
    }

    greeted(error, result) {
        const isOld = this.isKnown && error && error.startsWith('METHOD '); // it knows no users
        const mismatch = !this.isKnown && this.site.findMismatch(error, result);
        if (mismatch) { // before the login, so that the wrong node never receives the password
            this.broke(mismatch);
            return;
        }
        if (error && !isOld) { // it takes no more connections, or not this user
            let [code, text] = codeAndText(error);
            if (code === 'PRECONDITION') // The node requires TLS or a certificate.
                [code, text] = ['DENIED', `${text.split(':')[0]}: pass { secrets } or { tls }`];
            this.site.denial = code === 'DENIED' ? text : null;
            this.end(code, text, true);
            return;
        }
        if (!this.isKnown)
            [this.clusterId, this.nodeId] = [result.cluster, result.id];
        if (result.starting)
            this.warmAt = performance.now() + WARM_UP_MS;
        if (!this.isKnown && this.site.way.login) {
            this.isKnown = true;
            this.until = performance.now() + LOGIN_MS;
            this.socket.write(this.site.way.login);
            return;
        }
        this.isUp = true;
        this.site.greeted(this);
        for (const operation of [...this.questions.values()]) {
            if (operation.greeted())
                this.send(operation);
        }
    }

    // Another node would check the password no faster, and would reject it just as late.
    isLoggingIn(now) {
        return this.isKnown && !this.isUp && now - this.since < 1500;
    }

    // ---- the end

    // Who waits for a node's first word decides how long; a link that nobody waits for is given up.
    // A pending connect keeps the process alive, so it ends as soon as the client is idle.
    sweep(now, isIdle) {
        const isWaited = !this.socket.connecting && this.questions.size > 0;
        if (!this.isUp && !isWaited && (now >= this.until || isIdle && this.socket.connecting))
            this.broke(this.obstacle);
        else if (this.isOwing && this.questions.size === 0 && now - this.since > CONNECT_MS)
            this.broke('the node stopped responding');
    }

    broke(why) {
        const { address } = this.site;
        if (!this.isEnded && !this.isUp)
            this.site.denial = null;
        if (this.isUp)
            this.end('CLOSED', `the connection to ${address} ended: ${why}`);
        else
            this.end('CONNECT', `cannot connect to ${address}: ${why}`);
    }

    end(code, text, isAnswer = false) {
        const asked = [...this.questions.values()];
        if (this.isEnded)
            return;
        this.isEnded = true;
        this.site.way.losses += this.isUp;
        if (this.site.link === this)
            this.site.link = null;
        if (!this.isIdle || !this.isUp)
            this.site.failed();
        this.questions.clear();
        this.socket.destroy();
        this.ended.abort();
        for (const operation of asked)
            operation.wayFailed(code, text, isAnswer);
    }
}

// The id of an incomplete answer, if that has arrived.
function idOf(bytes, at) {
    return readMessage(bytes, at + 2).message;
}

function checkAnswer([type, , error]) {
    if (type !== 1 || error !== null && typeof error !== 'string')
        throw new Error('no answer');
}

// Of what a node says when it refuses.
function codeAndText(error) {
    const [code] = error.split(' ', 1);
    return [code, error.slice(code.length + 1)];
}

// Options for tls.connect from the paths of the CA, certificate and key, each of which is optional.
// Their reload() keeps the working context while a file is missing or invalid.
function tlsOfFiles(...names) {
    const paths = names.map((name) => name && resolve(name));
    const read = () => paths.map((path) => (path ? fs.readFileSync(path) : undefined));
    const contextOf = ([ca, cert, key = cert]) => tls.createSecureContext({ ca, cert, key });
    let loaded = read();
    return {
        secureContext: contextOf(loaded),
        reload() {
            try {
                // A pipe can be read only once, and a context accepts a CA without a certificate.
                if (paths.some((path) => path && !fs.statSync(path).isFile()))
                    return;
                const files = read();
                const isNew = files.some((file, i) => file && !file.equals(loaded[i]));
                if (isNew && (!files[0] || new X509Certificate(files[0])))
                    [this.secureContext, loaded] = [contextOf(files), files];
            } catch (error) {
                // The next connection tries again.
            }
        },
    };
}

// A node's directory has no client certificate, but still serves a user with a password.
function tlsOfSecrets(directory) {
    try {
        const path = `${directory}/admin.pem`;
        return tlsOfFiles(`${directory}/ca.crt`, fs.existsSync(path) && path);
    } catch (error) {
        throw new QuorateError('INVALID', `secrets: cannot use ${directory}: ${error.message}`);
    }
}

// What the environment says, as to the command line; undefined: no TLS.
function secureNamed({ env } = process) {
    const [ca, cert, key] = ['CA', 'CERT', 'KEY'].map((name) => env[`QUORATE_TLS_${name}`]);
    if (!ca && !cert && env.QUORATE_TLS !== 'no' && env.QUORATE_SECRETS)
        return { ...tlsOfSecrets(env.QUORATE_SECRETS), advice: SECRETS_ADVICE };
    const isWanted = ca || cert || !['', 'no', undefined].includes(env.QUORATE_TLS);
    return isWanted ? tlsOfFiles(ca, cert, key) : undefined;
}

// The same of who logs in; undefined: nobody does.
function loginNamed({ env } = process) {
    const { QUORATE_USER: user, QUORATE_PASSWORD: word, QUORATE_PASSWORD_FILE: file } = env;
    const firstLine = () => /^[^\r\n]*/.exec(fs.readFileSync(file, 'latin1'))[0];
    const password = word || (user && file ? Buffer.from(firstLine(), 'latin1') : '');
    return user ? { user, password } : undefined;
}

// How nodes are spoken to. `losses` counts ended connections, which may signal a topology change.
function wayOf(secure = secureNamed(), login = loginNamed()) {
    const request = login && pack('login', [login.user, login.password], {}, false);
    return { secure, login: request, losses: 0 };
}

// Where a node listens. `way`: `secure` is what tls.connect takes, or undefined; `login` a request.
// `member`: the { id, cluster } that must answer at an address learned from the topology.
class Site {
    constructor(address, way, member) {
        const form = /^(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d+))?$/;
        const [, v6, name = '', port = 7400] = form.exec(address) || [];
        if (!v6 && /^\d*$/.test(name) || port < 1 || port > 65535)
            throw new QuorateError('INVALID', `"${address}" is not host:port`);
        this.address = address;
        this.way = way;
        this.member = member;
        this.host = v6 || name;
        this.port = Number(port);
        this.link = null;
        this.isSole = false; // it is the only endpoint
        this.wantedAt = 0; // when its name was first needed
        this.lookup = null; // in progress
        this.resolved = null; // the results of the last successful one
        this.clusterId = ''; // of the node that was met here last
        this.nodeId = undefined;
        this.failures = 0; // since it last answered
        this.avoidUntil = 0;
        this.denial = null; // the node's message, if it rejected the last login
    }

    get isUp() {
        return this.link !== null && this.link.isUp;
    }

    open() {
        this.link = this.link || new Link(this);
        return this.link;
    }

    // Gives the arguments for the callback of dns.lookup. A lookup outlives its link, so that a
    // later one can connect while a name server is down.
    lookUp(options, signal) {
        const start = this.isSole || this.resolved ? lookUp : probeAndLookUp;
        this.wantedAt = this.wantedAt || performance.now();
        const waitedMs = performance.now() - this.wantedAt;
        this.lookup = this.lookup || start(this.host, options, signal, waitedMs).then((results) => {
            [this.lookup, this.resolved] = [null, results[0] ? this.resolved : results];
            return results;
        });
        return !this.resolved ? this.lookup
            : Promise.race([this.lookup, sleep(LOOKUP_MS, this.resolved, { ref: false })]);
    }

    // Explains why the answer to the first ping does not come from the expected member.
    findMismatch(error, { id, cluster }) {
        const { member } = this;
        if (!member || id === member.id && (cluster === member.cluster || /^0+$/.test(cluster)))
            return null;
        return error || `node ${id} of cluster ${cluster} answers there instead of node ${
            member.id} of cluster ${member.cluster}`;
    }

    // The node rejected the login, and it is too early to try again.
    isDenied(now) {
        return this.denial !== null && this.link === null && now < this.avoidUntil;
    }

    greeted({ clusterId, nodeId }) {
        this.nodeId = nodeId;
        this.clusterId = clusterId;
        this.denial = null;
        this.failures = 0;
        this.avoidUntil = 0;
    }

    // All that were under way tell of one failure.
    failed() {
        const now = performance.now();
        if (now >= this.avoidUntil)
            this.avoidUntil = now + Math.min(AVOID_MS * 2 ** this.failures++, AVOID_MS_MAX);
    }

    // Whether a node is back a ping finds out, not a request.
    probe(now) {
        if (this.failures > 0 && !this.link && now >= this.avoidUntil)
            this.open();
    }

    isSilent(now) {
        const { link } = this;
        return link !== null && (!link.isIdle || !link.isUp) && now - link.since > SILENCE_MS;
    }

    isPrompt(now) {
        return this.isUp && now >= Math.max(this.avoidUntil, this.link.warmAt) &&
            !this.link.avoidance(now) && !this.isSilent(now);
    }

    // The lower the better.
    cost(now) {
        const owed = this.link ? this.link.questions.size : 0;
        return (this.failures ? 1e12 : 0) + (this.isSilent(now) ? 1e9 : 0) +
            owed + (this.isUp ? this.link.avoidance(now) * 1e5 : BUSY);
    }
}

module.exports = { Site, codeAndText, tlsOfSecrets, wayOf, NO_ANSWER, SILENCE_MS };
