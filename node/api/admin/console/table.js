// One table of the DynamoDB API: its items, its activity and its definition.
import { h, link, morph, tableHead } from './dom.js';
import { known, kSlotMs } from './data.js';
import { chart, pointed } from './chart.js';
import { indexesOf, keyOf } from './dynamodb.js';
import { typeName } from './item.js';
import { itemsAddress, itemsView } from './items.js';
import { factsView } from './member.js';
import { bytes, micros, momentOf, plural, rate } from './text.js';
import { visibleString } from './visible.js';
import { gapsView, keysView, kRates, rateCell, rateHead, tasksView } from './usage.js';
import { problemView } from './user.js';

const kIntervals = 90;

/** A count of 0 may also mean that the table was not counted yet. */
export const sizeText = (items, size) => (items > 0 ? `about ${plural(items, 'item')}, ${bytes(size)}` : null);
const attributeText = ({ name, type }) => `${visibleString(name, 100)} (${typeName(type)})`;
const keyText = (key, sorts) =>
  key
    .filter((attribute) => attribute.sorts === sorts)
    .map(attributeText)
    .join(', ');

function charts({ history, readAtMs }) {
  const values = (of) =>
    Array.from({ length: kIntervals }, (_, i) => history[kIntervals - 1 - i]).map((one) => (one ? of(one) : null));
  const line = (name, kind, field = name) => ({ name, kind, values: values((one) => one.perSecond[field]) });
  const common = { note: 'latest', format: rate, least: 1, endMs: Math.floor(readAtMs / kSlotMs) * kSlotMs };
  const latency = { name: 'all', kind: 'get', values: values((one) => one.percentile99Us || null) };
  return h(
    'div',
    { class: 'charts pairs' },
    chart({ ...common, title: 'Requests per second', series: [line('reads', 'get'), line('writes', 'put')] }),
    chart({
      ...common,
      title: 'Capacity units per second',
      series: [line('read', 'get', 'readUnits'), line('write', 'put', 'writeUnits')],
    }),
    chart({
      ...common,
      title: 'Latency, 99th percentile',
      note: 'latest, at the slowest member',
      series: [latency],
      format: micros,
      least: 1000,
    }),
    chart({ ...common, title: 'Errors per second', series: [line('refused', 'put'), line('failed', 'delete')] }),
  );
}

function activityView(_, changed) {
  const { usage } = known;
  if (!usage?.tables) return gapsView() || h('p', { class: 'soft' }, 'Loading…');
  pointed.changed = () => morph(document.querySelector('.charts'), charts(usage));
  const now = kRates.map((column) => rateCell(column, usage.tables[0]));
  return [
    gapsView(),
    h('h2', null, 'The last seconds'),
    h(
      'div',
      { class: 'scroll' },
      h('table', { class: 'rates' }, tableHead(kRates.map(rateHead)), h('tbody', null, h('tr', null, now))),
    ),
    h('h2', null, 'The last 15 minutes'),
    charts(usage),
    keysView(usage, changed),
  ];
}

/** Null until the nodes have written the part to their files. */
function diskText(disk, part, index = '') {
  const found = disk?.parts.find((one) => one.part === part && one.index === index);
  return found ? `${bytes(found.bytes)} on all nodes, up to ${bytes(found.bytesMax)} on one` : null;
}

function indexesView(table, disk) {
  const row = (index) => {
    const { ProjectionType, NonKeyAttributes = [] } = index.Projection;
    const included = NonKeyAttributes.map((name) => visibleString(name, 100));
    const cells = [
      index.IndexStatus ? `global, ${index.IndexStatus.toLowerCase()}` : 'local',
      keyText(keyOf(table, index), false),
      keyText(keyOf(table, index), true) || '–',
      ProjectionType === 'ALL' ? 'all' : ['keys', ...included].join(', '),
      sizeText(index.ItemCount, index.IndexSizeBytes) ?? '–',
      diskText(disk, 'index', index.IndexName) ?? '–',
    ];
    return h(
      'tr',
      null,
      h('th', { scope: 'row' }, index.IndexName),
      ...cells.map((text) => h('td', null, h('bdi', null, text))),
    );
  };
  const heads = ['Name', 'Kind', 'Partition key', 'Sort key', 'Attributes', 'Size', 'On disk'].map((text) =>
    h('th', { scope: 'col' }, text),
  );
  return [
    h('h2', null, 'Indexes'),
    indexesOf(table).length === 0
      ? h('p', { class: 'soft' }, 'None.')
      : h(
          'div',
          { class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Indexes' },
          h('table', { class: 'rates' }, tableHead(heads), h('tbody', null, indexesOf(table).map(row))),
        ),
  ];
}

function definitionView({ table, timeToLive, disk }) {
  const { ReadCapacityUnits, WriteCapacityUnits } = table.ProvisionedThroughput;
  const stream = table.StreamSpecification;
  return [
    h(
      'div',
      { class: 'facts' },
      factsView('Table', [
        ['Partition key', keyText(keyOf(table), false)],
        ['Sort key', keyText(keyOf(table), true)],
        ['TTL', timeToLive.AttributeName ? visibleString(timeToLive.AttributeName) : 'off'],
        [
          'Capacity',
          table.BillingModeSummary ? 'on demand' : `${ReadCapacityUnits} read and ${WriteCapacityUnits} write units`,
        ],
        ['Deletion protection', table.DeletionProtectionEnabled ? 'on' : 'off'],
        ['Created', momentOf(table.CreationDateTime * 1000)],
        ['On disk', diskText(disk, 'items')],
      ]),
      factsView('Stream', [
        ['State', stream ? 'on' : 'off'],
        ['Records', stream?.StreamViewType.toLowerCase().replaceAll('_', ' ')],
        [stream ? 'ARN' : 'Last ARN', table.LatestStreamArn],
        ['On disk', diskText(disk, 'stream')],
      ]),
    ),
    indexesView(table, disk),
  ];
}

const kParts = {
  items: ['Items', ({ table }, changed) => itemsView(table, changed)],
  activity: ['Activity', activityView],
  definition: ['Definition', definitionView],
};

export function tableView(name, wanted, changed) {
  const part = Object.hasOwn(kParts, wanted) ? wanted : 'items';
  const { problem, ...described } = known.described.get(name) ?? {};
  const { table, tasks } = described;
  const addressOf = (id) => (id === 'items' ? itemsAddress(table) : `tables/${name}/${id}`);
  const tab = ([id, [title]]) =>
    h('a', { href: `#${addressOf(id)}`, 'aria-current': id === part ? 'page' : null }, title);
  const summary = table && [table.TableStatus.toLowerCase(), sizeText(table.ItemCount, table.TableSizeBytes)];
  return h(
    'div',
    { class: 'table', 'data-key': `table ${name}` },
    h('p', null, link('tables', 'All tables')),
    h(
      'h1',
      null,
      h('bdi', null, name),
      summary && h('span', { class: 'soft' }, ` ${summary.filter(Boolean).join(', ')}`),
    ),
    problem && problemView(problem),
    table && [
      h('nav', { class: 'tabs', 'aria-label': 'Parts of the table' }, Object.entries(kParts).map(tab)),
      tasksView(
        tasks.map((task) => ({ ...task, table: name })),
        changed,
      ),
      h('div', { 'data-key': part }, kParts[part][1](described, changed)),
    ],
  );
}
