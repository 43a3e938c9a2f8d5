// SPDX-License-Identifier: Apache-2.0
//
// The lesson on storage. It draws the pages that the server has read from LMDB (../storage.h).
/* global PHONE, element, shape */
/* eslint no-unused-vars: ["error", {"varsIgnorePattern": "^STORAGE_LESSON"}] */
'use strict';

const STORAGE_LESSON = {name: 'storage', title: 'What is inside a node?', draw: drawStore, steps: [
    [{scene: 0},
        'A node keeps its data in LMDB, a B+tree in one file. bbolt has the same design. Each ' +
        'box is a page of that file.',
        'A lookup starts at the newer of two meta pages, finds the table of objects, and ' +
        'follows its root to a leaf. Records are sorted by the hash of their key.',
        'The values here are padded, so that four fill a leaf.'],
    [{scene: 0, file: 'path'},
        'LMDB has no cache of its own. It maps the whole file into memory with mmap, so a ' +
        'page\'s address is the start of the map plus its offset in the file.',
        'A lookup of cart follows the marked pages, and returns a pointer into the leaf. That ' +
        'takes no system call and no copy: the bytes are those of the kernel\'s page cache.'],
    [{scene: 0, file: 'fault'},
        'Suppose that memory is short, and the kernel has evicted that leaf. Touching its ' +
        'address causes a page fault: the thread stops until the kernel has read the page from ' +
        'disk.',
        'One thread serves all requests, so they would all wait. If its file is not fully ' +
        'cached, a node therefore checks each page first, and loads missing ones in the ' +
        'background.'],
    [{scene: 1},
        'A client puts cart = pen. The node appends the write to its write-ahead log, and ' +
        'stores it in the memtable, a hash table in memory.',
        'The log is not on disk yet, so the node holds back its reply, and that of any get ' +
        'which would reveal the write.'],
    [{scene: 2},
        'The log is synced, and the node acknowledges the put. One sync covers all the writes ' +
        'that were waiting.',
        'The tree has not changed, and still says book. A get returns pen, because it looks in ' +
        'the memtable first.'],
    [{scene: 3},
        'A checkpoint writes the memtable to LMDB, normally thousands of keys at once. The log ' +
        'up to here is no longer needed.',
        'LMDB never overwrites a page of the current tree. It copies the leaf and every page ' +
        'above it, and shares the other leaves. Writing the other meta page then commits.'],
    [{scene: 3, file: 'new'},
        'LMDB survives a crash by itself, so why put a log in front of it? This commit wrote ' +
        'at least four pages to change one value. A commit also waits for the disk twice: for ' +
        'the tree, and then for the meta page.',
        'The log appends only the writes, and syncs once. Clients wait for that, and the tree ' +
        'follows in the background, where many keys share each commit.'],
    [{scene: 4},
        'An LMDB read transaction began before that commit, and reads cart after it. It gets ' +
        'book, because it starts from the old root.',
        'This is multiversion concurrency control (MVCC): readers keep a snapshot, and never ' +
        'block the writer. Old pages are reused only when no reader needs them.'],
    [{scene: 5},
        'A new key, total, has taken the same way through the log and the memtable. Its leaf ' +
        'was full, so the leaf has split in two, and the root has one more entry.',
        'A full root splits too, which adds a level. So all leaves stay at the same depth.'],
    [{scene: 6},
        'The node has acknowledged cart = ink. During the next checkpoint, the power fails. ' +
        'The new pages are in the file, but the meta page was not written.',
        'Nothing points to those pages. The old tree is intact and says pen, and the memtable ' +
        'is gone.'],
    [{scene: 7},
        'The node restarts. LMDB needs no repair, because its newest meta page leads to a ' +
        'complete tree.',
        'The node replays the log from the last checkpoint on, and a get returns ink. No ' +
        'acknowledged write was lost.'],
]};

const TREE = {width: 860, phoneWidth: 360, height: 390, box: 150, line: 17,
    levels: [2, 74, 146, 290]};

// The pages of a commit, from the top down.
function pagesOf({transaction, tables, root, leaves}) {
    const numbers = leaves.map(({page}) => page);

    return [{page: transaction % 2, kind: 'meta', lines: [`commit ${transaction}`], to: [tables]},
        {page: tables, kind: 'tables', lines: [`objects → page ${root}`], to: [root]},
        {page: root, kind: 'root', to: numbers, lines: leaves.map(({page, records: [{hash}]}, i) =>
            `${i ? `from ${hash.slice(0, 4)}` : 'lowest'} → page ${page}`)},
        ...leaves.map(({page, records}) => ({page, kind: 'leaf', to: [], order: records[0].hash,
            lines: records.map(({hash, key, value}) => `${hash.slice(0, 4)} ${key} = ${value}`)})),
    ].map((page, i) => ({order: '', ...page, level: Math.min(i, 3)}));
}

// The pages of both commits, the older first. A page that only one of them has gets a role.
function pagesWithRoles({tree, other = tree, snapshot}) {
    const isLost = other.transaction > tree.transaction;
    const [older, newer] = (isLost ? [tree, other] : [other, tree]).map(pagesOf);
    const lacks = (pages, {page}) => !pages.some((one) => one.page === page);
    const oldRole = isLost ? '' : snapshot ? 'snapshot' : 'old';

    return [...older.map((page) => ({...page, role: lacks(newer, page) ? oldRole : ''})),
        ...newer.filter((page) => lacks(older, page) && !(isLost && page.kind === 'meta')).map(
            (page) => ({...page, role: isLost ? 'unused' : 'new'}))];
}

function pageBox({page, kind, role, lines, x, y, height}) {
    return shape('g', {class: `page ${kind} ${role}`, transform: `translate(${x},${y})`},
        shape('rect', {width: TREE.box, height, rx: 5}),
        shape('text', {x: 7, y: TREE.line, class: 'head'}, `${page}: ${kind}`),
        shape('text', {x: TREE.box - 7, y: TREE.line, class: 'role'}, role),
        ...lines.map((line, i) => shape('text',
            {x: 7, y: TREE.line * (i + 2), class: line.includes(' cart ') ? 'cart' : ''}, line)));
}

// Marks the pages that a lookup of cart reads. Its leaf gets the given role.
function pagesOnPath({tree, pointer}, role) {
    return pagesOf(tree).map((one) => (
        {...one, role: one.page === pointer.page ? role : one.kind === 'leaf' ? '' : 'path'}));
}

function filePicture({pages: length, pointer: {page, offset}}, marked, role) {
    const titles = {
        path: `The memory map: LMDB returns a pointer to byte ${offset} of page ${page}`,
        fault: `The memory map, if page ${page} were only on disk`,
        new: 'The file: the pages that this commit wrote for cart'};

    return element('section', {}, element('h2', {}, titles[role]),
        element('div', {id: 'file-pages'}, ...Array.from({length}, (_, number) => element('i',
            {class: marked.find((one) => one.page === number)?.role ?? ''}, number))));
}

function treePicture(marked) {
    const sorted = [...marked].sort((a, b) => a.order.localeCompare(b.order));
    const width = PHONE.matches ? TREE.phoneWidth : TREE.width, rows = [];
    const heightOf = ({lines}) => TREE.line * (lines.length + 1.5);
    let bottom = 0;

    // On a phone, a level continues in further rows of two pages.
    for (const level of TREE.levels.keys()) {
        const left = sorted.filter((page) => page.level === level);

        while (left.length)
            rows.push(left.splice(0, PHONE.matches ? 2 : left.length));
    }
    const pages = rows.flatMap((row) => {
        const y = PHONE.matches ? bottom + 2 : TREE.levels[row[0].level];

        bottom = y + Math.max(...row.map(heightOf)) + TREE.line;
        return row.map((page, i) => ({...page, y, height: heightOf(page),
            x: width * (i + 0.5) / row.length - TREE.box / 2}));
    });
    const links = pages.flatMap((from) => pages.filter(({page}) => from.to.includes(page)).map(
        (to) => shape('line', {class: from.role === 'path' ? to.role : from.role,
            x1: from.x + TREE.box / 2, y1: from.y + from.height,
            x2: to.x + TREE.box / 2, y2: to.y})));

    return shape('svg', {id: 'tree', role: 'group',
        viewBox: `0 0 ${width} ${PHONE.matches ? bottom : TREE.height}`,
        'aria-label': 'The pages of the LMDB file'}, ...links, ...pages.map(pageBox));
}

function drawStore(frame, {file}) {
    const marked = file && file !== 'new' ? pagesOnPath(frame, file) : pagesWithRoles(frame);
    const {log, memtable, get, snapshot} = frame, pair = ({key, value}) => `${key} = ${value}`;
    const part = (id, title, text) => element('section', {},
        element('h2', {}, title), element('p', {id: `store-${id}`}, text || 'empty'));
    const answer = !get ? 'the node is down' : log.some(({durable}) => !durable)
        ? 'waits for the sync' : snapshot ? `${get}; the old reader gets ${snapshot.value}` : get;

    return [file ? filePicture(frame, marked, file) : element('div', {class: 'parts'},
        part('log', 'Log since the checkpoint', log.map(
            (put) => `${pair(put)} (${put.durable ? 'on disk' : 'not synced'})`).join(', ')),
        part('memtable', 'Memtable', memtable?.map(pair).join(', ') ?? 'lost'),
        part('get', 'Get cart', answer)),
    treePicture(marked), element('p', {class: 'soft'}, 'These pages are read from a real LMDB ' +
        'file that the node\'s store wrote. Its other tables and its free list are not shown.')];
}
