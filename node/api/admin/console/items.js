// Finds the items of a table: by a Scan, by their key or that of an index, or by a SELECT.
import { h, lazily, tableHead } from './dom.js';
import { indexesOf, itemOf, kConditions, keyOf, kPageItems, searchByKey, searchByStatement } from './dynamodb.js';
import { showItem, summaryOf, typeName, typeOf } from './item.js';
import { plural, visibleString, whole } from './text.js';
import { problemView, signIn, userView } from './user.js';

const kColumnsMax = 50;
const kCellLength = 60;
const kKeyLength = 2048;

// The form and the result of the table that is shown. null: none.
let state = null;
let searches = 0;
export const forgetItems = () => (state = null);

const indexNamed = (table, name) => indexesOf(table).find(({ IndexName }) => IndexName === name);

async function turnTo(first, changed) {
  const { result } = state;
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

function search(table, changed) {
  const { form } = state;
  const index = form.isStatement ? undefined : indexNamed(table, form.index);
  const keyNames = [...new Set([...keyOf(table, index), ...keyOf(table)].map(({ name }) => name))];
  state.result = { id: ++searches, first: 0, keyNames, isOfStatement: form.isStatement };
  try {
    state.result.found = form.isStatement ? searchByStatement(form.statement) : searchByKey(table, index, form);
    turnTo(0, changed);
  } catch (problem) {
    state.result.problem = problem;
    changed();
  }
}

function keyFields(table, changed) {
  const { form } = state;
  const set = (name, valueOf) => (event) => {
    form[name] = valueOf(event.target);
    changed();
  };
  const chooseIndex = ({ target }) => {
    Object.assign(form, { index: target.value, values: [], condition: '=', upper: '' });
    changed();
  };
  const option = (value, chosen, text = value) => h('option', { value, selected: value === chosen }, text);
  const input = (value, oninput) => h('input', { value, oninput, autocomplete: 'off', spellcheck: 'false' });
  const key = keyOf(table, indexNamed(table, form.index));
  const field = ({ name, type, sorts }, i) => [
    sorts &&
      i === key.length - 1 &&
      h(
        'label',
        { class: 'narrow', 'data-key': `${form.index} condition` },
        'Condition',
        h(
          'select',
          { onchange: set('condition', ({ value }) => value) },
          Object.keys(kConditions)
            .filter((one) => type !== 'N' || one !== 'begins with')
            .map((one) => option(one, form.condition)),
        ),
      ),
    h(
      'label',
      { 'data-key': `${form.index} ${name}` },
      h('bdi', null, visibleString(name)),
      ` (${sorts ? 'sort' : 'partition'} key, ${type === 'B' ? 'Base64' : typeName(type).toLowerCase()})`,
      input(form.values[i] ?? '', ({ target }) => (form.values[i] = target.value)),
    ),
  ];
  const usable = indexesOf(table).filter(({ IndexStatus = 'ACTIVE' }) => IndexStatus === 'ACTIVE');
  return [
    usable.length > 0 &&
      h(
        'label',
        null,
        'Table or index',
        h(
          'select',
          { onchange: chooseIndex },
          option('', form.index, 'Table'),
          usable.map(({ IndexName }) => option(IndexName, form.index, `Index ${IndexName}`)),
        ),
      ),
    key.map(field),
    form.condition === 'between' &&
      h(
        'label',
        null,
        'Upper limit',
        input(form.upper, ({ target }) => (form.upper = target.value)),
      ),
    key.at(-1).sorts &&
      h(
        'label',
        { class: 'tick' },
        h('input', {
          type: 'checkbox',
          checked: form.descending,
          onchange: set('descending', ({ checked }) => checked),
        }),
        'Descending',
      ),
  ];
}

function formView(table, changed) {
  const { form } = state;
  const onsubmit = (event) => {
    event.preventDefault();
    search(table, changed);
  };
  const way = (isStatement, text) => {
    const onclick = () => {
      form.isStatement = isStatement;
      changed();
    };
    return h('button', { 'aria-pressed': String(form.isStatement === isStatement), onclick }, text);
  };
  const oninput = ({ target }) => (form.statement = target.value);
  const statement = h('textarea', { rows: 3, required: true, spellcheck: 'false', oninput }, form.statement);
  return [
    h(
      'div',
      { class: 'range ways', role: 'group', 'aria-label': 'Find' },
      way(false, 'By key'),
      way(true, 'By SELECT'),
    ),
    h(
      'form',
      { class: 'search', onsubmit, 'data-key': String(form.isStatement) },
      form.isStatement ? h('label', { class: 'statement' }, 'PartiQL', statement) : keyFields(table, changed),
      h('button', { class: 'main' }, form.isStatement ? 'Run' : 'Find'),
    ),
  ];
}

// A statement may read another table, so its rows are shown as they are.
async function open(table, result, row, changed) {
  try {
    const item = result.isOfStatement ? undefined : await itemOf(table, row);
    const note = item === null ? 'The item has been deleted. These are the attributes that were listed.' : null;
    showItem(item ?? row, result.keyNames, note);
  } catch (problem) {
    result.problem = problem;
    changed();
  }
}

function rowsView(table, result, items, changed) {
  const names = new Set(items.flatMap(Object.keys));
  const all = [...new Set([...result.keyNames.filter((name) => names.has(name)), ...[...names].sort()])];
  const columns = all.slice(0, kColumnsMax).map((name) => {
    const types = items.filter((item) => Object.hasOwn(item, name)).map((item) => typeOf(item[name]));
    return { name, isKey: result.keyNames.includes(name), isNumber: types.every((type) => type === 'N') };
  });
  const cell = (item, { name, isKey, isNumber }) => {
    if (!Object.hasOwn(item, name)) return h('td');
    const type = typeOf(item[name]);
    const text = summaryOf(item[name], isKey || type === 'N' ? kKeyLength : kCellLength);
    const kind = isNumber ? 'number' : text.length > kCellLength + 20 && type !== 'N' ? 'long' : null;
    return h('td', { class: kind, title: typeName(type) }, h('bdi', { class: `of-${type}` }, text));
  };
  const row = (item, i) => {
    const label = `Open item ${result.first + i + 1}`;
    const onclick = () => open(table, result, item, changed);
    const opener = h('td', { class: 'opener' }, h('button', { 'aria-label': label, onclick }, 'Open'));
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

function resultView(table, changed) {
  const { result } = state;
  const { found, first, isReading } = result;
  if (!found) return null;
  const items = found.items.slice(first, first + kPageItems);
  const end = first + items.length;
  const hasNext = found.items.length > end;
  const button = (text, to) => h('button', { disabled: isReading, onclick: () => turnTo(to, changed) }, text);
  const total = found.hasEnded ? ` of ${whole(found.items.length)}` : '';
  const none = found.hasEnded ? 'No items.' : 'No items so far.';
  return [
    items.length > 0 &&
      lazily(`${result.id} ${first} ${end}`, h('div', { 'data-key': 'rows' }), () =>
        rowsView(table, result, items, changed),
      ),
    (items.length > 0 || !result.problem) &&
      h(
        'p',
        { class: 'pager' },
        h(
          'span',
          { class: 'soft', role: 'status' },
          isReading ? 'Reading…' : items.length > 0 ? `Items ${whole(first + 1)} to ${whole(end)}${total}` : none,
        ),
        first > 0 && button('Previous items', first - kPageItems),
        hasNext && button('Next items', end),
        !hasNext && !found.hasEnded && !isReading && button('Search further', first),
      ),
  ];
}

export function itemsView(table, changed) {
  if (['CREATING', 'DELETING'].includes(table.TableStatus))
    return h('p', { class: 'soft' }, 'The table cannot be read now.');
  if (state?.id !== table.TableId) {
    const statement = `SELECT * FROM "${table.TableName}"`;
    const form = { isStatement: false, statement, index: '', values: [], condition: '=', upper: '', descending: false };
    state = { id: table.TableId, form };
    search(table, changed);
  }
  const again = () => search(table, changed);
  const { problem } = state.result;
  return h(
    'div',
    { 'data-key': `items ${state.id}` },
    formView(table, changed),
    problem && (problem.who === 'user' ? signIn(again) : problemView(problem)),
    resultView(table, changed),
    userView(again),
  );
}
