// The console in headless Chromium, with simulated clusters: large ones, and states that real nodes are hard to keep in.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  kPhone,
  kWide,
  open,
  see,
  shoot,
  shootLightAndDark,
  startBrowser,
  startServer,
  stopBrowser,
} from './browser.js';
import { until } from './cluster.js';
import { simulatedCluster } from './simulated.js';

before(startBrowser);
after(stopBrowser);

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
  await says('node2 and node3 are not responding');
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

const day = (number) => Date.UTC(2027, 0, number, 12);

/** A simulated cluster with tables, whose /backup-log is `log`. */
function clusterWithLog(more) {
  const answers = simulatedCluster(4, 64);
  const topology = answers['/topology']();
  answers['/topology'] = () => ({ ...topology, types: [{ name: 'tables', policy: 'consistent', nVal: 3 }] });
  const log = { url: 's3://backups/shop', days: 35, window: [], current: false, lagMs: 12_000, error: '', ...more };
  answers['/backup-log'] = () => log;
  return { answers, log };
}

test('shows the window of the log of tables, with its holes', async () => {
  const { answers, log } = clusterWithLog();
  const tab = await open(await startServer(answers));
  const says = (text) => tab.locator('[data-key=log]', { hasText: text }).waitFor();
  const kinds = () => tab.locator('[data-key=log] td:first-child').allInnerTexts();
  await says('no base yet');

  log.window = [1, 3].map((first) => ({ earliestMs: day(first), latestMs: day(first + 1) }));
  await says('the next base');
  assert.deepEqual(await kinds(), ['Restorable', 'Hole', 'Restorable', 'Hole']);
  Object.assign(log, { current: true, lagMs: 7000 });
  await says('Keeps 35 days in s3://backups/shop · lag 7 s');
  assert.deepEqual(await kinds(), ['Restorable', 'Hole', 'Restorable']);
  await shoot(tab, 'log-of-tables');
  await tab.context().close();
});

test('gives the times of the log with their zone, and links to the restore of a table', async () => {
  const { answers } = clusterWithLog({ window: [{ earliestMs: day(1), latestMs: day(2) }], current: true });
  const tab = await open(await startServer(answers), { timezoneId: 'Asia/Kolkata', locale: 'en-US' });
  assert.equal(await tab.locator('[data-key=log] td').last().innerText(), 'Jan 2, 2027, 17:30:00 GMT+5:30');
  await tab.getByRole('link', { name: 'How to restore' }).click();
  const heading = tab.getByRole('heading', { name: 'Restore a table to a time' });
  await until('the section is at the top', async () => Math.abs((await heading.boundingBox()).y) < 100);
  await tab.context().close();
});

test('calls the times of a failing log restorable only if its destination has them', async () => {
  const window = [{ earliestMs: day(1), latestMs: day(2) }];
  const { answers } = clusterWithLog({ window, current: true, error: 'the round has failed' });
  const url = await startServer(answers);
  for (const [listing, kind, text] of [
    [() => new Promise(() => {}), 'Unconfirmed', 'The log fails: the round has failed'],
    [() => ({ log: window, logError: '' }), 'Restorable', 'The log fails: the round has failed'],
    [() => ({ log: [], logError: '' }), 'Not restorable', 'No table can be restored: the destination has no log'],
    [() => ({ log: [], logError: 'access denied' }), 'Not restorable', 'No table can be restored: access denied'],
    [undefined, 'Not restorable', 'No table can be restored: not simulated'],
  ]) {
    answers['/backups'] = listing;
    const tab = await open(url);
    await tab.getByRole('cell', { name: kind, exact: true }).waitFor();
    await see(tab, text);
    await tab.context().close();
  }
  const tab = await open(`${url}#jobs`);
  await tab.route('**/backups?*', (route) => route.abort());
  await tab.getByRole('link', { name: 'Overview' }).click();
  await see(tab, 'The destination could not be checked');
  await tab.context().close();
});

test('lists the jobs of all members newest first, with their times and tables', async () => {
  const answers = simulatedCluster(4, 64);
  const all = answers['/nodes/*/operations']();
  const job = (id, type, number, more) => {
    const times = { beganMs: day(number), endedMs: day(number) + 90_000 };
    return { id, type, state: 'done', objects: 7, bytes: 900, gaps: [], url: 's3://backups/shop', ...times, ...more };
  };
  const table = { bucketType: 'tables', bucket: 'orders', as: 'orders-before' };
  all.members[0].answer.operations = [job('a', 'backup', 1), job('b', 'restore', 4, table), job('c', 'backup', 2)];
  all.members[2].answer.operations = [job('d', 'restore', 3, { bucketType: 'lww', bucket: 'k%C3%B6rbe' })];
  all.members[3].answer.operations = [job('timeless', 'backup', 0, { beganMs: undefined, endedMs: undefined })];
  answers['/nodes/*/operations'] = () => all;
  const tab = await open(`${await startServer(answers)}#jobs`, { timezoneId: 'Europe/Berlin', locale: 'en-US' });
  await see(tab, 'Ended');
  const order = await tab.locator('.jobs li').evaluateAll((rows) => rows.map((row) => row.dataset.key));
  assert.deepEqual(order, ['node1/b', 'node3/d', 'node1/c', 'node1/a', 'node4/timeless']);
  await see(tab, 'Restore of the table orders as orders-before');
  await see(tab, 'Restore of lww/körbe');
  await see(tab, 'began Jan 4, 2027, 13:00:00 GMT+1 · took 90 s');
  assert.doesNotMatch(await tab.locator('.jobs li').last().innerText(), /began|took/);
  await shoot(tab, 'jobs');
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
  assert.equal(await tab.getByText('No jobs are running.').count(), 0);
  const job = (id) => tab.locator(`[data-key="node1/${id}"]`);
  assert.match(await job('empty').innerText(), /done, but found no objects to restore/);
  assert.equal(await job('empty').getByRole('img', { name: 'warning' }).count(), 1);
  assert.match(await job('needless').innerText(), /done\s+0 objects, 0 B · 12 already existed/);

  delete answers['/nodes/*/operations'];
  await see(tab, 'The jobs cannot be read');
  answers['/nodes/*/operations'] = () => ({ members: all.members.slice(0, 1) });
  await see(tab, 'No jobs are running.');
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
  await see(tab, 'The job has already ended');
  state = 'running';
  await ask(tab.locator('[data-key="node1/night"]'));
  await confirmAndSend();

  await tab.goto(`${url}#ring`);
  await ask(tab.locator('.change'));
  topology.changeID = 'another';
  await confirm();
  await see(tab, 'The change has already ended');
  await tab.reload();
  await ask(tab.locator('.change'));
  await confirmAndSend();
  assert.deepEqual(sent, [
    { type: 'cancel-backup', operationID: 'night' },
    { type: 'cancel', epoch: 12 },
  ]);
  await tab.context().close();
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

test('calls no cluster healthy whose members start, or that has findings or cannot tell them', async () => {
  const finding = {
    level: 'warning',
    text: '<b>requests</b> were refused',
    remedy: 'Add nodes.',
    page: 'docs/usage.md',
  };
  for (const [change, more, text] of [
    [(figures, i) => i < 2 && (figures.state = 'starting'), {}, 'node1 and node2 are not accepting writes'],
    [(figures) => (figures.state = 'starting'), {}, 'No member is serving yet'],
    [() => {}, { '/findings': () => ({ findings: [finding] }) }, finding.text],
    [() => {}, { '/findings': undefined }, 'The cluster is being checked'],
  ]) {
    const tab = await openWithFigures(change, more);
    await see(tab, text);
    assert.equal(await tab.getByText('The cluster is healthy').count(), 0);
    await tab.context().close();
  }
});

test('shows since when a member is down at the time of the others', async () => {
  const { members } = idleCluster();
  const byFastClock = (secondsAgo) => Math.floor(Date.now() / 1000) + 7200 - secondsAgo;
  const tab = await openWithFigures(
    (figures, i) => i === 0 && (figures.atMs = figures.atMs.map((ms) => ms + 7_200_000)),
  );
  const body =
    `process_start_time_seconds ${byFastClock(3000)}\n` +
    `dynamo_membership_last_down_timestamp_seconds{member="${members[1].id}"} ${byFastClock(630)}\n`;
  await tab.route('**/nodes/*/metrics', (route) => route.fulfill({ body }));
  let answers = null;
  await tab.route('**/members', async (route) => {
    const json = await (await route.fetch()).json();
    json.members[1].liveness = 'dead';
    if (answers) json.nodeID = answers;
    await route.fulfill({ json });
  });
  await tab.goto(`${tab.url()}#member/${members[1].id}`);
  await tab.locator('dt:text-is("Down since") + dd', { hasText: /\(1[01] min\)/ }).waitFor();
  // Behind a proxy another node answers, and its metrics have not been read yet.
  await tab.route('**/nodes/*/metrics', () => {});
  answers = members[2].id;
  await tab.getByText(`as seen by ${members[2].name}`).waitFor();
  assert.equal(await tab.locator('dt:text-is("Down since")').count(), 1);

  await tab.context().close();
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
  await tab.locator('.attention', { hasText: 'node5 is down' }).waitFor();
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
      ['ring', 'node100 is joining'],
      ['jobs', 'node100 is joining'],
    ]) {
      await large.goto(`${url}#${view}`);
      await see(large, text);
      await shoot(large, `large-${view.split('/')[0]}-${colorScheme}`);
      const beyond = await large.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      assert(beyond <= 0, `${view} is ${beyond} pixels too wide for ${viewport.width}`);
    }
    await large.goto(`${url}#ring`);
    await see(large, 'node100 is joining');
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
