// Real nodes on the loopback interface.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

const kStartMs = 30_000;

/** Repeats `attempt` until it returns something true, and returns that. An error counts as false. */
export async function until(what, attempt, limitMs = kStartMs) {
  const end = Date.now() + limitMs;
  for (let last = 'false'; ;) {
    try {
      const result = await attempt();
      if (result) return result;
    } catch (error) {
      last = error.message;
    }
    if (Date.now() > end) throw new Error(`${what}: not within ${limitMs} ms; last: ${last}`);
    await pause(20);
  }
}

export class Cluster {
  #binaries;
  #directory = mkdtempSync(join(tmpdir(), 'dynamo-console-'));
  #processes = new Map();
  inPods = new Set(); // The nodes that are started with the environment of a pod.

  constructor(binaries) {
    this.#binaries = binaries;
  }

  address = (number) => `127.0.13.${number}`;
  admin = (number, path = '') => `http://${this.address(number)}:8091${path}`;
  store = (number, path) => `http://${this.address(number)}:8098${path}`;
  path = (name) => join(this.#directory, name);
  pid = (number) => this.#processes.get(number).pid;

  /** Starts a node, which answers on its admin port when this resolves. */
  async start(number, ...settings) {
    const node = spawn(
      join(this.#binaries, 'dynamo-node'),
      [
        '--data-dir',
        join(this.#directory, String(number)),
        '--name',
        `node${number}`,
        '--zone',
        `zone${number}`,
        '--listen-address',
        this.address(number),
        '--shards',
        '1',
        ...(settings.includes('--seeds') ? [] : ['--seeds', `${this.address(1)}:8099`]),
        ...settings,
      ],
      {
        stdio: ['ignore', 'pipe', 'pipe'],
        env: { ...process.env, KUBERNETES_SERVICE_HOST: this.inPods.has(number) ? '127.0.0.1' : undefined },
      },
    );
    const log = createWriteStream(join(this.#directory, `log${number}`));
    node.stdout.pipe(log);
    node.stderr.pipe(log);
    this.#processes.set(number, node);
    await until(`node${number} answers`, async () => {
      if (node.exitCode !== null) throw new Error(`it exited with ${node.exitCode}; see ${this.#directory}`);
      return (await fetch(this.admin(number, '/healthz'))).ok;
    });
  }

  /** Starts a member again with other settings. It is ready when this resolves. */
  async restart(number, ...settings) {
    const node = this.#processes.get(number);
    node.kill();
    await once(node, 'exit');
    await this.start(number, ...settings);
    await until(`node${number} is ready`, async () => (await fetch(this.admin(number, '/readyz'))).ok);
  }

  /** Writes a file for a setting, and returns its path. */
  file(name, text) {
    const path = this.path(name);
    writeFileSync(path, text);
    return path;
  }

  kill(number) {
    this.#processes.get(number)?.kill('SIGKILL');
    this.#processes.delete(number);
  }

  async ctl(...words) {
    const { stdout } = await promisify(execFile)(join(this.#binaries, 'dynamoctl'), [
      '--admin',
      `${this.address(1)}:8091`,
      '--http',
      `${this.address(1)}:8098`,
      ...words,
    ]);
    return stdout;
  }

  /** Calls an operation at the DynamoDB port of node 1. */
  async dynamodb(operation, request) {
    const response = await fetch(`http://${this.address(1)}:8000/`, {
      method: 'POST',
      headers: { 'X-Amz-Target': `DynamoDB_20120810.${operation}` },
      body: JSON.stringify(request),
    });
    const answer = await response.text();
    if (!response.ok) throw new Error(answer);
  }

  /** Sends inline commands to the Redis port of node 1, and returns the replies as they came. */
  async redis(...commands) {
    const socket = connect(6379, this.address(1));
    socket.write([...commands, 'QUIT', ''].join('\r\n'));
    return (await socket.setEncoding('utf8').toArray()).join('');
  }

  /** Makes a cluster of the nodes 1 to `count`. */
  async create(count, ...settings) {
    const numbers = Array.from({ length: count }, (_, i) => i + 1);
    await Promise.all(numbers.map((number) => this.start(number, ...settings)));
    const members = numbers.map((number) => `${this.address(number)}:8099`).join(',');
    await until('the cluster exists', () => this.ctl('cluster', 'create', '--members', members, '--partitions', '64'));
    for (const number of numbers)
      await until(`node${number} is ready`, async () => (await fetch(this.admin(number, '/readyz'))).ok);
  }

  stop() {
    for (const number of [...this.#processes.keys()]) this.kill(number);
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
