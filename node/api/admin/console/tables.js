// The tables of the DynamoDB API: their definitions, and their items page by page.
import { h, bar, link, tableHead } from './dom.js';
import { get, jsonOf, request } from './api.js';
import { problemView, signIn, userView } from './user.js';

const kPageItems = 25;
const kColumnsMax = 30;
const kCellLength = 200;

// What was read for the table in the address; null: nothing.
let shown = null;
addEventListener('hashchange', () => (shown = null));

async function scan(name, start) {
  const response = await request('client/dynamodb', {
    method: 'POST',
    accept: [400, 500, 503],
    headers: { 'X-Amz-Target': 'DynamoDB_20120810.Scan' },
    body: JSON.stringify({ TableName: name, Limit: kPageItems, ExclusiveStartKey: start }),
  });
  const answer = await jsonOf(response);
  if (!response.ok) throw new Error(answer.message);
  return answer;
}

/** `starts`: the keys after which the pages up to the wanted one begin. */
async function read(name, starts, changed) {
  const state = (shown = { ...shown, starts, page: null, problem: null });
  try {
    state.names = (await get('tables')).tables;
    if (name) {
      state.described = await get(`tables/${name}`);
      if (state.described.table.TableStatus === 'ACTIVE') state.page = await scan(name, starts.at(-1));
    }
  } catch (problem) {
    state.problem = problem;
  }
  changed();
}

// Numbers stay text, so that they keep all digits.
function textOf(value) {
  const [[type, payload]] = Object.entries(value);
  if (type === 'M') {
    const members = Object.entries(payload).map(([name, each]) => `${name}: ${textOf(each)}`);
    return `{${members.join(', ')}}`;
  }
  if (type === 'L') return `[${payload.map(textOf).join(', ')}]`;
  if (Array.isArray(payload)) return `<<${payload.map((each) => textOf({ [type[0]]: each })).join(', ')}>>`;
  if (type === 'S') return JSON.stringify(payload);
  return type === 'B' ? `base64:${payload}` : type === 'NULL' ? 'null' : String(payload);
}

function cell(item, column) {
  const text = Object.hasOwn(item, column) ? textOf(item[column]) : '';
  return h('td', null, h('bdi', null, text.length > kCellLength ? `${text.slice(0, kCellLength)}…` : text));
}

const keyNames = ({ KeySchema }) => KeySchema.map(({ AttributeName }) => AttributeName);

function itemsView(table, items) {
  if (items.length === 0) return h('p', { class: 'soft' }, 'No items.');
  const all = [...new Set([...keyNames(table), ...items.flatMap(Object.keys).sort()])];
  const columns = all.slice(0, kColumnsMax);
  const heads = columns.map((column) => h('th', null, h('bdi', null, column)));
  const row = (item) => columns.map((column) => cell(item, column));
  const rows = items.map((item) => h('tr', null, row(item)));
  return h(
    'div',
    { class: 'scroll' },
    h('table', { class: 'items' }, tableHead(heads), h('tbody', null, rows)),
    all.length > columns.length && h('p', { class: 'soft' }, `${all.length - columns.length} more attributes.`),
  );
}

function definitionView({ table, timeToLive, tasks }) {
  const fact = (name, ...text) => [h('dt', null, name), h('dd', null, text)];
  const indexes = [...(table.LocalSecondaryIndexes ?? []), ...(table.GlobalSecondaryIndexes ?? [])];
  const kindOf = ({ IndexStatus }) => (IndexStatus ? `global, ${IndexStatus}` : 'local');
  const facts = [
    fact('Status', table.TableStatus),
    fact('Key', keyNames(table).join(', ')),
    fact('TTL', timeToLive.AttributeName ?? 'off'),
    indexes.map((index) => fact(`Index ${index.IndexName}`, `${keyNames(index).join(', ')} (${kindOf(index)})`)),
    tasks.map(({ kind, index, percent }) => fact(`${kind} ${index}`, bar(percent / 100), ` ${percent} %`)),
  ];
  return [h('h2', null, table.TableName), h('div', { class: 'facts' }, h('dl', null, facts))];
}

export function tablesView([name], changed) {
  if (shown === null) read(name, [], changed);
  const { names, described, page, starts, problem } = shown;
  const go = (to) => () => read(name, to, changed);
  const next = page?.LastEvaluatedKey;
  return h(
    'div',
    { 'data-key': 'tables' },
    h('h1', null, 'Tables'),
    names?.length === 0 && h('p', null, 'There are no tables. ', link('manual/dynamodb', 'Create one'), '.'),
    h('p', null, names?.map((each, i) => [i > 0 && ', ', link(`tables/${each}`, each)]) ?? null),
    described && definitionView(described),
    problem && (problem.who === 'user' ? signIn(go(starts)) : problemView(problem)),
    page && itemsView(described.table, page.Items),
    h(
      'p',
      null,
      starts.length > 0 && [h('button', { onclick: go(starts.slice(0, -1)) }, 'Previous items'), ' '],
      next && [h('button', { onclick: go([...starts, next]) }, 'Next items'), ' '],
      h('button', { onclick: go(starts) }, 'Read again'),
    ),
    userView(go(starts)),
  );
}
