// SPDX-License-Identifier: Apache-2.0
// Three popular libraries each commit a transaction, have one cancelled, and read a snapshot.
'use strict';

const assert = require('assert/strict');
const { DynamoDB } = require('@aws-sdk/client-dynamodb');
const { DynamoDBDocumentClient } = require('@aws-sdk/lib-dynamodb');
const toolbox = require('dynamodb-toolbox');
const dynamoose = require('dynamoose');
const electro = require('electrodb');

const client = new DynamoDB({ maxAttempts: 10 });

async function createTable(TableName) {
    await client.createTable({
        TableName,
        BillingMode: 'PAY_PER_REQUEST',
        AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
        KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
    });
    return TableName;
}

async function withDynamoose() {
    dynamoose.aws.ddb.set(client);
    const options = { create: false, waitForActive: false };
    const Link = dynamoose.model(await createTable('moose-links'), { pk: String }, options);
    const Owner =
        dynamoose.model(await createTable('moose-owners'), { pk: String, links: Number }, options);
    const shorten = () => dynamoose.transaction([
        Link.transaction.create({ pk: 'a' }),
        Owner.transaction.update({ pk: 'ann' }, { $ADD: { links: 1 } }),
    ]);

    await shorten();
    await assert.rejects(shorten(), { name: 'TransactionCanceledException' });
    const [link, owner] =
        await dynamoose.transaction([Link.transaction.get('a'), Owner.transaction.get('ann')]);
    assert.deepEqual([link.pk, owner.links], ['a', 1]);
}

async function withElectro() {
    const entity = (name) => new electro.Entity({
        model: { entity: name, version: '1', service: 'test' },
        attributes: { id: { type: 'string' }, links: { type: 'number' } },
        indexes: { byId: { pk: { field: 'pk', composite: ['id'] } } },
    });
    const service = new electro.Service({ link: entity('link'), owner: entity('owner') },
        { client, table: await createTable('electro') });
    const shorten = () => service.transaction.write(({ link, owner }) => [
        link.create({ id: 'a' }).commit({ response: 'all_old' }),
        owner.update({ id: 'ann' }).add({ links: 1 }).commit(),
    ]).go();

    assert.equal((await shorten()).canceled, false);
    const second = await shorten();
    assert.deepEqual(second.data.map(({ code, item }) => [code, item && item.id]),
        [['ConditionalCheckFailed', 'a'], ['None', null]]);
    const { data } = await service.transaction.get(({ link, owner }) =>
        [link.get({ id: 'b' }).commit(), owner.get({ id: 'ann' }).commit()]).go();
    assert.deepEqual([data[0].item, data[1].item.links], [null, 1]);
}

async function withToolbox() {
    const table = new toolbox.Table({
        name: await createTable('toolbox'),
        partitionKey: { name: 'pk', type: 'string' },
        documentClient: DynamoDBDocumentClient.from(client),
    });
    const schema = toolbox.item({ pk: toolbox.string().key(), links: toolbox.number().optional() });
    const Thing = new toolbox.Entity({ name: 'Thing', table, schema });
    const absent = { attr: 'pk', exists: false };
    const shorten = () => toolbox.executeTransactWrite(
        Thing.build(toolbox.PutTransaction).item({ pk: 'a' }).options({ condition: absent }),
        Thing.build(toolbox.UpdateTransaction).item({ pk: 'ann', links: toolbox.$add(1) }),
        Thing.build(toolbox.ConditionCheck).key({ pk: 'banned' }).condition(absent));

    await shorten();
    await assert.rejects(shorten(), { name: 'TransactionCanceledException' });
    const { Responses } = await toolbox.executeTransactGet(
        ...['a', 'ann'].map((pk) => Thing.build(toolbox.GetTransaction).key({ pk })));
    assert.deepEqual([Responses[0].Item.pk, Responses[1].Item.links], ['a', 1]);
}

withDynamoose().then(withElectro).then(withToolbox).catch((error) => {
    console.log(error);
    process.exit(1);
});
