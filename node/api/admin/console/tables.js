// The list of the tables of the DynamoDB API.
import { h, link, tableHead } from './dom.js';
import { addressOf, currentAddress, replaceAddress } from './address.js';
import { describeTables, known } from './data.js';
import { indexesOf } from './dynamodb.js';
import { pagerView } from './pager.js';
import { tableView } from './table.js';
import { bytes, plural, whole } from './text.js';
import { gapsView, kRates, rateCell, rateHead, tableLink } from './usage.js';
import { problemView } from './user.js';

// The size of a table is counted when it is first asked for, so only the shown ones are.
const kPageTables = 25;
// Whether a narrow screen leaves the column out.
const kMinor = { 'Reads/s': false, 'Writes/s': false, 'Refused/s': true, 'Failed/s': true, p99: true };
const kColumns = kRates
  .filter(({ head }) => head in kMinor)
  .map((column) => ({ ...column, minor: kMinor[column.head] }));
const kOrders = { name: 'By name', busy: 'Busiest first' };

function chosenInAddress() {
  const { parameters } = currentAddress();
  const page = parseInt(parameters.get('page'), 10);
  return {
    filter: parameters.get('filter') ?? '',
    order: parameters.get('order') === 'busy' ? 'busy' : 'name',
    first: page > 1 ? (page - 1) * kPageTables : 0,
  };
}

const listAddress = ({ filter, order, first }) =>
  addressOf('tables', {
    filter,
    order: order === 'name' ? '' : order,
    page: first > 0 ? `${first / kPageTables + 1}` : '',
  });

function row(name, usage) {
  const table = known.described.get(name)?.table;
  const isCounted = table?.ItemCount > 0;
  const notes = table && [
    table.TableStatus !== 'ACTIVE' && table.TableStatus.toLowerCase(),
    indexesOf(table).length > 0 && plural(indexesOf(table).length, 'index', 'indexes'),
    table.StreamSpecification && 'stream',
    table.Replicas && `also at ${table.Replicas.map((replica) => replica.RegionName).join(' and ')}`,
  ];
  return h(
    'tr',
    { 'data-key': name },
    h('th', { scope: 'row' }, h('bdi', null, tableLink(name))),
    h('td', { class: 'none minor' }, notes?.filter(Boolean).join(', ')),
    h('td', { class: `number minor ${isCounted ? '' : 'none'}` }, isCounted ? whole(table.ItemCount) : '–'),
    h('td', { class: `number ${isCounted ? '' : 'none'}` }, isCounted ? bytes(table.TableSizeBytes) : '–'),
    kColumns.map((column) => rateCell(column, usage)),
  );
}

function listView(all, changed) {
  const chosen = chosenInAddress();
  const choose = (change) => {
    replaceAddress(listAddress({ ...chosenInAddress(), first: 0, ...change }));
    changed();
  };
  const usage = new Map(known.usage?.tables?.map((one) => [one.name, one]));
  const ranks = new Map([...usage.keys()].map((name, i) => [name, i]));
  const rank = (name) => ranks.get(name) ?? ranks.size;
  const names = all.filter((name) => name.toLowerCase().includes(chosen.filter.trim().toLowerCase()));
  if (chosen.order === 'busy') names.sort((a, b) => rank(a) - rank(b));
  const first = chosen.first < names.length ? chosen.first : 0;
  const page = names.slice(first, first + kPageTables);
  describeTables(page);
  const order = ([id, text]) =>
    h('button', { 'aria-pressed': String(id === chosen.order), onclick: () => choose({ order: id }) }, text);
  const turn = (text, to) => ({ text, turn: to >= 0 && to < names.length && (() => choose({ first: to })) });
  const heads = [
    h('th', { scope: 'col' }, 'Name'),
    h('th', { scope: 'col', class: 'minor' }, 'Has'),
    h('th', { scope: 'col', class: 'number minor', title: 'An estimate that is up to ten minutes old' }, 'Items'),
    h('th', { scope: 'col', class: 'number', title: 'An estimate that is up to ten minutes old' }, 'Size'),
    kColumns.map(rateHead),
  ];
  const oninput = ({ target }) => choose({ filter: target.value });
  return [
    h(
      'div',
      { class: 'search' },
      h('label', null, 'Filter', h('input', { type: 'search', value: chosen.filter, oninput, autocomplete: 'off' })),
      h('div', { class: 'range', role: 'group', 'aria-label': 'Order' }, Object.entries(kOrders).map(order)),
    ),
    pagerView(
      turn('Previous tables', first - kPageTables),
      turn('Next tables', first + kPageTables),
      page.length > 0
        ? `Tables ${whole(first + 1)} to ${whole(first + page.length)} of ${whole(names.length)}`
        : 'No table matches.',
    ),
    page.length > 0 &&
      h(
        'div',
        { class: 'scroll' },
        h(
          'table',
          { class: 'rates' },
          tableHead(heads),
          h(
            'tbody',
            null,
            page.map((name) => row(name, usage.get(name))),
          ),
        ),
      ),
  ];
}

export function tablesView([name, part], changed) {
  if (name) {
    describeTables([name]);
    return tableView(name, part, changed);
  }
  const { tables, problem } = known.tables ?? {};
  return h(
    'div',
    { 'data-key': 'tables' },
    h('h1', null, 'Tables'),
    problem && problemView(problem),
    gapsView(),
    tables?.length === 0 && h('p', null, 'There are no tables. ', link('manual/dynamodb', 'Create one'), '.'),
    tables?.length > 0 && listView(tables, changed),
  );
}
