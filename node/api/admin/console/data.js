// What the page knows of the cluster, and keeps up to date while it is visible.
import { get, getText, jsonOf, requestOr } from './api.js';

const kHourMs = 3_600_000;
export const kSlotMs = 10_000; // Members record one interval in each slot.

export const known = {
  members: [], // As /members, with those of the topology first.
  self: null, // The node that serves this page.
  topology: null,
  sites: null, // As /sites; null: the cluster is no site, or this node cannot tell.
  log: null, // As /backup-log; null: the cluster has no tables, or this node cannot tell.
  destination: null, // As /backups for the URL of the log, or {problem}; null: not read, or the log has no error.
  hasNoCluster: false,
  isRemoved: false, // This node was a member. The others no longer talk to it.
  figures: new Map(), // By node id: the last answer to /figures, with `slots`: what happened in each interval.
  figuresRead: 0, // Counts the answers.
  safety: null, // As /safety; null: not read since a member came, went, or began or ceased to answer.
  findings: null, // As in /findings; null: they are not known.
  change: null, // The running change of the members, as /operations/ID.
  jobs: null, // {operations: [{node, nodeID, operation}], untold: [{node, error}]} or {problem}; null: not read yet.
  usage: null, // As /usage, for the table that is shown or for all; with `problem` if it cannot be read. null: not read yet.
  tables: null, // Likewise, as /tables.
  described: new Map(), // Likewise, as /tables/NAME, by the names of the tables that are shown.
  inPod: null, // Whether this node runs on Kubernetes; null: not read yet.
  namespace: '', // Of this node's pod; empty: unknown.
  metrics: new Map(), // By node id, of this node and the member that is shown: see parseMetrics.
  metricsOfSelf: null, // The member that was `self` when they were read. Behind a proxy it changes.
  problem: null, // Why the last request failed; null: it did not.
  heardAt: 0, // When this node answered last.
};

const closesPort = (problem) => problem?.who === 'administrator' || problem?.who === 'user with all grants';
export const needsAdministrator = () => closesPort(known.problem);

let changed = () => {};
/** Calls `listener` after each change. */
export const onChange = (listener) => (changed = listener);

let whoAnswers = '';
async function readMembers() {
  const { nodeID, members } = await get('members');
  const order = (m) => (m.state === '' ? 1 : 0);
  known.members = members.sort((a, b) => order(a) - order(b) || a.name.localeCompare(b.name, 'en', { numeric: true }));
  known.self = members.find((m) => m.id === nodeID) ?? null;
  const now = members.map((m) => `${m.id} ${m.state} ${m.liveness === 'alive'}`).join();
  if (now === whoAnswers) return;
  whoAnswers = now;
  known.safety = null;
  outdate(readSafety);
  outdate(readFindings);
}

let topologyTag = null;
async function readTopology() {
  const response = await requestOr(503, /^this node has not joined a cluster/, 'topology');
  known.hasNoCluster = response.status === 503;
  const tag = response.headers.get('ETag');
  if (known.hasNoCluster || (known.topology && tag !== null && tag === topologyTag)) return;
  known.topology = await jsonOf(response);
  topologyTag = tag;
}

async function readSites() {
  known.sites = known.topology?.site ? await get('sites').catch(() => null) : null;
}

async function readLog() {
  const hasTables = known.topology?.types.some(({ name }) => name === 'tables');
  const hadError = Boolean(known.log?.error);
  known.log = hasTables ? await get('backup-log?lastSeen=true').catch(() => null) : null;
  if (Boolean(known.log?.error) === hadError) return;
  known.destination = null;
  outdate(readDestination);
}

// The window of /backup-log is what the cluster has written, whether or not the destination still has it.
async function readDestination(task) {
  if (!known.log?.error) return;
  const destination = await orProblem(null, () => get(`backups?url=${encodeURIComponent(known.log.url)}`));
  if (!task.isOutdated) known.destination = destination;
}

async function readChange() {
  const id = known.topology?.changeID;
  const response = id ? await requestOr(404, /^unknown operation/, `operations/${encodeURIComponent(id)}`) : null;
  known.change = response?.ok ? await jsonOf(response) : null; // It may have ended meanwhile.
}

/** The members' answers to `path`; those that do not answer have an `error`. */
export const askAll = async (path) => (await get(`nodes/*/${path}`)).members;
const errorOf = ({ error, answer }) => error ?? answer?.error ?? 'no answer';

function addSlots(into, figures) {
  figures.atMs.forEach((at, i) => {
    const slot = { processorMs: figures.processorMs[i], hints: figures.hintsStored[i], shed: figures.shed?.[i] ?? 0 };
    for (const { name, requests, failed, medianUs, percentile99Us } of figures.operations) {
      slot[name] = {
        requests: requests[i],
        failed: failed[i],
        medianUs: medianUs[i],
        percentile99Us: percentile99Us[i],
      };
    }
    into.set(Math.round(at / kSlotMs), slot);
  });
  // Later ones are of a clock that has been set back since.
  const newest = Math.round(figures.atMs.at(-1) / kSlotMs);
  for (const at of into.keys()) if (at > newest || at < newest - kHourMs / kSlotMs) into.delete(at);
}

async function readFigures() {
  if (known.hasNoCluster) return;
  const ends = [...known.figures.values()].filter((f) => !f.error).map((f) => f.last);
  const missesSome = known.figures.size === 0 || ends.some((end) => end === 0);
  // With the last interval again: a member that has none has restarted, or its clock was set back.
  const since = missesSome || ends.length === 0 ? 0 : Math.min(...ends) - 1;
  const answers = await askAll(`figures?since=${since}`);
  for (const { nodeID, status, answer, error } of answers) {
    const before = known.figures.get(nodeID);
    const slots = before?.slots ?? new Map();
    if (status === 200) {
      if (answer.atMs.length > 0) addSlots(slots, answer);
      const had = before?.last ?? 0;
      // After a member was away, its answer begins too late. The next one fills the gap.
      known.figures.set(nodeID, { ...answer, slots, last: since > had ? had : (answer.atMs.at(-1) ?? 0) });
    } else {
      known.figures.set(nodeID, {
        ...before,
        slots,
        last: before?.last ?? 0,
        error: errorOf({ error, answer }),
      });
    }
  }
  const there = new Set(answers.map((a) => a.nodeID));
  for (const id of known.figures.keys()) if (!there.has(id)) known.figures.delete(id);
  known.figuresRead += 1;
}

async function readSafety(task) {
  if (known.hasNoCluster) return;
  try {
    const safety = await get('safety');
    if (!task.isOutdated) known.safety = safety;
  } catch (problem) {
    known.safety = null;
    throw problem;
  }
}

async function readFindings() {
  if (known.hasNoCluster) return;
  try {
    known.findings = (await get('findings')).findings;
  } catch (problem) {
    known.findings = null;
    throw problem;
  }
}

async function readOperations() {
  if (known.hasNoCluster) return;
  try {
    const answers = await askAll('operations');
    known.jobs = {
      operations: answers.flatMap(({ name, nodeID, answer }) =>
        (answer?.operations ?? []).map((operation) => ({ node: name, nodeID, operation })),
      ),
      untold: answers.filter(({ status }) => status !== 200).map((one) => ({ node: one.name, error: errorOf(one) })),
    };
  } catch (problem) {
    known.jobs = { problem };
    throw problem;
  }
}

let view = 'overview';
let shownMember = null;
let shownTable = '';
let tablesToDescribe = [];

/** The samples in Prometheus' text format by their names with labels, and their sums by the names alone. */
function parseMetrics(text) {
  const values = new Map();
  for (const [, name, labels, value] of text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)) {
    values.set(name, (values.get(name) ?? 0) + Number(value));
    if (labels) values.set(name + labels, Number(value));
  }
  return values;
}

// This node knows since when a member is down.
async function readMetrics() {
  if (!known.self) await readMembers();
  const { self } = known;
  const read = async (id) => {
    // A proxy may send each request to another node. Only a member can be asked by its id.
    const path = id === self.id && self.state === '' ? 'metrics' : `nodes/${id}/metrics`;
    const text = await getText(path).catch(() => null);
    return [id, text && parseMetrics(text)];
  };
  const ids = known.members.map((m) => m.id).filter((id) => id === self.id || id === shownMember);
  known.metrics = new Map(await Promise.all(ids.map(read)));
  known.metricsOfSelf = self;
}

/** The answer of `ask`, or `before` with the problem. What does not exist has nothing of before. */
async function orProblem(before, ask) {
  try {
    return await ask();
  } catch (problem) {
    if (closesPort(problem)) throw problem;
    return { ...(problem.status !== 404 && before), problem };
  }
}

async function readUsage(task) {
  const path = `usage?table=${encodeURIComponent(shownTable)}`;
  // Without a user the keys are hidden. A wrong password is not sent again and again.
  const withoutKeys = async (keysRefusal) => ({ ...(await get(path)), keysRefusal });
  const usage = await orProblem(known.usage, async () => {
    if (known.usage?.keysRefusal) return withoutKeys(known.usage.keysRefusal);
    return get(`client/${path}`).catch((problem) =>
      problem.who === 'user' || problem.status === 426 ? withoutKeys(problem) : Promise.reject(problem),
    );
  });

  if (!task.isOutdated) known.usage = { ...usage, readAtMs: Date.now() };
}

async function readTables() {
  known.tables = await orProblem(known.tables, () => get('tables'));
}

async function readDescriptions(task) {
  for (const name of tablesToDescribe) {
    if (task.isOutdated) return;
    known.described.set(name, await orProblem(known.described.get(name), () => get(`tables/${name}`)));
    changed();
  }
}

/** Keeps the descriptions of these tables up to date, and of no others. */
export function describeTables(names) {
  if (names.toSorted().join() === tablesToDescribe.toSorted().join()) return;
  tablesToDescribe = names;
  for (const name of known.described.keys()) if (!names.includes(name)) known.described.delete(name);
  outdate(readDescriptions);
  schedule();
}

async function readPlatform() {
  const { kubernetes = false, namespace = '', state } = await get(`figures?since=${Number.MAX_SAFE_INTEGER}`);
  Object.assign(known, { inPod: kubernetes, namespace, isRemoved: state === 'removed' });
}

async function readCluster() {
  await Promise.all([readMembers(), readTopology(), known.inPod === null && readPlatform()]);
  await readChange();
}

// What is read, how often, and in which views; none: in all. If only one of the others fails, its figures grow old.
const kReads = [
  { read: readCluster, everyMs: 1000 },
  { read: readPlatform, everyMs: 5000 },
  { read: readFindings, everyMs: 5000 },
  { read: readSites, everyMs: 2000, views: ['overview'] },
  { read: readLog, everyMs: 2000, views: ['overview'] },
  { read: readDestination, everyMs: 30_000, views: ['overview'] },
  { read: readFigures, everyMs: 5000, views: ['overview', 'ring', 'member'] },
  { read: readMetrics, everyMs: 3000, views: ['member'] },
  { read: readSafety, everyMs: 10_000, views: ['overview'] },
  { read: readOperations, everyMs: 2000, views: ['jobs'] },
  { read: readUsage, everyMs: 2000, views: ['usage', 'tables'] },
  { read: readTables, everyMs: 3000, views: ['usage', 'tables'] },
  { read: readDescriptions, everyMs: 5000, views: ['tables'] },
];

/** Has `read` run at once, or again as soon as it has ended. */
function outdate(read) {
  Object.assign(
    kReads.find((task) => task.read === read),
    { dueAt: 0, isOutdated: true },
  );
}

async function run(task) {
  task.isOutdated = false;
  task.running = true;
  try {
    await task.read(task);
    if (task.read === readCluster) {
      known.problem = null;
      known.heardAt = Date.now();
    }
  } catch (problem) {
    if (task.read === readCluster || closesPort(problem)) known.problem = problem;
  }
  task.running = false;
  task.dueAt = task.isOutdated ? 0 : Date.now() + task.everyMs;
  changed();
  schedule();
}

let timer = 0;
function schedule() {
  clearTimeout(timer);
  if (document.hidden || needsAdministrator()) return;
  const now = Date.now();
  const wanted = kReads.filter((task) => !task.running && (!task.views || task.views.includes(view)));
  for (const task of wanted) if ((task.dueAt ?? 0) <= now) run(task);
  const next = Math.min(...wanted.filter((task) => !task.running).map((task) => task.dueAt));
  if (next < Infinity) timer = setTimeout(schedule, Math.max(50, next - now));
}

/** Reads everything that the view shows, now and from now on. */
export function show(name, [id = null]) {
  view = name;
  shownMember = name === 'member' ? id : null;
  outdate(readMetrics);
  const table = name === 'tables' ? (id ?? '') : '';
  if (table !== shownTable || Date.now() - known.usage?.readAtMs > kSlotMs) known.usage = null;
  shownTable = table;
  outdate(readUsage);
  if (name === 'jobs') {
    known.jobs = null;
    outdate(readOperations);
  }
  schedule();
}

/** Reads everything again, after a change. */
export function refresh() {
  known.problem = null;
  known.usage = null;
  outdate(readUsage);
  for (const task of kReads) task.dueAt = 0;
  schedule();
}

document.addEventListener('visibilitychange', schedule);
