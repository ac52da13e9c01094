// Serves the console from the checkout, and answers as a node does: for a simulated cluster, or by asking a real node. Any
// change of a file is seen at once.
//
//   node tests/console/simulated.js [PORT]               100 members, 4,096 partitions
//   node tests/console/simulated.js PORT HOST:PORT       the cluster of that admin port
import { readFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { fileURLToPath } from 'node:url';

const kRoot = new URL('../../', import.meta.url);
const kTypes = { html: 'text/html', css: 'text/css', js: 'text/javascript', svg: 'image/svg+xml', md: 'text/plain' };
const kIntervalMs = 10_000;
const kIntervals = 360;

const idOf = (i) => (0xabc000 + i).toString(16).padStart(16, '0');

/** The same numbers in each run. */
function numbers(seed) {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1103515245) + 12345) >>> 0;
    return (state >>> 8) / 2 ** 24;
  };
}

/** The resources of the admin API for `count` members in five zones, the last of which joins, and one is down. */
export function simulatedCluster(count = 100, partitions = 4096) {
  const random = numbers(7);
  const down = 41 % count;
  const members = Array.from({ length: count }, (_, i) => ({
    id: idOf(i),
    name: `node${i + 1}`,
    zone: `zone${(i % 5) + 1}`,
    capacity: 1,
    state: i === count - 1 ? 'joining' : 'normal',
    liveness: i === down ? 'dead' : 'alive',
    tokens: 0,
    peerAddress: `10.0.${i >> 8}.${i & 255}:8099`,
    httpAddress: '',
    pbAddress: '',
    adminAddress: `10.0.${i >> 8}.${i & 255}:8091`,
    version: '0.1.0',
    incarnation: 1,
  }));
  const owners = Array.from({ length: partitions }, (_, i) => idOf(i % (count - 1)));
  const pendingOwners = owners.map((owner) => (random() < 0.6 / count ? idOf(count - 1) : owner));
  for (const owner of owners) members[parseInt(owner, 16) - 0xabc000].tokens += 1;
  const moving = owners.flatMap((owner, i) => (owner === pendingOwners[i] ? [] : [i]));
  const movedPartitions = moving.slice(0, moving.length / 3);
  const types = ['default', 'siblings', 'sets'].map((name) => ({
    name,
    policy: 'siblings',
    durability: 'sync',
    nVal: 3,
    nNext: 0,
  }));

  function figures(i, since) {
    const end = Math.floor(Date.now() / kIntervalMs) * kIntervalMs;
    const at = Array.from({ length: kIntervals }, (_, k) => end - (kIntervals - 1 - k) * kIntervalMs).filter(
      (ms) => ms > since,
    );
    const wave = (ms, size) => {
      const noise = numbers(ms / kIntervalMs + i * 977)();
      return Math.round(size * (1 + 0.3 * Math.sin(ms / 600_000 + i / 9) + 0.1 * noise));
    };
    const operation = (name, requests, us) => ({
      name,
      requests: at.map((ms) => wave(ms, requests)),
      failed: at.map(() => 0),
      medianUs: at.map((ms) => wave(ms, us / 5)),
      percentile99Us: at.map((ms) => wave(ms, us)),
    });
    return {
      nodeID: idOf(i),
      state: 'normal',
      kubernetes: true,
      namespace: 'shop',
      cores: 8,
      memoryBytes: 3e9,
      intervalMs: kIntervalMs,
      atMs: at,
      disk: {
        capacityBytes: 1e12,
        freeBytes: i === 7 ? 6e10 : 1e12 * (0.35 + 0.3 * Math.abs(Math.sin(i))),
        reserveBytes: 1e10,
        dataBytes: 4e11,
        readOnly: false,
      },
      hints: { total: 3, owners: [{ nodeID: idOf(down), hints: 3 + (i % 7), bytes: 900 }] },
      processorMs: at.map((ms) => wave(ms, 24_000)),
      hintsStored: at.map(() => 3),
      operations: [operation('get', 21_000, 3800), operation('put', 9000, 9100), operation('delete', 300, 8800)],
    };
  }
  const all = (answer) => ({
    members: members.map(({ id, name }, i) =>
      i === down
        ? { nodeID: id, name, error: 'no connection', code: 'unavailable' }
        : { nodeID: id, name, status: 200, answer: answer(i) },
    ),
  });

  return {
    '/members': () => ({ nodeID: idOf(0), members }),
    '/topology': () => ({
      clusterID: 'c0ffee00'.repeat(4),
      generation: 1,
      epoch: 12,
      partitions,
      hash: '',
      voters: [],
      members,
      owners,
      pendingOwners,
      movedPartitions,
      types,
      change: "the change 'join' of epoch 12",
      changeID: 'join',
      moved: movedPartitions.length,
      toMove: moving.length,
      losses: [],
    }),
    '/operations/join': () => ({
      id: 'join',
      type: 'join',
      state: 'running',
      message: '',
      moved: movedPartitions.length,
      toMove: moving.length,
      waits: [],
      bytesDone: 4e10,
      bytesInAll: 9e10,
      bytesPerSecond: 1.1e8,
      secondsLeft: 454,
      unanswered: [],
    }),
    '/safety': () => ({
      nodeID: idOf(0),
      verdict: 'safe',
      why: '',
      hints: 0,
      strays: 0,
      keepers: [],
      unanswered: [],
      epoch: 12,
      change: '',
      partitions: owners.flatMap((owner, partition) =>
        owner === idOf(down) ? [{ partition, nVal: 3, owners: 3, ready: 2, readyWithout: 2 }] : [],
      ),
    }),
    '/findings': () => ({
      findings: members
        .filter(({ liveness }) => liveness === 'dead')
        .map(({ id, name }) => ({
          level: 'grave',
          text: `${name} is down`,
          remedy: `\`kubectl describe pod ${name} --namespace shop\` shows whether it is running, and if not, why.`,
          page: 'docs/kubernetes.md#lost-volumes',
          member: id,
        })),
    }),
    '/figures': (query) => figures(0, Number(query.get('since') ?? 0)),
    '/nodes/*/figures': (query) => all((i) => figures(i, Number(query.get('since') ?? 0))),
    '/nodes/*/operations': () => all(() => ({ operations: [] })),
  };
}

async function file(path) {
  const name = path.replace(/^\/console\/?/, '') || 'index.html';
  const place = name.startsWith('manual/') ? `docs/${name.slice(7)}` : `node/api/admin/console/${name}`;
  return { type: kTypes[name.split('.').pop()], body: await readFile(new URL(place, kRoot)) };
}

/** A server of the console. `answers`: as simulatedCluster makes them, or the address of a node. */
export function serve(answers) {
  return createServer(async (incoming, response) => {
    const { pathname, searchParams } = new URL(incoming.url, 'http://localhost');
    try {
      if (pathname === '/console' || pathname.startsWith('/console/')) {
        const { type, body } = await file(pathname);
        response.writeHead(200, { 'Content-Type': `${type}; charset=utf-8`, 'Cache-Control': 'no-store' }).end(body);
      } else if (typeof answers === 'string') {
        const [host, port] = answers.split(':');
        const headers = { ...incoming.headers, host: answers };
        if (headers.origin) headers.origin = `http://${answers}`;
        delete headers.referer;
        const passed = request({ host, port, path: incoming.url, method: incoming.method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
        );
        passed.on('error', () => response.destroy());
        incoming.pipe(passed);
      } else {
        const answer = answers[pathname];
        const error = pathname.includes('/operations/') ? 'unknown operation' : 'not simulated';
        const body = answer ? await answer(searchParams) : { error, code: 'not_found' };
        response.writeHead(answer ? 200 : 404, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
      }
    } catch (error) {
      response.writeHead(404).end(String(error));
    }
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [port = '8090', node] = process.argv.slice(2);
  serve(node ?? simulatedCluster()).listen(Number(port), '127.0.0.1', () =>
    console.log(`http://127.0.0.1:${port}/console`),
  );
}
