// Makes and updates elements. Text always becomes text nodes, never markup.

const kSvg = 'http://www.w3.org/2000/svg';
const kHandlers = ['onclick', 'onsubmit', 'oninput', 'onchange', 'onpointermove', 'onpointerleave', 'ontoggle'];

function fill(element, properties, children) {
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (kHandlers.includes(name)) element[name] = value;
    else element.setAttribute(name, value === true ? '' : value);
  }
  for (const child of children.flat(Infinity)) {
    // What is absent keeps its place, so that the elements after it keep the focus and what was typed.
    if (child === undefined || child === null || child === false) element.append(document.createComment(''));
    else element.append(child instanceof Node ? child : String(child));
  }
  return element;
}

/** An HTML element. Children: nodes, text, numbers, lists of them; nothing for null and false. */
export const h = (tag, properties, ...children) => fill(document.createElement(tag), properties, children);
/** An SVG element. */
export const s = (tag, properties, ...children) => fill(document.createElementNS(kSvg, tag), properties, children);

/** Leaves the children to `make`, which is called only if the element on the page has another version. */
export function lazily(version, element, make) {
  element.dataset.version = version;
  element.make = make;
  return element;
}

function complete(fresh) {
  if (!(fresh instanceof Element)) return fresh;
  for (const element of [fresh, ...fresh.querySelectorAll('[data-version]')]) {
    if (element.make) element.append(...element.make());
    element.make = null;
  }
  return fresh;
}

const isSame = (old, fresh) => old.nodeName === fresh.nodeName && old.dataset?.key === fresh.dataset?.key;

/** Changes `old` to look like `fresh`. What is the same stays, with its focus, selection and what was typed. */
export function morph(old, fresh) {
  if (!isSame(old, fresh)) {
    old.replaceWith(complete(fresh));
    return;
  }
  if (!(old instanceof Element)) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  const version = old.dataset.version;
  // After typing the attribute no longer decides. A new one comes from the address, as after Back.
  if (old.nodeName === 'INPUT' && old.defaultValue !== fresh.defaultValue && old.value !== fresh.value)
    old.value = fresh.value;
  for (const { name } of [...old.attributes]) {
    if (!fresh.hasAttribute(name) && name !== 'style') old.removeAttribute(name); // Scripts place things by style.
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  for (const name of kHandlers) old[name] = fresh[name];
  if (old.type === 'checkbox') old.checked = fresh.checked; // After a click the attribute no longer decides.
  if (!fresh.make) morphChildren(old, [...fresh.childNodes]);
  else if (fresh.dataset.version !== version) morphChildren(old, fresh.make());
}

/** The same for all children of `parent`. */
export function morphChildren(parent, fresh) {
  const old = [...parent.childNodes];
  fresh.forEach((child, i) => (i < old.length ? morph(old[i], child) : parent.append(complete(child))));
  old.slice(fresh.length).forEach((child) => child.remove());
}

/** A part of something, from 0 to 1, as a bar. */
export function bar(part, kind = '') {
  const width = Math.max(0, Math.min(1, part || 0)) * 100;
  return s(
    'svg',
    { class: `bar ${kind}`, viewBox: '0 0 100 6', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    s('rect', { class: 'rest', width: 100, height: 6 }),
    s('rect', { class: 'part', width, height: 6 }),
  );
}

export const tableHead = (...cells) => h('thead', null, h('tr', null, cells));
/** A link to another view of the console. */
export const link = (to, ...children) => h('a', { href: `#${to}` }, ...children);

/** For a search that has found nothing. `to`: the same search for the result of otherSpelling. */
export const spellingHint = (to) =>
  h(
    'p',
    { class: 'soft' },
    'Unicode can store these letters in two ways that look alike. ',
    link(to, 'Try the other spelling'),
  );
