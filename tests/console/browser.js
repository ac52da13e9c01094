// Headless Chromium for the console's tests.
//
// Their arguments: the directory of dynamo-node and dynamoctl, one for screenshots, and the one with node_modules.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { kProxyAddress } from './nginx.js';
import { serve } from './simulated.js';

export const [binaries, shots, modules] = process.argv.slice(2);
const require = createRequire(`${modules}/`);
export const kWide = { width: 1360, height: 860 };
export const kPhone = { width: 390, height: 844 };
let browser;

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

export function programCalled(name) {
  const found = [...process.env.PATH.split(':'), '/usr/sbin']
    .map((directory) => join(directory, name))
    .find((path) => existsSync(path));
  assert(found, `${name} is not on PATH`);
  return found;
}

export const newContext = (options) => browser.newContext({ viewport: kWide, ...options });

/** A new page, whose errors fail the test. */
export async function open(url, options = {}) {
  const context = await newContext(options);
  const opened = await context.newPage();
  opened.on('pageerror', (error) => assert.fail(`the page failed: ${error.stack}`));
  opened.on('dialog', (dialog) => assert.fail(`a script ran: ${dialog.message()}`));
  await opened.goto(url);
  return opened;
}

export const shoot = (from, name) => from.screenshot({ path: join(shots, `${name}.png`) });
export const see = (from, text, timeout = 30_000) => from.getByText(text).first().waitFor({ timeout });

export async function shootLightAndDark(from, name) {
  for (const colorScheme of ['dark', 'light']) {
    await from.emulateMedia({ colorScheme });
    await shoot(from, `${name}-${colorScheme}`);
  }
}

/** The page's context must bypass its content security policy. */
export async function assertAccessible(page, what) {
  await page.evaluate(readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8'));
  const { violations } = await page.evaluate(() => globalThis.axe.run());
  const serious = violations.filter(({ impact }) => ['serious', 'critical'].includes(impact));
  assert.deepEqual(
    serious.map(({ id, nodes }) => [what, id, nodes[0].html, nodes[0].failureSummary]),
    [],
  );
}

export async function startBrowser() {
  mkdirSync(shots, { recursive: true });
  browser = await require('playwright-core').chromium.launch({
    executablePath: programCalled('chromium'),
    args: kFlags,
    chromiumSandbox: process.getuid() !== 0,
  });
}

const servers = [];
/** Serves the console with the answers of simulatedCluster until the browser stops. Returns its URL. */
export async function startServer(answers) {
  const server = serve(answers).listen(0, '127.0.0.1');
  servers.push(server);
  await new Promise((resolve) => server.once('listening', resolve));
  return `http://127.0.0.1:${server.address().port}/console`;
}

export async function stopBrowser() {
  await browser?.close();
  for (const server of servers) server.close();
}
