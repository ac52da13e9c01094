// Databases and keys of Redis, by the names that its clients know. In the address, as in dynamoctl, a bucket that begins
// with '%' is a stored name: see node/core/redis/key_name.h.
import { h, lazily, tableHead } from './dom.js';
import { byName, get, jsonOf, requestKey } from './api.js';
import { bytes, bytesOf, momentOf, plural, seconds, textOf, valueText, whole } from './text.js';
import { typedName, visible, visibleText } from './visible.js';

const kItemsMost = 1000; // Fields or members, on the screen.
const kItemBytesMost = 1000;

const kDatabases = new Map([
  ['redis', /^(\d|1[0-5]|scripts)$/],
  ['redis-consistent', /^1(0\d|1[0-5])$/],
]);

export const isDatabase = (type, bucket) => kDatabases.get(type)?.test(bucket ?? '') ?? false;

/** Whether a bucket is shown and typed as it is in the address, since its text would name another one. */
export const isLiteral = (type, bucket) =>
  kDatabases.has(type) && /^%[0-7][\da-f]([\w.~-]|%[\da-f]{2})*$/i.test(bucket);

/** The name in the address for a stored bucket. */
export function givenBucket(type, stored) {
  if (isDatabase(type, stored)) return `%${stored.charCodeAt(0).toString(16)}${stored.slice(1)}`;
  const number = stored.match(/^%00(\d+)$/)?.[1];
  const database = number === '16' ? 'scripts' : number;
  return isDatabase(type, database) ? database : stored;
}

/** Adds the next page of names to `before`, in order. `filter`: a part of the name, or with a * a pattern. */
export async function nextKeys(database, filter, before) {
  const pattern = filter.includes('*') ? filter : `*${filter.replace(/[?[\\]/g, '\\$&')}*`;
  const page = await get(byName('redis', { bucket: database, match: typedName(pattern), after: before?.next }));
  const { compare } = new Intl.Collator('en', { numeric: true });
  const names = [...(before?.names ?? []), ...page.keys].map((name) => [textOf(bytesOf(name)) ?? name, name]);
  const inPart = before?.inPart || page.no_majority;
  return { names: names.sort((a, b) => compare(a[0], b[0])).map(([, name]) => name), next: page.next, inPart };
}

const dataOf = (text) =>
  typeof text === 'string'
    ? new TextEncoder().encode(text)
    : Uint8Array.from(atob(text.base64), (c) => c.charCodeAt(0));

export async function readRedisKey(database, name) {
  const response = await requestKey(byName('redis', { bucket: database, key: name, limit: kItemsMost }));
  if (!response.ok) return { missing: true };
  const { value, ...redis } = await jsonOf(response);
  return { redis, string: value === undefined ? null : dataOf(value), readAt: Date.now() };
}

/** An element of a set, or a field or value of a hash. */
export function itemLabel(text, print = visible) {
  const data = dataOf(text);
  if (data.length === 0) return h('i', null, 'the empty string');
  let end = Math.min(data.length, kItemBytesMost);
  if (typeof text === 'string') while ((data[end] & 0xc0) === 0x80) ++end; // Not within a character.
  const shown = [...data.slice(0, end)].map((byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
  const rest = end < data.length && h('span', { class: 'soft' }, ` … ${bytes(data.length - end)} more`);
  return [h('bdi', null, print(shown)), rest];
}

function lifeText({ ttlMs, expiresAtMs }, readAt) {
  if (ttlMs === undefined) return 'Does not expire.';
  const left = (ttlMs - (Date.now() - readAt)) / 1000;
  const isBeyondDates = Number.isNaN(new Date(expiresAtMs).getTime());
  if (isBeyondDates) return `Time to live: ${whole(left / 86_400)} days.`;
  const at = momentOf(expiresAtMs);
  if (left <= 0) return `Its time to live ended at ${at}.`;
  return `Time to live: ${seconds(left)}, until ${at}.`;
}

const fieldsView = (fields) =>
  h(
    'table',
    { class: 'fields' },
    tableHead(h('th', null, 'Field'), h('th', null, 'Value')),
    h(
      'tbody',
      null,
      fields.map(({ name, value }) =>
        h('tr', null, h('td', null, itemLabel(name)), h('td', null, itemLabel(value, visibleText))),
      ),
    ),
  );

const membersView = (members) =>
  h(
    'ul',
    { class: 'elements' },
    members.map((member) => h('li', null, itemLabel(member))),
  );

export function redisKeyView({ redis: key, string: data, readAt }) {
  const { fields, members, count } = key;
  const more = data ? 0 : count - (fields ?? members).length;
  const title = data
    ? `String of ${bytes(key.bytes ?? data.length)}`
    : fields
      ? `Hash of ${plural(count, 'field')}`
      : `Set of ${plural(count, 'member')}`;
  return h(
    'section',
    { class: 'data' },
    h('h2', null, title),
    h('p', { class: 'soft' }, lifeText(key, readAt)),
    data && h('article', { class: 'value' }, h('pre', { tabindex: 0, dir: 'auto' }, valueText(data, key.bytes))),
    !data && lazily(String(readAt), h('div'), () => [fields ? fieldsView(fields) : membersView(members)]),
    more > 0 && h('p', { class: 'soft' }, `and ${whole(more)} more`),
  );
}
