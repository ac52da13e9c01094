// Reads items through the DynamoDB API of the admin port.
import { jsonOf, request } from './api.js';

export const kPageItems = 25;
// A filter may drop most items, and the reader decides whether the search goes on.
const kRequestsOfAPage = 10;

async function call(operation, parameters) {
  const response = await request('client/dynamodb', {
    method: 'POST',
    accept: [400, 500, 503],
    headers: { 'X-Amz-Target': `DynamoDB_20120810.${operation}` },
    body: JSON.stringify(parameters),
  });
  const answer = await jsonOf(response);
  if (!response.ok) throw new Error(answer.message ?? answer.Message);
  return answer;
}

export const indexesOf = (table) => [...(table.GlobalSecondaryIndexes ?? []), ...(table.LocalSecondaryIndexes ?? [])];

/** The attributes of the key of a table or an index: {name, type, sorts}. */
export const keyOf = (table, { KeySchema } = table) =>
  KeySchema.map(({ AttributeName: name, KeyType }) => ({
    name,
    type: table.AttributeDefinitions.find(({ AttributeName }) => AttributeName === name).AttributeType,
    sorts: KeyType === 'RANGE',
  }));

/** The items of a search, as far as they were needed. */
class Found {
  items = [];
  hasEnded = false;
  #next;
  #position;

  /** `next` takes the position after the last answer, and returns [items, position]. */
  constructor(next) {
    this.#next = next;
  }

  /** One more than `count`, which shows whether another page follows. */
  async read(count) {
    for (let sent = 0; sent < kRequestsOfAPage && !this.hasEnded && this.items.length <= count; ++sent) {
      const [items, position] = await this.#next(this.#position);
      this.items.push(...items);
      this.#position = position;
      this.hasEnded = position === undefined;
    }
  }
}

export const kConditions = {
  '=': (name, value) => `${name} = ${value}`,
  '<': (name, value) => `${name} < ${value}`,
  '<=': (name, value) => `${name} <= ${value}`,
  '>': (name, value) => `${name} > ${value}`,
  '>=': (name, value) => `${name} >= ${value}`,
  between: (name, value) => `${name} BETWEEN ${value} AND :upper`,
  'begins with': (name, value) => `begins_with(${name}, ${value})`,
};

// Blanks are a part of a string, and of nothing else.
const valueOf = (type, typed) => ({ [type]: type === 'S' ? typed : typed.trim() });

function queryOf(key, { values, condition, upper, descending }) {
  const given = key
    .map((attribute, i) => ({ ...attribute, typed: values[i] ?? '' }))
    .filter(({ typed }) => typed !== '');
  if (given.length === 0) return null;
  const lacking = key.find(({ name, sorts }) => !sorts && !given.some((one) => one.name === name));
  if (lacking) throw new Error(`Enter the partition key ${lacking.name}, or no key at all.`);
  const query = { ExpressionAttributeNames: {}, ExpressionAttributeValues: {}, ScanIndexForward: !descending };
  const parts = given.map(({ name, type, typed }, i) => {
    const wanted = name === key.at(-1).name && key.at(-1).sorts ? condition : '=';
    query.ExpressionAttributeNames[`#k${i}`] = name;
    query.ExpressionAttributeValues[`:k${i}`] = valueOf(type, typed);
    if (wanted === 'between') query.ExpressionAttributeValues[':upper'] = valueOf(type, upper);
    return kConditions[wanted](`#k${i}`, `:k${i}`);
  });
  return { ...query, KeyConditionExpression: parts.join(' AND ') };
}

/** A Query, or a Scan if the form has no values. `index`: undefined for the table itself. */
export function searchByKey(table, index, form) {
  const query = queryOf(keyOf(table, index), form);
  const common = { TableName: table.TableName, IndexName: index?.IndexName, Limit: kPageItems + 1, ...query };
  return new Found(async (ExclusiveStartKey) => {
    const answer = await call(query ? 'Query' : 'Scan', { ...common, ExclusiveStartKey });
    return [answer.Items, answer.LastEvaluatedKey];
  });
}

export const searchByStatement = (Statement) =>
  new Found(async (NextToken) => {
    const answer = await call('ExecuteStatement', { Statement, NextToken, Limit: 8 * kPageItems });
    return [answer.Items, answer.NextToken];
  });

/** The whole item of which `row` is a part. null: it is gone. undefined: the row lacks its key. */
export async function itemOf(table, row) {
  const names = keyOf(table).map(({ name }) => name);
  if (!names.every((name) => Object.hasOwn(row, name))) return undefined;
  const Key = Object.fromEntries(names.map((name) => [name, row[name]]));
  return (await call('GetItem', { TableName: table.TableName, Key, ConsistentRead: true })).Item ?? null;
}
