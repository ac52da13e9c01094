// npm's libraries for DynamoDB: client.js LIBRARY ENDPOINT TABLE
import { deepStrictEqual as equal, rejects } from 'node:assert';
import { promisify } from 'node:util';
import { DynamoDB, waitUntilTableExists } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument, paginateQuery } from '@aws-sdk/lib-dynamodb';
import { run } from './steps.cjs';

const [library, endpoint, TableName] = process.argv.slice(2);
const client = new DynamoDB({ endpoint });
const letters = [...'abcdefg'];

async function table() {
  await client.createTable({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [
      { AttributeName: 'pk', KeyType: 'HASH' },
      { AttributeName: 'sk', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: ['pk', 'sk'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
  });
  await waitUntilTableExists({ client, maxWaitTime: 30 }, { TableName });
}

function sdk() {
  const documents = DynamoDBDocument.from(client);
  const Key = { pk: 'ann', sk: 'a' };
  return {
    table,
    async item() {
      const Item = { ...Key, large: 10n ** 30n + 1n, tags: new Set(['é', 'b']), more: [null, { paid: true }] };
      await documents.put({ TableName, Item });
      equal((await documents.get({ TableName, Key })).Item, Item);
    },
    async condition() {
      const write = documents.put({ TableName, Item: Key, ConditionExpression: 'attribute_not_exists(pk)' });
      await rejects(write, { name: 'ConditionalCheckFailedException' });
    },
    async batch() {
      const writes = letters.map((sk) => ({ PutRequest: { Item: { ...Key, sk } } }));
      equal((await documents.batchWrite({ RequestItems: { [TableName]: writes } })).UnprocessedItems, {});
    },
    async query() {
      const request = { TableName, KeyConditionExpression: 'pk = :p', ExpressionAttributeValues: { ':p': 'ann' } };
      const found = [];
      for await (const page of paginateQuery({ client: documents, pageSize: 3 }, request)) {
        found.push(...page.Items.map(({ sk }) => sk));
      }
      equal(found, letters);
    },
  };
}

async function electrodb() {
  const { Entity } = (await import('electrodb')).default;
  const orders = new Entity(
    {
      model: { entity: 'order', version: '1', service: 'shop' },
      attributes: { customer: { type: 'string' }, id: { type: 'string' }, price: { type: 'number' } },
      indexes: { byCustomer: { pk: { field: 'pk', composite: ['customer'] }, sk: { field: 'sk', composite: ['id'] } } },
    },
    { client, table: TableName },
  );
  const key = { customer: 'ann', id: 'a' };
  return {
    table,
    async item() {
      await orders.create({ ...key, price: 5 }).go();
      await orders.patch(key).add({ price: 2 }).go();
      equal((await orders.get(key).go()).data, { ...key, price: 7 });
    },
    async condition() {
      await rejects(orders.create(key).go(), /conditional request failed/);
    },
    async batch() {
      equal((await orders.put(letters.map((id, price) => ({ ...key, id, price }))).go()).unprocessed, []);
    },
    async query() {
      const query = orders.query.byCustomer({ customer: 'ann' }).where(({ price }, { gt }) => gt(price, 3));
      const { data } = await query.go({ order: 'desc', limit: 2, pages: 'all' });
      equal(data.map(({ id }) => id).join(''), 'gfe');
    },
  };
}

async function sessions() {
  const session = (await import('express-session')).default;
  const Store = (await import('connect-dynamodb')).default({ session });
  const store = new Store({ client, table: TableName });
  const call = (name, ...rest) => promisify(store[name]).call(store, 'id', ...rest);
  return {
    async item() {
      await call('set', { cookie: { maxAge: 60000 }, user: 'ann' });
      await call('touch', { cookie: { maxAge: 90000 } });
      equal((await call('get')).user, 'ann');
      await call('destroy');
      equal((await call('get')) ?? null, null);
    },
  };
}

const libraries = { '@aws-sdk/lib-dynamodb': sdk, electrodb, 'connect-dynamodb': sessions };
await run(Object.entries(await libraries[library]()));
