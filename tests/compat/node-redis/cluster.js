// The cluster client of ioredis: cluster.js HOST PORT PREFIX. It runs the steps of ../redis_cluster.py.
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import Redis from 'ioredis';

const [host, port, prefix] = process.argv.slice(2);
const client = new Redis.Cluster([{ host, port: Number(port) }], { slotsRefreshTimeout: 10000 });
const keys = Array.from({ length: 50 }, (_, number) => `${prefix}-${number}`);

const steps = {
  async write(value) {
    for (const key of keys) {
      await client.multi().set(key, value).expire(key, 3600).exec();
      assert.equal(await client.eval("return redis.call('GET', KEYS[1])", 1, key), value);
    }
    for (const found of await Promise.all(keys.map((key) => client.get(key)))) assert.equal(found, value);
  },
  async everywhere() {
    const found = await Promise.all(client.nodes('master').map((node) => node.keys(`${prefix}-*`)));
    assert.deepEqual(new Set(found.flat()), new Set(keys));
  },
  refresh: () => promisify(client.refreshSlotsCache).call(client),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [step, argument] = line.split(' ');
  try {
    await steps[step](argument);
    console.log('ok');
  } catch (error) {
    console.log(`${error instanceof assert.AssertionError ? 'WRONG' : 'FAIL'} ${String(error).replace(/\n/g, ' ')}`);
  }
}
client.disconnect();
