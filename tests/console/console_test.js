// The console in headless Chromium: with a real cluster, directly and through nginx, and with a simulated one of 100 members.
//
// Arguments: the directory of dynamo-node and dynamoctl, one for screenshots, and the one with node_modules.
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, until } from './cluster.js';
import { kProxyAddress, kProxyUser, startNginx } from './nginx.js';
import { serve, simulatedCluster } from './simulated.js';

const [binaries, shots, modules] = process.argv.slice(2);
const require = createRequire(`${modules}/`);
const { chromium } = require('playwright-core');
const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');
const cluster = new Cluster(binaries);
const kWide = { width: 1360, height: 860 };
const kPhone = { width: 390, height: 844 };
// Partitions move one after the other, so that one can watch.
const kSlowly = ['--transfer-bytes-per-second', '131072', '--transfer-max-concurrent', '1'];
const kStrange = '<script>alert(1)</script>';
const bucket = '/types/siblings/buckets/carts/keys/';
let browser;
let page;
let stopNginx;

// Browsers send Sec-Fetch-Site to the loopback interface, but not to a name without HTTPS.
const kPrefixed = 'http://proxy.internal:8081/dynamo/console';
const kWays = {
  directly: cluster.admin(1, '/console'),
  'through nginx': `http://${kProxyAddress}:8080/console`,
  'under a prefix': kPrefixed,
};

/** A test for each way to the console; `body` gets its URL, and a word for the names of keys and screenshots. */
function testEachWay(title, body) {
  for (const [way, url] of Object.entries(kWays)) test(`${title}, ${way}`, () => body(url, way.split(' ').at(-1)));
}

// Chromium is a program of the system, and needs no service of its maker.
const kFlags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--no-proxy-server',
  `--host-resolver-rules=MAP proxy.internal ${kProxyAddress}, MAP public.test ${kProxyAddress}`,
];

function programCalled(name) {
  const found = [...process.env.PATH.split(':'), '/usr/sbin']
    .map((directory) => join(directory, name))
    .find((path) => existsSync(path));
  assert(found, `${name} is not on PATH`);
  return found;
}

/** A new page, whose errors fail the test. */
async function open(url, options = {}) {
  const context = await browser.newContext({ viewport: kWide, ...options });
  const opened = await context.newPage();
  opened.on('pageerror', (error) => assert.fail(`the page failed: ${error.stack}`));
  opened.on('dialog', (dialog) => assert.fail(`a script ran: ${dialog.message()}`));
  await opened.goto(url);
  return opened;
}

const shoot = (from, name) => from.screenshot({ path: join(shots, `${name}.png`) });
const see = (from, text, timeout = 30_000) => from.getByText(text).first().waitFor({ timeout });

async function shootLightAndDark(from, name) {
  for (const colorScheme of ['dark', 'light']) {
    await from.emulateMedia({ colorScheme });
    await shoot(from, `${name}-${colorScheme}`);
  }
}

const answer = (button) => page.getByRole('dialog').getByRole('button', { name: button }).click();
const fact = (from, name) => from.locator(`dt:text-is("${name}") + dd`).innerText();

async function write(number, key, value, context, more = {}) {
  const headers = { 'Content-Type': 'text/plain', ...more, ...(context && { 'X-Riak-Vclock': context }) };
  const response = await fetch(cluster.store(number, bucket + encodeURIComponent(key)), {
    method: 'PUT',
    body: value,
    headers,
  });
  assert.equal(response.status, 204, await response.text());
}

const servers = [];
async function startServer(answers) {
  const server = serve(answers).listen(0, '127.0.0.1');
  servers.push(server);
  await new Promise((resolve) => server.once('listening', resolve));
  return `http://127.0.0.1:${server.address().port}/console`;
}

before(async () => {
  mkdirSync(shots, { recursive: true });
  const launch = chromium.launch({
    executablePath: programCalled('chromium'),
    args: kFlags,
    chromiumSandbox: process.getuid() !== 0,
  });
  const create = cluster.create(3, '--redis-port', '6379', ...kSlowly);
  [browser] = await Promise.all([launch, create]);
  stopNginx = await startNginx(programCalled('nginx'), cluster.admin);
  await cluster.ctl('type', 'create', 'redis', '--policy', 'siblings');
  await cluster.ctl('type', 'create', 'counters', '--datatype', 'counter');
  await cluster.ctl('type', 'create', 'sets', '--datatype', 'set');
  const visits = cluster.store(1, '/types/counters/buckets/pages/datatypes/home?w=3');
  await until('all nodes know the types', async () => (await fetch(visits, { method: 'POST', body: '5' })).ok);
  await until('all nodes have the key', () => cluster.ctl('put', 'redis/%30/plain', 'ordinary', '--w', '3'));
  page = await open(cluster.admin(1, '/console'));
});

after(async () => {
  await browser?.close();
  stopNginx?.();
  cluster.stop();
  for (const server of servers) server.close();
});

testEachWay('shows at a look that the cluster is well', async (url) => {
  await page.goto(url);
  await see(page, 'The cluster is well');
  for (const name of ['node1', 'node2', 'node3']) await page.getByRole('link', { name, exact: true }).waitFor();
});

test('costs the node less than a hundredth of a core', async () => {
  const measureMs = 5000;
  const share = async () => {
    const ticks = () => {
      const fields = readFileSync(`/proc/${cluster.pid(1)}/stat`, 'utf8')
        .split(') ')[1]
        .split(' ');
      return Number(fields[11]) + Number(fields[12]); // In user and system mode, by the hundredth of a second.
    };
    const began = ticks();
    await pause(measureMs);
    return ((ticks() - began) * 10) / measureMs;
  };
  const withPage = await share();
  await page.goto('about:blank');
  const without = await share();
  console.log(
    `processor time of the node: ${(100 * withPage).toFixed(1)} % of a core with the page, ${(100 * without).toFixed(1)} % without`,
  );
  assert(withPage - without < 0.01);
});

testEachWay('shows names and values as text', async (url, way) => {
  await write(1, kStrange + way, `<img src=x onerror="alert(2)">`);
  await write(1, '\u202ekey.exe', 'b');
  await write(1, 'n\u00fcr {text}', 'c');
  await page.goto(`${url}#keys/siblings/carts`);
  await page.getByRole('link', { name: kStrange + way }).click();
  await see(page, '<img src=x onerror="alert(2)">');
  await see(page, '\\u202ekey.exe');
  assert.equal(await page.locator('main img, main script').count(), 0);
});

test('prints names of any bytes so that one sees what they are', async () => {
  const names = ['a%5Cb%0A', '%FF%00x', 'n%C3%BCr', '%E2%80%AEfdp.exe', '%F0%9F%90%98'];
  const printed = await page.evaluate(async (encoded) => {
    const { visible } = await import('./console/text.js');
    return encoded.map(visible);
  }, names);
  assert.deepEqual(printed, ['a\\\\b\\n', '\\xff\\x00x', 'n\u00fcr', '\\u202efdp.exe', '\u{1f418}']);
});

test('prints no two names alike', async () => {
  const cases = {
    'a%CD%8F': String.raw`a\u034f`, // Combining grapheme joiner.
    'a%D8%9C': String.raw`a\u061c`, // Arabic letter mark.
    'a%E3%85%A4': String.raw`a\u3164`, // Hangul filler.
    'a%E2%A0%80': String.raw`a\u2800`, // Blank Braille pattern.
    'a%EF%B8%8F': String.raw`a\ufe0f`, // Variation selector.
    'a%F3%A0%81%81': String.raw`a\u{e0041}`, // Tag.
    'a%EE%80%841': String.raw`a\ue0041`,
    '%FF%FF': String.raw`\xff\xff`,
    '%FF%5Cxff': String.raw`\xff\\xff`,
    '%85': String.raw`\x85`,
    '%C2%85': String.raw`\u0085`,
    '%C3%BC': '\u00fc',
    'u%CC%88': String.raw`u\u0308`,
  };
  const printed = await page.evaluate(async (encoded) => {
    const { visible } = await import('./console/text.js');
    return encoded.map(visible);
  }, Object.keys(cases));
  assert.deepEqual(printed, Object.values(cases));
});

testEachWay('resolves siblings with the context of the read', async (url, way) => {
  const key = `ann-${way}`;
  await write(1, key, 'milk');
  const context = (await fetch(cluster.store(1, bucket + key))).headers.get('X-Riak-Vclock');
  await write(2, key, 'milk, bread', context);
  await write(3, key, 'milk, eggs', context, { 'X-Riak-Index-shop_bin': 'a&b+c', 'X-Riak-Meta-by_user': 'ann' });
  await page.goto(`${url}#keys/siblings/carts/${key}`);
  await see(page, '2 values, written concurrently');
  await see(page, 'Partition');
  await shoot(page, 'siblings');
  await page.locator('article', { hasText: 'milk, eggs' }).getByRole('button', { name: 'Keep this value' }).click();
  await answer('Keep this value');
  await page.getByRole('heading', { name: 'Value', exact: true }).waitFor();
  const read = await fetch(cluster.store(2, bucket + key));
  assert.deepEqual(
    [
      read.status,
      await read.text(),
      read.headers.get('X-Riak-Index-shop_bin'),
      read.headers.get('X-Riak-Meta-by_user'),
    ],
    [200, 'milk, eggs', 'a&b+c', 'ann'],
  );
});

testEachWay('replaces siblings only after a question, and keeps what they share', async (url, way) => {
  const key = `merged+${way}`;
  const read = () => fetch(cluster.store(2, bucket + encodeURIComponent(key)));
  for (const number of [1, 2]) {
    const headers = { 'Content-Type': 'application/json', 'X-Riak-Meta-Owner': 'ann', 'X-Riak-Meta-Till': number };
    await write(number, key, `{\r\n"a":${number}}`, null, headers);
  }
  await page.goto(`${url}#keys/siblings/carts/${encodeURIComponent(key)}`);
  const replace = () => page.locator('.merge').getByRole('button').click();
  await replace();
  await see(page, 'the values are JSON and this is not');
  await page.locator('.merge textarea').fill('{\n"a":3}');
  await replace();
  await see(page, /They differ in X-Riak-Meta-Till,/i);
  await shootLightAndDark(page, 'replace');
  await answer('Keep all');
  assert.equal((await read()).status, 300);
  await replace();
  await answer('Replace all values');
  await page.getByRole('heading', { name: 'Value', exact: true }).waitFor();
  const merged = await read();
  assert.deepEqual(
    [await merged.text(), merged.headers.get('X-Riak-Meta-Owner'), merged.headers.get('X-Riak-Meta-Till')],
    ['{\r\n"a":3}', 'ann', null],
  );
});

testEachWay('shows counters and sets as what they are', async (url) => {
  await cluster.ctl('set', 'add', 'carts/bob', 'milk', 'eggs');
  await page.goto(`${url}#keys/counters/pages/home`);
  await page.locator('.counter', { hasText: '5' }).waitFor();
  await page.goto(`${url}#keys/sets/carts/bob`);
  await see(page, 'Set of 2 elements');
});

testEachWay('shows keys of Redis by their names, with kind, fields and time to live', async (url) => {
  const commands = [
    'SET greeting hello',
    'HSET user:ann city Oslo age 41',
    'EXPIRE user:ann 3000',
    'SADD user:all ann',
  ];
  assert.doesNotMatch(await cluster.redis(...commands), /^-/m);
  const keys = () => page.locator('.names[data-key=Keys] a').allInnerTexts();
  await page.goto(`${url}#keys/redis`);
  await page.getByRole('link', { name: 'Database 0' }).click();
  await page.getByRole('link', { name: 'greeting' }).click();
  await see(page, 'String of 5 B');
  await see(page, 'Does not expire.');
  assert.deepEqual(await keys(), ['greeting', 'user:all', 'user:ann']);
  await page.getByRole('searchbox').fill('user:');
  await page.getByRole('button', { name: 'Filter' }).click();
  await until('the list is filtered', async () => (await keys()).length === 2);
  await page.getByRole('link', { name: 'user:all' }).click();
  await see(page, 'Set of 1 member');
  await page.getByRole('link', { name: 'user:ann' }).click();
  await see(page, 'Hash of 2 fields');
  await see(page, /Time to live: \d+ min/);
  await page.getByRole('row', { name: 'city Oslo' }).waitFor();
  await page.locator('.way li', { hasText: '1 value' }).first().waitFor();
  await shoot(page, 'redis');
  assert.match(await cluster.ctl('export', '--type', 'redis'), /"kind":"hash","name":"user:ann","expiresAtMs":\d+/);
  await page.getByRole('link', { name: '%30' }).click();
  await page.getByRole('link', { name: 'plain' }).click();
  await see(page, 'ordinary');
  await page
    .locator('.way li', { hasText: /\d value/ })
    .first()
    .waitFor();
});

testEachWay('opens keys whose names a path cannot hold', async (url, way) => {
  const names = ['.', '..', 'ann+shop', 'ann shop', 'a/b', 'a//b/../c', 'nul\0', '%41&key=x#?'];
  const shows = (text) => page.locator('.value pre').getByText(text, { exact: true }).waitFor();
  for (const [i, name] of names.entries()) {
    const query = `type=default&bucket=..&key=${encodeURIComponent(name)}`;
    const put = { method: 'PUT', body: `${way} ${i}`, headers: { 'Content-Type': 'text/plain' } };
    const old = await fetch(cluster.admin(1, `/client/by-name/keys?${query}`));
    if (old.ok) put.headers['X-Riak-Vclock'] = old.headers.get('X-Riak-Vclock');
    assert.equal((await fetch(cluster.admin(1, `/client/by-name/keys?${query}`), put)).status, 204);
    await page.goto(`${url}#keys/default/../${encodeURIComponent(name)}`);
    await shows(put.body);
  }
  await page.goto(`${url}#keys/default/../ann+shop`);
  await shows(`${way} 2`);
  await page.getByRole('link', { name: '.', exact: true }).click();
  await shows(`${way} 0`);

  assert.doesNotMatch(await cluster.redis('SELECT 1', 'SET "" empty', 'SET .. dots', 'SET a+b/c more'), /^-/m);
  await page.goto(`${url}#keys/redis/1`);
  for (const [name, value] of [
    ['the empty name', 'empty'],
    ['..', 'dots'],
    ['a+b/c', 'more'],
  ]) {
    await page.getByRole('link', { name, exact: true }).click();
    await shows(value);
    await page.locator('.way li', { hasText: '1 value' }).first().waitFor();
  }
});

test('takes no error for a missing key', async () => {
  await page.goto(`${kPrefixed}#keys/unknown/b/k`);
  await page.locator('.object > .problem', { hasText: 'Unknown bucket type' }).waitFor();
});

test('takes no answer of a proxy for one of the node', async () => {
  await write(1, 'proxied', 'milk');
  const tab = await open(cluster.admin(1, '/console'));
  await see(tab, 'The cluster is well');
  const answerAs = (address, status, contentType, body) =>
    tab.route(address, (route) => route.fulfill({ status, contentType, body }));
  await answerAs(/by-name\/keys.*key=proxied/, 200, 'text/html', '<h1>Sign in</h1>');
  await tab.goto(cluster.admin(1, '/console#keys/siblings/carts/proxied'));
  await see(tab, 'a proxy answers 200 in place of the node');
  await answerAs(/topology$/, 503, 'text/plain', 'no healthy upstream');
  await see(tab, 'no healthy upstream');
  assert.equal(await tab.getByText('This node is in no cluster').count(), 0);
  await tab.context().close();
});

test('takes a listing without a majority for no empty bucket', async () => {
  const tab = await open(cluster.admin(1, '/console'));
  await tab.route(/by-name\/keys.*keys=page/, (route) => route.fulfill({ json: { keys: [], no_majority: true } }));
  await tab.goto(cluster.admin(1, '/console#keys/siblings/carts'));
  await see(tab, 'Names may be missing');
  await tab.context().close();
});

test('says how much of a binary value it leaves out, and shows an empty element', async () => {
  await write(1, 'binary', Buffer.alloc(600, 0xff));
  await page.goto(`${kPrefixed}#keys/siblings/carts/binary`);
  await see(page, '88 B more');
  await write(1, 'number', Buffer.from([0, 0, 0, 1]));
  await page.goto(`${kPrefixed}#keys/siblings/carts/number`);
  await see(page, '00 00 00 01');
  const options = { method: 'POST', body: '{"add": ""}', headers: { 'Content-Type': 'application/json' } };
  assert((await fetch(cluster.store(1, '/types/sets/buckets/empty/datatypes/one?w=3'), options)).ok);
  await page.goto(`${kPrefixed}#keys/sets/empty/one`);
  await page.locator('.elements li', { hasText: 'the empty string' }).waitFor();
});

test('shows a long text as text, wherever it is cut', async () => {
  await write(1, 'long', `x${'\u00e4'.repeat(40_000)}`);
  await page.goto(`${kPrefixed}#keys/siblings/carts/long`);
  await see(page, 'x\u00e4\u00e4');
});

test('does not count the tombstone of a deleted key as a value', async () => {
  await write(1, 'deleted', 'soon gone');
  assert((await fetch(cluster.store(1, `${bucket}deleted?w=3`), { method: 'DELETE' })).ok);
  await page.goto(`${kPrefixed}#keys/siblings/carts/deleted`);
  await page.locator('.way li', { hasText: '1 tombstone' }).first().waitFor();
  assert.equal(await page.locator('.way li', { hasText: 'value' }).count(), 0);
  assert.match(await cluster.ctl('locate', 'siblings/carts/deleted'), /1 sibling \(1 tombstone\)/);
});

test('shows all digits of a counter', async () => {
  for (const [body, shown] of [
    ['9007199254740993', '9,007,199,254,740,993'],
    ['-1234567890123456789', '-1,234,567,890,123,456,789'],
  ]) {
    const path = `/types/counters/buckets/large/datatypes/${body}?w=3`;
    const response = await fetch(cluster.store(1, path), { method: 'POST', body });
    assert(response.ok, await response.text());
    await page.goto(`${kPrefixed}#keys/counters/large/${body}`);
    await page.getByRole('heading', { name: body, exact: true }).waitFor();
    assert.equal(await page.locator('.counter').innerText(), shown);
  }
});

test('says that a value does not have its encoding', async () => {
  const put = { method: 'PUT', body: 'no gzip at all', headers: { 'Content-Encoding': 'gzip' } };
  assert.equal((await fetch(cluster.admin(1, '/client/by-name/keys?type=lww&bucket=zip&key=k&w=3'), put)).status, 204);
  const read = await fetch(cluster.admin(1, '/client/by-name/keys?type=lww&bucket=zip&key=k'), { method: 'HEAD' });
  assert.equal(read.headers.get('Cache-Control'), 'no-store');
  await page.goto(cluster.admin(1, '/console#keys/lww/zip/k'));
  await see(page, 'The value is stored as gzip, and cannot be decoded.');
});

test('reads keys and listings each time they are opened', async () => {
  const put = (name, value) => cluster.ctl('put', `lww/${name}`, value, '--w', '3');
  const follow = (name) => page.getByRole('link', { name, exact: true }).click();
  const listed = (name) => page.getByRole('link', { name, exact: true }).waitFor();
  const shows = (text) => page.locator('.value pre').getByText(text, { exact: true }).waitFor();
  const find = () => page.getByRole('button', { name: 'Find' }).click();
  const leaveAndReturn = async () => {
    await follow('Jobs');
    await page.getByRole('heading', { name: 'Jobs' }).waitFor();
    await page.goBack();
  };
  await page.goto(`${kPrefixed}#keys/lww/again/k`);
  await see(page, 'There is no such key.');
  for (const [i, reopen] of [find, leaveAndReturn].entries()) {
    await Promise.all([put('again/k', `value ${i}`), put(`again/key${i}`, 'v'), put(`bucket${i}/k`, 'v')]);
    await reopen();
    await Promise.all([shows(`value ${i}`), listed(`key${i}`), listed(`bucket${i}`)]);
  }
  await put('again/k', 'by its link');
  await follow('k');
  await shows('by its link');
  for (const key of ['from-a-key', 'from-the-bucket']) {
    await put(`again/${key}`, 'v');
    await follow('again');
    await listed(key);
  }

  await page.goto(`${kPrefixed}#keys/lww/again/%FF`);
  await see(page, 'There is no such key.');
  const options = { method: 'PUT', body: 'no text', headers: { 'Content-Type': 'text/plain' } };
  assert((await fetch(cluster.store(1, '/types/lww/buckets/again/keys/%FF?w=3'), options)).ok);
  await find();
  await shows('no text');
});

test('withdraws a question when the browser goes back', async () => {
  for (const value of ['one', 'two']) await write(1, 'left-behind', value);
  await page.goto(`${kPrefixed}#overview`);
  await page.goto(`${kPrefixed}#keys/siblings/carts/left-behind`);
  await page.getByRole('button', { name: 'Keep this value' }).first().click();
  await page.getByRole('dialog').waitFor();
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.equal((await fetch(cluster.store(1, `${bucket}left-behind?r=3`))).status, 300);
});

test('shows metadata as UTF-8, and writes the same bytes again', async () => {
  const author = Buffer.from('Zo\u00eb \u674e').toString('latin1');
  const headers = { 'X-Riak-Meta-Author': author, 'X-Riak-Meta-*a%20b': '%20%C3%BC' };
  const showsAll = async () => {
    await see(page, /x-riak-meta-author: Zo\u00eb \u674e/);
    await see(page, 'x-riak-meta-a b: \\x20\u00fc');
  };
  for (const value of ['one', 'two']) await write(1, 'authors', value, null, headers);
  await page.goto(`${kPrefixed}#keys/siblings/carts/authors`);
  await showsAll();
  await page.getByRole('button', { name: 'Keep this value' }).first().click();
  await answer('Keep this value');
  await page.getByRole('heading', { name: 'Value', exact: true }).waitFor();
  await showsAll();
  assert.equal((await fetch(cluster.store(1, `${bucket}authors`))).headers.get('X-Riak-Meta-Author'), author);
});

test('tells names apart that differ only in spaces', async () => {
  const names = [' a', 'a ', 'a  b', 'a b', 'a\u00a0b'];
  const shown = ['\\x20a', 'a\\x20', 'a\\x20\\x20b', 'a b', 'a\\u00a0b'].sort();
  for (const name of names) await cluster.ctl('put', `lww/spaces/${name}`, 'v', '--w', '3');
  await cluster.ctl('set', 'add', 'spaces/all', ...names);
  for (const [address, items] of [
    ['lww/spaces', '.names[data-key=Keys] a'],
    ['sets/spaces/all', '.elements li'],
  ]) {
    await page.goto(`${kPrefixed}#keys/${address}`);
    await page.locator(items, { hasText: 'a b' }).first().waitFor();
    assert.deepEqual((await page.locator(items).allInnerTexts()).sort(), shown);
  }
});

test('offers no merge of large siblings, and does not decode them for each frame', async () => {
  for (const letter of 'ab') await write(1, 'heavy', `${letter.repeat(79)}\n`.repeat(2000));
  const tab = await open(`${kPrefixed}#keys/siblings/carts/heavy`);
  await see(tab, 'The values have 313 KiB, and the console merges up to 256 KiB.');
  assert.equal(await tab.locator('textarea').count(), 0);
  assert.equal(await tab.getByRole('button', { name: 'Keep this value' }).count(), 2);
  const decoded = await tab.evaluate(async () => {
    let count = 0;
    const { decode } = TextDecoder.prototype;
    TextDecoder.prototype.decode = function (data, options) {
      count += data.length;
      return decode.call(this, data, options);
    };
    globalThis.dispatchEvent(new globalThis.Event('resize'));
    await new Promise(requestAnimationFrame);
    return count;
  });
  assert(decoded > 0 && decoded < 10_000, `a frame decodes ${decoded} bytes`);
  await tab.context().close();
});

test('claims a majority only by an answer about the members that are silent now', async () => {
  const answers = simulatedCluster(4, 64);
  const { members } = answers['/members'](); // node2 is down.
  const safe = answers['/safety']();
  const tab = await open(await startServer(answers));
  const says = (text) => tab.locator('.verdict', { hasText: text }).waitFor();
  await says('Every key has a majority');

  let release;
  const held = new Promise((resolve) => (release = resolve));
  answers['/safety'] = () => held;
  members[1].liveness = members[2].liveness = 'suspect';
  await says('node2 and node3 do not answer');
  assert.match(await tab.locator('.verdict').innerText(), /not known yet/);
  release({ ...safe, partitions: [3, 5].map((nVal) => ({ partition: 7, nVal, owners: 3, ready: 1 })) });
  await says('1 partition has no majority');
  assert.equal(await tab.locator('.verdict.bad').count(), 1);

  // node3 is gone too, but is not suspected yet.
  answers['/safety'] = () => ({ ...safe, unanswered: ['node2', 'node3'] });
  members[2].liveness = 'alive';
  await until('the answer has arrived', () =>
    tab.evaluate(async () => (await import('./console/data.js')).known.safety?.unanswered.length === 2),
  );
  await tab.evaluate(() => new Promise(requestAnimationFrame));
  assert.match(await tab.locator('.verdict').innerText(), /not known yet/);
  await tab.context().close();
});

test('says whose jobs are not known, and that a restore found nothing', async () => {
  const answers = simulatedCluster(4, 64); // node2 is down.
  const topology = { ...answers['/topology'](), change: '', changeID: '' };
  const all = answers['/nodes/*/operations']();
  const restore = { type: 'restore', state: 'done', objects: 0, bytes: 0, gaps: [] };
  all.members[0].answer.operations = [
    { ...restore, id: 'empty' },
    { ...restore, id: 'needless', kept: 12 },
  ];
  Object.assign(all.members[2], { status: 503, answer: { error: 'it is starting' } });
  Object.assign(answers, { '/topology': () => topology, '/nodes/*/operations': () => all });
  const tab = await open(`${await startServer(answers)}#jobs`);
  await see(tab, 'The jobs of node2 are not known: no connection');
  await see(tab, 'The jobs of node3 are not known: it is starting');
  assert.equal(await tab.getByText('Nothing runs').count(), 0);
  const job = (id) => tab.locator(`[data-key="node1/${id}"]`);
  assert.match(await job('empty').innerText(), /done, but found no objects to restore/);
  assert.equal(await job('empty').getByRole('img', { name: 'warning' }).count(), 1);
  assert.match(await job('needless').innerText(), /done\s+0 objects, 0 B · 12 there already/);

  delete answers['/nodes/*/operations'];
  await see(tab, 'The jobs cannot be read');
  answers['/nodes/*/operations'] = () => ({ members: all.members.slice(0, 1) });
  await see(tab, 'Nothing runs.');
  await tab.context().close();
});

test('cancels only the job or the change that it has shown', async () => {
  const answers = simulatedCluster(4, 64);
  const topology = answers['/topology']();
  const all = answers['/nodes/*/operations']();
  const job = { id: 'night', type: 'backup', state: 'running', objects: 0, bytes: 0, gaps: [] };
  let state = 'done';
  all.members[0].answer.operations = [job];
  Object.assign(answers, {
    '/topology': () => topology,
    '/nodes/*/operations': () => all,
    [`/nodes/${all.members[0].nodeID}/operations/night`]: () => ({ ...job, state }),
  });
  const url = await startServer(answers);
  const tab = await open(`${url}#jobs`);
  const sent = [];
  await tab.route('**/operations/console-*', (route) => {
    sent.push(route.request().postDataJSON());
    return route.fulfill({ json: {} });
  });
  const ask = (scope) => scope.getByRole('button', { name: 'Cancel' }).click();
  const confirm = () => tab.getByRole('dialog').getByRole('button', { name: 'Cancel the' }).click();
  const confirmAndSend = () => Promise.all([tab.waitForResponse('**/operations/console-*'), confirm()]);

  await ask(tab.locator('[data-key="node1/night"]'));
  await confirm();
  await see(tab, 'The job has ended meanwhile');
  state = 'running';
  await ask(tab.locator('[data-key="node1/night"]'));
  await confirmAndSend();

  await tab.goto(`${url}#ring`);
  await ask(tab.locator('.change'));
  topology.changeID = 'another';
  await confirm();
  await see(tab, 'The change has ended meanwhile');
  await tab.reload();
  await ask(tab.locator('.change'));
  await confirmAndSend();
  assert.deepEqual(sent, [
    { type: 'cancel-backup', operationID: 'night' },
    { type: 'cancel', epoch: 12 },
  ]);
  await tab.context().close();
});

testEachWay('has a page for each member', async (url) => {
  await page.goto(`${url}#overview`);
  await page.getByRole('link', { name: 'node2', exact: true }).click();
  assert.equal(await fact(page, 'Peers'), `${cluster.address(2)}:8099`);
  assert.match(await fact(page, 'Version'), /^\d+\.\d+/);
  assert.match(await fact(page, 'Up since'), /\(\d+ (s|min)\)$/);
  assert.match(await fact(page, 'Memory'), /^[\d.]+ [MG]iB$/);
  assert.match(await fact(page, 'Data'), /B in tables/);
  const client = connect(6379, cluster.address(2));
  await see(page, '1 Redis').finally(() => client.destroy());
  await shootLightAndDark(page, 'member');
});

test('charts have clock times and a range', async () => {
  const large = await open(await startServer(simulatedCluster(4, 64)), { timezoneId: 'UTC' });
  const minuteOf = (text) => Number(text.slice(0, 2)) * 60 + Number(text.slice(3));
  for (const [range, title, step] of [
    ['15 min', 'The last 15 minutes', 3],
    ['60 min', 'The last hour', 10],
  ]) {
    await large.getByRole('button', { name: range }).click();
    await large.getByRole('heading', { name: title }).waitFor();
    const ticks = (await large.locator('.axis').first().locator('text').allTextContents()).map(minuteOf);
    const kDay = 24 * 60;
    assert.equal((ticks[1] - ticks[0] + kDay) % kDay, step);
    assert((Date.now() / 60_000 - ticks.at(-1)) % kDay < 2 * step, `the last tick is at minute ${ticks.at(-1)}`);
  }
  await large.locator('.plot').first().hover();
  await see(large, /^at \d\d:\d\d:\d\d$/);
  await shootLightAndDark(large, 'charts');
  await large.context().close();
});

/** A simulated cluster of five members in which nothing moves. */
function idleCluster() {
  const answers = simulatedCluster(6, 64);
  const { members } = answers['/members']();
  members.pop();
  const topology = { ...answers['/topology'](), change: '', changeID: '', pendingOwners: [], moved: 0, toMove: 0 };
  return { answers: { ...answers, '/topology': () => topology }, members, topology };
}

/** A page for such a cluster. `change` gets each member's figures and its number. */
async function openWithFigures(change, more = {}) {
  const { answers } = idleCluster();
  const all = answers['/nodes/*/figures'];
  answers['/nodes/*/figures'] = () => {
    const told = all(new Map()).members;
    for (const [i, one] of told.entries()) change(one.answer, i);
    return { members: told };
  };
  return open(await startServer({ ...answers, ...more }));
}

test('calls no cluster well whose members fail, start or shed', async () => {
  const fail = ({ operations: [reads] }) => (reads.failed = reads.requests);
  const ahead = (figures) => (figures.atMs = figures.atMs.map((ms) => ms + 7_200_000));
  for (const [change, text] of [
    [(figures, i) => (i === 1 ? ahead(figures) : fail(figures)), 'of the reads fail'],
    [(figures, i) => i === 1 && ahead(figures) && fail(figures), 'of the reads fail'],
    [(figures, i) => i < 2 && (figures.state = 'starting'), 'node1 and node2 take no writes'],
    [(figures) => (figures.state = 'starting'), 'No member serves yet'],
    [(figures) => (figures.shed = figures.atMs.map(() => 1)), 'refused in the last five minutes'],
  ]) {
    const tab = await openWithFigures(change);
    await see(tab, text);
    assert.equal(await tab.getByText('The cluster is well').count(), 0);
    await tab.context().close();
  }
});

test('shows the plan of the boxes and the ring as they are now', async () => {
  const { answers, topology } = idleCluster();
  const tab = await open(`${await startServer(answers)}#ring`);
  const asked = [];
  await tab.route('**/plan', (route) => asked.push(route));
  const answerPlan = async (number, moves) => {
    await until(`plan ${number} is asked for`, () => asked.length > number);
    const json = { epoch: topology.epoch, partitions: 64, moves, replicasToCopy: 9, unsatisfied: [], members: [] };
    await Promise.all([
      tab.waitForEvent('requestfinished', (r) => r === asked[number].request()),
      asked[number].fulfill({ json }),
    ]);
  };
  await tab.getByLabel('node2').check();
  await tab.getByLabel('node3').check();
  await answerPlan(1, 26);
  await answerPlan(0, 13);
  await tab.getByRole('button', { name: 'Commit the plan' }).click();
  assert.match(await tab.getByRole('dialog').innerText(), /26/);
  topology.epoch += 1;
  await answerPlan(2, 25);
  await tab.context().close();
});

test('counts lost members as owners that are missing, and names a change of N', async () => {
  const { answers, members, topology } = idleCluster();
  for (const member of members.slice(1, 3)) Object.assign(member, { state: 'lost', liveness: 'dead' });
  answers['/safety'] = () => ({ unanswered: [], partitions: [{ partition: 1, owners: 3, ready: 1 }] });
  const tab = await open(await startServer(answers));
  await see(tab, 'is lost, and its keys lack a copy');
  await see(tab, '1 partition has no majority');
  topology.change = 'a change';
  topology.types[1].nNext = 2;
  await tab.getByRole('link', { name: 'Ring', exact: true }).click();
  await see(tab, 'N of the type siblings changes from 3 to 2');
  assert.equal(await tab.locator('tr.down').count(), 2);
  await tab.context().close();
});

test('keeps the focus when a finding appears', async () => {
  const { answers, members } = idleCluster();
  const tab = await open(await startServer(answers));
  await tab.getByRole('link', { name: 'node2', exact: true }).focus();
  members[4].liveness = 'dead';
  await see(tab, 'node5 is down');
  assert.equal(await tab.evaluate(() => document.activeElement.textContent), 'node2');
  await tab.context().close();
});

test('says what a leave waits for after its partitions have moved', async () => {
  const { answers, members, topology } = idleCluster();
  Object.assign(topology, { change: 'a leave', changeID: 'leave' });
  Object.assign(members[1], { state: 'leaving', liveness: 'dead' });
  answers['/operations/leave'] = () => ({ waits: [], message: 'all partitions have moved\nnode2 is down; restart it' });
  const tab = await open(`${await startServer(answers)}#ring`);
  await see(tab, 'node2 is down; restart it');
  assert.equal(await tab.getByRole('button', { name: 'Cancel the change' }).count(), 0);
  await tab.context().close();
});

test('says that its own node was removed, and that a restore was a dry run', async () => {
  const gone = await openWithFigures(() => {}, { '/figures': () => ({ state: 'removed' }) });
  await see(gone, 'This node was removed from the cluster');
  const operation = { id: 'r', type: 'restore', state: 'done', dryRun: true, objects: 3, bytes: 9, gaps: [] };
  const members = [{ name: 'node1', status: 200, answer: { operations: [operation] } }];
  const jobs = await openWithFigures(() => {}, { '/nodes/*/operations': () => ({ members }) });
  await jobs.getByRole('link', { name: 'Jobs' }).click();
  await see(jobs, 'Dry run of a restore');
  await Promise.all([gone, jobs].map((done) => done.context().close()));
});

test('keeps what was typed while the node does not answer', async () => {
  const tab = await open(cluster.admin(1, '/console#keys'));
  const field = tab.locator('main input').first();
  await field.fill('typed');
  await tab.route('**/members', (route) => route.abort());
  await tab.locator('.silence').waitFor();
  await tab.unroute('**/members');
  await tab.locator('.silence').waitFor({ state: 'detached' });
  assert.equal(await field.inputValue(), 'typed');
  await tab.context().close();
});

test('offers every page of the manual', async () => {
  const offered = await page.evaluate(async () => Object.keys((await import('./console/manual.js')).kPages));
  const files = readdirSync(new URL('../../docs', import.meta.url)).filter((name) => name.endsWith('.md'));
  assert.deepEqual(offered.map((name) => `${name}.md`).sort(), files.sort());
});

test('plans a join, and shows partitions that move', async () => {
  await Promise.all(Array.from({ length: 100 }, (_, i) => write((i % 3) + 1, `large${i}`, 'x'.repeat(8000))));
  await cluster.start(6);
  await page.goto(cluster.admin(6, '/console'));
  await page.getByRole('link', { name: 'let this node join it' }).waitFor();
  await page.goto(`${kPrefixed}#ring`);
  const joining = page.getByRole('group', { name: 'Join' });
  await joining.getByLabel('node6').check();
  await cluster.start(4, ...kSlowly);
  assert(!(await joining.getByLabel('node4').isChecked()), 'a new node takes no tick of another');
  cluster.kill(6);
  await joining.getByLabel('node6').waitFor({ state: 'detached' });
  await page.getByRole('group', { name: 'Join' }).getByLabel('node4').check();
  await see(page, 'Nothing has changed yet');
  await page.goto(`${kPrefixed}#overview`);
  await page.getByRole('group', { name: 'Join' }).waitFor({ state: 'detached' });
  await page.goto(`${kPrefixed}#ring`);
  assert(await page.getByRole('group', { name: 'Join' }).getByLabel('node4').isChecked(), 'the plan still has it');
  await page.getByRole('button', { name: 'Commit the plan' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Commit the plan' }).click();
  await page.getByRole('heading', { name: 'Moving' }).waitFor();
  assert(
    await page.locator('tr', { hasText: 'node4' }).locator('.coming').getAttribute('d'),
    'nothing will move to node4',
  );
  const owned = () => page.locator('tr', { hasText: 'node4' }).locator('.number').first().innerText();
  const some = await until('partitions arrive one by one', async () => Number(await owned()));
  assert(some < 16, 'they came all at once');
  await shoot(page, 'moving');
  await page.getByRole('heading', { name: 'Plan a change' }).waitFor(); // After the last partition.
});

test('shows within five seconds that a node was killed', async () => {
  await page.goto(cluster.admin(1, '/console#overview'));
  await page.getByRole('heading', { level: 1 }).waitFor();
  const lost = await open(cluster.admin(3, '/console'));
  const proxied = await open(`http://${kProxyAddress}:8081/third/console`);
  await see(lost, 'The cluster is well');
  await see(proxied, 'The cluster is well');
  cluster.kill(3);
  const killed = Date.now();
  await see(page, /^node3 (does not answer|is down)$/, 5000);
  console.log(`seen ${Date.now() - killed} ms after the kill`);
  await see(page, 'node3 is down');
  await lost.getByRole('heading', { name: 'node3 does not answer' }).waitFor();
  await lost.getByRole('link', { name: 'node2' }).first().waitFor(); // Its console.
  await see(proxied, 'a proxy answers 502 Bad Gateway');
  assert.doesNotMatch(await proxied.locator('.silence').innerText(), /Ask another/);
  await Promise.all([lost, proxied].map((done) => done.context().close()));
  await see(page, 'Start it again');
  assert.doesNotMatch(await page.locator('main').innerText(), /kubectl/);
  await shootLightAndDark(page, 'down');
});

testEachWay('the ring shows who is down, and its page since when', async (url) => {
  await page.goto(`${url}#ring`);
  const marked = () => page.locator('.owners tr.down th').allInnerTexts();
  await until('only node3 is marked', async () => /^node3\s+down$/.test((await marked()).join()));
  await shootLightAndDark(page, 'ring-down');
  await page.getByRole('link', { name: 'node3' }).click();
  assert.match(await fact(page, 'Down since'), /\d\d:\d\d:\d\d \(\d+ (s|min)\)/);
  await shootLightAndDark(page, 'member-down');
  const id = page.url().split('/').at(-1);
  const metrics = await (await fetch(cluster.admin(1, '/metrics'))).text();
  assert.match(metrics, new RegExp(`last_down_timestamp_seconds{member="${id}"} [1-9]`));
});

test('shows nothing without rights, and keeps credentials out of the address', async () => {
  const ctl = (words, input) => execFileSync(join(binaries, 'dynamoctl'), words, { input, encoding: 'utf8' });
  const token = cluster.file('token', 'right');
  const hash = ctl(['hash-password'], 'sesame\n').trim();
  const grants = '[{permissions: [riak_kv.list_buckets], on: any}]';
  const users = cluster.file('users', `users: [{name: ann, password_hash: "${hash}", grants: ${grants}}]`);
  const settings = ['--admin-token-file', token, '--auth-users-file', users, '--auth-allow-plaintext', 'true'];
  cluster.inPods.add(5);
  await cluster.start(5, '--seeds', `${cluster.address(5)}:8099`, ...settings);

  // The second has the proxy's password only in its address, so it fails if the browser ever forgets it.
  const urls = [cluster.admin(5, '/console'), `http://${kProxyUser}@public.test:8081/locked/console`];
  const tabs = await Promise.all(urls.map((url) => open(`${url}#keys/default`)));
  const submit = async (tab, fields) => {
    for (const [label, value] of Object.entries(fields)) await tab.getByLabel(label).fill(value);
    await tab.locator('.sign-in button').click();
  };
  for (const tab of tabs) {
    await see(tab, 'Administrators only');
    assert.equal(await tab.getByRole('alert').count(), 0);
    await submit(tab, { Token: 'wrong \u20ac' });
    await see(tab, 'The node does not accept this token.');
    await shootLightAndDark(tab, 'sign-in');
    await submit(tab, { Token: 'right' });
    await see(tab, 'The operator creates the cluster');
  }

  const [admin, peer] = [`${cluster.address(5)}:8091`, `${cluster.address(5)}:8099`];
  ctl(['--admin', admin, '--admin-token-file', token, 'cluster', 'create', '--members', peer]);
  for (const tab of tabs) {
    await see(tab, 'Objects need a user');
    await submit(tab, { User: 'ann', Password: 'wrong' });
    await see(tab, 'The name or the password is wrong.');
    await submit(tab, { Password: 'sesame' });
    await see(tab, 'None.');
    assert.match(tab.url(), /\/console#keys\/default$/);
    await tab.getByRole('button', { name: 'Change the user' }).click();
    await see(tab, 'Objects need a user');
    await tab.getByRole('link', { name: 'Overview' }).click();
    await see(tab, 'Its only member serves.');
    await tab.getByRole('button', { name: 'Sign out' }).click();
    await see(tab, 'Administrators only');
    assert.equal(await tab.evaluate(() => sessionStorage.length), 0);
    await tab.context().close();
  }
  cluster.kill(5);
});

/** Whether a script of the tab can start a repair at `url`, in each way that it may try. */
const tryRepair = (tab, url) =>
  tab.evaluate((target) => {
    const body = JSON.stringify({ type: 'repair' });
    const attempts = [
      { method: 'PUT', body },
      { method: 'PUT', body, headers: { 'Dynamo-Console': '1' } },
      { method: 'POST', body, mode: 'no-cors' },
      { method: 'PUT', body, mode: 'no-cors' },
    ];
    return Promise.all(
      attempts.map((options) =>
        fetch(target, options).then(
          (response) => response.status || response.type,
          () => 'refused',
        ),
      ),
    );
  }, url);

testEachWay('other sites change nothing', async (url) => {
  const other = await open(`${await startServer({})}/icon.svg`);
  const outcome = await tryRepair(other, new URL('operations/foreign', url).href);
  assert.deepEqual(outcome, ['refused', 'refused', 'opaque', 'refused']); // An opaque answer may be an error, as the next line shows.
  assert.equal((await fetch(cluster.admin(1, '/operations/foreign'))).status, 404);
  await other.context().close();
});

test('a public name that leads to the proxy changes nothing without a token', async () => {
  const other = await open('http://public.test:8080/healthz');
  assert.deepEqual(await tryRepair(other, '/operations/foreign'), [403, 403, 403, 'refused']);
  await other.context().close();
});

test('100 members and 4,096 partitions stay readable and quick, also on a phone and in the dark', async () => {
  const url = await startServer(simulatedCluster());
  for (const [colorScheme, viewport] of [
    ['light', kWide],
    ['dark', kPhone],
  ]) {
    const large = await open(url, { colorScheme, viewport });
    for (const [view, text] of [
      ['overview', 'kubectl describe pod node42 --namespace shop'],
      ['member/0000000000abc007', '94 % full,'],
      ['ring', 'node100 joins'],
      ['jobs', 'node100 joins'],
    ]) {
      await large.goto(`${url}#${view}`);
      await see(large, text);
      await shoot(large, `large-${view.split('/')[0]}-${colorScheme}`);
      const beyond = await large.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert(beyond <= 0, `${view} is ${beyond} pixels too wide for ${viewport.width}`);
    }
    await large.goto(`${url}#ring`);
    await see(large, 'node100 joins');
    const lane = await large.locator('.lane').first().boundingBox();
    const { elements, named, touched } = await large.evaluate(({ x, y, width }) => {
      const observer = new MutationObserver(() => {});
      observer.observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
      const titles = new Set();
      for (let i = 0; i < 20; ++i) {
        document
          .elementFromPoint(x + 5, y + 5)
          .dispatchEvent(new PointerEvent('pointermove', { bubbles: true, clientX: x + (width * (i + 0.5)) / 20 }));
        titles.add(document.querySelector('thead .ring').textContent);
      }
      const targets = observer.takeRecords().map(({ target }) => target.className);
      observer.disconnect();
      return { elements: document.querySelectorAll('*').length, named: titles.size, touched: [...new Set(targets)] };
    }, lane);
    assert.equal(named, 20, 'each move names another partition');
    assert.deepEqual(touched.sort(), ['pointer', 'ring'], 'a move changes only the line and the title');
    assert(elements < 4096, `${elements} elements are more than one for each partition`);
  }
});

test('axe finds no serious fault, and the page is light', async () => {
  const context = await browser.newContext({ viewport: kWide, bypassCSP: true });
  const checked = await context.newPage();
  const sizes = [];
  checked.on('response', async (response) => {
    if (response.url().includes('/console'))
      sizes.push(
        response.body().then(
          (body) => body.length,
          () => 0,
        ),
      );
  });
  const { nodeID } = await (await fetch(cluster.admin(1, '/members'))).json();
  const views = ['overview', `member/${nodeID}`, 'ring', 'keys/siblings/carts/ann-prefix', 'jobs', 'manual/monitoring'];
  for (const colorScheme of ['light', 'dark']) {
    await checked.emulateMedia({ colorScheme });
    for (const view of views) {
      await checked.goto(cluster.admin(1, `/console#${view}`));
      await checked.locator('main h1').first().waitFor();
      await checked.evaluate(axe);
      const { violations } = await checked.evaluate(() => globalThis.axe.run());
      const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
      assert.deepEqual(
        serious.map(({ id, nodes }) => [view, colorScheme, id, nodes[0].html, nodes[0].failureSummary]),
        [],
      );
    }
    if (colorScheme === 'light') {
      const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
      console.log(`the page and its manual: ${Math.round(bytes / 1024)} KiB before compression`);
      assert(bytes < 250 * 1024);
    }
  }
});
