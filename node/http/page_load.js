// SPDX-License-Identifier: Apache-2.0
//
// The busiest keys, shards, buckets and clients (top.json), and the five minutes before the page
// was opened (history.json). It precedes page.js in one script.
/* global $, say, make, answerOf, number, plain */
/* eslint no-unused-vars: "off" */
'use strict';

const LOAD_MS = 2000, LOAD_ROWS = 5;
let loadAt = 0;

const LOAD_NAMES = {
    keys: ({key, bucket}) => `${plain(key)} in ${plain(bucket)}`,
    shards: ({shard, owners}) => `${shard} on ${owners.map(plain).join(', ')}`,
    buckets: ({bucket}) => plain(bucket),
    clients: ({user, host, api}) => `${user ? `${plain(user)}@` : ''}${plain(host)} (${api})`};

// Every list always has all its rows, so that the page does not move when the load changes.
function showBusiest(element, items, nameOf) {
    while (element.children.length < LOAD_ROWS)
        element.append(make('li', {}, make('span', {}), make('span', {})));
    [...element.children].forEach(({firstChild, lastChild}, i) => {
        const rate = items[i] && items[i].reads_per_s + items[i].writes_per_s;

        say(firstChild, items[i] ? nameOf(items[i]) : '');
        firstChild.title = firstChild.textContent;
        say(lastChild, !items[i] ? '' : rate < 10 ? rate.toFixed(1) : number(rate));
    });
}

async function showLoad() {
    if (Date.now() < loadAt + LOAD_MS)
        return;
    loadAt = Date.now();
    const load = await answerOf('top.json', {cache: 'no-store'}).catch((error) => {
        if (error.cause === 403) // asking again would only fill the audit log
            loadAt = Infinity;
        throw error;
    });
    const missing = load.members.filter((one) => one.error).map((one) => plain(one.name));

    $('load').hidden = false;
    for (const [kind, nameOf] of Object.entries(LOAD_NAMES))
        showBusiest($(`busiest-${kind}`), load[kind], nameOf);
    say($('advice'),
        (missing.length ? `Requests sent to ${missing.join(', ')} are not included. ` : '') +
        load.advice_text);
}

// As page.js keeps its samples, the oldest first. All of them are before `at`.
async function earlierSamples(at) {
    const {step_ms: step, points} = await answerOf('history.json', {cache: 'no-store'});

    return points.map((point, i) => ({at: at - (i + 0.5) * step, rate: point.requests_per_s,
        get: point.get_p99_us, put: point.put_p99_us, owed: point.repair_owed, step})).reverse();
}
