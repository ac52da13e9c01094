// The console's views of tables and of usage, with a real node that has 300 tables.
import assert from 'node:assert/strict';
import { mkdirSync, rmSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { assertAccessible, binaries, open, see, shoot, startBrowser, stopBrowser } from './browser.js';
import { Cluster, until } from './cluster.js';

const cluster = new Cluster(binaries);
const kTeams = ['billing', 'catalog', 'checkout', 'identity', 'search', 'shipping'];
const kDigits = '1234567890'.repeat(3);
const kOddKeys = ['a', 'a\u200b', 'a ', 'a  b', '\u202ea', '<b>a</b>', 'a<U+200B>', 'a\nb'];
const kOrdinaryKeys = [
  'हिन्दी में लिखा',
  '\u095bरूर', // Not in any normalization form.
  'Rene\u0301e Müller',
  '山田\u3000太郎',
  'می\u200cخواهم',
  '👩🏽\u200d💻 ❤\ufe0f',
  'C:\\new\\x64\\u200b',
  'a != b -> c',
  'a/b?c=d&e+f#g%41',
];
const kLetter = 'Dear Zoë,\n\tthank you.  See you at 10\u00a0h.';
const kPixels = [1280, 400];
let page;

const call = (operation, request) => cluster.dynamodb(operation, request);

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
  await create('texts', { id: 'S' }, ['id']);
  await create('shapes', { id: 'B' }, ['id']);
  for (let i = 0; i < 296; i++)
    await create(`${kTeams[i % kTeams.length]}-production-events-${i}`, { id: 'S' }, ['id']);
  await Promise.all(Array.from({ length: 300 }, (_, i) => call('PutItem', { TableName: 'orders', Item: order(i) })));
  for (const id of kOddKeys)
    await call('PutItem', { TableName: 'odd', Item: { id: { S: id }, [`name${id}`]: { N: '1' } } });
  for (const id of kOrdinaryKeys)
    await call('PutItem', { TableName: 'texts', Item: { id: { S: id }, copy: { S: id }, letter: { S: kLetter } } });
  const strings = (...all) => ({ L: all.map((S) => ({ S })) });
  const shapes = { two: strings('a', 'b'), one: strings('a", "b'), text: { S: '["a", "b"]' } };
  const many = strings(...Array.from({ length: 250 }, (_, i) => `element ${i}`));
  await call('PutItem', { TableName: 'shapes', Item: { id: { B: '+/8=' }, ...shapes, many } });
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
const button = (name) => page.getByRole('button', { name, exact: true });
const follow = (name) => page.getByRole('link', { name, exact: true }).click();
const alert = (text) => page.getByRole('alert').filter({ hasText: text }).waitFor();
const inDialog = (text) => page.getByRole('dialog').getByText(text, { exact: true }).first().waitFor();
const noDialog = () => page.locator('dialog').waitFor({ state: 'detached' });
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
  await follow('orders');
  await status('Items 1 to 25');
  await page.goBack();
  await page.reload();
  await status('Tables 1 to 1 of 1');
  assert.equal(await page.getByLabel('Filter').inputValue(), ' ORDERS');
  await follow('Tables');
  await status('Tables 1 to 25 of 300');
  assert.equal(await page.getByLabel('Filter').inputValue(), '');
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
  assert(await button('Next items').isDisabled());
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
  await alert('noon');
});

test('queries an index, and opens the whole item as a tree and as JSON', async () => {
  await show('tables/orders');
  await page.getByLabel('Table or index').selectOption('by-status');
  await page.getByLabel('status (partition key').fill('paid');
  await press('Find');
  await until('the entries of the index are shown', async () => (await page.locator('.items thead th').count()) === 3);
  await follow('Open item 1');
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
  await run('SELECT * FROM orders LIMIT 5');
  await alert('Leave LIMIT out');
  await run("DELETE FROM odd WHERE id = 'a'");
  await see(page, 'the statement must be a SELECT');
});

/** Types each key of the table as it is shown, and expects that one item. Returns the keys. */
async function findEachAsShown(table, count) {
  await show(`tables/${table}`);
  await status(`Items 1 to ${count} of ${count}`);
  await shoot(page, `items-${table}`);
  const keys = await column(1);
  for (const key of keys) {
    await page.getByLabel('id (partition key').fill(key);
    await press('Find');
    await until(`${key} is found`, async () => (await column(1)).join('\n') === key);
  }
  return keys;
}

test('shows no two keys and no two names alike, and finds each key as it is shown', async () => {
  assert.deepEqual((await findEachAsShown('odd', 8)).sort(), [
    '<U+202E>a',
    '<b>a</b>',
    'a',
    'a<U+000A>b',
    'a<U+0020>',
    'a<U+0020><U+0020>b',
    'a<U+003C>U+200B>',
    'a<U+200B>',
  ]);
  await show('tables/odd');
  await status('Items 1 to 8 of 8');
  assert.equal(new Set(await page.locator('.items thead th').allInnerTexts()).size, 9);
  await show(`tables/odd/items?select=${encodeURIComponent("SELECT id FROM odd WHERE id = 'a<U+200B>'")}`);
  await status('Items 1 to 1 of 1');
  assert.deepEqual(await column(1), ['a<U+200B>']);
});

test('shows ordinary text as it was typed', async () => {
  assert.deepEqual((await findEachAsShown('texts', kOrdinaryKeys.length)).sort(), kOrdinaryKeys.toSorted());
  await show('tables/texts');
  await status('Items 1 to 9 of 9');
  const keys = await column(1);
  assert.deepEqual(await column(2), keys);
  assert.match((await column(3))[0], /^Dear Zoë,↵⇥thank you\. {2}See/);
  for (const [i, key] of keys.entries()) {
    await follow(`Open item ${i + 1}`);
    await press('Tree');
    assert.deepEqual(await page.locator('dialog .of-S').allInnerTexts(), [key, key, kLetter]);
    if (i === 0) await shoot(page, 'item-texts');
    await press('JSON');
    assert((await page.locator('dialog pre').innerText()).includes(JSON.stringify(key)), key);
    await press('Close');
    await noDialog();
  }
});

test('offers the other spelling of a key with accents', async () => {
  await call('PutItem', { TableName: 'orders', Item: { customer: { S: 'Rene\u0301e' }, placed: { N: '1' } } });
  await show(`tables/orders/items?key=${encodeURIComponent('Ren\u00e9e')}`);
  await follow('Try the other spelling');
  await status('Items 1 to 1 of 1');
  await call('DeleteItem', { TableName: 'orders', Key: { customer: { S: 'Rene\u0301e' }, placed: { N: '1' } } });
});

test('joins no characters to ligatures', async () => {
  await show('tables/texts');
  await status('Items 1 to 9 of 9');
  const joining = await page.evaluate(() =>
    [...document.querySelectorAll('bdi, input, code')]
      .filter((element) => globalThis.getComputedStyle(element).fontVariantLigatures !== 'none')
      .map((element) => element.outerText),
  );
  assert.deepEqual(joining, []);
});

test('marks each string of a list', async () => {
  await show('tables/shapes');
  await status('Items 1 to 1 of 1');
  await shoot(page, 'items-shapes');
  const marked = await page.locator('.items tbody td').evaluateAll((cells) => {
    const isMarked = (element) => globalThis.getComputedStyle(element).backgroundColor !== 'rgba(0, 0, 0, 0)';
    return cells.slice(-3).map((cell) => [...cell.querySelectorAll('*')].filter(isMarked).map((one) => one.innerText));
  });
  assert.deepEqual(marked, [['"a", "b"'], [], ['"a"', '"b"']]);
});

test('keeps a search in the address, for a reload and for Back', async () => {
  await show('tables/orders');
  await status('Items 1 to 25');
  await page.getByLabel('Table or index').selectOption('by-status');
  const fields = { 'status (partition key': 'paid', 'placed (sort key': '1700000002' };
  for (const [label, value] of Object.entries(fields)) await page.getByLabel(label).fill(value);
  await page.getByLabel('Condition').selectOption('between');
  await page.getByLabel('Upper limit').fill('1700000008');
  await page.getByLabel('Descending').check();
  await page.getByLabel('Upper limit').press('Enter');
  const showsQuery = async () => {
    await status('Items 1 to 3 of 3');
    assert.deepEqual(await column(2), ['1700000008', '1700000005', '1700000002']);
    const form = { ...fields, 'Table or index': 'by-status', Condition: 'between', 'Upper limit': '1700000008' };
    for (const [label, value] of Object.entries(form)) assert.equal(await page.getByLabel(label).inputValue(), value);
    assert(await page.getByLabel('Descending').isChecked());
  };
  await showsQuery();
  assert.equal(await page.evaluate(() => document.activeElement.value), '1700000008');
  await page.reload();
  await showsQuery();
  await follow('Definition');
  await see(page, 'placed (Number)');
  await follow('Items');
  await showsQuery();

  await page.getByLabel('Upper limit').fill('1700000005');
  await press('Find');
  await status('Items 1 to 2 of 2');
  await page.goBack();
  await showsQuery();

  const statement = "SELECT * FROM orders WHERE customer = 'customer-1001' AND placed > 1700000046";
  await press('By SELECT');
  await page.getByLabel('PartiQL').fill(statement);
  await press('Run');
  await status('Items 1 to 4 of 4');
  await page.reload();
  await status('Items 1 to 4 of 4');
  assert.equal(await page.getByLabel('PartiQL').inputValue(), statement);
  await page.goBack();
  await showsQuery();
});

test('gives each item an address, and returns from it to the same page', async () => {
  await show('tables/orders/items?index=by-status&key=paid');
  await press('Next items');
  await status('Items 26 to 50');
  await follow('Open item 26');
  await press('Tree');
  await inDialog('firstname.lastname76@example.com');
  const address = page.url();
  await page.goBack();
  await noDialog();
  await page.goForward();
  await press('Close');
  await page.waitForURL(/key=paid$/);
  await status('Items 26 to 50');
  assert.equal(await page.evaluate(() => document.activeElement.ariaLabel), 'Open item 26');
  await show(address.split('#')[1]);
  await inDialog('firstname.lastname76@example.com');

  await show('tables/orders/items?item=customer-1000&item=5');
  await inDialog('The table has no item with this key.');
  await show('tables/orders/items?item=customer-1000');
  await alert('The key of an item consists of customer and placed.');
});

test('gives the rows of a SELECT an address if they are items of the table', async () => {
  const select = (statement) => show(`tables/texts/items?select=${encodeURIComponent(statement)}`);
  await select("SELECT id FROM texts WHERE id = 'a != b -> c'");
  await follow('Open item 1');
  await inDialog('letter');
  await select("SELECT * FROM odd WHERE id = 'a'");
  await press('Open item 1');
  await inDialog('namea');
});

test('opens one dialog for a double click, and keeps the focus among further elements', async () => {
  await show('tables/shapes');
  await page.getByLabel('Open item 1').evaluate((opener) => {
    opener.click();
    opener.click();
  });
  await page.getByRole('dialog').last().getByText('many').click();
  await page.getByRole('button', { name: 'Show more' }).press('Enter');
  assert.equal(await page.locator('dialog').count(), 1);
  assert.match(await page.evaluate(() => document.activeElement.textContent), /^200element 200/);
});

test('ignores no part of a search', async () => {
  await show('tables/orders');
  await page.getByLabel('Descending').check();
  await press('Find');
  await alert('Enter the partition key customer: only the items of one partition key have an order.');
  await page.getByLabel('customer (partition key').fill('customer-1001');
  await page.getByLabel('Condition').selectOption('between');
  await page.getByLabel('Upper limit').fill('1700000032');
  await press('Find');
  await alert('Enter both limits of placed');
  assert.equal(await page.locator('.items').count(), 0);
  for (const [query, text] of [
    ['key=c&key=1&condition=between', 'Enter both limits of placed'],
    ['key=c&condition=<', 'Enter the value of placed for the condition <.'],
    ['key=&key=1', 'Enter the partition key customer'],
    ['index=gone', 'The table has no index gone.'],
    ['key=c&key=1&condition=near', 'This key has no condition near.'],
    ['key=c&key=1&upper=2', 'Only the condition between has an upper limit.'],
    ['key=c&key=1&key=2', 'The key consists of customer and placed.'],
  ]) {
    await page.goto(cluster.admin(1, `/console#tables/orders/items?${query}`));
    await alert(text);
  }
});

test('keeps the place and the focus of Next, up to the last page', async () => {
  for (const [view, name, pages] of [
    ['tables/orders/items?index=by-status&key=paid', 'Next items', ['1 to 25', '26 to 50', '51 to 75', '76 to 100']],
    ['tables?filter=shipping', 'Next tables', ['1 to 25', '26 to 49']],
  ]) {
    await show(view);
    await status(pages[0]);
    const place = await button(name).boundingBox();
    await button(name).focus();
    for (const next of pages.slice(1)) {
      await page.keyboard.press('Enter');
      await status(next);
      assert.deepEqual(await button(name).boundingBox(), place);
      assert.equal(await page.evaluate(() => document.activeElement.textContent), name);
    }
    assert(await button(name).isDisabled());
  }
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

test('says that no table can be restored once the folder of the log is gone', async () => {
  const folder = cluster.path('backups');
  mkdirSync(folder);
  await cluster.ctl('backup', 'log', `file://${folder}`, '--wait');
  await show('overview');
  await page.getByRole('cell', { name: 'Restorable', exact: true }).waitFor();
  rmSync(folder, { recursive: true, maxRetries: 5 });
  await see(page, 'No table can be restored');
  assert.equal(await page.getByRole('cell', { name: 'Restorable', exact: true }).count(), 0);
  await page.locator('[data-key=log]').scrollIntoViewIfNeeded();
  await shoot(page, 'log-gone');
});
