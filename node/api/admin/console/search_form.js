// The form of a search for items. It holds the fields of a search as they are typed, and the `way`: 'key' or 'select'.
import { h } from './dom.js';
import { conditionsOf, indexesOf, indexNamed, keyOf } from './dynamodb.js';
import { typeName } from './item.js';
import { typedText, visibleString } from './visible.js';

/** Without the parts of `search` for which the form has no field. */
export function formOf(table, search) {
  const index = indexNamed(table, search.index);
  const key = keyOf(table, index);
  return {
    way: search.statement ? 'select' : 'key',
    statement: search.statement || `SELECT * FROM "${table.TableName}"`,
    index: index?.IndexName ?? '',
    values: search.values.map((value) => visibleString(value)),
    condition: conditionsOf(key).includes(search.condition) ? search.condition : '=',
    upper: visibleString(search.upper),
    descending: search.descending && key.at(-1).sorts,
  };
}

// Blanks are a part of a string, and of nothing else.
const meantValue = ({ type }, typed = '') => (type === 'S' ? typedText(typed) : typed.trim());

function searchOf(table, { way, statement, index, values, condition, upper, descending }) {
  const key = keyOf(table, indexNamed(table, index));
  return {
    statement: way === 'select' ? statement : '',
    index,
    values: key.map((attribute, i) => meantValue(attribute, values[i])),
    condition,
    upper: condition === 'between' ? meantValue(key.at(-1), upper) : '',
    descending,
  };
}

function keyFields(table, form, changed) {
  const set = (name, valueOf) => (event) => {
    form[name] = valueOf(event.target);
    changed();
  };
  const chooseIndex = ({ target }) => {
    Object.assign(form, { index: target.value, values: [], condition: '=', upper: '', descending: false });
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
          conditionsOf(key).map((one) => option(one, form.condition)),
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

/** Changes `form` as the user types, and calls `find` with the search. */
export function formView(table, form, find, changed) {
  const onsubmit = (event) => {
    event.preventDefault();
    find(searchOf(table, form));
  };
  const way = (name, text) => {
    const onclick = () => {
      form.way = name;
      changed();
    };
    return h('button', { 'aria-pressed': String(form.way === name), onclick }, text);
  };
  const oninput = ({ target }) => (form.statement = target.value);
  const statement = h('textarea', { rows: 3, required: true, spellcheck: 'false', oninput }, form.statement);
  return [
    h(
      'div',
      { class: 'range ways', role: 'group', 'aria-label': 'Find' },
      way('key', 'By key'),
      way('select', 'By SELECT'),
    ),
    h(
      'form',
      { class: 'search', onsubmit, 'data-key': form.way },
      form.way === 'select'
        ? h('label', { class: 'statement' }, 'PartiQL', statement)
        : keyFields(table, form, changed),
      h('button', { class: 'main' }, form.way === 'select' ? 'Run' : 'Find'),
    ),
  ];
}
