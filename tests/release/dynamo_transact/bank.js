// SPDX-License-Identifier: Apache-2.0
// bank.js PROGRESS STOP ENDPOINT...: moves money between accounts in two tables, through random
// nodes, until the file STOP exists. Every snapshot must show the same total, and in the end each
// account must reflect exactly the transfers that succeeded. A line is appended to PROGRESS after
// each batch of transfers with an audit.
'use strict';

const assert = require('assert');
const crypto = require('crypto');
const fs = require('fs');
const { DynamoDBClient, CreateTableCommand } = require('@aws-sdk/client-dynamodb');
const { DynamoDBDocumentClient, TransactGetCommand, TransactWriteCommand } =
    require('@aws-sdk/lib-dynamodb');

const TABLES = ['checking', 'savings'];
const OPENING = 100;
const TELLERS = 4;
const BATCH = 20;
const AUDIT_TRIES = 5; // then the tellers pause, so that the audit cannot starve
const RETRYABLE = [
    'ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'InternalServerError', 'TransactionInProgressException',
    'ProvisionedThroughputExceededException'];

const [progress, stop, ...endpoints] = process.argv.slice(2);
const clients = endpoints.map((address) => DynamoDBDocumentClient.from(
    new DynamoDBClient({ endpoint: `http://${address}`, maxAttempts: 1 })));
const accounts = Array.from({ length: 12 }, (_, id) =>
    ({ TableName: TABLES[id % 2], Key: { id }, balance: OPENING }));
const counts = { transfers: 0, cancelled: 0, repeated: 0, audits: 0 };
let paused = false;

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const any = (list) => list[crypto.randomInt(list.length)];
const running = () => !fs.existsSync(stop);

// Repeats the request until its outcome is known. Null: the transaction was cancelled.
async function send(Command, input) {
    for (;;) {
        try {
            return await any(clients).send(new Command(input));
        } catch (error) {
            if (['TransactionCanceledException', 'ResourceInUseException'].includes(error.name))
                return null;
            if (!RETRYABLE.includes(error.code) && !RETRYABLE.includes(error.name))
                throw error;
            counts.repeated++;
            await sleep(20);
        }
    }
}

const write = (TransactItems) =>
    send(TransactWriteCommand, { TransactItems, ClientRequestToken: crypto.randomUUID() });

async function open() {
    for (const TableName of TABLES) {
        await send(CreateTableCommand, {
            TableName,
            BillingMode: 'PAY_PER_REQUEST',
            AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
            KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
        });
    }
    const puts = accounts.map(({ TableName, Key, balance }) =>
        ({ Put: { TableName, Item: { ...Key, balance } } }));
    while (!await write(puts))
        await sleep(20);
}

async function transfer() {
    const from = any(accounts);
    const to = any(accounts.filter((other) => other.TableName !== from.TableName));
    const amount = 1 + crypto.randomInt(60);
    const update = ({ TableName, Key }, sign, ConditionExpression) => ({
        Update: {
            TableName,
            Key,
            UpdateExpression: `SET balance = balance ${sign} :amount`,
            ConditionExpression,
            ExpressionAttributeValues: { ':amount': amount },
        },
    });
    if (await write([update(from, '-', 'balance >= :amount'), update(to, '+')])) {
        from.balance -= amount;
        to.balance += amount;
        counts.transfers++;
    } else {
        counts.cancelled++;
    }
}

async function teller() {
    while (running())
        await (paused ? sleep(10) : transfer());
}

// Every second audit includes an absent item, which makes the node lock the accounts.
async function audit() {
    const absent = counts.audits % 2 ? [{ TableName: TABLES[0], Key: { id: -1 } }] : [];
    const TransactItems = [...accounts, ...absent].map(
        ({ TableName, Key }) => ({ Get: { TableName, Key } }));
    let result = null;
    for (let tries = 0; !result; tries++) {
        paused = tries >= AUDIT_TRIES;
        result = await send(TransactGetCommand, { TransactItems });
    }
    paused = false;
    const balances = result.Responses.slice(0, accounts.length).map(({ Item }) => Item.balance);
    assert.equal(balances.reduce((a, b) => a + b), OPENING * accounts.length, `${balances}`);
    assert.ok(Math.min(...balances) >= 0, `${balances}`);
    counts.audits++;
    return balances;
}

async function auditor() {
    while (running()) {
        const due = counts.transfers + BATCH;
        while (running() && counts.transfers < due)
            await sleep(5);
        await audit();
        fs.appendFileSync(progress, `${counts.transfers}\n`);
    }
}

async function main() {
    await open();
    await Promise.all([auditor(), ...Array.from({ length: TELLERS }, teller)]);
    assert.deepEqual(await audit(), accounts.map(({ balance }) => balance));
    assert.ok(counts.repeated > 0, 'no request met a dead node');
    console.log(Object.entries(counts).map(([name, count]) => `${count} ${name}`).join(', '));
}

main().catch((error) => {
    console.log(error);
    process.exit(1);
});
