// Is the cluster well? Who are its members, and what did they do in the last hour?
import { h, bar, link, morph, tableHead } from './dom.js';
import { logSection } from './backup_log.js';
import { known } from './data.js';
import { chart, pointed, spark } from './chart.js';
import { attention, hintsFor, isDown, isMember, isStarting, verdict, newcomers } from './attention.js';
import {
  allRequests,
  chooseSpan,
  endMs,
  failedOf,
  hourOf,
  kOperations,
  kSpans,
  last,
  latencyOf,
  requestsOf,
  shownOf,
  span,
} from './figures.js';
import { inline } from './manual.js';
import { sitesTable } from './sites.js';
import { bytes, micros, percent, plural, rate, whole } from './text.js';

const kMarks = { good: 'well', warn: 'warning', bad: 'trouble', note: 'note' };
export const mark = (level) => h('i', { class: `dot ${level}`, role: 'img', 'aria-label': kMarks[level] });

export function attentionList(found) {
  if (found.length === 0) return null;
  const most = 12;
  return h(
    'section',
    { 'aria-label': 'What needs attention' },
    h(
      'ul',
      { class: 'attention' },
      found
        .slice(0, most)
        .map(({ level, text, remedy, page }) =>
          h(
            'li',
            { class: level },
            h('strong', null, text),
            h('p', null, inline(`${remedy} [Manual](../${page})`, 'monitoring')),
          ),
        ),
    ),
    found.length > most && h('p', { class: 'soft' }, `and ${found.length - most} more`),
  );
}

const timeShown = () => (span() === 60 ? 'The last hour' : `The last ${span()} minutes`);

function charts(ids) {
  const hour = shownOf(hourOf(ids));
  const series = (valuesOf) =>
    kOperations
      .map(([name, many]) => ({ name: many, kind: name, values: valuesOf(hour, name) }))
      .filter(({ kind, values }) => kind !== 'delete' || values.some(Boolean));
  const common = { note: 'latest', format: rate, least: 1, endMs: endMs() };
  return h(
    'div',
    { class: 'charts' },
    chart({ ...common, title: 'Requests per second', series: series(requestsOf) }),
    chart({
      ...common,
      title: 'Latency, 99th percentile',
      note: ids.length < 2 ? 'latest' : 'latest, at the slowest member',
      series: series(latencyOf),
      format: micros,
      least: 1000,
    }),
    chart({ ...common, title: 'Failed requests per second', series: series(failedOf) }),
  );
}

/** The charts of these members together. */
export function lastHour(ids, changed) {
  const time = timeShown();
  pointed.changed = () => morph(document.querySelector('.charts'), charts(ids));
  const choice = (minutes) => {
    const onclick = () => {
      chooseSpan(minutes);
      changed();
    };
    return h('button', { 'aria-pressed': String(minutes === span()), onclick }, `${minutes} min`);
  };
  return h(
    'section',
    { 'aria-label': time, 'data-key': 'charts' },
    h(
      'div',
      { class: 'heading' },
      h('h2', null, time),
      h('div', { class: 'range', role: 'group', 'aria-label': 'Range' }, kSpans.map(choice)),
    ),
    charts(ids),
  );
}

const kLiveness = { alive: 'up', suspect: 'no answer', dead: 'down', unknown: 'unknown' };

/** [level, words]. `figures`: those of the member, if it has told any. */
export function stateOf(member, figures) {
  if (isDown(member)) return ['bad', 'down'];
  if (isStarting(member, figures)) return ['warn', 'starting'];
  const state = figures?.state;
  if (state && !figures.error && !['normal', 'starting', 'leaving'].includes(state)) return ['bad', state];
  const words = member.state === 'normal' ? (kLiveness[member.liveness] ?? member.liveness) : member.state;
  return [member.liveness === 'alive' ? (member.state === 'normal' ? 'good' : 'note') : 'warn', words];
}

export const memberLink = ({ id, name }) => h('a', { class: 'name', href: `#member/${id}` }, h('bdi', null, name));

function diskCell(disk) {
  if (!disk?.capacityBytes) return h('td', { class: 'disk' }, '–');
  const used = 1 - disk.freeBytes / disk.capacityBytes;
  return h(
    'td',
    {
      class: 'disk',
      title: `${bytes(disk.freeBytes)} of ${bytes(disk.capacityBytes)} free; data: ${bytes(disk.dataBytes)}`,
    },
    bar(used, disk.readOnly ? 'bad' : used > 0.9 ? 'warn' : ''),
    ' ',
    h('span', null, percent(used)),
  );
}

function memberRow(member, waiting) {
  const figures = known.figures.get(member.id);
  const now = isDown(member) || figures?.error ? null : figures;
  const hour = hourOf([member.id]);
  const recent = now ? hour : [];
  const [level, words] = stateOf(member, figures);
  const slots = hour.findLast((part) => part.length > 0) ?? [];
  const load = now?.cores && slots.length > 0 ? slots[0].processorMs / (now.intervalMs * now.cores) : null;
  const number = (value, format, kind) => h('td', { class: `number ${kind}` }, value === null ? '–' : format(value));
  const rates = allRequests(shownOf(hour));
  return h(
    'tr',
    { 'data-key': member.id },
    h('th', { scope: 'row' }, memberLink(member)),
    h('td', { class: 'zone' }, h('bdi', null, member.zone || '–')),
    h('td', { class: 'state' }, mark(level), words),
    diskCell(now?.disk),
    number(load, percent, 'load'),
    number(waiting, whole, waiting > 0 ? 'warn' : 'none hints'),
    number(last(requestsOf(recent, 'get')), rate, ''),
    number(last(latencyOf(recent.slice(-6), 'get')), micros, 'latency'),
    number(last(requestsOf(recent, 'put')), rate, ''),
    number(last(latencyOf(recent.slice(-6), 'put')), micros, 'latency'),
    h(
      'td',
      { class: 'trend' },
      spark(rates, `${member.name}: at most ${rate(Math.max(0, ...rates))} requests per second`),
    ),
  );
}

const kHeads = [
  ['Member'],
  ['Zone', 'zone'],
  ['State', 'state'],
  ['Disk', 'disk'],
  ['CPU', 'number load'],
  ['Hints', 'number hints', 'Writes waiting to be delivered to the member'],
  ['Reads/s', 'number', 'Client reads that the member coordinates'],
  ['p99', 'number latency', '99th percentile of latency'],
  ['Writes/s', 'number', 'Client writes that the member coordinates; it also stores writes that others coordinate'],
  ['p99', 'number latency', '99th percentile of latency'],
  ['Requests', 'trend'],
];

function membersTable(members) {
  const waiting = hintsFor(known.figures);
  const order = (m) => ['bad', 'warn', 'note', 'good'].indexOf(stateOf(m, known.figures.get(m.id))[0]);
  const sorted = members.length > 12 ? members.toSorted((a, b) => order(a) - order(b)) : members;
  return h(
    'section',
    null,
    h(
      'h2',
      null,
      'Members',
      h('span', { class: 'soft' }, ` ${members.length} in ${plural(new Set(members.map((m) => m.zone)).size, 'zone')}`),
    ),
    h(
      'div',
      { class: 'scroll' },
      h(
        'table',
        { class: 'members' },
        tableHead(kHeads.map(([head, kind, title]) => h('th', { scope: 'col', class: kind, title }, head))),
        h(
          'tbody',
          null,
          sorted.map((m) => memberRow(m, waiting.get(m.id) ?? 0)),
        ),
      ),
    ),
  );
}

function newcomersView() {
  const free = newcomers(known.members);
  if (free.length === 0) return null;
  return h(
    'p',
    null,
    mark('note'),
    `${free.map((m) => m.name).join(', ')}: started, but not in the cluster yet. `,
    link('ring', free.length > 1 ? 'Plan to add them' : 'Plan to add it'),
  );
}

export function overviewView(_, changed) {
  const members = known.members.filter(isMember);
  const found = attention(known);
  const { level, title, text } = verdict(known, found);
  return h(
    'div',
    { class: 'overview', 'data-key': 'overview' },
    h('section', { class: `verdict ${level}` }, h('h1', null, mark(level), title), h('p', null, text)),
    attentionList(found),
    lastHour(
      members.map((m) => m.id),
      changed,
    ),
    membersTable(members),
    newcomersView(),
    sitesTable(known.sites),
    logSection(known.log, known.destination),
  );
}
