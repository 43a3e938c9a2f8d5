// SPDX-License-Identifier: Apache-2.0
//
// Uses all that client/node/index.d.ts declares; scripts.sh compiles it. What is marked as an error
// must be one.
import { Bucket, Client, Entry, Lease, QuorateError } from 'quorate';

const merge = (values: Buffer[]): string => values.map((value) => value.toString()).join();

export async function use(): Promise<string> {
    const client = new Client('127.0.0.1:7400', { merge, timeout: 1000, valueMax: 1 << 20 });
    const users: Bucket = client.bucket('users', { w: 'all', blind: 'overwrite' });
    const entry: Entry = await users.get('ada', { r: 2, pr: 'one', strict: true });
    const { context, acks } = await users.put('ada', '1', { context: entry.context, ttl: 1 });
    const [first] = await users.getMany(new Set(['ada', entry.values[0]]));
    await users.delete('ada', { context, w: 1 });
    const { expires_ms: expires } = await users.expire('ada', 0);
    const list = await users.update('list', (value) => merge(value ? [value] : []), { w: 2 });
    for await (const key of client.keys({ prefix: 'a', limit: 10 }))
        await client.delete(key);
    const typed = client.bucket('$redis.0');
    await client.counter('visits').add();
    const visits: number = await typed.counter('visits').add(2, { w: 'all' });
    if (visits > 2 && await typed.set('tags').add('red') && await typed.set('tags').has('red'))
        await typed.hash('ada').set('born', '1815');
    for await (const [field, value] of typed.hash('ada').entries({ r: 1 }))
        await typed.set('fields').delete(`${field} ${value}`);
    for await (const member of typed.set('tags').values())
        await typed.set('tags').delete(member);
    await typed.expireWhole('ada', await typed.deleteWhole('tags', { w: 2 }));
    await users.putJson('born', [(await users.get('born')).json], { blind: 'overwrite' });
    const lease: Lease = await users.lock('backup', 1000, { wait: 0, renew: true, onLost() {} });
    const [put] = await users.putMany(new Map([['a', `${lease.held}`]]), { explain: true });
    await users.deleteMany([`${put.explain?.coordinator}`, ['a', put.context]], { pw: 1 });
    await users.setProperties({ conflict: 'lww', r: (await users.properties()).w });
    new Client(['127.0.0.1:7400'], { discover: true, region: 'eu' }).close();
    await users.updateJson<number>('n', (n = 0) => n + lease.fence, { if: 'unchanged' });
    await lease.renew().finally(() => lease.release());
    const { name } = await client.status('127.0.0.1:7400', { timeout: 100 });
    try {
        client.close();
    } catch (error) {
        if (error instanceof QuorateError && !error.unknown)
            return error.code;
    }
    return `${first.text} ${first.value} ${first.versions[0].dot} ${acks} ${expires} ${list} ${name}`;
}

export async function follow(client: Client, cursor?: Buffer): Promise<string | undefined> {
    for await (const event of client.watch({ cursor, from: 'snapshot', part: [0, 2] })) {
        if (event.kind === 'put')
            return event.entry.text;
        // @ts-expect-error
        cursor = event.cursor;
    }
    return undefined;
}

export async function misuse(client: Client): Promise<void> {
    // @ts-expect-error
    await client.put('a', 1);
    // @ts-expect-error
    await client.get('a', { time: 1 });
    // @ts-expect-error
    await client.put('a', '1', { w: 'most' });
    // @ts-expect-error
    client.bucket('users').counter('a');
}
