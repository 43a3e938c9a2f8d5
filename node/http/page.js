// SPDX-License-Identifier: Apache-2.0
//
// Asks for cluster.json each second and changes of the page only what differs: elements stay, and
// with them focus, selection and scrolling. Names come from people: they are put in as text, never
// as markup.
/* global order, number, plural, clock, bytes, duration, plain, names, ranges */
/* global showLoad, earlierSamples */
'use strict';

const PERIOD_MS = 1000, PATIENCE_MS = 4000, WINDOW_MS = 300000, GAP_MS = 4000, DEBT_MS = 2000;
const HIDDEN_PERIOD_MS = 5000;
// To be told apart with any colour vision, by day and by night, and from a missing quorum.
const COLOURS = [
    '#5d83d4', '#ed905e', '#624bbc', '#f2cf24', '#36baeb', '#963f70', '#b2dccb', '#b36f84'];
const MISSING = '#d0021b';

const $ = (id) => document.getElementById(id);

let cluster = null;                  // the last answer
let table = {owners: [], heirs: []}; // by shard: an answer has them when they have changed
let answeredAt = 0, lostAt = 0;
let isOld = false;                   // the page has paused since the last answer
let samples = [];                    // {at, rate, get, put, owed}
let chosen = '';                     // the member whose copies stand out
const slots = new Map();             // member -> its colour, as long as the page is open
const loads = new Map();             // member -> {requests, uptime_ms, rate}
const troubles = new Map();          // member -> {trouble, at}; at 0: it was so when we came

// ---- elements: only what differs is touched -----------------------------------------------------

function say(element, text) {
    if (element.textContent !== text)
        element.textContent = text;
}

function mark(element, name, value) {
    if (element.getAttribute(name) !== String(value))
        element.setAttribute(name, value);
}

function make(tag, attributes, ...children) {
    const element = document.createElement(tag);

    Object.entries(attributes).forEach(([name, value]) => element.setAttribute(name, value));
    element.append(...children);
    return element;
}

function list(element, lines) {
    while (element.children.length > lines.length)
        element.lastElementChild.remove();
    while (element.children.length < lines.length)
        element.append(make('li', {}));
    lines.forEach((line, i) => say(element.children[i], line));
}

// ---- an answer comes ----------------------------------------------------------------------------

const rateOf = (id) => loads.get(id)?.rate ?? null;

// By the member's own clock: asked again too soon it says the same, and the rate stays.
function loadOf({id, reachable, client_requests: requests, uptime_ms}) {
    const last = loads.get(id);
    const ms = last ? uptime_ms - last.uptime_ms : -1;

    if (!reachable)
        loads.delete(id);
    else if (ms)
        loads.set(id, {requests, uptime_ms,
            rate: ms > 0 ? Math.max(0, requests - last.requests) * 1000 / ms : null});
    return rateOf(id);
}

// Under load replicas always differ by what is on its way: that is no debt.
const isLate = ({reachable, repair}) => reachable && repair.age_ms >= DEBT_MS;

function sampleOf(members) {
    const rates = members.map(loadOf).filter((rate) => rate !== null);
    const most = (name) => Math.max(0, ...members.map((member) => member[name] || 0));

    return {at: answeredAt, get: most('get_p99_us'), put: most('put_p99_us'),
        rate: rates.length ? rates.reduce((a, b) => a + b) : null,
        owed: members.reduce((sum, {repair}) => sum + (repair?.backlog || 0), 0)};
}

function take(answer) {
    const follows = Date.now() - answeredAt < 2 * HIDDEN_PERIOD_MS;

    if (!follows) // nothing is known about the time in between
        loads.clear();
    answeredAt = Date.now();
    lostAt = 0;
    cluster = answer;
    if (answer.owners)
        table = answer;
    [...answer.members].sort((a, b) => order(a.name, b.name)).forEach(({id, trouble}) => {
        if (!slots.has(id))
            slots.set(id, slots.size);
        if (troubles.get(id)?.trouble !== trouble)
            troubles.set(id, {trouble, at: troubles.has(id) && follows ? answeredAt : 0});
    });
    samples = samples.filter((one) => one.at > answeredAt - WINDOW_MS);
    samples.push(sampleOf(answer.members));
}

// ---- the verdict: read aloud when it changes, so without numbers that change each second --------

const TROUBLES = {
    'unreachable': 'cannot be reached',
    'no answer': 'did not answer within a second',
    'cut off': 'cannot connect to some members; quorate cluster status says why',
    'unreliable network': 'has unreliable links to other members',
    'certificate expired': 'has an expired certificate',
    'answers': 'answers, but gossip does not report it as alive',
    'disk stalled': 'has a disk that is hung or very slow',
    'stalled': 'makes no progress with repair or a move; quorate cluster status says why',
    'lost shards': 'cannot copy some replicas, because no member has a complete one',
    'filling': 'is receiving its replicas',
    'waits': 'has new replicas that are waiting for their other owners',
    'rebuilding': 'is rebuilding corrupt keys',
    'no vote': 'has a new disk, and cannot vote on topology changes yet',
    'other epoch': 'has not adopted the latest topology yet'};

function troubleNotes(members) {
    return [...new Set(members.map((one) => one.trouble))].map((trouble) => {
        const same = members.filter((one) => one.trouble === trouble);
        const at = Math.max(...same.map((one) => troubles.get(one.id).at));

        return `${names(same)}: ${TROUBLES[trouble] || `refuses puts, ${trouble}`}` +
            (at ? `, since ${clock(at)}` : '');
    });
}

// The node words the diagnosis, as for quorate-members and quorate cluster status.
const diagnosisNotes = (isWarning) => cluster.diagnosis.notes
    .filter(({label}) => (label === 'warning') === isWarning)
    .map(({label, text}) => `${label[0].toUpperCase()}${label.slice(1)}: ${plain(text)}`);

function judgeFaults(ill) {
    const {diagnosis: {summary, writes, lost_shards: lost}, short, shards} = cluster;
    const notes = [...diagnosisNotes(false), ...troubleNotes(ill)];
    const title = [summary && plain(summary),
        short.length && `${number(short.length)} of ${plural(shards, 'shard')} without a quorum`,
        writes].filter(Boolean).join('; ');

    if (!short.length)
        return [lost || writes?.includes('cannot') ? 'bad' : 'warn', title, notes];
    return ['bad', title, [...notes, `Shards without a quorum: ${ranges(short)}`]];
}

function judge() {
    const {epoch, members, moves, replicas} = cluster;
    const owners = members.filter((one) => one.owner && one.role !== 'dead');
    const ill = owners.filter((one) => one.trouble);
    const behind = owners.filter((one) => one.catching_up);

    if (!epoch && members.some((one) => one.epoch))
        return ['warn', 'No cluster yet', ['This node is waiting for the topology.']];
    if (!epoch)
        return ['warn', 'No cluster yet', [`${plural(members.length, 'node')} found. If this ` +
            'node was a member, start the others and check its volume. To form a new cluster, ' +
            'start all its nodes and use cluster init.']];
    if (cluster.short_shards || cluster.diagnosis.summary || cluster.diagnosis.writes)
        return judgeFaults(ill);
    if (ill.length)
        return ['warn', 'All members are up, but some need attention', troubleNotes(ill)];
    if (behind.length)
        return ['warn', 'Catching up', [`${names(behind)}: fetching missed writes. Before you ` +
            'stop another node, use cluster can-stop.']];
    return ['', 'Healthy', [`${plural(owners.length, 'member')}; every shard has ` +
        `${replicas === 1 ? 'its one owner' : `all its ${replicas} owners`}.`,
    ...(moves.length ? ['Rebalancing is in progress.'] : [])]];
}

function withSecurity([level, title, notes]) {
    const open = cluster.members.filter((one) => one.access_bypassable);

    if (!open.length)
        return [level, title, notes];
    return [level || 'warn', level ? title : 'Access control can be bypassed', [...notes,
        `${names(open)}: access is on, but the peer port requires no authentication. ` +
        'Set cluster-key and peer-proof = yes, or tls = required.']];
}

function withWarnings([level, title, notes]) {
    const warnings = diagnosisNotes(true);
    const slow = cluster.members.filter((one) => one.slow_cause && one.slow_cause !== 'none')
        .map((one) => `; ${names([one])} is slow (${plain(one.slow_cause)})`).join('');

    return [level || (warnings.length ? 'warn' : ''), title + slow, [...notes, ...warnings]];
}

function judgeLost() {
    if (!answeredAt)
        return ['bad', 'The node cannot be reached', ['This page keeps retrying.']];
    return ['bad', `${plain(cluster.node)} cannot be reached`,
        [`No answer since ${clock(answeredAt)}. The data below is from that time.`]];
}

function judgeOld() {
    return ['warn', 'Waiting for an answer', [`The data below is from ${clock(answeredAt)}.`]];
}

function showVerdict() {
    const [level, title, notes] =
        lostAt ? judgeLost() : isOld ? judgeOld() : withWarnings(withSecurity(judge()));
    const silence = Math.round((Date.now() - (answeredAt || lostAt)) / 1000);

    mark($('verdict'), 'class', level);
    say($('title'), title);
    list($('notes'), notes);
    mark(document.body, 'class', lostAt || isOld ? 'lost' : '');
    say($('live'), lostAt || isOld ? `no answer for ${silence} s` : 'live');
    if (document.title !== `${title} – quorate`)
        document.title = `${title} – quorate`;
}

// ---- lines --------------------------------------------------------------------------------------

// 1, 2 or 5 times a power of ten.
function ceiling(value) {
    const power = 10 ** Math.floor(Math.log10(value));

    return power * [1, 2, 5, 10].find((step) => step * power >= value);
}

function path(name, top) {
    let before = 0;

    return samples.filter((one) => one[name] !== null).map((one) => {
        const pen = one.at - before > GAP_MS ? 'M' : 'L';
        const x = 300 - (answeredAt - one.at) / 1000, y = 57 - 54 * one[name] / top;

        before = one.at + (one.step || 0);
        return `${pen}${x.toFixed(1)} ${y.toFixed(1)}`;
    }).join('');
}

function plot(id, series, least, unit) {
    const values = samples.flatMap((one) => series.map((name) => one[name]));
    const top = ceiling(Math.max(least, ...values));

    $(id).querySelectorAll('path').forEach((line, i) => mark(line, 'd', path(series[i], top)));
    say($(id).querySelector('b'), unit(top));
}

function showLines() {
    const {rate, get, put, owed} = samples[samples.length - 1];

    say($('rate'), rate === null ? '–' : number(rate));
    say($('get'), duration(get));
    say($('put'), duration(put));
    say($('owed'), number(owed));
    plot('rate-plot', ['rate'], 10, number);
    plot('latency-plot', ['get', 'put'], 1000, duration);
    plot('owed-plot', ['owed'], 10, number);
}

// ---- members ------------------------------------------------------------------------------------

const COLUMNS = ['State', 'Requests/s', 'Disk', 'Shards', 'Keys', 'Data', 'Repair'];
const rows = new Map(); // member -> its row
let arranged = '';

const colour = (id) => COLOURS[slots.get(id) % COLOURS.length];
// Where there are more members than colours these come again, with lines across: so far apart.
const hatch = (id) => [0, 4, 3, 2][Math.min(Math.floor(slots.get(id) / COLOURS.length), 3)];

function swatchOf(id) {
    const swatch = make('span', {class: 'swatch'});

    swatch.style.backgroundColor = colour(id);
    if (hatch(id))
        swatch.style.backgroundImage = 'repeating-linear-gradient(90deg, var(--ground) 0 1px, ' +
            `transparent 1px ${hatch(id)}px)`;
    return swatch;
}

function rowOf(id) {
    const name = make('th', {role: 'rowheader', scope: 'row', class: 'name'}, swatchOf(id),
        make('span', {}));

    return make('tr', {role: 'row'}, name,
        ...COLUMNS.map((label) => make('td', {role: 'cell', 'data-label': label})));
}

function groupOf({region, zone}) {
    const parts = [region && `Region ${plain(region)}`, zone && `Zone ${plain(zone)}`];

    return parts.filter(Boolean).join(' · ');
}

function zoneOf(zone) {
    return make('tr', {class: 'zone', role: 'row'},
        make('th', {role: 'rowheader', scope: 'rowgroup', colspan: 8}, zone || 'No zone'));
}

// Rows move only when members come or go, or change their zone.
function arrange(members) {
    const key = JSON.stringify(members.map((one) => [groupOf(one), one.id]));
    let body, zone = null;

    if (key === arranged)
        return;
    arranged = key;
    document.querySelectorAll('#members tbody').forEach((old) => old.remove());
    for (const member of members) {
        if (groupOf(member) !== zone) {
            zone = groupOf(member);
            body = $('members').appendChild(make('tbody', {role: 'rowgroup'}));
            if (members.some(groupOf))
                body.append(zoneOf(zone));
        }
        if (!rows.has(member.id))
            rows.set(member.id, rowOf(member.id));
        body.append(rows.get(member.id));
    }
}

function stateOf({role, trouble, state, owner, reachable}) {
    const word = state === 'left' ? 'stopped' : state;

    if (role === 'dead')
        return ['removed', ''];
    if (!owner)
        return [cluster.epoch ? `${word}, not in the cluster` : word, ''];
    if (trouble === 'unreachable' && state === 'left')
        return [word, 'bad'];
    return [trouble || state, !trouble ? '' : reachable ? 'warn' : 'bad'];
}

function repairOf(member) {
    const {repair} = member, late = isLate(member);

    return !member.reachable ? '' : [
        late && repair.missing &&
            `lacks ${plural(repair.missing, 'write')} (${bytes(repair.bytes)})`,
        late && repair.owed && `owes ${plural(repair.owed, 'write')}`,
        repair.shards_filling && `receiving ${plural(repair.shards_filling, 'shard')}`,
        repair.shards_waiting && `${plural(repair.shards_waiting, 'shard')} not readable yet` +
            (repair.waits_for ? `, waiting for ${plain(repair.waits_for)}` : ''),
        repair.guest_shards && `${plural(repair.guest_keys, 'key')} to hand off`,
    ].filter(Boolean).join(', ');
}

// The text, and below it how much that is beside the other members.
function measure(cell, text, share) {
    if (!cell.firstChild)
        cell.append(make('span', {}), make('i', {'aria-hidden': 'true'}));
    say(cell.firstChild, text);
    cell.lastChild.style.width = `${Math.round(100 * share)}%`;
}

function showMember(member, most) {
    const [name, ...cells] = rows.get(member.id).children;
    const rate = rateOf(member.id), here = member.reachable;
    const [state, level] = stateOf(member);

    say(name.lastChild, plain(member.name));
    say(cells[0], state);
    mark(cells[0], 'class', level);
    measure(cells[1], rate === null ? '–' : number(rate), (rate || 0) / most.rate);
    measure(cells[2], here ? bytes(member.disk_bytes) : '–',
        (member.disk_bytes || 0) / most.disk);
    say(cells[3], number(member.shards));
    say(cells[4], here ? number(member.keys) : '–');
    say(cells[5], here ? bytes(member.bytes) : '–');
    say(cells[6], repairOf(member));
}

function showMembers(members) {
    const most = {rate: Math.max(1, ...members.map((one) => rateOf(one.id))),
        disk: Math.max(1, ...members.map((one) => one.disk_bytes || 0))};

    arrange(members);
    members.forEach((member) => showMember(member, most));
}

// ---- shards: beside each member those of which it is the first owner ----------------------------

const bands = new Map(); // member -> {item, button, map, shards}
let field = {width: 1, height: 1, columns: 1};
let drawn = '', banded = '';

function bandOf(id) {
    const map = make('canvas', {'aria-hidden': 'true'});
    const button = make('button', {type: 'button', 'aria-pressed': 'false'},
        swatchOf(id), make('span', {}));
    const look = (event) => {
        const {left, top} = map.getBoundingClientRect();
        const row = Math.floor((event.clientY - top) / field.height);
        const column = Math.floor((event.clientX - left) / field.width);

        $('shard').value = bands.get(id).shards[row * field.columns + column] ?? $('shard').value;
        tellShard();
    };

    map.addEventListener('click', look);
    map.addEventListener('pointermove', look);
    button.addEventListener('click', () => {
        chosen = chosen === id ? '' : id;
        show();
    });
    return {item: make('li', {}, button, map), button, map, shards: []};
}

// The largest fields with which all bands fit a look.
function fieldOf(room) {
    const counts = [...bands.values()].map((band) => band.shards.length);
    const high = Math.max(table.owners.length > 1024 ? 340 : 190, 20 * counts.length);

    for (let width = 20; ; width--) {
        const columns = Math.max(1, Math.floor(room / width));
        const height = counts.every((count) => count <= columns) ? 15 : Math.min(width, 15);
        const band = (count) => Math.max(17, Math.ceil(count / columns) * height) + 3;

        if (width <= 5 || counts.reduce((sum, count) => sum + band(count), 0) <= high)
            return {width, height, columns};
    }
}

function fill(pen, id, look, [x, y, width, height]) {
    pen.fillStyle = colour(id);
    pen.fillRect(x, y, width, height);
    pen.fillStyle = look.ground;
    for (let at = 0; hatch(id) && at < width; at += hatch(id))
        pen.fillRect(x + at, y, 1, height);
}

// As full as there are owners. Who is to follow one of them has the right end.
function drawShard(pen, shard, x, y, look) {
    const members = table.owners[shard].map((owner) => cluster.members[owner]);
    const heir = cluster.members[look.heirs.get(shard)];
    const width = field.width - 1, height = field.height - (field.height > 6 ? 2 : 1);
    const here = members.filter((one) => one.reachable).length / members.length;
    const full = Math.round(height * here), short = look.short.has(shard);
    const stands = !chosen || [...members, heir].some((one) => one?.id === chosen);

    pen.globalAlpha = stands ? 1 : 0.16;
    pen.fillStyle = short ? MISSING : look.empty;
    pen.fillRect(x, y, width, height);
    if (!short)
        fill(pen, members[0].id, look, [x, y + height - full, width, full]);
    if (heir)
        fill(pen, heir.id, look, [x + Math.ceil(width * 0.6), y, Math.floor(width * 0.4), height]);
}

function drawBand({map, shards}, look) {
    const pen = map.getContext('2d'), {width, height, columns} = field;

    map.width = columns * width * devicePixelRatio;
    map.height = Math.ceil(shards.length / columns) * height * devicePixelRatio;
    map.style.width = `${columns * width}px`;
    pen.scale(devicePixelRatio, devicePixelRatio);
    shards.forEach((shard, i) =>
        drawShard(pen, shard, i % columns * width, Math.floor(i / columns) * height, look));
}

function drawBands(members) {
    const style = getComputedStyle(document.documentElement);
    const look = {short: new Set(cluster.short), heirs: new Map(table.heirs),
        empty: style.getPropertyValue('--line'), ground: style.getPropertyValue('--ground')};

    [...bands.keys()].filter((id) => !members.some((one) => one.id === id))
        .forEach((id) => bands.delete(id));
    for (const {id} of members) {
        if (!bands.has(id))
            bands.set(id, bandOf(id));
        bands.get(id).shards = [];
    }
    table.owners.forEach(([first], shard) =>
        bands.get(cluster.members[first].id).shards.push(shard));
    if (banded !== String(members.map((one) => one.id)))
        $('bands').replaceChildren(...members.map(({id}) => bands.get(id).item));
    banded = String(members.map((one) => one.id));
    field = fieldOf($('bands').clientWidth - bands.get(members[0].id).button.clientWidth);
    members.forEach(({id}) => drawBand(bands.get(id), look));
}

function tellShard() {
    const shard = Number($('shard').value), owners = table.owners[shard];
    const heir = new Map(table.heirs).get(shard);
    const who = (owner) => {
        const {name, reachable} = cluster.members[owner];

        return reachable ? plain(name) : `${plain(name)} (unreachable)`;
    };

    say($('owners'), !owners ? `Shards are numbered 0 to ${table.owners.length - 1}.` :
        owners.map(who).join(', ') + (heir === undefined ? '' : `; moving to ${who(heir)}`) +
        (cluster.short.includes(shard) ? ': no quorum' : ''));
}

function showShards(members) {
    const key = JSON.stringify([cluster.digest, innerWidth, devicePixelRatio, chosen,
        matchMedia('(prefers-color-scheme: dark)').matches,
        members.map((one) => [one.id, one.reachable])]);

    $('shards').hidden = !cluster.epoch;
    if (!cluster.epoch)
        return;
    say($('shards-title'), `${plural(cluster.shards, 'shard')}, ` +
        `${plural(cluster.replicas, 'replica')} of each`);
    mark($('shard'), 'max', cluster.shards - 1);
    if (key !== drawn)
        drawBands(members);
    drawn = key;
    members.forEach(({id, name, reachable}) => {
        say(bands.get(id).button.lastChild, plain(name) + (reachable ? '' : ' (unreachable)'));
        mark(bands.get(id).button, 'title', name);
        mark(bands.get(id).button, 'aria-pressed', chosen === id);
    });
    tellShard();
}

async function answerOf(place, how) {
    const answer = await fetch(place, {...how, signal: AbortSignal.timeout(PATIENCE_MS)});

    if (!answer.ok)
        throw new Error(answer.statusText, {cause: answer.status});
    return answer.json();
}

// ---- tables: asked for as clients of DynamoDB's API do ------------------------------------------

const TABLES_MS = 10000;
let tablesAt = 0;

function dynamo(operation, request) {
    return answerOf('?page', {method: 'POST', body: JSON.stringify(request),
        headers: {'X-Amz-Target': `DynamoDB_20120810.${operation}`}});
}

function withKeys(name, schema) {
    return `${plain(name)} (${schema.map((key) => plain(key.AttributeName)).join(', ')})`;
}

// Who may not see more of it sees its name.
async function tableText(name) {
    const {Table: one} = await dynamo('DescribeTable', {TableName: name}).catch(() => ({}));
    const indexes = [...one?.LocalSecondaryIndexes || [], ...one?.GlobalSecondaryIndexes || []]
        .map((index) => withKeys(index.IndexName, index.KeySchema));

    return !one ? plain(name) : withKeys(name, one.KeySchema) +
        (indexes.length ? `, indexes: ${indexes.join(', ')}` : '');
}

async function showTables() {
    if (lostAt || Date.now() < tablesAt + TABLES_MS)
        return;
    tablesAt = Date.now();
    const {TableNames: all, LastEvaluatedTableName: more} = await dynamo('ListTables', {Limit: 20});
    const lines = await Promise.all(all.map(tableText));

    $('tables').hidden = !all.length;
    list($('tables').lastElementChild, more ? [...lines, '…'] : lines);
}

// ---- refused Redis commands ---------------------------------------------------------------------

const REFUSED_MS = 10000;
const REFUSED_SAMPLE = /^quorate_redis_refused_total\{.*command="(.*)"\} (\d+)$/gm;
let refusedAt = 0;

// The metrics cover all processes of the node.
async function showRefused() {
    if (Date.now() < refusedAt + REFUSED_MS)
        return;
    refusedAt = Date.now();
    const answer = await fetch('metrics', {signal: AbortSignal.timeout(PATIENCE_MS)});
    const counts = new Map();

    for (const [, name, count] of (await answer.text()).matchAll(REFUSED_SAMPLE))
        counts.set(name, (counts.get(name) || 0) + Number(count));
    $('refused').hidden = !counts.size;
    list($('refused').lastElementChild,
        [...counts].map(([name, count]) => `${name}: ${plural(count, 'time')}`));
}

// ---- all of it, each second ---------------------------------------------------------------------

function moveText({kind, from, to, copies, waits_for: away, stalled_disk: stalled}) {
    const some = plural(copies, 'replica');
    const text = {copy: `${some} from ${plain(from)} to ${plain(to)}`,
        word: `${some}: handoff to ${plain(to)}`, more: `${some} to add on ${plain(to)}`,
        less: `${some} to remove from ${plain(from)}`,
        leave: `${plain(from)} leaves once it has handed off its data`}[kind];
    const why = away ? 'which is unreachable' : 'whose disk is stalled';

    return !away && !stalled ? text : `${text}. Waiting for ${plain(away || stalled)}, ${why}. ` +
        'For advice, run: quorate cluster status --moves';
}

function show() {
    const members = [...cluster?.members || []].sort((a, b) =>
        order(groupOf(a), groupOf(b)) || order(a.name, b.name));

    showVerdict();
    if (!cluster)
        return;
    say($('where'), `seen from ${plain(cluster.node)}` +
        (cluster.epoch ? `, cluster ${cluster.cluster}, epoch ${cluster.epoch}` : ''));
    showLines();
    showMembers(members);
    $('regions').hidden = !cluster.regions;
    list($('region-list'), (cluster.regions || []).map(({text, loss}, _, all) =>
        plain(all.length > 1 ? `${text}; ${loss}` : text)));
    showShards(members.filter((one) => one.owner));
    list($('moves'), cluster.moves.length ? cluster.moves.map(moveText).sort(order) : ['None.']);
}

async function ask() {
    take(await answerOf(`cluster.json?known=${table.digest || ''}`, {cache: 'no-store'}));
}

// Fills the charts from before the first sample, when the page opens and after a pause.
async function askHistory() {
    const at = answeredAt, earlier = await earlierSamples(at);

    samples = [...earlier, ...samples.filter((one) => one.at >= at)];
    show();
}

let timer = 0, asking = false, historyAt = 0;

function markOld() {
    isOld = answeredAt > 0;
    if (isOld)
        showVerdict();
}

// A hidden page asks only for the cluster, and less often, because its tab still shows the verdict.
// Browsers may delay its timers for a minute, or freeze it.
async function turn() {
    const begun = Date.now();

    clearTimeout(timer);
    if (begun - answeredAt > (document.hidden ? 2 * HIDDEN_PERIOD_MS : 2 * PERIOD_MS))
        markOld();
    if (asking)
        return;
    asking = true;
    await ask().catch(() => { lostAt = lostAt || Date.now(); });
    asking = isOld = false;
    timer = setTimeout(turn,
        document.hidden ? HIDDEN_PERIOD_MS : Math.max(100, PERIOD_MS - (Date.now() - begun)));
    show();
    if (document.hidden)
        return;
    showTables().catch(() => { $('tables').hidden = true; }); // the verdict gives the cause
    if (lostAt || !cluster.epoch)
        return;
    showLoad().catch(() => { $('load').hidden = true; });
    showRefused().catch(() => { $('refused').hidden = true; });
    if (answeredAt - historyAt > 2 * GAP_MS)
        askHistory().catch(() => { historyAt = 0; });
    historyAt = answeredAt;
}

$('red').style.backgroundColor = MISSING;
$('shard').addEventListener('input', () => cluster && tellShard());
addEventListener('resize', () => cluster && show());
document.addEventListener('visibilitychange', turn);
document.addEventListener('freeze', markOld);
turn();
