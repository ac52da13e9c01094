// The console's views of tables and of usage, with a real node that has 300 tables.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { assertAccessible, binaries, open, see, shoot, startBrowser, stopBrowser } from './browser.js';
import { Cluster, until } from './cluster.js';

const cluster = new Cluster(binaries);
const kTeams = ['billing', 'catalog', 'checkout', 'identity', 'search', 'shipping'];
const kDigits = '1234567890'.repeat(3);
const kOddKeys = ['a', 'a\u200b', 'a ', 'a  b', '\u202ea', '<b>a</b>'];
const kPixels = [1280, 400];
let page;

async function call(operation, request) {
  const headers = { 'X-Amz-Target': `DynamoDB_20120810.${operation}` };
  const response = await fetch(`http://${cluster.address(1)}:8000/`, {
    method: 'POST',
    headers,
    body: JSON.stringify(request),
  });
  assert(response.ok, await response.text());
}

const schemaOf = (...names) =>
  names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
const create = (TableName, types, key, more) =>
  call('CreateTable', {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: schemaOf(...key),
    AttributeDefinitions: Object.entries(types).map(([AttributeName, AttributeType]) => ({
      AttributeName,
      AttributeType,
    })),
    ...more,
  });

/** Has twenty attributes. Each customer has 25 orders. */
const order = (i) => ({
  customer: { S: `customer-${1000 + Math.floor(i / 25)}` },
  placed: { N: String(1700000001 + i) },
  status: { S: ['open', 'paid', 'shipped'][i % 3] },
  total: { N: `${19 + i}.99` },
  currency: { S: 'EUR' },
  email: { S: `firstname.lastname${i}@example.com` },
  name: { S: 'Zoë Müller-Lüdenscheidt' },
  gift: { BOOL: i % 4 === 0 },
  coupon: { NULL: true },
  note: { S: 'Please ring twice, and leave the parcel with the neighbours on the second floor if nobody opens.' },
  address: { M: { street: { S: 'Hauptstraße 12' }, city: { S: 'Köln' }, zip: { S: '50667' } } },
  lines: { L: [1, 2].map((n) => ({ M: { sku: { S: `SKU-${i}-${n}` }, quantity: { N: String(n) } } })) },
  tags: { SS: ['express', 'returning'] },
  signature: { B: 'AAECAwQFBgc=' },
  reference: { N: `${kDigits}1` },
  weight: { N: '0.75' },
  version: { N: '3' },
  channel: { S: 'web' },
  warehouse: { S: 'DUS-2' },
  updated: { S: '2026-03-14T09:26:53Z' },
});

before(async () => {
  await Promise.all([startBrowser(), cluster.create(1, '--dynamodb-port', '8000', '--slow-request-ms', '1')]);
  await create('orders', { customer: 'S', placed: 'N', status: 'S' }, ['customer', 'placed'], {
    GlobalSecondaryIndexes: [
      { IndexName: 'by-status', KeySchema: schemaOf('status', 'placed'), Projection: { ProjectionType: 'KEYS_ONLY' } },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  });
  await create('odd', { id: 'S' }, ['id']);
  for (let i = 0; i < 298; i++)
    await create(`${kTeams[i % kTeams.length]}-production-events-${i}`, { id: 'S' }, ['id']);
  await Promise.all(Array.from({ length: 300 }, (_, i) => call('PutItem', { TableName: 'orders', Item: order(i) })));
  for (const id of kOddKeys)
    await call('PutItem', { TableName: 'odd', Item: { id: { S: id }, [`name${id}`]: { N: '1' } } });
  page = await open(cluster.admin(1, '/console'), { viewport: { width: 1280, height: 860 }, bypassCSP: true });
});

after(async () => {
  await stopBrowser();
  cluster.stop();
});

async function show(view) {
  await page.goto('about:blank');
  await page.goto(cluster.admin(1, `/console#${view}`));
}
const press = (name) => page.getByRole('button', { name, exact: true }).click();
const hasButton = async (name) => (await page.getByRole('button', { name }).count()) > 0;
const status = (text) => page.getByRole('status').filter({ hasText: text }).waitFor();
const column = (number) => page.locator(`.items tbody td:nth-child(${number + 1})`).allInnerTexts();

/** At each width the page itself does not scroll sideways, is of moderate height, and breaks no number. */
async function checkLayout(name) {
  for (const width of kPixels) {
    await page.setViewportSize({ width, height: 860 });
    await shoot(page, `${name}-${width}`);
    const found = await page.evaluate(() => ({
      width: document.documentElement.scrollWidth,
      height: document.documentElement.scrollHeight,
      broken: [...document.querySelectorAll('td .of-N')].filter((number) => number.getClientRects().length > 1).length,
    }));
    assert(
      found.width <= width && found.height < 2500 && found.broken === 0,
      `${name} at ${width}: ${JSON.stringify(found)}`,
    );
    await assertAccessible(page, `${name} at ${width}`);
  }
  await page.setViewportSize({ width: kPixels[0], height: 860 });
}

test('lists 300 tables page by page, and filters them', async () => {
  await show('tables');
  await status('Tables 1 to 25 of 300');
  await checkLayout('tables');
  await press('Next tables');
  await status('Tables 26 to 50 of 300');
  await page.getByLabel('Filter').fill(' ORDERS');
  await status('Tables 1 to 1 of 1');
  await see(page, '1 index, stream');
});

test('pages through items of twenty attributes', async () => {
  await show('tables/orders');
  await status('Items 1 to 25');
  assert.equal(await page.locator('.items thead th').count(), 20);
  await see(page, `${kDigits}1`);
  await checkLayout('items');
  const first = await column(2);
  await press('Next items');
  await status('Items 26 to 50');
  await press('Previous items');
  await status('Items 1 to 25');
  assert.deepEqual(await column(2), first);
});

test('looks up a key, and offers no page after exactly 25 items', async () => {
  await show('tables/orders');
  await page.getByLabel('customer (partition key').fill('customer-1001');
  await press('Find');
  await status('Items 1 to 25 of 25');
  assert(!(await hasButton('Next items')));
  await page.getByLabel('placed (sort key').fill(' 1700000030 ');
  await press('Find');
  await status('Items 1 to 1 of 1');
  await page.getByLabel('Condition').selectOption('between');
  await page.getByLabel('Upper limit').fill('1700000032');
  await page.getByLabel('Descending').check();
  await press('Find');
  await status('Items 1 to 3 of 3');
  assert.deepEqual(await column(2), ['1700000032', '1700000031', '1700000030']);
  await page.getByLabel('placed (sort key').fill('noon');
  await press('Find');
  await page.getByRole('alert').filter({ hasText: 'noon' }).waitFor();
});

test('queries an index, and opens the whole item as a tree and as JSON', async () => {
  await show('tables/orders');
  await page.getByLabel('Table or index').selectOption('by-status');
  await page.getByLabel('status (partition key').fill('paid');
  await press('Find');
  await until('the entries of the index are shown', async () => (await page.locator('.items thead th').count()) === 3);
  await press('Open item 1');
  const dialog = page.getByRole('dialog');
  await dialog.getByText('20 attributes').waitFor();
  await dialog.getByText('Hauptstraße 12').waitFor();
  await checkLayout('item-tree');
  await press('JSON');
  const json = await dialog.locator('pre').innerText();
  assert(json.includes(`"reference": ${kDigits}1,`), json);
  assert.deepEqual(JSON.parse(json).lines[1], { quantity: 2, sku: 'SKU-1-2' });
  await shoot(page, 'item-json');
  await press('DynamoDB JSON');
  assert.deepEqual(JSON.parse(await dialog.locator('pre').innerText()), order(1));
});

test('runs a SELECT, and no other statement', async () => {
  await show('tables/orders');
  await press('By SELECT');
  const run = async (statement) => {
    await page.getByLabel('PartiQL').fill(statement);
    await press('Run');
  };
  await run('SELECT placed, address.city FROM orders WHERE total > 316');
  await status('Items 1 to 3 of 3');
  await checkLayout('select');
  await run("DELETE FROM odd WHERE id = 'a'");
  await see(page, 'the statement must be a SELECT');
});

test('shows no two keys and no two names alike', async () => {
  await show('tables/odd');
  await status('Items 1 to 6 of 6');
  assert.deepEqual((await column(1)).sort(), ['<b>a</b>', '\\u202ea', 'a', 'a\\u200b', 'a\\x20', 'a\\x20\\x20b']);
  assert.equal(new Set(await page.locator('.items thead th').allInnerTexts()).size, 7);
  await shoot(page, 'items-odd');
});

test('shows the keys, the indexes and the stream of a table', async () => {
  await show('tables/orders/definition');
  for (const text of ['placed (Number)', 'by-status', 'new and old images']) await see(page, text);
  await checkLayout('definition');
  await show('tables/absent');
  await see(page, 'there is no table absent');
});

test('names a busy table and its hot key within ten seconds', async () => {
  await show('usage');
  const TableName = 'checkout-production-events-2';
  const load = { runs: true };
  const loads = Array.from({ length: 8 }, async () => {
    while (load.runs) await call('PutItem', { TableName, Item: { id: { S: 'flash sale' } } });
  });
  try {
    const first = (title, text) =>
      page.locator(`[data-key="${title}"] tbody tr`).first().filter({ hasText: text }).waitFor({ timeout: 10_000 });
    await Promise.all([first('Tables', TableName), first('Hottest keys', 'flash sale')]);
    await checkLayout('usage');
    await page.getByRole('link', { name: TableName }).first().click();
    await page.getByRole('img', { name: /^Requests per second.*writes: [1-9]/ }).waitFor();
    await checkLayout('activity');
    await show('tables');
    await press('Busiest first');
    await page.locator('.rates tbody tr').first().filter({ hasText: TableName }).waitFor();
    await shoot(page, 'tables-busy');
  } finally {
    load.runs = false;
    await Promise.all(loads);
  }
});
