// The values of attributes, and a whole item as a tree or as JSON. Numbers stay text, so that they keep all digits.
import { h } from './dom.js';
import { closeWith, showDialog } from './dialog.js';
import { plural } from './text.js';
import { replaceUnseen, visibleLine, visibleString, visibleValue } from './visible.js';

const kBranchesAtOnce = 200;
const kTypes = {
  S: 'String',
  N: 'Number',
  B: 'Binary',
  SS: 'String set',
  NS: 'Number set',
  BS: 'Binary set',
  L: 'List',
  M: 'Map',
  BOOL: 'Boolean',
  NULL: 'Null',
};
export const typeName = (type) => kTypes[type];

const partsOf = (value) => Object.entries(value)[0];
export const typeOf = (value) => partsOf(value)[0];
const byName = ([a], [b]) => (a < b ? -1 : 1);

/** [name, value] for each element of a map, a list or a set. null: the value is none of these. */
function elementsOf(value) {
  const [type, payload] = partsOf(value);
  if (type === 'M') return Object.entries(payload).sort(byName);
  return Array.isArray(payload) ? payload.map((each, i) => [i, type === 'L' ? each : { [type[0]]: each }]) : null;
}

/** `show` makes text visible. */
function scalarView(value, show) {
  const [type, payload] = partsOf(value);
  if (payload === '') return h('i', { class: 'soft' }, 'empty');
  return h('bdi', { class: `of-${type}` }, type === 'NULL' ? 'null' : show(String(payload)));
}

/** On one line, in about `most` characters. Each string within has a background, since it may hold quotes and commas. */
function nestedView(value, most) {
  const [type, payload] = partsOf(value);
  if (type === 'S') return h('bdi', { class: 'element' }, `"${visibleLine(payload, most)}"`);
  const elements = elementsOf(value);
  if (elements === null) return scalarView(value, (text) => visibleLine(text, most));
  const [open, close] = type === 'M' ? '{}' : '[]';
  const all = h('span', { class: 'nested' }, open);
  for (const [i, [name, each]] of elements.entries()) {
    if (i > 0) all.append(', ');
    const left = most - all.textContent.length;
    if (left <= 0) {
      all.append('…');
      break;
    }
    if (type === 'M') all.append(h('bdi', null, visibleString(name, most)), ': ');
    all.append(nestedView(each, left));
  }
  all.append(close);
  return all;
}

/** An attribute on one line, in about `most` characters. */
export const summaryView = (value, most) =>
  typeOf(value) === 'S' ? scalarView(value, (text) => visibleLine(text, most)) : nestedView(value, most);

/** An attribute of a key, as it can be typed into a search. */
export const keyView = (value) => scalarView(value, visibleString);

/** JSON without the types. */
function plainJson(value, indent = '') {
  const [type, payload] = partsOf(value);
  const elements = elementsOf(value);
  if (elements === null) return type === 'N' ? payload : type === 'NULL' ? 'null' : JSON.stringify(payload);
  const [open, close] = type === 'M' ? '{}' : '[]';
  const inner = `${indent}  `;
  const lines = elements.map(
    ([name, each]) => `${inner}${type === 'M' ? `${JSON.stringify(name)}: ` : ''}${plainJson(each, inner)}`,
  );
  return lines.length === 0 ? open + close : `${open}\n${lines.join(',\n')}\n${indent}${close}`;
}

// What one cannot see gets the escapes of JSON, so a copy is still the item.
const jsonEscapesOf = (unseen) =>
  unseen
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('');
const withVisibleJson = (json) => replaceUnseen(json, (unseen) => (unseen === '\n' ? unseen : jsonEscapesOf(unseen)));

function branch([name, value], depth, keyNames) {
  const type = typeOf(value);
  const elements = elementsOf(value);
  const label = h('bdi', { class: 'attribute' }, visibleString(String(name)));
  const kind = (...text) => h('span', { class: 'soft kind' }, typeName(type), text);
  if (elements === null)
    return h(
      'li',
      { class: 'leaf' },
      label,
      keyNames.includes(name) ? keyView(value) : scalarView(value, visibleValue),
      kind(),
    );
  const isOpen = depth < 2 && elements.length <= 10;
  // An item can have a hundred thousand elements.
  const ontoggle = ({ currentTarget }) => {
    if (currentTarget.children.length === 1) currentTarget.append(branches(elements, depth + 1));
  };
  const summary = h('summary', null, label, kind(`, ${plural(elements.length, 'element')}`));
  return h('li', null, h('details', { open: isOpen, ontoggle }, summary, isOpen && branches(elements, depth + 1)));
}

function branches(elements, depth, keyNames = []) {
  const list = h('ul', { class: 'tree' });
  const addFrom = (first) => {
    const end = first + kBranchesAtOnce;
    list.append(...elements.slice(first, end).map((element) => branch(element, depth, keyNames)));
    if (end >= elements.length) return;
    const onclick = () => {
      list.lastChild.remove();
      addFrom(end);
      list.children[end].tabIndex = -1;
      list.children[end].focus();
    };
    list.append(
      h('li', null, h('button', { onclick }, `Show more of ${plural(elements.length - end, 'further element')}`)),
    );
  };
  addFrom(0);
  return list;
}

const kForms = {
  Tree: (item, keyNames) => branches(Object.entries(item), 0, keyNames),
  JSON: (item) => h('pre', null, withVisibleJson(plainJson({ M: item }))),
  'DynamoDB JSON': (item) => h('pre', null, withVisibleJson(JSON.stringify(item, null, 2))),
};
let chosenForm = 'Tree';

/** Opens a dialog, and resolves when it is closed. `keyNames`: these attributes come first. `note`: about the item, or null. */
export function showItem(item, keyNames, note) {
  const rank = ([name]) => (keyNames.includes(name) ? keyNames.indexOf(name) : keyNames.length);
  const ordered = Object.fromEntries(elementsOf({ M: item }).sort((a, b) => rank(a) - rank(b)));
  const body = h('div', { class: 'whole', tabindex: 0, role: 'region', 'aria-label': 'Attributes' });
  const choices = h('div', { class: 'range', role: 'group', 'aria-label': 'Form' });
  const choose = (form) => {
    chosenForm = form;
    for (const button of choices.children) button.setAttribute('aria-pressed', String(button.textContent === form));
    body.replaceChildren(kForms[form](ordered, keyNames));
  };
  choices.append(...Object.keys(kForms).map((form) => h('button', { onclick: () => choose(form) }, form)));
  choose(chosenForm);
  return showDialog(
    h(
      'dialog',
      { class: 'item', 'aria-labelledby': 'item' },
      h(
        'div',
        { class: 'heading' },
        h(
          'h2',
          { id: 'item' },
          'Item',
          h('span', { class: 'soft' }, ` ${plural(Object.keys(item).length, 'attribute')}`),
        ),
        choices,
      ),
      note && h('p', { class: 'soft' }, note),
      body,
      h('div', { class: 'buttons' }, h('button', { onclick: closeWith(''), autofocus: true }, 'Close')),
    ),
  );
}
