// SPDX-License-Identifier: Apache-2.0
// Uses the URL shorteners at two ports, which stand on one table, and checks their links, hits,
// expired links and lists. How many requests were answered is written to a file meanwhile.
'use strict';

const assert = require('assert/strict');
const fs = require('fs');
const http = require('http');

const LINKS = 60;
const HITS = 400;
const AT_ONCE = 8;
const [progress, ...ports] = process.argv.slice(2);
let answered = 0;

function ask(method, port, path, body) {
    return new Promise((resolve, reject) => {
        const options = { method, port, path, host: '127.0.0.1' };
        http.request(options, (response) => {
            let text = '';
            response.on('data', (part) => (text += part));
            response.on('end', () => {
                fs.writeFileSync(progress, `${++answered}\n`);
                resolve({ status: response.statusCode, to: response.headers.location, text });
            });
        }).on('error', reject).end(body);
    });
}

// Some at once, each at the shorteners in turn.
async function all(count, one) {
    const results = [];
    let next = 0;
    const work = async () => {
        while (next < count) {
            const i = next++;
            results[i] = await one(i, ports[i % ports.length]);
        }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    return results;
}

function expect(what, answer, status) {
    if (answer.status !== status)
        throw new Error(`${what}: ${answer.status} ${answer.text}`);
    return answer.text.trim();
}

async function until(what, check) {
    const end = Date.now() + 30000;
    while (!(await check())) {
        if (Date.now() > end)
            throw new Error(`${what}: not within 30 seconds`);
        await new Promise((resolve) => setTimeout(resolve, 100));
    }
}

const urlOf = (i) => `https://example.com/way/${i}`;
const ownerOf = (i) => `owner${i % 3}`;

async function main() {
    expect('no URL', await ask('POST', ports[0], '/', 'nowhere'), 400);
    expect('nobody', await ask('GET', ports[0], '/nobody'), 404);
    const codes = await all(LINKS, async (i, port) => expect(
        urlOf(i), await ask('POST', port, `/?owner=${ownerOf(i)}`, urlOf(i)), 201));
    assert.equal(new Set(codes).size, LINKS);
    const hits = codes.map(() => 0);

    await all(HITS, async (i, port) => {
        const link = (i * i) % LINKS;
        const answer = await ask('GET', port, codes[link]);
        expect(codes[link], answer, 302);
        hits[link]++;
        if (answer.to !== urlOf(link))
            throw new Error(`${codes[link]} leads to ${answer.to}`);
    });

    const short = await ask('POST', ports[0], '/?owner=owner0&days=0.00001', urlOf('short'));
    await until('expiry', async () =>
        (await ask('GET', ports[1], expect('short', short, 201))).status === 404);

    for (const owner of [0, 1, 2].map(ownerOf)) {
        const list = expect(owner, await ask('GET', ports[0], `/?owner=${owner}`), 200).split('\n');
        const lines = codes.map((code, i) => `${code.slice(1)} ${hits[i]} ${urlOf(i)}`)
            .filter((_, i) => ownerOf(i) === owner).sort();
        const made = lines.length + (owner === 'owner0' ? 1 : 0); // with the expired one
        assert.deepEqual(list, [`${made} made`, ...lines]);
    }
}

main().catch((error) => {
    console.log(error.message);
    process.exit(1);
});
