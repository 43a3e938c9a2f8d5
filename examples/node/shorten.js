// SPDX-License-Identifier: Apache-2.0
// A URL shortener. POST stores a URL under a short name, and GET of that name redirects to the
// URL. The server is stateless, so several instances can share one cluster.
//
//      node shorten.js 8080 127.0.0.1:7400,127.0.0.1:7410
//      curl -d https://example.com/a/long/way http://127.0.0.1:8080/
'use strict';

const crypto = require('crypto');
const http = require('http');
const { Client } = require('quorate');

const SIZE_MAX = 8192;
const TRIES = 3;

const [port, endpoints] = process.argv.slice(2);
const urls = new Client(endpoints).bucket('urls', { blind: 'overwrite', pw: 'quorum' });

// 64 random bits: nobody else takes the same name. So a write whose outcome is unknown may be
// repeated, too.
async function shorten(url) {
    const name = crypto.randomBytes(8).toString('base64url');
    for (let i = 1; i < TRIES; i++) {
        try {
            await urls.put(name, url);
            return name;
        } catch (error) {
            console.error(error.message);
        }
    }
    await urls.put(name, url);
    return name;
}

// Any replica may supply a link, but only a quorum of owners can tell that it is missing.
async function find(name) {
    const entry = await urls.get(name);
    return entry.found ? entry : urls.get(name, { pr: 'quorum' });
}

async function bodyOf(request) {
    let body = '';
    for await (const part of request) {
        body += part;
        if (body.length > SIZE_MAX)
            break;
    }
    return body;
}

async function serve(request) {
    if (request.method === 'POST') {
        const url = await bodyOf(request);
        if (url.length > SIZE_MAX || !/^https?:\/\/[!-~]+$/.test(url))
            return [400, {}, 'post a URL: http://... or https://...\n'];
        return [201, {}, `/${await shorten(url)}\n`];
    }
    const name = request.url.slice(1);
    const entry = name ? await find(name) : { found: false };
    return entry.found ? [302, { Location: entry.text }, ''] : [404, {}, 'no such name\n'];
}

http.createServer(async (request, response) => {
    const [status, headers, text] = await serve(request).catch(
        (error) => [503, {}, `${error.message}\n`]);
    response.writeHead(status, { ...headers, 'Content-Length': Buffer.byteLength(text) });
    response.end(text);
}).listen(Number(port), '127.0.0.1');
