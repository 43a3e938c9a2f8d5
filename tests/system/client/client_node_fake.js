// SPDX-License-Identifier: Apache-2.0
//
// A node that is made up, for tests of the client in Node.js: it answers as the test says.
'use strict';

const net = require('net');
const { readMessage } = require('quorate/client/node/wire');

// MessagePack, in the longest spellings.
function encode(value) {
    const head = (type, size) => Buffer.from([type, size >>> 24, size >>> 16, size >>> 8, size]);
    if (value === null || value === undefined)
        return Buffer.from([0xc0]);
    if (typeof value === 'boolean')
        return Buffer.from([value ? 0xc3 : 0xc2]);
    if (typeof value === 'number' && value >= 2 ** 32)
        return Buffer.concat([head(0xcf, value / 2 ** 32), head(0, value).subarray(1)]);
    if (typeof value === 'number')
        return head(0xce, value);
    if (typeof value === 'string')
        return Buffer.concat([head(0xdb, Buffer.byteLength(value)), Buffer.from(value)]);
    if (Buffer.isBuffer(value))
        return Buffer.concat([head(0xc6, value.length), value]);
    if (Array.isArray(value))
        return Buffer.concat([head(0xdd, value.length), ...value.map(encode)]);
    const entries = Object.entries(value);
    return Buffer.concat([head(0xdf, entries.length), ...entries.flat().map(encode)]);
}

const CLUSTER = '00000000000000c1';
const found = (value) => ({ found: true, values: [{ value: Buffer.from(value) }], context: null });
const written = { dot: '00000000000000a1:1', context: Buffer.from([1]), acks: 2, w: 2 };

// Calls answer(method, params, guest) for each request; what it returns is the result, a text the
// error, undefined: no answer comes. guest.say(...) says something else, and guest.socket is there.
class FakeNode {
    constructor(answer, greet = () => ({ cluster: CLUSTER, id: this.address })) {
        this.answer = answer;
        this.greet = greet;
        this.asked = []; // methods, but for greetings
        this.hasTopology = false; // `answer` also receives requests for the topology
        this.chunks = 0; // how often bytes came
        this.sockets = new Set();
        this.server = net.createServer((socket) => this.serve(socket));
    }

    async open() {
        await new Promise((resolve) => { this.server.listen(0, '127.0.0.1', resolve); });
        this.address = `127.0.0.1:${this.server.address().port}`;
        return this;
    }

    close() {
        this.server.close();
        this.sockets.forEach((socket) => socket.destroy());
    }

    serve(socket) {
        let bytes = Buffer.alloc(0);
        this.sockets.add(socket);
        socket.on('error', () => {});
        socket.on('close', () => this.sockets.delete(socket));
        socket.on('data', (more) => {
            let at = 0;
            this.chunks++;
            bytes = Buffer.concat([bytes, more]);
            while (at < bytes.length) {
                const { message, end } = readMessage(bytes, at);
                if (!message)
                    break;
                at = end;
                this.take(socket, message);
            }
            bytes = bytes.subarray(at);
        });
    }

    async take(socket, [, id, method, params]) {
        const say = (error, result) => socket.write(encode([1, id, error, result]));
        if (method === 'topology' && !this.hasTopology) {
            say('METHOD no method topology', null);
            return;
        }
        if (id !== 0)
            this.asked.push(method);
        const answer = await (id === 0 ? this.greet : this.answer)(method, params, { socket, say });
        if (typeof answer === 'string')
            say(answer, null);
        else if (answer !== undefined)
            say(null, answer);
    }
}

module.exports = { CLUSTER, FakeNode, encode, found, written };
