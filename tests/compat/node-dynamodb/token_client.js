// Writes and reads an item until it fails, with nothing but the environment for a configuration.
import { deepStrictEqual as equal } from 'node:assert';
import { setTimeout as pause } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';

const client = new DynamoDB();
const Key = { id: { S: 'javascript' } };
for (let number = 0; ; number++) {
  const Item = { ...Key, number: { N: String(number) } };
  await client.putItem({ TableName: 'orders', Item });
  equal((await client.getItem({ TableName: 'orders', Key, ConsistentRead: true })).Item, Item);
  console.log('ok');
  await pause(50);
}
