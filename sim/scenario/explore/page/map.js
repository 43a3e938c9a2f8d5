// SPDX-License-Identifier: Apache-2.0
//
// The Placement view and its lesson. It draws what the server has computed (../map.h).
/* global $, element, shape, update, enable, countOf, typedOptions, hashOf */
/* global ANSWERS, address, ask, attempt, go, amend, offered, drawGuide, nextLesson */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^(mapView|connectMap)"}] */
'use strict';

// Each step has the settings that differ from the previous one, and its paragraphs.
// ../export.c must cover these settings.
const MAP_LESSON = {name: 'sharding', title: 'Where a key lives', steps: [
    [{nodes: 4, shards: 8, vnodes: 1, replicas: 1, theta: 0, changes: ''},
        'Every node must find a key\'s owner without asking. So it hashes the key, and applies a ' +
        'rule to the hash. Here are three such rules.',
        'The simplest divides by the number of nodes. Consistent hashing walks clockwise to the ' +
        'next node on a ring. quorate takes the last bits as a shard, and looks it up in a table.',
        'Type a key, or click a dot.'],
    [{vnodes: 8},
        'Nodes take random places on the ring, so their arcs differed widely. Now each node has ' +
        'eight places, called virtual nodes, and long and short arcs tend to cancel out.',
        'The table needs no luck: it deals two equal shards to each node.'],
    [{changes: 'j'},
        'n5 has joined. Dividing by five changes most remainders, so most keys move, even ' +
        'between the old nodes.',
        'On the ring, only keys on n5\'s new arcs move. In the table, n5 takes over a whole ' +
        'shard. The old owner purges that shard once n5 has all of its keys.'],
    [{changes: 'jd'},
        'Eight shards cannot be shared evenly by five nodes, so the operator doubles them.',
        'One more bit of the hash, marked in yellow, splits each shard in two. Both halves stay ' +
        'with their owner, so no key moves.'],
    [{changes: 'jdj'},
        'n6 has joined. With smaller shards, the shares are closer: every node has two or three ' +
        'of the sixteen. A node purges only the shards that it hands over.',
        'A real cluster starts with 256 shards, which six nodes share to within 2%.'],
    [{theta: 1.2, changes: ''},
        'Here are the first four nodes again. Real load is skewed: under this Zipfian load, a ' +
        'few keys get most of the requests.',
        'No hash helps here: whichever node owns the hottest key is overloaded, under all three ' +
        'rules. But a table can be edited.'],
    [{changes: 'db'},
        'The operator has doubled the shards again, and run a balance. quorate\'s planner took ' +
        'the load of each shard, and moved shards away from the overloaded node.',
        'The peak has fallen, but not to 1, because the hottest key alone is more than a ' +
        'node\'s fair share. The gain lasts only while the same keys stay hot.'],
    [{replicas: 3, changes: ''},
        'Normally each key has three owners, which share its reads. They are the next three ' +
        'distinct nodes on the ring, or three entries in the table.',
        'This ring and these hot keys are one sample. The Comparison view averages over many, ' +
        'and says which differences are real.'],
]};

const MAP_FIELDS = [['nodes', 'Initial nodes', [3, 4, 5, 6, 7, 8]],
    ['shards', 'Initial shards', [2, 4, 8, 16]], ['replicas', 'Replicas (N)', [1, 2, 3]],
    ['vnodes', 'Virtual nodes', [1, 2, 4, 8, 16, 32]], ['theta', 'Skew', [0, 0.6, 0.99, 1.2, 2]]];
const MAP_LIMITS = {nodes: 8, shards: 16};
const RING = {size: 320, radius: 128, lanes: [110, 97, 84]};

let shownMap = null; // the server's answer, with `form`, `change` and the `chosen` key's index

function mapStep() {
    return Math.max(1, Math.min(parseInt(address.step) || 1, MAP_LESSON.steps.length));
}

function mapSettings() {
    return Object.assign({}, ...MAP_LESSON.steps.slice(0, mapStep()).map(([settings]) => settings),
        Object.fromEntries(new URLSearchParams(address.map)));
}

// ---- parts of all three schemes

function mayMove({change}) {
    return change === 'j' || change === 'b';
}

function nodeChips(numbers) {
    return numbers.map((number) => element('b', {class: `node n${number}`}, `n${number}`));
}

// The attributes and the radius of a key's dot. A typed key has no requests.
function keyDot(map, scheme, i) {
    const {name, share} = map.keys[i], {row, before} = scheme.keys[i];
    const moved = before.some((node) => !scheme.rows[row].owners.includes(node));
    const style = [`key n${scheme.rows[row].owners[0]}`, i === map.chosen && 'chosen',
        mayMove(map) && (moved ? 'moved' : 'stayed')];

    return [{class: style.filter(Boolean).join(' '), 'data-key': name},
        share ? Math.min(2 + 20 * Math.sqrt(share), 13) : 4.5];
}

function rowDots(map, scheme, row) {
    return element('div', {class: 'dots'}, ...map.keys.flatMap(({name}, i) => {
        const [attributes, radius] = keyDot(map, scheme, i);

        return scheme.keys[i].row !== row ? []
            : element('i', {...attributes, title: name, style: `--radius: ${radius}`});
    }));
}

function tableRow(map, scheme, row, label, note = '') {
    return element('tr', {class: row === scheme.keys[map.chosen].row ? 'chosen' : ''},
        element('th', {scope: 'row'}, ...label),
        element('td', {}, ...nodeChips(scheme.rows[row].owners)),
        element('td', {}, element('div', {}, rowDots(map, scheme, row),
            element('small', {}, note))));
}

function tableOf(title, rows, style = '') {
    return element('table', {class: style}, element('thead', {}, element('tr', {},
        ...[title, 'Owners', 'Keys'].map((text) => element('th', {}, text)))),
    element('tbody', {}, ...rows));
}

// ---- the pictures

function moduloTable(map) {
    return tableOf('Mod', map.modulo.rows.map((_, row) => tableRow(map, map.modulo, row, [row])));
}

// After a doubling, the first bit is the new one.
function shardBits(map, bits) {
    return element('code', {class: 'bits'},
        ...map.change === 'd' ? [element('mark', {}, bits[0]), bits.slice(1)] : [bits]);
}

function shardTable(map) {
    const shards = [...map.static.rows.entries()].sort(([, a], [, b]) => a.parent - b.parent);

    return tableOf('Shard', shards.map(([shard, {bits, purged}]) => tableRow(map, map.static, shard,
        [shardBits(map, bits), ` = ${shard}`],
        purged.map(({node, keys}) => `n${node} purges ${keys}`).join(', '))),
    map.change === 'd' ? 'split' : '');
}

function ringPoint(position, radius) {
    return [radius * Math.sin(2 * Math.PI * position), -radius * Math.cos(2 * Math.PI * position)];
}

// The path of a clockwise arc, from its first point on.
function ringArc(from, to, radius) {
    return `${ringPoint(from, radius)} A${radius},${radius} 0 ` +
        `${Number((to - from + 1) % 1 > 0.5)} 1 ${ringPoint(to, radius)}`;
}

function ringPicture(map) {
    const {rows, keys} = map.ring, {size, radius, lanes} = RING, key = map.keys[map.chosen];
    const target = rows[keys[map.chosen].row];
    const arcs = rows.map(({owners: [node], end}, i) => {
        const [x, y] = ringPoint(end, radius + 21);
        const style = `arc n${node} ${map.change === 'j' && node < map.nodes ? 'stayed' : ''}`;

        return shape('g', {class: style}, shape('title', {}, `n${node}`),
            shape('path', {d: `M${ringArc(rows.at(i - 1).end, end, radius)}`}),
            shape('path', {class: 'token',
                d: `M${ringPoint(end, radius - 6)} L${ringPoint(end, radius + 11)}`}),
            rows.length <= MAP_LIMITS.nodes || rows[i] === target
                ? shape('text', {x, y}, `n${node}`) : '');
    });
    // Neighbours take turns among the lanes, so that their dots do not cover each other.
    const dots = [...map.keys.entries()].sort(([, a], [, b]) => a.position - b.position).map(
        ([i, {name, position}], rank) => {
            const [attributes, r] = keyDot(map, map.ring, i);
            const [cx, cy] = ringPoint(position, lanes[rank % lanes.length]);

            return shape('circle', {...attributes, cx, cy, r}, shape('title', {}, name));
        });

    return shape('svg', {viewBox: `${-size / 2} ${-size / 2} ${size} ${size}`, role: 'img',
        'aria-label': `A ring with ${rows.length} virtual nodes`}, ...arcs,
    shape('path', {class: 'walk',
        d: `M${ringPoint(key.position, 58)} L${ringArc(key.position, target.end, radius + 9)}`}),
    ...dots, shape('text', {y: -8}, countOf(rows.length / map.nodes, 'virtual node')),
    shape('text', {y: 8}, 'for each node'));
}

// ---- the view

function loadBars(loads, scale) {
    return element('div', {class: 'shares'}, ...loads.map((load, i) => element('div',
        {class: `n${i + 1}`, title: `n${i + 1} has ${load.toFixed(2)} times the average load`},
        load.toFixed(2), element('i', {style: `--height: ${load / scale}`}), `n${i + 1}`)));
}

function mapPanel(map, name, title, route, picture) {
    const {rows, keys, loads} = map[name], {row, before} = keys[map.chosen], {owners} = rows[row];
    const stored = keys.filter((_, i) => map.keys[i]?.share);
    const former = before.filter((node) => !owners.includes(node));
    const count = element('b', {}, stored.filter((key) => key.moved).length);

    return element('section', {id: `map-${name}`}, element('h2', {}, title),
        element('p', {class: 'route'}, ...route, ' → ', element('span', {}, ...nodeChips(owners)),
            ' ', element('small', {}, former.length ? `was n${former.join(', n')}` : '')),
        element('div', {class: 'picture'}, picture),
        element('p', {class: 'movement'},
            ...map.change ? [count, ` of ${stored.length} keys moved`] : []),
        loadBars(loads, Math.max(2, ...map.modulo.loads, ...map.ring.loads, ...map.static.loads)));
}

function drawMap(map) {
    const key = map.keys[map.chosen], shard = map.static.keys[map.chosen].row;
    const {bits} = map.static.rows[shard], percent = (share) => `${(100 * share).toFixed(1)}%`;

    update('map-hash', '→ hash ', element('code', {}, key.hash), ', in binary ',
        element('code', {}, `…${key.bits.slice(0, -bits.length)}`), shardBits(map, bits),
        element('small', {},
            key.share && map.isSkewed ? `${percent(key.share)} of the requests` : ''));
    update('map-schemes',
        mapPanel(map, 'modulo', 'Hash modulo nodes',
            [`mod ${map.nodes} = ${map.modulo.keys[map.chosen].row}`], moduloTable(map)),
        mapPanel(map, 'ring', 'Consistent hashing', [`${percent(key.position)} around`],
            ringPicture(map)),
        mapPanel(map, 'static', 'Static shards (quorate)',
            [shardBits(map, bits), ` = shard ${shard}`], shardTable(map)));
    update('map-legend', 'A dot is a key, sized by its requests and coloured by its first owner. ' +
        (mayMove(map) ? 'Pale keys did not move. ' : '') +
        `Bars: each node's share of ${map.isSkewed ? 'these requests' : 'all possible keys'}; ` +
        '1 is even.');
}

function drawMapControls(map, settings) {
    const {steps} = MAP_LESSON, step = mapStep();
    const isOffered = (change) => offered('map', 'changes', [settings.changes + change]).length;

    MAP_FIELDS.forEach(([name]) => $(`map-${name}`).value = settings[name]);
    enable('map-join', map.nodes < MAP_LIMITS.nodes && isOffered('j'));
    enable('map-double', map.shards < MAP_LIMITS.shards && isOffered('d'));
    enable('map-balance', map.isSkewed && map.change !== 'b' && isOffered('b'));
    if (address.map) {
        drawGuide([`The cluster now has ${map.nodes} nodes and ${map.shards} shards. The ` +
            'browser\'s Back button undoes a change.'], 'Back to the lesson');
    } else {
        drawGuide(steps[step - 1].slice(1), steps[step] && 'Next step',
            `${step} of ${steps.length}`);
    }
}

// Adds a typed key to an exported answer, as the server would.
function withKey(map, name) {
    const hash = hashOf(name, BigInt(`0x${map.seed}`)), position = Number(hash) / 2 ** 64;
    const rowOf = (rows) => 'end' in rows[0]
        ? Math.max(rows.findIndex(({end}) => end >= position), 0)
        : Number(hash % BigInt(rows.length));
    const locate = (scheme) => ({...scheme, keys: [...scheme.keys,
        {row: rowOf(scheme.rows), before: scheme.former[rowOf(scheme.former)].owners}]});
    const key = {name, position, share: 0, hash: hash.toString(16).padStart(16, '0'),
        bits: (hash & 255n).toString(2).padStart(8, '0')};

    return {...map, keys: [...map.keys, key],
        modulo: locate(map.modulo), ring: locate(map.ring), static: locate(map.static)};
}

// While the user types, the key field is ahead of the address.
async function showMap(isTyping) {
    $('map').classList.add('stale');
    if (!isTyping)
        $('map-key').value = address.key ?? '';
    const settings = mapSettings(), key = address.key ?? '';
    const form = String(new URLSearchParams({...settings, key: ANSWERS ? '' : key}));
    const answer = !ANSWERS && shownMap?.form === form ? shownMap : await ask('map', form);
    const map = ANSWERS && key ? withKey(answer, key) : answer;
    const found = map.keys.findIndex(({name}) => name === key);
    // A typed key comes last, and may repeat a stored one.
    const keys = map.keys.filter(({share}, i) => share || i === found);

    shownMap = {...map, form, keys, change: settings.changes.at(-1), chosen: Math.max(found, 0),
        isSkewed: settings.theta > 0};
    if (!isTyping)
        $('map-key').value = key || keys[0].name;
    drawMap(shownMap);
    drawMapControls(shownMap, settings);
    $('map').classList.toggle('stale', $('map-key').value !== keys[shownMap.chosen].name);
}

function changeMap(changes) {
    go({...address, map: String(new URLSearchParams({...mapSettings(), ...changes}))});
}

function followKey(key) {
    $('map-key').value = key;
    amend({key});
    attempt(() => showMap(true));
}

// Opens the same cluster in the Cluster view, with the chosen key and the same changes.
function watchMap() {
    const [cluster, ...changes] = shownMap.scenario.split('\n');
    const key = shownMap.keys[shownMap.chosen].name;

    go({...address, view: 'cluster', lesson: 'file', at: undefined, left: undefined,
        field: undefined,
        run: [cluster, '# This is the cluster of the Placement view, with only your key in it.',
            `put ${typedOptions({key, value: 'hello'})} save=alice1`, ...changes].join('\n')});
}

function connectMap() {
    $('map-fields').append(...MAP_FIELDS.map(([name, label, values]) => element('label', {}, label,
        element('select', {id: `map-${name}`, onchange: ({target}) => changeMap(
            {[name]: target.value, ...name in MAP_LIMITS && {changes: ''}})},
        ...offered('map', name, values).map((value) => new Option(value))))));
    $('map-join').onclick = () => changeMap({changes: `${mapSettings().changes}j`});
    $('map-double').onclick = () => changeMap({changes: `${mapSettings().changes}d`});
    $('map-balance').onclick = () => changeMap({changes: `${mapSettings().changes}b`});
    $('map-watch').onclick = watchMap;
    $('map-key').oninput = () => followKey($('map-key').value);
    $('map-schemes').onclick = ({target}) => target.dataset.key && followKey(target.dataset.key);
}

const mapView = {
    show: showMap,
    next() {
        if (address.map || mapStep() < MAP_LESSON.steps.length)
            go({...address, map: undefined, step: mapStep() + !address.map});
        else
            nextLesson();
    },
    restart: () => go({...address, map: undefined, step: undefined}),
    shortcuts: {n: 'next'},
};
