// SPDX-License-Identifier: Apache-2.0
// A URL shortener on Amazon's SDK. It holds nothing itself, so any number of them may run on one
// table. Where that is stands in the environment (AWS_ENDPOINT_URL_DYNAMODB, AWS_REGION and keys),
// as for any program on this SDK.
//
//      npm install
//      node shortener.js 8080
//      curl -d https://example.com/a/long/way 'http://127.0.0.1:8080/?owner=ann&days=7'
//      curl 'http://127.0.0.1:8080/?owner=ann'
'use strict';

const crypto = require('crypto');
const http = require('http');
const { DynamoDBClient, CreateTableCommand, UpdateTimeToLiveCommand, waitUntilTableExists } =
    require('@aws-sdk/client-dynamodb');
const { DynamoDBDocumentClient, GetCommand, QueryCommand, TransactWriteCommand, UpdateCommand } =
    require('@aws-sdk/lib-dynamodb');

const SIZE_MAX = 8192;
const DAY = 86400;
const RETRYABLE = ['ConditionalCheckFailed', 'TransactionConflict'];
const [port, TableName = 'links'] = process.argv.slice(2);
const OWNERS = `${TableName}-owners`;
const client = new DynamoDBClient({ maxAttempts: 10 });
const db = DynamoDBDocumentClient.from(client);

const now = () => Math.floor(Date.now() / 1000);

// ---- the tables ---------------------------------------------------------------------------------

async function unless(names, promise) {
    await promise.catch((error) => {
        if (!names.includes(error.name))
            throw error;
    });
}

async function createTables() {
    await unless(['ResourceInUseException'], client.send(new CreateTableCommand({
        TableName: OWNERS,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'owner', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
    })));
    await unless(['ResourceInUseException'], client.send(new CreateTableCommand({
        TableName,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: ['code', 'owner'].map(
            (AttributeName) => ({ AttributeName, AttributeType: 'S' })),
        KeySchema: [{ AttributeName: 'code', KeyType: 'HASH' }],
        GlobalSecondaryIndexes: [{
            IndexName: 'byOwner',
            KeySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
            Projection: { ProjectionType: 'ALL' },
        }],
    })));
    for (const name of [OWNERS, TableName])
        await waitUntilTableExists({ client, maxWaitTime: 60, minDelay: 1 }, { TableName: name });
    const expiry = new UpdateTimeToLiveCommand({
        TableName,
        TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true },
    });
    await unless(['ValidationException'], client.send(expiry)); // it is enabled already
}

// ---- codes --------------------------------------------------------------------------------------

// One transaction stores the link and counts it in its owner's record. The SDK sends a token with
// it, so the SDK's own retries take effect only once. The transaction is cancelled if the code is
// taken, or if another one is using the owner's record.
async function shorten(url, owner, days) {
    const item = { url, owner, hits: 0 };
    if (days)
        item.expires = now() + Math.ceil(days * DAY);
    for (let pause = 10; ; pause = Math.min(2 * pause, 1000)) {
        const code = crypto.randomBytes(4).toString('base64url');
        const Put = {
            TableName,
            Item: { code, ...item },
            ConditionExpression: 'attribute_not_exists(code)',
        };
        const Update = {
            TableName: OWNERS,
            Key: { owner },
            UpdateExpression: 'ADD made :one',
            ExpressionAttributeValues: { ':one': 1 },
        };
        try {
            await db.send(new TransactWriteCommand({ TransactItems: [{ Put }, { Update }] }));
            return code;
        } catch (error) {
            if (!error.CancellationReasons?.some(({ Code }) => RETRYABLE.includes(Code)))
                throw error;
        }
        await new Promise((resolve) => setTimeout(resolve, Math.random() * pause));
    }
}

// ---- hits ---------------------------------------------------------------------------------------

const me = `by-${crypto.randomBytes(6).toString('hex')}`;
const turns = new Map();
let number = 0;

// A hit that is repeated by the SDK counts once: the link remembers the last one of each shortener.
async function count(code) {
    const mine = ++number;
    try {
        return (await db.send(new UpdateCommand({
            TableName,
            Key: { code },
            UpdateExpression: 'ADD hits :one SET #me = :number',
            ConditionExpression:
                'attribute_exists(code) AND (attribute_not_exists(#me) OR #me < :number)',
            ExpressionAttributeNames: { '#me': me },
            ExpressionAttributeValues: { ':one': 1, ':number': mine },
            ReturnValues: 'ALL_NEW',
            ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
        }))).Attributes;
    } catch (error) {
        if (error.name !== 'ConditionalCheckFailedException')
            throw error;
        return error.Item && { url: error.Item.url.S, expires: Number(error.Item.expires?.N ?? 0) };
    }
}

// One after the other for each link: a number that comes late would be taken for a repeated one.
function hit(code) {
    const turn = (turns.get(code) ?? Promise.resolve()).catch(() => {}).then(() => count(code));
    const done = () => turns.get(code) === turn && turns.delete(code);
    turns.set(code, turn);
    turn.then(done, done);
    return turn;
}

// ---- HTTP ---------------------------------------------------------------------------------------

async function listOf(owner) {
    const items = [];
    let from;
    do {
        const page = await db.send(new QueryCommand({
            TableName,
            IndexName: 'byOwner',
            KeyConditionExpression: '#owner = :owner',
            ExpressionAttributeNames: { '#owner': 'owner' },
            ExpressionAttributeValues: { ':owner': owner },
            ExclusiveStartKey: from,
        }));
        items.push(...page.Items);
        from = page.LastEvaluatedKey;
    } while (from);
    const { Item } = await db.send(new GetCommand({ TableName: OWNERS, Key: { owner } }));
    return `${Item?.made ?? 0} made\n` + items.filter((item) => !(item.expires <= now()))
        .map(({ code, url, hits }) => `${code} ${hits} ${url}\n`).sort().join('');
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
    const { pathname, searchParams } = new URL(request.url, 'http://here');
    const owner = searchParams.get('owner') || 'nobody';
    if (request.method === 'POST') {
        const url = await bodyOf(request);
        if (url.length > SIZE_MAX || !/^https?:\/\/[!-~]+$/.test(url))
            return [400, {}, 'post a URL: http://... or https://...\n'];
        return [201, {}, `/${await shorten(url, owner, Number(searchParams.get('days')))}\n`];
    }
    if (pathname === '/')
        return [200, {}, await listOf(owner)];
    const link = await hit(pathname.slice(1));
    return link && !(link.expires && link.expires <= now())
        ? [302, { Location: link.url }, ''] : [404, {}, 'no such name\n'];
}

createTables().then(() => http.createServer(async (request, response) => {
    const [status, headers, text] = await serve(request).catch(
        (error) => [503, {}, `${error.name}: ${error.message}\n`]);
    response.writeHead(status, { ...headers, 'Content-Length': Buffer.byteLength(text) });
    response.end(text);
}).listen(Number(port), '127.0.0.1'));
