// The values of attributes, and a whole item as a tree or as JSON. Numbers stay text, so that they keep all digits.
import { h } from './dom.js';
import { closeWith, showDialog } from './dialog.js';
import { plural, visibleString } from './text.js';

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

function scalarText(value, most) {
  const [type, payload] = partsOf(value);
  return type === 'NULL' ? 'null' : payload === '' ? '(empty)' : visibleString(String(payload), most);
}

/** On one line, in about `most` characters. */
export function summaryOf(value, most) {
  const elements = elementsOf(value);
  if (elements === null) return scalarText(value, most);
  const isMap = typeOf(value) === 'M';
  let text = '';
  for (const [i, [name, each]] of elements.entries()) {
    if (i > 0) text += ', ';
    if (text.length >= most) {
      text += '…';
      break;
    }
    const shown = summaryOf(each, most - text.length);
    text += `${isMap ? `${visibleString(name, most)}: ` : ''}${typeOf(each) === 'S' ? `"${shown}"` : shown}`;
  }
  return isMap ? `{${text}}` : `[${text}]`;
}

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
const withVisibleJson = (json) =>
  json.replace(/(?!\n)[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu, (unseen) =>
    unseen
      .split('')
      .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
      .join(''),
  );

function branch([name, value], depth) {
  const type = typeOf(value);
  const elements = elementsOf(value);
  const label = h('bdi', { class: 'attribute' }, visibleString(String(name)));
  const kind = (...text) => h('span', { class: 'soft kind' }, typeName(type), text);
  if (elements === null)
    return h('li', { class: 'leaf' }, label, h('bdi', { class: `of-${type}` }, scalarText(value)), kind());
  const isOpen = depth < 2 && elements.length <= 10;
  // An item can have a hundred thousand elements.
  const ontoggle = ({ currentTarget }) => {
    if (currentTarget.children.length === 1) currentTarget.append(branches(elements, depth + 1));
  };
  const summary = h('summary', null, label, kind(`, ${plural(elements.length, 'element')}`));
  return h('li', null, h('details', { open: isOpen, ontoggle }, summary, isOpen && branches(elements, depth + 1)));
}

function branches(elements, depth) {
  const list = h('ul', { class: 'tree' });
  const addFrom = (first) => {
    const end = first + kBranchesAtOnce;
    list.append(...elements.slice(first, end).map((element) => branch(element, depth)));
    if (end >= elements.length) return;
    const onclick = () => {
      list.lastChild.remove();
      addFrom(end);
    };
    list.append(
      h('li', null, h('button', { onclick }, `Show more of ${plural(elements.length - end, 'further element')}`)),
    );
  };
  addFrom(0);
  return list;
}

const kForms = {
  Tree: (item) => branches(Object.entries(item), 0),
  JSON: (item) => h('pre', null, withVisibleJson(plainJson({ M: item }))),
  'DynamoDB JSON': (item) => h('pre', null, withVisibleJson(JSON.stringify(item, null, 2))),
};
let chosenForm = 'Tree';

/** Opens a dialog. `keyNames`: these attributes come first. `note`: about the item, or null. */
export function showItem(item, keyNames, note) {
  const rank = ([name]) => (keyNames.includes(name) ? keyNames.indexOf(name) : keyNames.length);
  const ordered = Object.fromEntries(elementsOf({ M: item }).sort((a, b) => rank(a) - rank(b)));
  const body = h('div', { class: 'whole', tabindex: 0, role: 'region', 'aria-label': 'Attributes' });
  const choices = h('div', { class: 'range', role: 'group', 'aria-label': 'Form' });
  const choose = (form) => {
    chosenForm = form;
    for (const button of choices.children) button.setAttribute('aria-pressed', String(button.textContent === form));
    body.replaceChildren(kForms[form](ordered));
  };
  choices.append(...Object.keys(kForms).map((form) => h('button', { onclick: () => choose(form) }, form)));
  showDialog(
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
  choose(chosenForm);
}
