// Signing in and changing the user, with real nodes that have users.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { binaries, open, see, startBrowser, stopBrowser } from './browser.js';
import { Cluster } from './cluster.js';

const cluster = new Cluster(binaries);
const kPassword = 'sesame';
const kToken = 'right';
const kSecret = 'salary of the director';
const kWrong = 'The name or the password is wrong.';
const ctl = (words, input) => execFileSync(join(binaries, 'dynamoctl'), words, { input, encoding: 'utf8' });
const addressOf = (view, node = 1) => cluster.admin(node, `/console#${view}`);
const signInAddress = (user = '') => addressOf(`sign-in=${btoa(kToken)},${user && btoa(`${user}:${kPassword}`)}`);

/** ann may read every table, and bob only `news`. Node 1 has an admin token, and node 2 has none. */
before(async () => {
  await Promise.all([startBrowser(), cluster.create(1, '--dynamodb-port', '8000')]);
  for (const TableName of ['pay', 'news']) {
    await cluster.dynamodb('CreateTable', {
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    });
    await cluster.dynamodb('PutItem', { TableName, Item: { id: { S: TableName === 'pay' ? kSecret : 'weather' } } });
  }
  const hash = ctl(['hash-password'], `${kPassword}\n`).trim();
  const user = (name, on) =>
    `{name: ${name}, password_hash: "${hash}", grants: [{permissions: [dynamodb.read], on: ${on}}]}`;
  const users = cluster.file('users', `users: [${user('ann', 'any')}, ${user('bob', '{type: tables, bucket: news}')}]`);
  const settings = ['--auth-users-file', users, '--auth-allow-plaintext', 'true', '--dynamodb-port', '8000'];
  await cluster.restart(1, '--admin-token-file', cluster.file('token', kToken), ...settings);
  await cluster.start(2, '--seeds', `${cluster.address(2)}:8099`, ...settings);
});

after(async () => {
  await stopBrowser();
  cluster.stop();
});

/** A tab with the token, and with the login of `user` if given. */
async function openAs(context, user, view) {
  const tab = await open(signInAddress(user));
  context.after(() => tab.context().close());
  await tab.goto(addressOf(view));
  return tab;
}

async function signIn(tab, user, password = kPassword) {
  await tab.getByLabel('User', { exact: true }).fill(user);
  await tab.getByLabel('Password').fill(password);
  await tab.getByRole('button', { name: 'Sign in' }).click();
}

const follow = (tab, name) => tab.getByRole('link', { name, exact: true }).click();

/** Reads an item until the test ends, so that Activity has a hot key. */
function keepHot(context, TableName, id) {
  const headers = {
    'Admin-Authorization': `Bearer ${kToken}`,
    'Client-Authorization': `Basic ${btoa(`ann:${kPassword}`)}`,
    'X-Amz-Target': 'DynamoDB_20120810.GetItem',
  };
  const request = { method: 'POST', headers, body: JSON.stringify({ TableName, Key: { id: { S: id } } }) };
  const load = { runs: true };
  const reads = (async () => {
    while (load.runs) await (await fetch(cluster.admin(1, '/client/dynamodb'), request)).text();
  })();
  context.after(() => {
    load.runs = false;
    return reads;
  });
}

async function assertRefused(tab) {
  await tab.getByRole('alert').filter({ hasText: 'bob' }).waitFor();
  assert(!(await tab.content()).includes(kSecret));
}

test('keeps no item of a user after a change of the user on another tab of the table', async (context) => {
  keepHot(context, 'pay', kSecret);
  const tab = await openAs(context, 'ann', 'tables/pay');
  await see(tab, kSecret);
  await follow(tab, 'Activity');
  await see(tab, 'Hottest keys');
  await tab.getByRole('button', { name: 'Change the user' }).click();
  await signIn(tab, 'bob');
  await see(tab, 'Signed in as bob');
  await follow(tab, 'Items');
  await assertRefused(tab);
});

test('keeps nothing that a user has typed', async (context) => {
  const tab = await openAs(context, 'ann', 'tables/pay');
  await tab.getByLabel('id (partition key').fill('typed by ann');
  await tab.getByRole('button', { name: 'Change the user' }).click();
  await signIn(tab, 'bob');
  await assertRefused(tab);
  assert.equal(await tab.getByLabel('id (partition key').inputValue(), '');
});

test('starts afresh when an address signs another user in', async (context) => {
  const tab = await openAs(context, 'ann', 'tables');
  await tab.getByLabel('Filter').fill('pay');
  await see(tab, 'Tables 1 to 1 of 1');
  await tab.evaluate((address) => (location.href = address), signInAddress('bob'));
  await see(tab, 'Members');
  await follow(tab, 'Tables');
  await see(tab, 'Tables 1 to 2 of 2');
  await follow(tab, 'pay');
  await assertRefused(tab);
});

test('starts afresh when the browser restores a page of an earlier login', async (context) => {
  const tab = await openAs(context, 'ann', 'tables/pay');
  await see(tab, kSecret);
  // The driver switches the back/forward cache off, so the test sends that cache's event.
  await tab.evaluate(() => {
    sessionStorage.clear();
    globalThis.dispatchEvent(new globalThis.PageTransitionEvent('pageshow', { persisted: true }));
  });
  await see(tab, 'Administrators only');
});

test('opens the address of an item after the sign-in, and leaves it at the sign-out', async (context) => {
  const tab = await openAs(context, undefined, 'tables/news/items?key=weather&item=weather');
  await signIn(tab, 'bob');
  await tab.getByRole('dialog').getByText('weather').waitFor();
  await tab.keyboard.press('Escape');
  await tab.getByRole('button', { name: 'Sign out' }).click();
  await see(tab, 'Administrators only');
  assert.doesNotMatch(tab.url(), /weather/);
});

test('shows no item once the node refuses the token', async (context) => {
  const tab = await openAs(context, 'bob', 'tables/news/items?item=weather');
  await tab.getByRole('dialog').waitFor();
  await tab.route('**/members', (route) =>
    route.continue({ headers: { ...route.request().headers(), 'admin-authorization': 'Bearer revoked' } }),
  );
  await see(tab, 'Administrators only');
  await tab.getByRole('dialog').waitFor({ state: 'detached' });
  assert(!(await tab.content()).includes('weather'));
});

test('takes the login of Items for Activity, and calls only a wrong password wrong', async (context) => {
  keepHot(context, 'news', 'weather');
  const tab = await openAs(context, undefined, 'tables/news/activity');
  await signIn(tab, 'bob', 'mistyped');
  await see(tab, kWrong);
  await follow(tab, 'Items');
  await see(tab, 'To access objects');
  await signIn(tab, 'bob');
  await see(tab, 'Items 1 to 1 of 1');
  await follow(tab, 'Activity');
  await tab.locator('[data-key="Hottest keys"]').waitFor();
  assert.equal(await tab.getByText(kWrong).count(), 0);
  await see(tab, 'weather');
});

test('says that a password needs TLS, not that it is wrong', async (context) => {
  keepHot(context, 'news', 'weather');
  const tab = await openAs(context, 'bob', 'overview');
  // A node takes any password from the loopback interface, which is all that the test has.
  await tab.route('**/client/usage*', (route) => route.fulfill({ status: 426, body: 'This request needs TLS.' }));
  await tab.goto(addressOf('tables/news/activity'));
  await see(tab, 'This request needs TLS.');
  assert.equal(await tab.getByText(kWrong).count(), 0);
});

test('tells a restricted user that a node without a token needs all grants', async (context) => {
  const tab = await open(addressOf('usage', 2));
  context.after(() => tab.context().close());
  await signIn(tab, 'bob');
  await see(tab, 'This user lacks a grant, or the name or the password is wrong.');
});
