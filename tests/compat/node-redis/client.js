// Frameworks over npm's redis and ioredis: client.js redis|ioredis|connect-redis|keyv|rate-limiter-flexible HOST PORT PREFIX
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { run } from './steps.cjs';

const [library, host, port, prefix] = process.argv.slice(2);
const url = `redis://${host}:${port}`;

function equal(found, wanted) {
  const [a, b] = [JSON.stringify(found), JSON.stringify(wanted)];
  if (a !== b) throw new Error(`${a} instead of ${b}`);
}

async function nodeRedis() {
  const client = await (await import('redis')).createClient({ url }).connect();
  return {
    async value() {
      await client.set(`${prefix}-a`, 'hello');
      equal(await client.mGet([`${prefix}-a`, `${prefix}-missing`]), ['hello', null]);
      equal(await client.del(`${prefix}-a`), 1);
    },
    async expiry() {
      await client.set(`${prefix}-a`, 'soon gone', { expiration: { type: 'PX', value: 200 } });
      await sleep(300);
      equal(await client.get(`${prefix}-a`), null);
    },
    async count() {
      equal(await client.incrBy(`${prefix}-n`, 5), 5);
    },
    async multi() {
      equal(await client.multi().incr(`${prefix}-m`).expire(`${prefix}-m`, 60).exec(), [1, 1]);
    },
    async keys() {
      await client.mSet([[`${prefix}-key-1`, 'x'], [`${prefix}-key-2`, 'y']]);
      const pages = await Array.fromAsync(client.scanIterator({ MATCH: `${prefix}-key-*` }));
      equal(pages.flat().sort(), [`${prefix}-key-1`, `${prefix}-key-2`]);
    },
    async hash() {
      await client.hSet(`${prefix}-h`, { name: 'ann', visits: 1 });
      equal(await client.hIncrBy(`${prefix}-h`, 'visits', 2), 3);
      equal(await client.hGetAll(`${prefix}-h`), { name: 'ann', visits: '3' });
      await client.sAdd(`${prefix}-s`, ['a', 'b']);
      equal((await client.sMembers(`${prefix}-s`)).sort(), ['a', 'b']);
    },
  };
}

async function rateLimiter() {
  const { RateLimiterRedis } = await import('rate-limiter-flexible');
  const storeClient = new (await import('ioredis')).default({ host, port: Number(port) });
  const limiter = new RateLimiterRedis({ storeClient, points: 2, duration: 60, keyPrefix: prefix });
  return {
    async script() {
      equal((await limiter.consume('user')).remainingPoints, 1);
      await limiter.consume('user');
      const refused = await limiter.consume('user').then(() => false, (reply) => reply.msBeforeNext > 0);
      equal(refused, true);
    },
  };
}

async function ioredis() {
  const client = new (await import('ioredis')).default({ host, port: Number(port) });
  return {
    async value() {
      await client.set(`${prefix}-a`, 'hello', 'EX', 5);
      equal(await client.get(`${prefix}-a`), 'hello');
    },
    async count() {
      equal(await client.pipeline().incr(`${prefix}-n`).incr(`${prefix}-n`).exec(), [[null, 1], [null, 2]]);
    },
    async multi() {
      equal(await client.multi().incr(`${prefix}-m`).get(`${prefix}-m`).exec(), [[null, 1], [null, '1']]);
    },
  };
}

async function sessions() {
  const { RedisStore } = await import('connect-redis');
  const client = await (await import('redis')).createClient({ url }).connect();
  const store = new RedisStore({ client, prefix: `${prefix}-session:` });
  const call = (method, ...rest) => promisify(store[method]).call(store, ...rest);
  const session = { cookie: { originalMaxAge: 5000 }, user: 1 };
  return {
    async value() {
      await call('set', 'id', session);
      equal((await call('get', 'id')).user, 1);
    },
    async expiry() {
      await call('touch', 'id', { cookie: { originalMaxAge: 300 }, user: 1 });
    },
    async keys() {
      await call('set', 'other', session);
      equal((await call('ids')).includes('other'), true);
      await call('clear');
      equal(await call('length'), 0);
    },
  };
}

async function keyv() {
  const KeyvRedis = (await import('@keyv/redis')).default;
  const cache = new (await import('keyv')).default(new KeyvRedis(url, { namespace: prefix }), { namespace: prefix });
  return {
    async value() {
      await cache.set('a', { x: 1 }, 5000);
      equal(await cache.get(['a', 'b']), [{ x: 1 }, undefined]);
      equal(await cache.delete('a'), true);
    },
    async expiry() {
      await cache.set('a', 1, 200);
      await sleep(300);
      equal(await cache.has('a'), false);
    },
    async keys() {
      await cache.set('a', 1);
      await cache.clear();
      equal(await cache.has('a'), false);
    },
  };
}

const steps = await {
  redis: nodeRedis, ioredis, 'connect-redis': sessions, keyv, 'rate-limiter-flexible': rateLimiter,
}[library]();
await run(Object.entries(steps));
