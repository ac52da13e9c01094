// Reads items through the DynamoDB API of the admin port.
import { jsonOf, request } from './api.js';
import { list } from './text.js';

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

export const indexNamed = (table, name) => indexesOf(table).find(({ IndexName }) => IndexName === name);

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

const kConditions = {
  '=': (name, value) => `${name} = ${value}`,
  '<': (name, value) => `${name} < ${value}`,
  '<=': (name, value) => `${name} <= ${value}`,
  '>': (name, value) => `${name} > ${value}`,
  '>=': (name, value) => `${name} >= ${value}`,
  between: (name, value) => `${name} BETWEEN ${value} AND :upper`,
  'begins with': (name, value) => `begins_with(${name}, ${value})`,
};

/** The conditions that the last attribute of a key can have. */
export function conditionsOf(key) {
  const { type, sorts } = key.at(-1);
  return sorts ? Object.keys(kConditions).filter((one) => type !== 'N' || one !== 'begins with') : ['='];
}

const namesOf = (key) => list(key.map(({ name }) => name));

/** Why a part of the search would have no effect; null: each part has one. */
function faultOf(key, { values, condition, upper, descending }) {
  const last = key.at(-1).name;
  const hasLast = Boolean(values[key.length - 1]);
  const lacking = key.find(({ sorts }, i) => !sorts && !values[i]);
  if (values.length > key.length) return `The key consists of ${namesOf(key)}.`;
  if (!conditionsOf(key).includes(condition)) return `This key has no condition ${condition}.`;
  if (lacking && values.some(Boolean)) return `Enter the partition key ${lacking.name}, or no key at all.`;
  if (lacking && descending)
    return `Enter the partition key ${lacking.name}: only the items of one partition key have an order.`;
  if (condition === 'between' && !(hasLast && upper))
    return `Enter both limits of ${last}, or choose the condition <= or >= for one limit.`;
  if (condition !== 'between' && upper) return 'Only the condition between has an upper limit.';
  if (condition !== '=' && !hasLast) return `Enter the value of ${last} for the condition ${condition}.`;
  return null;
}

function queryOf(key, { values, condition, upper, descending }) {
  const query = { ExpressionAttributeNames: {}, ExpressionAttributeValues: {}, ScanIndexForward: !descending };
  const parts = [];
  for (const [i, { name, type }] of key.entries()) {
    if (!values[i]) continue;
    const wanted = i === key.length - 1 ? condition : '=';
    query.ExpressionAttributeNames[`#k${i}`] = name;
    query.ExpressionAttributeValues[`:k${i}`] = { [type]: values[i] };
    if (wanted === 'between') query.ExpressionAttributeValues[':upper'] = { [type]: upper };
    parts.push(kConditions[wanted](`#k${i}`, `:k${i}`));
  }
  return parts.length > 0 ? { ...query, KeyConditionExpression: parts.join(' AND ') } : null;
}

/** A Query, or a Scan if the search has no values. Throws if the search is incomplete. */
export function searchByKey(table, search) {
  const index = indexNamed(table, search.index);
  if (search.index && !index) throw new Error(`The table has no index ${search.index}.`);
  const key = keyOf(table, index);
  const fault = faultOf(key, search);
  if (fault) throw new Error(fault);
  const query = queryOf(key, search);
  const common = { TableName: table.TableName, IndexName: index?.IndexName, Limit: kPageItems + 1, ...query };
  return new Found(async (ExclusiveStartKey) => {
    const answer = await call(query ? 'Query' : 'Scan', { ...common, ExclusiveStartKey });
    return [answer.Items, answer.LastEvaluatedKey];
  });
}

// The node's advice about LIMIT names a parameter that only a client can set. The error has no code of its own.
function withOwnAdvice(problem) {
  if (!problem.message.includes('Unsupported clause: LIMIT')) throw problem;
  throw new Error(
    'Leave LIMIT out: PartiQL has no such clause here, and the console reads only a few pages at a time.',
  );
}

export const searchByStatement = (Statement) =>
  new Found(async (NextToken) => {
    const answer = await call('ExecuteStatement', { Statement, NextToken, Limit: 8 * kPageItems }).catch(withOwnAdvice);
    return [answer.Items, answer.NextToken];
  });

/** Whether the columns of a SELECT are attributes of this table. A path, as in `address.id`, may yield any name. */
export function selectsFrom(table, statement) {
  const [, quoted, plain] = statement.match(/^\s*SELECT\b[^.[]*?\bFROM\s*(?:"([^"]+)"|(\w+))/i) ?? [];
  return (quoted ?? plain) === table.TableName;
}

/** The values of the table's key in `row`, as text. null: the row lacks one. */
export function keyValuesOf(table, row) {
  const values = keyOf(table).map(({ name, type }) => row[name]?.[type]);
  return values.includes(undefined) ? null : values;
}

/** {Key, Item} for such values. Item is undefined if there is none. */
export async function readItem(table, values) {
  const key = keyOf(table);
  if (values.length !== key.length) throw new Error(`The key of an item consists of ${namesOf(key)}.`);
  const Key = Object.fromEntries(key.map(({ name, type }, i) => [name, { [type]: values[i] }]));
  const { Item } = await call('GetItem', { TableName: table.TableName, Key, ConsistentRead: true });
  return { Key, Item };
}
