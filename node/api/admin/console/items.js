// The items of a table that the address asks for: the result of a search, and the item that is open.
import { h, lazily, spellingHint, tableHead } from './dom.js';
import { currentAddress, go } from './address.js';
import {
  indexNamed,
  keyOf,
  keyValuesOf,
  kPageItems,
  readItem,
  searchByKey,
  searchByStatement,
  selectsFrom,
} from './dynamodb.js';
import { keyView, showItem, summaryView, typeName, typeOf } from './item.js';
import { pagerView } from './pager.js';
import { itemIn, searchAddress, searchIn } from './search.js';
import { formOf, formView } from './search_form.js';
import { plural, whole } from './text.js';
import { problemView, signIn, userView } from './user.js';
import { otherSpelling, typedText, visibleString } from './visible.js';

const kColumnsMax = 50;
const kCellLength = 60;

// {tableID, version, form, result} of the table that is shown. null: none.
let state = null;
let versions = 0;
export const forgetItems = () => (state = null);

/** The address of the last search in the table, so that a look at its other parts loses none. */
export const itemsAddress = (table) =>
  state?.tableID === table.TableId ? state.result.address : `tables/${table.TableName}/items`;

// {hash, problem} of the item that was read for the address. null: none.
let opened = null;
addEventListener('hashchange', () => {
  if (opened?.hash !== location.hash) opened = null;
});

async function turnTo(result, first, changed) {
  Object.assign(result, { isReading: true, problem: null });
  changed();
  try {
    await result.found.read(first + kPageItems);
    if (first < result.found.items.length) result.first = first;
  } catch (problem) {
    result.problem = problem;
  }
  result.isReading = false;
  changed();
}

/** The result, which fills as the answers arrive. */
function start(table, search, changed) {
  const index = search.statement ? undefined : indexNamed(table, search.index);
  const keyNames = [...new Set([...keyOf(table, index), ...keyOf(table)].map(({ name }) => name))];
  const result = { version: ++versions, search, address: searchAddress(table, search), first: 0, keyNames };
  try {
    result.found = search.statement ? searchByStatement(typedText(search.statement)) : searchByKey(table, search);
    turnTo(result, 0, changed);
  } catch (problem) {
    result.problem = problem;
  }
  return result;
}

async function open(table, values, { address, keyNames }, changed) {
  const own = (opened = { hash: location.hash, problem: null });
  const isWanted = () => opened === own && location.hash === own.hash;
  try {
    const { Key, Item } = await readItem(table, values);
    if (isWanted()) await showItem(Item ?? Key, keyNames, Item ? null : 'The table has no item with this key.');
    if (isWanted()) go(address);
  } catch (problem) {
    own.problem = problem;
    changed();
  }
}

/** A row of a SELECT may be no item of this table. It then has no address, and is shown as it is. */
function openerView(table, { search, keyNames }, row, number) {
  const label = { 'aria-label': `Open item ${number}` };
  const values = (!search.statement || selectsFrom(table, search.statement)) && keyValuesOf(table, row);
  return values
    ? h('a', { ...label, href: `#${searchAddress(table, search, values)}` }, 'Open')
    : h('button', { ...label, onclick: () => showItem(row, keyNames, null) }, 'Open');
}

function rowsView(table, result, items) {
  const names = new Set(items.flatMap(Object.keys));
  const all = [...new Set([...result.keyNames.filter((name) => names.has(name)), ...[...names].sort()])];
  const columns = all.slice(0, kColumnsMax).map((name) => {
    const types = items.filter((item) => Object.hasOwn(item, name)).map((item) => typeOf(item[name]));
    return { name, isKey: result.keyNames.includes(name), isNumber: types.every((type) => type === 'N') };
  });
  const cell = (item, { name, isKey, isNumber }) => {
    if (!Object.hasOwn(item, name)) return h('td');
    const type = typeOf(item[name]);
    const shown =
      isKey && ['S', 'B'].includes(type)
        ? keyView(item[name])
        : summaryView(item[name], type === 'N' ? Infinity : kCellLength);
    const kind = isNumber ? 'number' : shown.textContent.length > kCellLength + 20 && type !== 'N' ? 'long' : null;
    return h('td', { class: kind, title: typeName(type) }, shown);
  };
  const row = (item, i) => {
    const opener = h('td', { class: 'opener' }, openerView(table, result, item, result.first + i + 1));
    return h('tr', null, opener, ...columns.map((column) => cell(item, column)));
  };
  const head = ({ name, isKey, isNumber }) =>
    h(
      'th',
      { scope: 'col', class: `${isKey ? 'key' : ''} ${isNumber ? 'number' : ''}` },
      h('bdi', null, visibleString(name, kCellLength)),
    );
  return [
    h(
      'div',
      { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Items' },
      h(
        'table',
        { class: 'items' },
        tableHead(h('td', { class: 'opener' }), columns.map(head)),
        h('tbody', null, items.map(row)),
      ),
    ),
    h(
      'p',
      { class: 'soft' },
      all.length > columns.length &&
        `Open an item to see the other ${plural(all.length - columns.length, 'attribute')}.`,
    ),
  ];
}

function statusOf({ found, first, isReading }, count) {
  if (isReading) return 'Reading…';
  if (count === 0) return found.hasEnded ? 'No items.' : 'No items so far.';
  return `Items ${whole(first + 1)} to ${whole(first + count)}${found.hasEnded ? ` of ${whole(found.items.length)}` : ''}`;
}

function itemsPager(result, count, changed) {
  const { found, first, isReading } = result;
  const turn = (to) => !isReading && (() => turnTo(result, to, changed));
  const hasNext = found.items.length > first + count;
  const next =
    hasNext || found.hasEnded || isReading
      ? { text: 'Next items', turn: hasNext && turn(first + count) }
      : { text: 'Search further', turn: turn(first) };
  return pagerView(
    { text: 'Previous items', turn: first > 0 && turn(first - kPageItems) },
    next,
    statusOf(result, count),
  );
}

function otherSpellingView(table, { search, address }) {
  const other = searchAddress(table, { ...search, values: search.values.map(otherSpelling) });
  return other !== address && spellingHint(other);
}

function resultView(table, result, changed) {
  const { found, first, problem } = result;
  const items = found?.items.slice(first, first + kPageItems) ?? [];
  if (problem && items.length === 0) return null;
  return [
    itemsPager(result, items.length, changed),
    items.length > 0
      ? lazily(`${result.version} ${first} ${items.length}`, h('div', { 'data-key': 'rows' }), () =>
          rowsView(table, result, items),
        )
      : found.hasEnded && otherSpellingView(table, result),
  ];
}

/** Starts what the address asks for, unless it has been started. */
function followAddress(table, changed) {
  const { parameters } = currentAddress();
  const search = searchIn(parameters);
  if (state?.tableID !== table.TableId || state.result.address !== searchAddress(table, search)) {
    const result = start(table, search, changed);
    state = { tableID: table.TableId, version: result.version, form: formOf(table, search), result };
  }
  const item = itemIn(parameters);
  if (item.length > 0 && opened?.hash !== location.hash) open(table, item, state.result, changed);
}

export function itemsView(table, changed) {
  if (['CREATING', 'DELETING'].includes(table.TableStatus))
    return h('p', { class: 'soft' }, 'The table cannot be read now.');
  followAddress(table, changed);
  // The form stays, with its focus.
  const find = (search) => {
    state.result = start(table, search, changed);
    go(state.result.address);
    changed();
  };
  const problem = opened?.problem ?? state.result.problem;
  if (problem?.who === 'user') return signIn();
  return h(
    'div',
    { 'data-key': `items ${state.version}` },
    formView(table, state.form, find, changed),
    problem && problemView(problem),
    resultView(table, state.result, changed),
    userView(),
  );
}
