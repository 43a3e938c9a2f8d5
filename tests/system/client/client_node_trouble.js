// SPDX-License-Identifier: Apache-2.0
//
// node client_node_trouble.js: the client in Node.js against nodes that are made up, which refuse,
// hang, talk nonsense and die. Above all: a write that may have taken effect is never sent again.
'use strict';

const assert = require('assert');
const { execFile } = require('child_process');
const test = require('node:test');
const { Client } = require('quorate');
const { Directory } = require('quorate/client/node/directory');
const wire = require('quorate/client/node/wire');
const { CLUSTER, FakeNode, encode, found, written } = require('./client_node_fake');

// Runs with a node for each way of answering and a client of them all.
function withNodes(name, fakes, run, options) {
    test(name, async () => {
        const nodes = await Promise.all(fakes.map((fake) => fake.open()));
        const client = new Client(nodes.map(({ address }) => address), options);
        try {
            await run(client, nodes);
        } finally {
            client.close();
            nodes.forEach((node) => node.close());
        }
    });
}

const answering = (...answer) => new FakeNode(...answer);
const asked = (nodes) => nodes.reduce((sum, node) => sum + node.asked.length, 0);
const hangUp = (method, params, { socket }) => { socket.destroy(); };
const silent = () => undefined;

// ---- what is repeated ---------------------------------------------------------------------------

withNodes('a write that may have arrived is not sent again', [
    answering(hangUp), answering(hangUp), answering(hangUp),
], async (client, nodes) => {
    await assert.rejects(client.put('a', '1'), { code: 'CLOSED', unknown: true });
    await assert.rejects(client.delete('a'), { code: 'CLOSED', unknown: true });
    await assert.rejects(client.expire('a', 1), { code: 'CLOSED', unknown: true });
    assert.strictEqual(asked(nodes), 3);
});

withNodes('a read is', [answering(hangUp), answering(hangUp)], async (client, nodes) => {
    nodes[1].answer = () => found('1');
    assert.strictEqual((await client.get('a')).text, '1');
});

withNodes('what a node refuses for a reason of its own is asked of each other once', [
    answering(() => 'DISK_FULL no room'), answering(() => 'DISK_FULL no room'),
    answering(() => 'DISK_FULL no room'),
], async (client, nodes) => {
    await assert.rejects(client.put('a', '1'), { code: 'DISK_FULL', unknown: false });
    assert.deepStrictEqual(nodes.map((node) => node.asked.length), [1, 1, 1]);
    nodes[0].answer = () => written;
    assert.strictEqual((await client.put('a', '1')).acks, 2);
});

withNodes('a refusal by a node that had begun is no refusal', [
    answering((method, params, { say }) => { say('SHUTDOWN in the midst', { acks: 1 }); }),
    answering((method, params, { say }) => { say('SHUTDOWN in the midst', { acks: 1 }); }),
], async (client, nodes) => {
    await assert.rejects(client.put('a', '1'), { code: 'SHUTDOWN', unknown: true });
    assert.strictEqual(asked(nodes), 1);
});

withNodes('what is wrong is not repeated', [
    answering(() => 'INVALID nonsense'), answering(() => 'INVALID nonsense'),
], async (client, nodes) => {
    await assert.rejects(client.put('a', '1'), { code: 'INVALID', unknown: false });
    assert.strictEqual(asked(nodes), 1);
});

let refusals = 0;
withNodes('an overloaded node is asked again after a pause', [
    answering(() => (++refusals < 4 ? 'OVERLOADED too much' : written)),
], async (client, nodes) => {
    await client.put('a', '1');
    assert.strictEqual(asked(nodes), 4);
});

withNodes('but not by everybody', [
    answering(() => 'OVERLOADED too much'),
], async (client, nodes) => {
    const puts = Array.from({ length: 500 }, () => client.put('a', '1'));
    const results = await Promise.allSettled(puts);
    assert.ok(results.every(({ reason }) => reason.code === 'OVERLOADED' && !reason.unknown));
    assert.ok(asked(nodes) > 500 && asked(nodes) <= 500 + 60, `${asked(nodes)} requests`);
}, { timeout: 20000 });

// ---- nodes that hang ----------------------------------------------------------------------------

withNodes('a node that accepts connections and says nothing costs no write', [
    answering(silent, silent), answering(() => written), answering(silent, silent),
], async (client, nodes) => {
    for (let i = 0; i < 5; i++)
        await client.put('a', '1', { timeout: 20000 });
    assert.deepStrictEqual(nodes.map((node) => node.asked.length), [0, 5, 0]);
});

withNodes('a node that owes answers is asked no more', [
    answering(silent), answering(silent),
], async (client, nodes) => {
    for (const node of nodes)
        node.answer = () => { node.greet = silent; };
    const put = client.put('a', '1', { timeout: 300 });
    await assert.rejects(put, { code: 'TIMEOUT', unknown: true });
    assert.strictEqual(asked(nodes), 1);
    const well = nodes.find((node) => node.asked.length === 0);
    well.answer = () => written;
    for (let i = 0; i < 5; i++)
        await client.put('a', '1', { timeout: 20000 });
    assert.strictEqual(well.asked.length, 5);
}, { discover: false }); // an answer about the topology would break the silence

withNodes('a write avoids the node that a read has given up on', [
    answering(() => found('1')), answering(() => found('1')),
], async (client, nodes) => {
    await client.get('a');
    const used = nodes.find((node) => node.asked.length > 0);
    used.answer = used.greet = silent;
    await client.get('a');
    await new Promise((resolve) => { setTimeout(resolve, 200); });
    await client.put('a', '1');
}, { discover: false, timeout: 10000 });

withNodes('a read goes on to another node', [
    answering(silent), answering(silent), answering(silent),
], async (client, nodes) => {
    nodes[1].answer = () => found('1');
    for (let i = 0; i < 5; i++)
        assert.strictEqual((await client.get('a', { timeout: 20000 })).text, '1');
});

withNodes('nobody has said a word: nothing was written', [
    answering(silent, silent), answering(silent, silent),
], async (client, nodes) => {
    const put = client.put('a', '1', { timeout: 300 });
    await assert.rejects(put, { code: 'TIMEOUT', unknown: false });
    assert.strictEqual(asked(nodes), 0);
});

withNodes('a program that was busy does not take that for silence', [
    answering(() => written),
], async (client, [node]) => {
    await client.put('a', '1');
    // The node shares this process, so the answer waits in the socket until after the deadline.
    node.answer = (method, params, { say }) => {
        say(null, written);
        for (const until = Date.now() + 600; Date.now() < until;);
    };
    await client.put('a', '2', { timeout: 200 });
});

withNodes('a program that is always busy still gets its timeout', [
    answering(silent),
], async (client) => {
    let turns = 0;
    const busy = setInterval(() => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120);
        if (++turns === 30)
            clearInterval(busy);
    });
    await assert.rejects(client.get('a', { timeout: 200 }));
    clearInterval(busy);
    assert.ok(turns < 30);
});

withNodes('a node is avoided for as long as it asks', [
    answering(() => written), answering(() => written),
], async (client, nodes) => {
    for (const avoided of nodes) {
        for (const node of nodes) {
            const hello = { cluster: CLUSTER, owners_option: true, avoid: +(node === avoided) };
            node.greet = () => hello;
        }
        for (let round = 0; round === 0 || round < 100 && avoided.asked.length > 0; round++) {
            avoided.asked = [];
            await client.putMany(Array(40).fill(['a', '1']));
            await new Promise((resolve) => { setTimeout(resolve, 200); });
        }
        assert.strictEqual(avoided.asked.length, 0);
    }
}, { discover: false, timeout: 20000 });

// ---- connections --------------------------------------------------------------------------------

withNodes('a node without room for a connection is passed by', [
    answering(() => written, () => 'OVERLOADED as many connections as I take'),
    answering(() => written),
], async (client, nodes) => {
    for (let i = 0; i < 5; i++)
        await client.put('a', '1');
    assert.deepStrictEqual(nodes.map((node) => node.asked.length), [0, 5]);
});

const nonsense = ['HTTP/1.1 400 Bad Request\r\n\r\n', '\0', '\x91', '\xc1', '\x94\x01\x00\x01\xc0',
    '\xdd\xff\xff\xff\xff\xc1', '\x91'.repeat(100), '\xc6\xff\xff\xff\xff'];
for (const words of nonsense) {
    withNodes(`nonsense: ${JSON.stringify(words.slice(0, 8))}`, [
        answering(silent, (method, params, { socket }) => { socket.write(words, 'latin1'); }),
    ], async (client) => {
        const get = client.get('a', { timeout: 300 });
        await assert.rejects(get, (error) => ['PROTOCOL', 'TIMEOUT'].includes(error.code));
    });
}

withNodes('an answer that comes in pieces', [
    answering(() => found('x'.repeat(3000000))),
], async (client) => {
    const entries = await client.getMany(['a', 'b', 'c'], { timeout: 20000 });
    entries.forEach((entry) => assert.strictEqual(entry.text.length, 3000000));
});

withNodes('an answer that comes byte by byte', [
    answering(async (method, params, { socket }) => {
        for (const byte of encode([1, 1, null, found('1')])) {
            socket.write(Buffer.from([byte]));
            await new Promise((resolve) => { setImmediate(resolve); });
        }
    }),
], async (client) => {
    assert.strictEqual((await client.get('a', { timeout: 20000 })).text, '1');
}, { discover: false });

withNodes('nodes of two clusters', [
    answering(() => written, () => ({ cluster: '00000000000000c1' })),
    answering(() => written, () => ({ cluster: '00000000000000c2' })),
], async (client, nodes) => {
    const puts = Array.from({ length: 100 }, () => client.put('a', '1'));
    await Promise.allSettled(puts);
    const now = asked(nodes);
    await assert.rejects(client.put('a', '1'), { code: 'WRONG_CLUSTER', unknown: false });
    await assert.rejects(client.get('a'), /00c1 .*00c2|00c2 .*00c1/);
    assert.strictEqual(asked(nodes), now);
});

withNodes('what is asked at once leaves at once', [
    answering(() => found('1')),
], async (client, [node]) => {
    await client.get('a');
    const { chunks } = node;
    await Promise.all(Array.from({ length: 200 }, () => client.get('a')));
    assert.strictEqual(node.chunks, chunks + 1);
}, { discover: false });

let owed = 0;
let owedMost = 0;
withNodes('more than a node should have at once wait for their turn', [
    answering(async () => {
        owedMost = Math.max(owedMost, ++owed);
        await new Promise((resolve) => { setImmediate(resolve); });
        owed--;
        return written;
    }),
], async (client) => {
    await Promise.all(Array.from({ length: 5000 }, () => client.put('a', '1', { timeout: 20000 })));
    assert.ok(owedMost <= 1024, `${owedMost} at once`);
});

withNodes('and do nothing when it never comes', [answering(silent)], async (client, [node]) => {
    const puts = Array.from({ length: 3000 }, () => client.put('a', '1', { timeout: 300 }));
    const results = await Promise.allSettled(puts);
    assert.ok(results.every(({ reason }) => reason.code === 'TIMEOUT'));
    client.close();
    while (node.sockets.size > 0) // The last requests may still be unread.
        await new Promise((resolve) => { setTimeout(resolve, 10); });
    assert.strictEqual(results.filter(({ reason }) => reason.unknown).length, node.asked.length);
});

withNodes('the node is told how much time is left', [
    answering((method, params) => found(String(params[2].timeout_ms))),
], async (client) => {
    const told = Number((await client.get('a', { timeout: 5000 })).text);
    assert.ok(told > 0 && told <= 5000, `${told} ms`);
});

withNodes('a client that is closed', [answering(silent)], async (client) => {
    await assert.rejects(client.get('a', { timeout: 200 }), { code: 'TIMEOUT' });
    const put = client.put('a', '1');
    setTimeout(() => client.close(), 50);
    await assert.rejects(put, { code: 'CLOSED' });
    await assert.rejects(client.get('a'), { code: 'CLOSED', unknown: false });
    client.close();
});

// A program that does not close its client ends all the same, also where a name stands for several
// addresses of which the first has nobody.
for (const host of ['127.0.0.1', 'localhost']) {
    withNodes(`a program ends with its last answer: ${host}`, [
        answering(() => found('1')),
    ], async (client, [node]) => {
        const port = node.address.split(':')[1];
        const program = `const { Client } = require('quorate');
            new Client('${host}:${port}').get('a').then((entry) => console.log(entry.text));`;
        const output = await new Promise((resolve, reject) => {
            execFile(process.execPath, ['-e', program], { timeout: 60000 },
                (error, stdout) => (error ? reject(error) : resolve(stdout)));
        });
        assert.strictEqual(output, '1\n');
    });
}

// ---- keys ---------------------------------------------------------------------------------------

// Each node has keys: {name: the write that it comes from}. `there` are those that a get finds.
function holding(nodes, held, there) {
    const members = nodes.map(({ address }, i) => (
        { name: `n${i + 1}`, id: address, client_address: address, owner: true, shards: 1 }));
    const tell = (i, { behind = '', items }) => {
        const names = Object.keys(held[i]).filter((name) => name > String(behind)).sort();
        const keys = names.slice(0, items).map((name) => (
            { key: Buffer.from(name), dots: [held[i][name]] }));
        return { keys, ordered: true, more: names.length > items, epoch: 1, lacking: [] };
    };
    nodes.forEach((node, i) => {
        node.hasTopology = true;
        node.answer = (method, [, what]) => {
            if (method === 'topology')
                return { epoch: 1, cluster: CLUSTER, replicas: 3, members };
            if (method === 'keys')
                return held[i] ? tell(i, what) : 'NOT_SERVING no complete copy';
            return there.includes(String(what)) ? found('1') : { found: false, values: [] };
        };
    });
}

async function keysOf(client, options) {
    const keys = [];
    for await (const key of client.keys(options))
        keys.push(key);
    return keys.join(' ');
}

const three = () => [answering(silent), answering(silent), answering(silent)];

withNodes('where nodes differ about a key a get decides', three(), async (client, nodes) => {
    const held = [{ a: 1, b: 1, c: 1, d: 1 }, { a: 1, b: 1, d: 2 }, { a: 1, c: 1, d: 1 }];
    holding(nodes, held, ['c', 'd']);
    assert.strictEqual(await keysOf(client), 'a c d');
    const gets = nodes.flatMap((node) => node.asked).filter((method) => method === 'get');
    assert.strictEqual(gets.length, 3);
});

withNodes('pages of keys', three(), async (client, nodes) => {
    const some = { b: 1, c: 1, e: 1, g: 1 };
    const others = { a: 1, b: 1, d: 1, f: 1 };
    holding(nodes, [some, others, {}], ['a', 'b', 'c', 'd', 'f', 'g']);
    assert.strictEqual(await keysOf(client), 'a b c d f g');
    for (let limit = 1; limit < 7; limit++)
        assert.strictEqual(await keysOf(client, { limit }), 'a b c d f g'.slice(0, 2 * limit - 1));
    assert.strictEqual(await keysOf(client, { after: 'b', limit: 3 }), 'c d f');
});

withNodes('keys that too few nodes tell', three(), async (client, nodes) => {
    holding(nodes, [{ a: 1 }, null, { a: 1 }], ['a']);
    assert.strictEqual(await keysOf(client), 'a');
    await assert.rejects(keysOf(client, { r: 'all', timeout: 300 }), { code: 'UNAVAILABLE' });
    holding(nodes, [{ a: 1 }, null, null], ['a']);
    await assert.rejects(keysOf(client, { timeout: 300 }), /too few nodes.* n2, n3/);
    assert.strictEqual(await keysOf(client, { r: 1 }), 'a');
});

withNodes('a listing does not wait for a silent node', three(), async (client, nodes) => {
    holding(nodes, [{ a: 1 }, { a: 1 }, null], ['a']);
    for (const node of nodes) {
        const { answer } = node;
        node.answer = (method, params) => (
            params[1]?.node === nodes[2].address || (node === nodes[2] && method === 'keys')
                ? undefined : answer(method, params));
    }
    const listed = keysOf(client, { timeout: 60000 });
    const late = new Promise((resolve) => { setTimeout(resolve, 10000, 'late').unref(); });
    assert.strictEqual(await Promise.race([listed, late]), 'a');
});

withNodes("the wrong node at a member's address gets no password", [
    answering(silent),
], async (client, [endpoint]) => {
    const stranger = await answering(silent).open();
    const greetings = [];
    endpoint.hasTopology = true;
    for (const hello of [{ id: 'b2', cluster: CLUSTER }, { id: 'b1', cluster: 'c2' }]) {
        const members = [{ id: 'b1', client_address: stranger.address, owner: true, shards: 1 }];
        const keys = [{ key: Buffer.from('a'), dots: ['1:1'] }];
        stranger.greet = (method) => greetings.push(method) && hello;
        endpoint.answer = (method, [, options]) => (method === 'topology'
            ? { epoch: 1, cluster: CLUSTER, replicas: 1, members }
            : { epoch: 1, lacking: [], keys: options.node === 'b1' ? keys : [] });
        assert.strictEqual(await keysOf(client).finally(() => stranger.server.unref()), 'a');
    }
    stranger.close();
    assert.deepStrictEqual([new Set(greetings), stranger.asked], [new Set(['ping']), []]);
}, { login: { user: 'u', password: 'p' } });

withNodes('requests never wait for a discovered address', [
    answering(silent),
], async (client, [endpoint]) => {
    const hung = await answering(silent, silent).open();
    const members = [{ id: 'b1', client_address: hung.address, owner: true, state: 'alive' }];
    const table = { seed: '1', replicas: 1, ids: ['b1'], owners: Buffer.alloc(2) };
    hung.server.unref();
    endpoint.hasTopology = true;
    endpoint.answer = (method) => (
        method === 'put' ? written : { epoch: 1, cluster: CLUSTER, members, ...table });
    while (hung.chunks === 0)
        await client.put('a', '1');
    for (let i = 0; i < 1000; i++) // would exceed the test's time limit if each one waited
        await client.put('a', '1');
    assert.deepStrictEqual(hung.asked, []);
}, { timeout: 60000 });

// ---- logins, updates and whole keys -------------------------------------------------------------

let logins = 0;
function rejectLate(method, params, { say }) {
    if (method === 'ping')
        return { cluster: CLUSTER };
    logins++;
    setTimeout(say, 600, 'DENIED login: the name or the password is wrong', null);
    return undefined;
}

withNodes('a rejected login is repeated with backoff', [
    answering(silent, rejectLate),
], async (client) => {
    logins = 0;
    for (let i = 0; i < 30; i++)
        await assert.rejects(client.put('a', '1'), { code: 'DENIED', unknown: false });
    assert.ok(logins < 20, `${logins} logins`);
}, { login: { user: 'u', password: 'p' }, timeout: 20000 });

withNodes('a late rejection is no outage, however many nodes there are',
    Array.from({ length: 16 }, () => answering(silent, rejectLate)), async (client) => {
        await assert.rejects(client.get('a'), { code: 'DENIED' });
    }, { login: { user: 'u', password: 'p' }, timeout: 4000 });

withNodes('an update that is written does not fail while merging', [
    answering(silent),
], async (client, [node]) => {
    node.answer = () => [found('1'), written][node.asked.length - 1] || 'DISK_FULL no room';
    assert.strictEqual(String(await client.update('a', () => '2')), '2');
}, { merge: ([first]) => first });

withNodes('update explains why it writes nothing', [
    answering(() => found('[]')),
], async (client, [node]) => {
    await assert.rejects(client.updateJson('a', (list) => { list.push(1); }),
        /nothing was written/);
    node.answer = () => ({ found: true, values: [...found('1').values, ...found('2').values] });
    await assert.rejects(client.update('a', () => '3'), /CONFLICT .* needs a merge function/);
});

withNodes('updateJson keeps large integers', [answering(silent)], async (client, [node]) => {
    const items = ['1318796827993409899', '"\\"1318796827993409800"', '-123456789012345678901234'];
    let stored = `[${items}]`;
    node.answer = (method, [, , value]) => {
        stored = method === 'put' ? String(value) : stored;
        return { ...written, ...found(stored) };
    };
    await client.updateJson('a', (list) => list.reverse());
    assert.strictEqual(stored, `[${items.reverse()}]`);
    stored = '[1318796827993409899,1318796827993409898]';
    await assert.rejects(client.updateJson('a', (list) => list), /written as 1318796827993409800/);
    stored = '{"a": [0, {"b,]": 9007199254740993}], "c": 0}';
    await assert.rejects(client.updateJson('a', ({ a }) => ({ a: [2 ** 53, a[1]] })), /a copy of/);
    await client.updateJson('a', ({ a }) => ({ c: 1, a }));
    assert.strictEqual(stored, '{"c":1,"a":[0,{"b,]":9007199254740993}]}');
    stored = '[1318796827993409899]';
    await client.updateJson('a', ([id]) => [id, id]);
    assert.strictEqual(stored, '[1318796827993409899,1318796827993409899]');
});

withNodes('a partly deleted hash is an unknown outcome', [
    answering(silent),
], async (client, [node]) => {
    const items = ['\x01ah1', '\x01ah2'].map((key) => ({ key: Buffer.from(key) }));
    node.answer = () => [{ items }, written][node.asked.length - 1] || 'DISK_FULL no room';
    await assert.rejects(client.bucket('$redis.0').deleteWhole('a'),
        { code: 'DISK_FULL', unknown: true });
});

// ---- owners first -------------------------------------------------------------------------------

// A node that reaches so many owners, and logs the calls that it serves. Clients that are connected
// to both sides prefer the wrong one.
function reaching(owners, overloads = 0, degraded = true) {
    const node = answering(async (method, params, { say }) => {
        const rule = method === 'put' && params.at(-1).owners;
        if (rule === 'check')
            await node.onCheck?.();
        if (rule && owners < 2 && params[2].length === 2) // This decline arrives late.
            await new Promise((resolve) => { setTimeout(resolve, 200); });
        if (method === 'status')
            say(null, {});
        else if (rule === 'check' || rule && owners < 2)
            say('UNAVAILABLE declined', { owners_reachable: owners, owners_needed: 2 });
        else if (node.overloads-- > 0)
            say('OVERLOADED busy', null);
        else if (node.served.push(method === 'put' ? params[2].length : method))
            say(null, method === 'put' ? written : found('1'));
    }, () => ({ cluster: CLUSTER, owners_option: true, degraded, avoid: owners - 1 }));
    return Object.assign(node, { overloads, served: [] });
}

const connect = (client, nodes) => Promise.all(nodes.map(({ address }) => client.status(address)));

withNodes('owners are sought again after a refusal', [
    reaching(1), reaching(2, 1),
], async (client, nodes) => {
    await connect(client, nodes);
    await client.put('k', '1');
    assert.deepStrictEqual(nodes.map(({ served }) => served), [[], [1]]);
}, { timeout: 20000 });

withNodes('a check for owners is not overtaken', [reaching(2)], async (client, [node]) => {
    for (const connection of ['new', 'open']) {
        await Promise.all([client.put('k', Buffer.alloc(100000)), client.get('k'),
            client.put(Buffer.from('k'), '1'), client.put('other', '22')]);
        assert.deepStrictEqual(node.served.splice(0), [2, 100000, 'get', 1], connection);
    }
}, { timeout: 20000 });

withNodes('a survey of owners is not overtaken', [
    reaching(1), reaching(2),
], async (client, [cutOff, node]) => {
    let later;
    await connect(client, [cutOff, node]);
    node.onCheck = () => {
        later = later || [3, 4, 5, 6, 7, 8].map((size) => client.put('k', Buffer.alloc(size)));
    };
    await Promise.all([client.put('k', '1'), client.put('k', '22')]);
    await Promise.all(later);
    assert.deepStrictEqual(node.served, [1, 2, 3, 4, 5, 6, 7, 8]);
}, { timeout: 20000 });

withNodes('calls that were sent follow a write that seeks owners', [
    reaching(1, 0, false),
], async (client, [node]) => {
    await Promise.all([client.put('k', '1'), client.get('k'),
        client.put('k', '333', { if: 'present' }), client.put('k', Buffer.alloc(100000))]);
    assert.deepStrictEqual(node.served, ['get', 1, 'get', 3, 100000]);
}, { timeout: 20000 });

for (const [name, degraded, ...reached] of [['idle', false, 2], ['check', true, 2],
    ['survey', true, 1, 2]]) {
    const sides = reached.map((owners) => reaching(owners, 0, degraded));
    withNodes(`a short timeout keeps the order for owners: ${name}`, sides, async (client) => {
        let checks = 0;
        sides.at(-1).onCheck = () => new Promise(() => { checks++; });
        await connect(client, sides);
        await new Promise((resolve) => { setTimeout(resolve, degraded ? 0 : 1100); });
        await Promise.all([client.put('k', Buffer.alloc(100000)), client.put('k', '1'),
            client.put('k', '333', { timeout: 2000 })]);
        assert.deepStrictEqual([sides[0].served, checks], [[100000, 1, 3], Number(degraded)]);
    }, { timeout: 20000 });
}

const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

// The first node declines only the put of two bytes. Each node is slow to execute an earlier put.
for (const [name, sizes, later] of [['admitted', [1, 2], []], ['moved', [2], [3]]]) {
    const [sides, served] = [[reaching(1), reaching(2)], []];
    withNodes(`no write overtakes one that was ${name} for owners`, sides, async (client) => {
        const put = (size) => client.put('k', Buffer.alloc(size));
        let others;
        await connect(client, sides);
        sides.forEach((node, side) => {
            node.answer = async (method, [, , { length }, { owners }], { say }) => {
                if (owners === 'check' || owners && length === 2) {
                    say('UNAVAILABLE declined', { owners_reachable: side + 1, owners_needed: 2 });
                    return;
                }
                if (length === sizes[0]) {
                    others = later.map(put);
                    await sleep(200);
                }
                served.push(length);
                say(null, written);
            };
        });
        await Promise.all(sizes.map(put));
        await Promise.all(others);
        assert.deepStrictEqual(served, [...sizes, ...later]);
    }, { timeout: 20000 });
}

withNodes('a short call does not overtake a late report of owners', [
    reaching(1),
], async (client, [node]) => {
    const { answer } = node;
    node.answer = (method, params, how) => (
        params[2].length === 2 && params[3].owners ? undefined : answer(method, params, how));
    await Promise.all([client.put('k', '1'), client.put('k', '22'),
        client.put('k', '333', { timeout: 2000 })]);
    assert.deepStrictEqual(node.served, [1, 2, 3]);
}, { timeout: 20000 });

withNodes('a lost check of owners is no unknown outcome', [reaching(2)], async (client, [node]) => {
    node.onCheck = () => {
        node.onCheck = null;
        node.sockets.forEach((socket) => socket.destroy());
    };
    await client.put('k', Buffer.alloc(100000));
    assert.deepStrictEqual(node.served, [100000]);
}, { timeout: 20000 });

// ---- arguments ----------------------------------------------------------------------------------

withNodes('bad arguments are refused with a sentence', [
    answering(() => written),
], async (client, nodes) => {
    const refused = [
        [() => client.get(), /the key must be a string or a Buffer, not undefined/],
        [() => client.counter('a').add(2n), /amount must be a whole Number, not bigint/],
        [() => client.get(''), /the key is empty/],
        [() => client.getMany('abc'), /keys must be an array/],
        [() => client.putMany(['ab']), /each item must be/],
        [() => client.put('a', 1), /the value must be a string or a Buffer, not number/],
        [() => client.put('a', null), /the value must be a string or a Buffer, not null/],
        [() => client.put('a', '1', { ttl_ms: 1 }), /put has no option ttl_ms; it has w, pw, /],
        [() => client.get('a', { timeout: 0 }), /timeout must be 1 to 60000 milliseconds/],
        [() => keysOf(client, { limit: 0 }), /limit must be a number, at least 1/],
        [() => client.status('127.0.0.1:0'), /"127.0.0.1:0" is not host:port/],
    ];
    for (const [call, message] of refused)
        await assert.rejects(call, { code: 'INVALID', message, unknown: false });
    await assert.rejects(client.put('a', Buffer.alloc(9 << 20)), { code: 'TOO_LARGE' });
    assert.strictEqual(asked(nodes), 0);
    for (const address of ['127.0.0.1:0', '127.0.0.1:65536', '127.0.0.1:', '::1:7411', '[::1'])
        assert.throws(() => new Client(address), { code: 'INVALID' }, address);
    assert.throws(() => new Client([]), /no endpoint was given/);
    assert.throws(() => client.bucket('a', { merge: 1 }), /merge must be a function/);
    assert.throws(() => client.bucket(''), /the bucket is empty/);
});

withNodes('an error tells who asked', [answering(() => 'INVALID nonsense')], async (client) => {
    const whoAsks = async () => { await client.get('a'); };
    await assert.rejects(whoAsks(), (error) => error.stack.includes('whoAsks'));
});

test('a put has the layout of the fast decoder', () => {
    const packed = wire.pack('put', ['b', Buffer.from('k'), 'v'], { ttl: 5, w: 2 }, true);
    const request = wire.withOwnersFirst(packed, wire.lastOptionsAt(), true);
    assert.strictEqual(wire.stamp(request, 1, 9, true, packed.length).toString('latin1', 7),
        '\xa3put\x94\xa1b\xc5\0\x01k\xc5\0\x01v\x84\xa1w\xce\0\0\0\x02\xa6ttl_ms\xce\0\0\0\x05' +
        '\xaatimeout_ms\xce\0\0\0\x09\xa6owners\xa4next');
});

test('an endpoint without a port is the same site as its member', () => {
    const directory = new Directory(['127.0.0.1'], {});
    assert.strictEqual(directory.site('127.0.0.1:7400'), directory.endpoints[0]);
});
