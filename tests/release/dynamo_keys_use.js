// SPDX-License-Identifier: Apache-2.0
// node dynamo_keys_use.js AHEAD: makes a table unless there is one, counts once more in it, and
// prints both, or the name of the error. The clock is so many milliseconds ahead.
'use strict';

const { DynamoDBClient, CreateTableCommand, DescribeTableCommand, UpdateItemCommand } =
    require('@aws-sdk/client-dynamodb');

const TableName = 'links';
const client = new DynamoDBClient({});
const clock = Date.now;

Date.now = () => clock() + Number(process.argv[2]);

async function main() {
    const { Table } = await client.send(new DescribeTableCommand({ TableName })).catch((error) => {
        if (error.name !== 'ResourceNotFoundException')
            throw error;
        return { Table: null };
    });

    if (!Table)
        await client.send(new CreateTableCommand({
            TableName,
            BillingMode: 'PAY_PER_REQUEST',
            AttributeDefinitions: [{ AttributeName: 'code', AttributeType: 'S' }],
            KeySchema: [{ AttributeName: 'code', KeyType: 'HASH' }]
        }));
    const { Attributes } = await client.send(new UpdateItemCommand({
        TableName,
        Key: { code: { S: 'counts' } },
        UpdateExpression: 'ADD hits :one',
        ExpressionAttributeValues: { ':one': { N: '1' } },
        ReturnValues: 'UPDATED_NEW'
    }));
    console.log(`${Table ? Table.TableStatus : 'ACTIVE'}, ${Attributes.hits.N}`);
}

main().catch((error) => console.log(error.name));
