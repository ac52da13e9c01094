// The console in headless Chromium: with a real cluster, directly and through nginx.
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { setTimeout as pause } from 'node:timers/promises';
import {
  assertAccessible,
  binaries,
  newContext,
  open,
  programCalled,
  see,
  shoot,
  shootLightAndDark,
  startBrowser,
  startServer,
  stopBrowser,
} from './browser.js';
import { Cluster, until } from './cluster.js';
import { kProxyAddress, kProxyUser, startNginx } from './nginx.js';

const cluster = new Cluster(binaries);
// Partitions move one after the other, so that one can watch.
const kSlowly = ['--transfer-bytes-per-second', '131072', '--transfer-max-concurrent', '1'];
const kStrange = '<script>alert(1)</script>';
const bucket = '/types/siblings/buckets/carts/keys/';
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

/** For large values, which the slow transfers of the later join would otherwise have to move. */
function deleteAfter(context, path) {
  context.after(async () => assert((await fetch(cluster.store(1, `${path}?w=3`), { method: 'DELETE' })).ok));
}

before(async () => {
  await Promise.all([startBrowser(), cluster.create(3, '--redis-port', '6379', '--dynamodb-port', '8000', ...kSlowly)]);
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
  await stopBrowser();
  stopNginx?.();
  cluster.stop();
});

testEachWay('shows at a look that the cluster is healthy', async (url) => {
  await page.goto(url);
  await see(page, 'The cluster is healthy');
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
  await see(page, '<U+202E>key.exe');
  assert.equal(await page.locator('main img, main script').count(), 0);
});

test('prints names of any bytes so that one sees what they are', async () => {
  const names = ['a%5Cb%0A', '%FF%00x', 'n%C3%BCr', '%E2%80%AEfdp.exe', '%F0%9F%90%98'];
  const printed = await page.evaluate(async (encoded) => {
    const { visible } = await import('./console/visible.js');
    return encoded.map(visible);
  }, names);
  assert.deepEqual(printed, ['a\\b<U+000A>', '<0xFF><U+0000>x', 'n\u00fcr', '<U+202E>fdp.exe', '\u{1f418}']);
});

test('prints only what can deceive as a code, and reads each name as it is printed', async () => {
  const ordinary = ['u\u0308', '\u00fc', 'क्\u200dष', '1\ufe0f\u20e3', '葛\u{e0100}', '\u0600١', '\\xff', '<DD>'];
  const scotland = '\u{1f3f4}\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}';
  const cases = {
    'a%CD%8F': 'a<U+034F>', // Combining grapheme joiner.
    'a%D8%9C': 'a<U+061C>', // Arabic letter mark.
    'a%E3%85%A4': 'a<U+3164>', // Hangul filler.
    'a%E2%A0%80': 'a<U+2800>', // Blank Braille pattern.
    'a%EF%B8%8F': 'a<U+FE0F>', // Variation selector.
    'a%E2%80%8Cb': 'a<U+200C>b', // A non-joiner between letters that do not join.
    'a%F3%A0%81%81': 'a<U+E0041>', // Tag.
    'a%E3%80%80': 'a<U+3000>',
    '%FF%FF': '<0xFF><0xFF>',
    '%FF%3C0xFF%3E': '<0xFF><U+003C>0xFF>',
    '%3CU%2BD800%3E': '<U+003C>U+D800>',
    '%85': '<0x85>',
    '%C2%85': '<U+0085>',
    ...Object.fromEntries([...ordinary, scotland].map((text) => [encodeURIComponent(text), text])),
  };
  const both = await page.evaluate(async (names) => {
    const { typedName, visible } = await import('./console/visible.js');
    return names.map(visible).map((printed) => [typedName(printed), printed]);
  }, Object.keys(cases));
  assert.deepEqual(both, Object.entries(cases));
});

test('finds a key as it is shown, and offers the other spelling of its accents', async () => {
  await cluster.ctl('put', 'lww/typed/a\u200b\\b', 'unseen', '--w', '3');
  await cluster.ctl('put', 'lww/typed/Rene\u0301e', 'decomposed', '--w', '3');
  await page.goto(`${kPrefixed}#keys/lww/typed`);
  const find = async (key) => {
    await page.locator('.finder [name=key]').fill(key);
    await page.getByRole('button', { name: 'Find' }).click();
  };
  await find(await page.getByRole('link', { name: /^a/ }).innerText());
  await page.locator('.value pre', { hasText: 'unseen' }).waitFor();
  await find('Ren\u00e9e');
  await page.getByRole('link', { name: 'Try the other spelling' }).click();
  await page.locator('.value pre', { hasText: 'decomposed' }).waitFor();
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
  await see(page, 'the content type is JSON and your text is not');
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
  await page.reload();
  await until('the filter is part of the address', async () => (await keys()).length === 2);
  assert.equal(await page.getByRole('searchbox').inputValue(), 'user:');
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
  await see(tab, 'The cluster is healthy');
  const answerAs = (address, status, contentType, body) =>
    tab.route(address, (route) => route.fulfill({ status, contentType, body }));
  await answerAs(/by-name\/keys.*key=proxied/, 200, 'text/html', '<h1>Sign in</h1>');
  await tab.goto(cluster.admin(1, '/console#keys/siblings/carts/proxied'));
  await see(tab, 'a proxy, not the node, responded with 200');
  await answerAs(/topology$/, 503, 'text/plain', 'no healthy upstream');
  await see(tab, 'no healthy upstream');
  assert.equal(await tab.getByText('This node is not in a cluster').count(), 0);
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

test('shows a part of each of many siblings', async (context) => {
  deleteAfter(context, `${bucket}many`);
  for (let i = 0; i < 8; ++i) await write(1, 'many', String(i).repeat(33 << 10));
  await page.goto(`${kPrefixed}#keys/siblings/carts/many`);
  await see(page, '8 values, written concurrently');
  assert.equal(await page.locator('.value pre', { hasText: ' more' }).count(), 8);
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
  assert.equal((await fetch(cluster.admin(1, '/members'))).headers.get('Cache-Control'), 'private, no-cache');
  await page.goto(cluster.admin(1, '/console#keys/lww/zip/k'));
  await see(page, 'stored as gzip in 14 B · shown without decoding');
  await see(page, 'no gzip at all');
});

test('says that the browser has decoded a value, and how much is stored', async () => {
  const body = Buffer.concat([gzipSync('line one\n'), gzipSync('line two\n')]);
  const put = { method: 'PUT', body, headers: { 'Content-Type': 'text/plain', 'Content-Encoding': 'gzip' } };
  assert.equal((await fetch(cluster.admin(1, '/client/by-name/keys?type=lww&bucket=zip&key=2&w=3'), put)).status, 204);
  await page.goto(cluster.admin(1, '/console#keys/lww/zip/2'));
  await see(page, `stored as gzip in ${body.length} B`);
});

test('decodes only the beginning of a value that expands much', async () => {
  const put = {
    method: 'PUT',
    body: gzipSync('many '.repeat(20e6)),
    headers: { 'Content-Encoding': 'gzip', 'Content-Type': 'text/plain' },
  };
  assert.equal((await fetch(cluster.admin(1, '/client/by-name/keys?type=lww&bucket=zip&key=3&w=3'), put)).status, 204);
  await page.goto(cluster.admin(1, '/console#keys/lww/zip/3'));
  await see(page, 'many many');
  assert.match(await page.locator('.value pre').innerText(), /… ([\d,.]+ KiB|[12](\.\d+)? MiB) more$/);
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
  await page.goto(`${kPrefixed}#keys/default/again/k`);
  await see(page, 'There is no such key.');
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
    await see(page, 'x-riak-meta-a b: <U+0020>\u00fc');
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
  const shown = ['<U+0020>a', 'a<U+0020>', 'a<U+0020><U+0020>b', 'a b', 'a<U+00A0>b'].sort();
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

test('offers no merge of large siblings, and does not decode them for each frame', async (context) => {
  deleteAfter(context, `${bucket}heavy`);
  for (const letter of 'ab') await write(1, 'heavy', `${letter.repeat(79)}\n`.repeat(2000));
  const tab = await open(`${kPrefixed}#keys/siblings/carts/heavy`);
  await see(tab, 'The values total 313 KiB, but the console can merge at most 256 KiB.');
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

test('limits the lines and the content types of siblings', async (context) => {
  deleteAfter(context, `${bucket}lines`);
  const type = { 'Content-Type': `text/${'a'.repeat(2000)}` };
  for (const letter of 'ab') await write(1, 'lines', letter + '\n'.repeat(60_000), null, type);
  const tab = await open(cluster.admin(1, '/console#keys/siblings/carts/lines'));
  await see(tab, 'The console can merge at most 5,000 lines.');
  for (const text of await tab.locator('.value').allTextContents()) assert(text.length < 2500, `${text.length} long`);
  await tab.context().close();
});

test('limits the metadata of siblings, and does not offer to keep a value that it cannot write', async (context) => {
  const path = '/types/siblings/buckets/tagged/keys/k';
  deleteAfter(context, path);
  const headers = Array.from({ length: 600 }, (_, i) => [`X-Riak-Meta-${i}`, 'v']);
  for (const body of ['small', 'x'.repeat(2 << 20)]) {
    assert.equal((await fetch(cluster.store(1, `${path}?w=3`), { method: 'PUT', headers, body })).status, 204);
  }
  const tab = await open(`${kPrefixed}#keys/siblings/tagged/k`);
  await see(tab, 'The console can keep a value of at most');
  assert.equal(await tab.getByText('100 metadata fields not shown').count(), 2);
  assert.equal(await tab.getByRole('button', { name: 'Keep this value' }).count(), 1);
  await tab.context().close();
});

test('finds a key in the open bucket, whatever bytes its name has', async () => {
  const tab = await open(`${kPrefixed}#keys/lww/a%0Ab/one`);
  await tab.locator('.finder [name=key]').fill('two');
  await tab.getByRole('button', { name: 'Find' }).click();
  await tab.waitForURL(/#keys\/lww\/a%0Ab\/two$/);
  await tab.context().close();
});

testEachWay('has a page for each member', async (url) => {
  await page.goto(`${url}#overview`);
  await page.getByRole('link', { name: 'node2', exact: true }).click();
  assert.equal(await fact(page, 'Peers'), `${cluster.address(2)}:8099`);
  assert.match(await fact(page, 'Version'), /^\d+\.\d+/);
  assert.match(await fact(page, 'Up since'), /\(\d+ (s|min)\)$/);
  assert.match(await fact(page, 'Memory'), /^[\d.]+ [MG]iB$/);
  assert.match(await fact(page, 'Data'), /B in files/);
  const client = connect(6379, cluster.address(2));
  await see(page, '1 Redis').finally(() => client.destroy());
  await shootLightAndDark(page, 'member');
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
  const files = ['', 'reference/']
    .flatMap((folder) => readdirSync(new URL(`../../docs/${folder}`, import.meta.url)).map((name) => folder + name))
    .filter((name) => name.endsWith('.md'));
  assert.deepEqual(offered.map((name) => `${name}.md`).sort(), files.sort());
});

test('follows links between the guides and the reference', async () => {
  await page.goto(cluster.admin(1, '/console#manual/usage'));
  await page.locator('article a[href="#manual/reference/admin-api/get-usage"]').first().click();
  await page.locator('article #get-usage').waitFor();
  await page.locator('article a[href="#manual/usage/"]').first().click();
  await page.locator('article #slow-requests').waitFor();
});

test('saves a value of a consistent type unless it has changed, and shows its leader', async () => {
  const { nodeID } = await (await fetch(cluster.admin(1, '/members'))).json();
  await page.goto(cluster.admin(1, `/console#member/${nodeID}`));
  await see(page, 'Since startup');
  assert.equal(await page.getByText('Consistent types').count(), 0);
  await cluster.ctl('type', 'create', 'seats', '--policy', 'consistent');
  await see(page, 'Consistent types');
  const seat = cluster.store(1, '/types/seats/buckets/flight/keys/12A');
  const headers = { 'Content-Type': 'text/plain', 'X-Riak-Meta-Class': 'first' };
  await until('the seat is taken', async () => (await fetch(seat, { method: 'PUT', body: 'Ann', headers })).ok);
  await page.goto(cluster.admin(1, '/console#keys/seats/flight/12A'));
  await see(page, /leads in term \d+/);
  assert.equal(await page.locator('select option:checked').innerText(), 'seats (consistent)');
  const save = async (text) => {
    await page.getByLabel('New value').fill(text);
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await answer('Save this value');
  };
  await save('Bob');
  await page.locator('.value pre', { hasText: 'Bob' }).waitFor();
  const saved = await fetch(seat);
  assert.deepEqual([await saved.text(), saved.headers.get('X-Riak-Meta-Class')], ['Bob', 'first']);
  await cluster.ctl('put', 'seats/flight/12A', 'Cyd');
  await save('Dan');
  await see(page, 'Nothing was written, because another client has changed the key');
  assert.equal(await (await fetch(seat)).text(), 'Cyd');
  assert.equal(await page.getByLabel('New value').inputValue(), 'Dan');
  await shootLightAndDark(page, 'consistent');
  await page.locator('.group a').click();
  await until('the leader has decided steps', async () => /^[1-9]/.test(await fact(page, 'Steps decided')));
  await shoot(page, 'member-consistent');
});

test('shows the consistent databases of Redis', async () => {
  await cluster.ctl('type', 'create', 'redis-consistent', '--policy', 'consistent');
  await until('the lock is taken', async () => !/^-/m.test(await cluster.redis('SELECT 115', 'SET lock mine')));
  await page.goto(cluster.admin(1, '/console#keys/redis-consistent'));
  await page.getByRole('link', { name: 'Database 115' }).click();
  await page.getByRole('link', { name: 'lock', exact: true }).click();
  await see(page, 'String of 4 B');
  await see(page, /leads in term \d+/);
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
  await see(lost, 'The cluster is healthy');
  await see(proxied, 'The cluster is healthy');
  cluster.kill(3);
  const killed = Date.now();
  await see(page, /^node3 (is not responding|is down)$/, 5000);
  console.log(`seen ${Date.now() - killed} ms after the kill`);
  await see(page, 'node3 is down');
  await lost.getByRole('heading', { name: 'node3 is not responding' }).waitFor();
  await lost.getByRole('link', { name: 'node2' }).first().waitFor(); // Its console.
  await see(proxied, 'a proxy responded with 502 Bad Gateway');
  assert.doesNotMatch(await proxied.locator('.silence').innerText(), /Try another node/);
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
  assert.match(await fact(page, 'Down since'), /\d\d:\d\d:\d\d GMT\S* \(\d+ (s|min)\)/);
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
    await see(tab, 'To access objects, sign in');
    await submit(tab, { User: 'ann', Password: 'wrong' });
    await see(tab, 'The name or the password is wrong.');
    await submit(tab, { Password: 'sesame' });
    await see(tab, 'None.');
    assert.match(tab.url(), /\/console#keys\/default$/);
    await tab.getByRole('button', { name: 'Change the user' }).click();
    await see(tab, 'To access objects, sign in');
    await tab.getByRole('link', { name: 'Overview' }).click();
    await see(tab, 'The only member is serving.');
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

test('axe finds no serious fault, and the page is light', async () => {
  const context = await newContext({ bypassCSP: true });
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
  const views = [
    'overview',
    `member/${nodeID}`,
    'ring',
    'keys/siblings/carts/ann-prefix',
    'usage',
    'jobs',
    'manual/monitoring',
  ];
  for (const colorScheme of ['light', 'dark']) {
    await checked.emulateMedia({ colorScheme });
    for (const view of views) {
      await checked.goto(cluster.admin(1, `/console#${view}`));
      await checked.locator('main h1').first().waitFor();
      await assertAccessible(checked, `${view}, ${colorScheme}`);
    }
    if (colorScheme === 'light') {
      const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
      console.log(`the page and its manual: ${Math.round(bytes / 1024)} KiB before compression`);
      assert(bytes < 250 * 1024);
    }
  }
});
