// Who uses the cluster: the busiest tables, bucket types and users, the hottest keys, and slow requests.
import { h, bar, link, tableHead } from './dom.js';
import { known } from './data.js';
import { bytes, list, micros, momentOf, plural, rate, whole } from './text.js';
import { visible, visibleString } from './visible.js';
import { problemView, signIn, userView } from './user.js';

const kRows = 10;
const kOthers = '(others)';
const expanded = new Set(); // The titles of the lists that show all their rows.

export const tableLink = (name, ...parts) =>
  name === kOthers ? name : link(['tables', name, ...parts].join('/'), name);
const trouble = (value) => (value > 0 ? 'warn' : 'none');

/** Of a row of /usage. `minor`: a narrow screen leaves the column out. */
export const kRates = [
  { head: 'In progress', title: 'Mean number of requests that wait or run', of: (row) => row.inProgress },
  { head: 'Reads/s', of: (row) => row.perSecond.reads },
  { head: 'Writes/s', of: (row) => row.perSecond.writes },
  { head: 'Refused/s', title: 'Because of overload', of: (row) => row.perSecond.refused, kind: trouble },
  { head: 'Failed/s', of: (row) => row.perSecond.failed, kind: trouble, minor: true },
  { head: 'RCU', title: 'Read capacity units per second', of: (row) => row.perSecond.readUnits, minor: true },
  { head: 'WCU', title: 'Write capacity units per second', of: (row) => row.perSecond.writeUnits, minor: true },
  { head: 'Bytes/s', of: (row) => row.perSecond.bytes, format: bytes, minor: true },
  { head: 'Median', of: (row) => row.medianUs, format: micros, minor: true },
  { head: 'p99', title: '99th percentile of latency', of: (row) => row.percentile99Us, format: micros },
];
export const rateHead = ({ head, title, minor }) =>
  h('th', { scope: 'col', class: `number ${minor ? 'minor' : ''}`, title }, head);
/** `row`: undefined without requests. */
export function rateCell({ of, format = rate, kind, minor }, row) {
  const look = row ? (kind?.(of(row)) ?? '') : 'none';
  return h('td', { class: `number ${look} ${minor ? 'minor' : ''}` }, row ? format(of(row)) : '–');
}

/** A section with the first rows, or nothing if there are none. `heads` and the result of `cellsOf` are cells. */
function listView({ title, note, heads, rows, cellsOf }, changed) {
  if (rows.length === 0) return null;
  const onclick = () => {
    if (!expanded.delete(title)) expanded.add(title);
    changed();
  };
  const shown = rows.slice(0, expanded.has(title) ? 10 * kRows : kRows).map((row) => h('tr', null, cellsOf(row)));
  return h(
    'section',
    { 'data-key': title },
    h('h2', null, title, note && h('span', { class: 'soft' }, ` ${note}`)),
    h(
      'div',
      { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': title },
      h('table', { class: 'rates' }, tableHead(heads), h('tbody', null, shown)),
    ),
    rows.length > kRows &&
      h(
        'p',
        { class: 'pager' },
        h('button', { onclick }, expanded.has(title) ? 'Show fewer' : `Show more of ${whole(rows.length)}`),
      ),
  );
}

const head = (text, kind) => h('th', { scope: 'col', class: kind }, text);
const nameCell = (...name) => h('th', { scope: 'row' }, h('bdi', null, name));

const ratesView = (title, rows, nameOf, changed) =>
  listView(
    {
      title,
      heads: [head('Name'), kRates.map(rateHead)],
      rows,
      cellsOf: (row) => [nameCell(nameOf(row.name)), kRates.map((column) => rateCell(column, row))],
    },
    changed,
  );

function placeCell({ table, index, type, bucket }) {
  const place = table
    ? [tableLink(table, 'activity'), index && ` index ${index}`]
    : [visible(type), bucket && `/${visible(bucket)}`];
  return h('td', { class: 'name' }, h('bdi', null, place));
}

const keyCell = (key, absent) =>
  h('td', { class: key === undefined ? 'none' : 'name' }, h('bdi', null, key === undefined ? absent : visible(key)));

export function tasksView(tasks, changed) {
  const cellsOf = ({ table, kind, index, percent }) => [
    nameCell(tableLink(table)),
    h('td', null, `${kind.replace('-', ' ')} ${index}`),
    h('td', { class: 'number' }, bar(percent / 100), ` ${percent} %`),
  ];
  const heads = [head('Table'), head('Task'), head('Done', 'number')];
  return listView({ title: 'Background work', heads, rows: tasks, cellsOf }, changed);
}

/** The phases of at least a twentieth of the latency, the longest first. */
const phasesText = (request) =>
  ['queue', 'lock', 'disk', 'run', 'replicas']
    .map((name) => [name, (100 * request[`${name}Us`]) / request.latencyUs])
    .filter(([, percent]) => percent >= 5)
    .sort((a, b) => b[1] - a[1])
    .map(([name, percent]) => `${name}\u00a0${whole(percent)}%`)
    .join(', ');

function loginView(keysRefusal) {
  if (!keysRefusal) return userView();
  if (keysRefusal.who === 'user') return signIn('To see the keys, sign in as a user who may read them.');
  return h('p', { class: 'soft' }, `The keys are hidden. ${keysRefusal.message}`);
}

/** The hot keys and the slow requests of an answer of /usage. */
export function keysView({ hotKeys, slowRequests, keysRefusal }, changed) {
  const hot = {
    title: 'Hottest keys',
    note: 'of the last minute',
    heads: [head('Key'), head('In'), head('Requests/s', 'number')],
    rows: hotKeys,
    cellsOf: (row) => [
      keyCell(row.key, 'hidden'),
      placeCell(row),
      h('td', { class: 'number' }, rate(row.perSecond), ' ', bar(row.perSecond / hotKeys[0].perSecond)),
    ],
  };
  const slow = {
    title: 'Slow requests',
    note: 'the latest first',
    heads: [
      head('Time'),
      head('Latency', 'number'),
      ...['Spent in', 'Operation', 'In', 'Key', 'Size', 'Outcome', 'User', 'Member'].map((text) => head(text)),
    ],
    rows: slowRequests,
    cellsOf: (row) => [
      h('td', null, momentOf(row.atMs)),
      h('td', { class: 'number' }, micros(row.latencyUs)),
      h('td', null, phasesText(row)),
      h('td', null, row.operation),
      placeCell(row),
      keyCell(row.key, '–'),
      h('td', null, bytes(row.bytes)),
      h('td', { class: row.outcome === 'answered' ? null : 'warn' }, row.outcome),
      ...[row.user || '–', row.node].map((name) => h('td', null, h('bdi', null, visibleString(name)))),
    ],
  };
  const hasKeys = hotKeys.length + slowRequests.length > 0;
  return [listView(hot, changed), listView(slow, changed), hasKeys && loginView(keysRefusal)];
}

/** What is wrong with the last answer of /usage. */
export function gapsView() {
  const { problem, unanswered = [] } = known.usage ?? {};
  const names = unanswered.length > 5 ? plural(unanswered.length, 'member') : list(unanswered);
  return problem
    ? problemView(new Error(`The requests cannot be counted: ${problem.message}`))
    : unanswered.length > 0 && h('p', { class: 'problem' }, `The requests at ${names} are missing.`);
}

export function usageView(_, changed) {
  const usage = known.usage?.tables ? known.usage : null;
  const isIdle = usage?.tables.length === 0 && usage.types.length === 0;
  return h(
    'div',
    { class: 'usage', 'data-key': 'usage' },
    h('h1', null, 'Usage'),
    h(
      'p',
      { class: 'soft' },
      known.usage === null
        ? 'Loading…'
        : isIdle
          ? 'No requests in the last seconds.'
          : 'The requests at all members in the last seconds, the busiest first.',
    ),
    gapsView(),
    usage && [
      ratesView('Tables', usage.tables, (name) => tableLink(name, 'activity'), changed),
      ratesView('Bucket types', usage.types, visibleString, changed),
      ratesView('Users', usage.users, visibleString, changed),
      tasksView(known.tables?.tasks ?? [], changed),
      keysView(usage, changed),
    ],
  );
}
