// The manual: pages in Markdown, as far as they use it.
import { h, tableHead } from './dom.js';
import { getText } from './api.js';

// The titles of the pages, by their paths in docs.
const kGuides = {
  production: 'Production',
  installation: 'Installation',
  kubernetes: 'Kubernetes',
  security: 'Security',
  audit: 'Audit trail',
  backup: 'Backup',
  operations: 'Operations',
  monitoring: 'Monitoring',
  console: 'Console',
  sites: 'Sites',
  teams: 'Many teams',
  usage: 'Usage',
  'data-model': 'Data model',
  consistent: 'Consistent keys',
  clients: 'Clients',
  redis: 'Redis clients',
  dynamodb: 'DynamoDB clients',
  local: 'Laptops and tests',
  applications: 'Applications',
  'dynamodb-transactions': 'Transactions, streams',
  triggers: 'Triggers',
  'global-tables': 'Global tables',
  'move-from-aws': 'Move from AWS',
  'dynamodb-import': 'Table import',
  'moving-data': 'Moving data',
  performance: 'Performance',
  releases: 'Releases',
};
const kReference = {
  'reference/settings': 'Settings',
  'reference/limits': 'Limits',
  'reference/memory': 'Memory',
  'reference/metrics': 'Metrics',
  'reference/admin-api': 'Admin API',
  'reference/kubernetes': 'Kubernetes resources',
  'reference/security': 'Security details',
  'reference/backup': 'Backup details',
  'reference/sites': 'Site details',
  'reference/console': 'Console details',
  'reference/riak': 'Riak API',
  'reference/redis': 'Redis commands',
  'reference/dynamodb': 'DynamoDB API',
  'reference/export': 'Export format',
  'reference/measurements': 'Measurements',
};
export const kPages = { ...kGuides, ...kReference };

const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_\- ]/gu, '')
    .replaceAll(' ', '-');

// Of code, links, bold and italic text, the one that begins first.
const kInline = /`([^`]+)`|\[([^\]]+)\]\(([^)\s]+)\)|\*\*(.+?)\*\*|\*(\S.*?)\*/;

// A link to anything but a page of the console's manual stays text.
function linkTo(target, text, page) {
  const { href } = new URL(target, `file:///docs/${page}.md`);
  const [, name, anchor = ''] = href.match(/^file:\/\/\/docs\/([\w/-]+)\.md(?:#(.*))?$/) ?? [];
  return Object.hasOwn(kPages, name) ? h('a', { href: `#manual/${name}/${anchor}` }, text) : text;
}

/** A line of text with its links, which are relative to `page`. */
export function inline(text, page) {
  const found = text.match(kInline);
  if (!found) return [text];
  const [whole, code, label, target, bold, italic] = found;
  let node;
  if (code) node = h('code', null, code);
  else if (label) node = linkTo(target, inline(label, page), page);
  else node = bold ? h('strong', null, inline(bold, page)) : h('em', null, inline(italic, page));
  return [text.slice(0, found.index), node, ...inline(text.slice(found.index + whole.length), page)];
}

const cellsOf = (row) =>
  row
    .replace(/^\||\|\s*$/g, '')
    .split(/(?<!\\)\|/)
    .map((cell) => cell.trim().replaceAll('\\|', '|'));

function table(rows, page) {
  const [head, , ...body] = rows.map(cellsOf);
  return h(
    'div',
    { class: 'scroll', tabindex: 0 },
    h(
      'table',
      null,
      head.some(Boolean) && tableHead(head.map((cell) => h('th', null, inline(cell, page)))),
      h(
        'tbody',
        null,
        body.map((row) =>
          h(
            'tr',
            null,
            row.map((cell) => h('td', null, inline(cell, page))),
          ),
        ),
      ),
    ),
  );
}

const kBlocks = [
  [/^<!--[\s\S]*?-->\n?/, () => null],
  [/^!\[.*\n/, () => null], // The node has no pictures.
  [/^```.*\n([\s\S]*?)^```\n?/m, ([, code]) => h('pre', { tabindex: 0 }, code)],
  [/^(#+) (.+)\n?/, ([, marks, text], page) => h(`h${marks.length}`, { id: anchorOf(text) }, inline(text, page))],
  [/^(?:\|.*\n)+/, ([rows], page) => table(rows.trim().split('\n'), page)],
  [
    /^(?:- .*\n(?: {2}.*\n)*)+/,
    ([items], page) =>
      h(
        'ul',
        null,
        items
          .split(/^- /m)
          .slice(1)
          .map((item) => h('li', null, inline(item.replace(/\s*\n\s*/g, ' '), page))),
      ),
  ],
  [
    /^(?:.+\n)+?(?=\n|```|$(?![\s\S]))/,
    ([text], page) => h('p', null, inline(text.trim().replaceAll('\n', ' '), page)),
  ],
  [/^\n+/, () => null],
];

/** The elements of a page. */
export function render(markdown, page) {
  const out = [];
  for (let rest = `${markdown.trimEnd()}\n`; rest !== '';) {
    const [found, make] = kBlocks
      .map(([pattern, block]) => [rest.match(pattern), block])
      .find(([match]) => match?.index === 0) ?? [[rest], () => h('p', null, rest)];
    const node = make(found, page);
    if (node) out.push(node);
    rest = rest.slice(found[0].length);
  }
  return out;
}

const texts = new Map();
/** The Markdown of a page; undefined while it is read. */
function textOfPage(page, changed) {
  if (!texts.has(page)) {
    texts.set(page, undefined);
    getText(`console/manual/${page}.md`)
      .then((text) => {
        texts.set(page, text);
        changed();
      })
      .catch(() => texts.delete(page)); // Read again with the next change.
  }
  return texts.get(page);
}

let scrolledTo = null; // Once for each link, so that the reader can scroll on.
export const forgetScroll = () => (scrolledTo = null);

const menuGroup = (label, pages, current) =>
  h(
    'div',
    { role: 'group', 'aria-label': label },
    h('strong', { 'aria-hidden': 'true' }, label),
    Object.entries(pages).map(([name, title]) =>
      h('a', { href: `#manual/${name}`, 'aria-current': name === current ? 'page' : null }, title),
    ),
  );

/** `parts`: the path of the page, and then an anchor, if any. */
export function manualView(parts, changed) {
  const depth = parts[0] === 'reference' ? 2 : 1;
  const [page, anchor] = [parts.slice(0, depth).join('/'), parts[depth]];
  const known = Object.hasOwn(kPages, page) ? page : 'monitoring';
  const text = textOfPage(known, changed);
  const here = `${known}/${anchor}`;
  if (text !== undefined && scrolledTo !== here) {
    scrolledTo = here;
    if (anchor) requestAnimationFrame(() => document.getElementById(anchor)?.scrollIntoView());
  }
  return h(
    'div',
    { class: 'manual', 'data-key': known },
    h(
      'nav',
      { 'aria-label': 'Pages of the manual' },
      menuGroup('Guides', kGuides, known),
      menuGroup('Reference', kReference, known),
    ),
    h('article', null, text === undefined ? h('p', { class: 'soft' }, 'Reading the page.') : render(text, known)),
  );
}
