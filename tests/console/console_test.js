// The console in headless Chromium: with a real cluster, and with a simulated one of 100 members.
//
// Arguments: the directory of dynamo-node and dynamoctl, one for screenshots, and the one with node_modules.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster, until } from './cluster.js';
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

// Chromium is a program of the system, and needs no service of its maker.
const kFlags = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

function programCalled(name) {
  const found = process.env.PATH.split(':')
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
const see = (from, text, timeout = 10_000) => from.getByText(text).first().waitFor({ timeout });

async function write(number, key, value, context) {
  const headers = { 'Content-Type': 'text/plain', ...(context && { 'X-Riak-Vclock': context }) };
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
  await cluster.ctl('type', 'create', 'counters', '--datatype', 'counter');
  await cluster.ctl('type', 'create', 'sets', '--datatype', 'set');
  const visits = cluster.store(1, '/types/counters/buckets/pages/datatypes/home?w=3');
  await until('all nodes know the types', async () => (await fetch(visits, { method: 'POST', body: '5' })).ok);
  page = await open(cluster.admin(1, '/console'));
});

after(async () => {
  await browser?.close();
  cluster.stop();
  for (const server of servers) server.close();
});

test('shows at a look that the cluster is well', async () => {
  await see(page, 'The cluster is well');
  for (const name of ['node1', 'node2', 'node3']) await page.getByRole('button', { name, exact: true }).waitFor();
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

test('shows names and values as text', async () => {
  await write(1, kStrange, `<img src=x onerror="alert(2)">`);
  await write(1, '\u202ekey.exe', 'b');
  await write(1, 'n\u00fcr {text}', 'c');
  await page.goto(cluster.admin(1, '/console#keys/siblings/carts'));
  await page.getByRole('link', { name: kStrange }).click();
  await see(page, '<img src=x onerror="alert(2)">');
  await see(page, '\\u202ekey.exe');
  assert.equal(await page.locator('main img, main script').count(), 0);
});

test('prints names of any bytes so that one sees what they are', async () => {
  const names = ['a%5Cb%0A', '%FF%00x', 'n%C3%BCr', '%E2%80%AEfdp.exe', '%F0%9F%90%98'];
  const printed = await page.evaluate(async (encoded) => {
    const { visible } = await import('/console/text.js');
    return encoded.map(visible);
  }, names);
  assert.deepEqual(printed, ['a\\\\b\\n', '\\xff\\x00x', 'n\u00fcr', '\\u202efdp.exe', '\u{1f418}']);
});

test('resolves siblings with the context of the read', async () => {
  await write(1, 'ann', 'milk');
  const context = (await fetch(cluster.store(1, `${bucket}ann`))).headers.get('X-Riak-Vclock');
  await write(2, 'ann', 'milk, bread', context);
  await write(3, 'ann', 'milk, eggs', context);
  await page.goto(cluster.admin(1, '/console#keys/siblings/carts/ann'));
  await see(page, '2 values, written concurrently');
  await see(page, 'Partition');
  await shoot(page, 'siblings');
  const value = page.locator('article', { hasText: 'milk, eggs' });
  await value.getByRole('button', { name: 'Keep this value' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Keep this value' }).click();
  await page.getByRole('heading', { name: 'Value', exact: true }).waitFor();
  const read = await fetch(cluster.store(2, `${bucket}ann`));
  assert.deepEqual([read.status, await read.text()], [200, 'milk, eggs']);
});

test('shows counters and sets as what they are', async () => {
  await cluster.ctl('set', 'add', 'carts/bob', 'milk', 'eggs');
  await page.goto(cluster.admin(1, '/console#keys/counters/pages/home'));
  await page.locator('.counter', { hasText: '5' }).waitFor();
  await page.goto(cluster.admin(1, '/console#keys/sets/carts/bob'));
  await see(page, 'Set of 2 elements');
});

test('shows keys of Redis by their names, with kind, fields and time to live', async () => {
  await cluster.ctl('type', 'create', 'redis', '--policy', 'siblings');
  await until('all nodes know the type', () => cluster.ctl('put', 'redis/%30/plain', 'ordinary', '--w', '3'));
  const commands = [
    'SET greeting hello',
    'HSET user:ann city Oslo age 41',
    'EXPIRE user:ann 3000',
    'SADD user:all ann',
  ];
  assert.doesNotMatch(await cluster.redis(...commands), /^-/m);
  const keys = () => page.locator('.names[data-key=Keys] a').allInnerTexts();
  await page.goto(cluster.admin(1, '/console#keys/redis'));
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
  await page.locator('.way li', { hasText: '1 value' }).first().waitFor();
});

test('offers every page of the manual', async () => {
  const offered = await page.evaluate(async () => Object.keys((await import('/console/manual.js')).kPages));
  const files = readdirSync(new URL('../../docs', import.meta.url)).filter((name) => name.endsWith('.md'));
  assert.deepEqual(offered.map((name) => `${name}.md`).sort(), files.sort());
});

test('plans a join, and shows partitions that move', async () => {
  await Promise.all(Array.from({ length: 100 }, (_, i) => write((i % 3) + 1, `large${i}`, 'x'.repeat(8000))));
  await cluster.start(4, ...kSlowly);
  await page.goto(cluster.admin(1, '/console#ring'));
  await page.getByRole('group', { name: 'Join' }).getByLabel('node4').check();
  await see(page, 'Nothing has changed yet');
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
  await see(lost, 'The cluster is well');
  cluster.kill(3);
  const killed = Date.now();
  await see(page, /^node3 (does not answer|is down)$/, 5000);
  console.log(`seen ${Date.now() - killed} ms after the kill`);
  await see(page, 'node3 is down');
  await lost.getByRole('heading', { name: 'node3 does not answer' }).waitFor();
  await lost.getByRole('link', { name: 'node2' }).first().waitFor(); // Its console.
  await see(page, 'names it,'); // The remedy of the manual.
  await shoot(page, 'down');
});

test('shows nothing without rights, and keeps credentials out of the address', async () => {
  const ctl = (words, input) => execFileSync(join(binaries, 'dynamoctl'), words, { input, encoding: 'utf8' });
  const token = cluster.file('token', 'right');
  const hash = ctl(['hash-password'], 'sesame\n').trim();
  const grants = '[{permissions: [riak_kv.list_buckets], on: any}]';
  const users = cluster.file('users', `users: [{name: ann, password_hash: "${hash}", grants: ${grants}}]`);
  const settings = ['--admin-token-file', token, '--auth-users-file', users, '--auth-allow-plaintext', 'true'];
  await cluster.start(5, '--seeds', `${cluster.address(5)}:8099`, ...settings);

  const locked = await open(cluster.admin(5, '/console#ring'));
  await see(locked, 'Administrators only');
  for (const [given, then] of [
    ['wrong', 'Administrators only'],
    ['right', 'No cluster yet'],
  ]) {
    await locked.getByLabel('Token').fill(given);
    const answered = locked.waitForResponse((response) => response.url().endsWith('/members'));
    await locked.getByRole('button').click();
    await answered;
    await see(locked, then);
  }

  const [admin, peer] = [`${cluster.address(5)}:8091`, `${cluster.address(5)}:8099`];
  ctl(['--admin', admin, '--admin-token-file', token, 'cluster', 'create', '--members', peer]);
  await locked.goto(cluster.admin(5, '/console#keys/default'));
  await see(locked, 'Objects need a user');
  await locked.getByLabel('User').fill('ann');
  await locked.getByLabel('Password').fill('sesame');
  await locked.getByRole('button', { name: 'Sign in' }).click();
  await see(locked, 'None.');
  assert.equal(locked.url(), cluster.admin(5, '/console#keys/default'));
});

test('other sites change nothing', async () => {
  const other = await open(`${await startServer({})}/icon.svg`);
  const target = cluster.admin(1, '/operations/foreign');
  const outcome = await other.evaluate(async (url) => {
    const body = JSON.stringify({ type: 'repair' });
    const attempts = [
      { method: 'PUT', body },
      { method: 'POST', body, mode: 'no-cors' },
      { method: 'PUT', body, mode: 'no-cors' },
    ];
    return Promise.all(
      attempts.map((options) =>
        fetch(url, options).then(
          (response) => response.type,
          () => 'refused',
        ),
      ),
    );
  }, target);
  assert.deepEqual(outcome, ['refused', 'opaque', 'refused']); // An opaque answer may be an error, as the next line shows.
  assert.equal((await fetch(target)).status, 404);
});

test('100 members and 4,096 partitions stay readable and quick, also on a phone and in the dark', async () => {
  const url = await startServer(simulatedCluster());
  for (const [colorScheme, viewport] of [
    ['light', kWide],
    ['dark', kPhone],
  ]) {
    const large = await open(url, { colorScheme, viewport });
    for (const [view, text] of [
      ['overview', 'node42 is down'],
      ['ring', 'node100 joins'],
      ['jobs', 'node100 joins'],
    ]) {
      await large.goto(`${url}#${view}`);
      await see(large, text);
      await shoot(large, `large-${view}-${colorScheme}`);
      const beyond = await large.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert(beyond <= 0, `${view} is ${beyond} pixels too wide for ${viewport.width}`);
    }
    await large.goto(`${url}#ring`);
    await see(large, 'node100 joins');
    const lane = await large.locator('.lane').first().boundingBox();
    const times = await large.evaluate(async ({ x, y, width }) => {
      const drawn = [];
      for (let i = 0; i < 20; ++i) {
        const began = performance.now();
        document
          .elementFromPoint(x + 5, y + 5)
          .dispatchEvent(new PointerEvent('pointermove', { bubbles: true, clientX: x + (width * i) / 20 }));
        await new Promise((resolve) => {
          requestAnimationFrame(() => setTimeout(resolve));
        });
        drawn.push(performance.now() - began);
      }
      return drawn.sort((a, b) => a - b);
    }, lane);
    console.log(`${colorScheme}: half of the frames took ${Math.round(times[10])} ms`);
    assert(times[10] < 100, `a frame takes ${times[10]} ms`);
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
  const views = ['overview', 'ring', 'keys/siblings/carts/ann', 'jobs', 'manual/monitoring'];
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
