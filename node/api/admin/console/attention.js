// What needs attention, worst first, and whether the cluster is healthy. Each finding names a similar alert.
import { aboutSites } from './sites.js';
import { hourOf, recentFailures, recentlyShed, latencyOf, kOperations } from './figures.js';
import { bytes, list, micros, percent, plural } from './text.js';

export const nameOf = (member) => `${member.name}${member.zone ? ` (${member.zone})` : ''}`;
export const isMember = (member) => !['', 'left', 'replaced', 'lost'].includes(member.state);
export const isDown = (member) => isMember(member) && member.liveness === 'dead';
/** Its disk is lost, and it still owns partitions: they lack a copy. */
export const isGone = (member) => ['lost', 'replaced'].includes(member.state) && member.tokens > 0;
/** The nodes that can join. One with the name of a member can only replace that member. */
export const newcomers = (all) =>
  all.filter((m) => m.state === '' && m.liveness === 'alive' && !all.some((o) => isMember(o) && o.name === m.name));
/** A member whose data is not loaded refuses every request. `figures`: its own, if it has told any. */
export const isStarting = (member, figures) =>
  member.state !== 'joining' && figures?.state === 'starting' && !figures.error;

const kStates = {
  'storage failed': ['DynamoStorageFailed', 'cannot write to its disk'],
  'wrong clock': ['DynamoClocksApart', 'has a clock that differs from the others'],
  'rolled back': ['DynamoStorageFailed', 'has an old copy of its data, and cannot serve requests again'],
};

const rejectsWrites = (figures) =>
  figures && !figures.error && (figures.disk?.readOnly || ['storage failed', 'rolled back'].includes(figures.state));

// Hints for members that are up should be gone within minutes.
const waitsForLong = (hour) =>
  hour.length >= 60 && hour.slice(-60).every((slots) => slots.some((slot) => slot.hints > 0));

function aboutMember(member, { figures, hints }) {
  const found = [];
  const say = (level, alert, text) =>
    found.push({ level, alert, text: `${nameOf(member)} ${text}`, member: member.id });
  const waiting = hints.get(member.id) ?? 0;
  if (isDown(member)) {
    say(
      'bad',
      'DynamoMemberDown',
      `is down${waiting > 0 ? `; ${plural(waiting, 'write is waiting', 'writes are waiting')} for it` : ''}`,
    );
    return found;
  }
  if (member.liveness === 'suspect') say('warn', null, 'is not responding');
  const now = figures.get(member.id);
  if (!now) return found;
  if (now.error && member.liveness === 'alive') {
    say('warn', null, `is not reporting statistics: ${now.error}`);
    return found;
  }
  if (now.state in kStates) say('bad', ...kStates[now.state]);
  if (now.unreached?.length > 0)
    say('bad', null, `cannot reach ${list(now.unreached)}, although other members can; check the network between them`);
  if (isStarting(member, now))
    say('warn', null, 'is starting and not serving requests yet; if this persists, check its log');
  const { capacityBytes, freeBytes, reserveBytes, readOnly } = now.disk ?? {};
  if (readOnly) say('bad', 'DynamoDiskFull', `rejects writes: only ${bytes(freeBytes)} free`);
  else if (freeBytes < capacityBytes / 10 || freeBytes < 3 * reserveBytes) {
    say('warn', 'DynamoDiskFillsUp', `has a disk that is ${percent(1 - freeBytes / capacityBytes)} full`);
  }
  return found;
}

function aboutRequests(members) {
  const hour = hourOf(members.map((m) => m.id));
  const found = [];
  for (const [name, many] of kOperations) {
    const failed = recentFailures(hour, name);
    if (failed > 0.01) {
      const text = `${percent(failed)} of ${many} failed in the last five minutes`;
      found.push({ level: 'bad', alert: 'DynamoRequestsFail', text });
    }
    const slow = latencyOf(hour, name)
      .slice(-30)
      .filter((us) => us !== null);
    if (slow.length >= 6 && slow.every((us) => us > 300_000)) {
      found.push({
        level: 'warn',
        alert: 'DynamoRequestsSlow',
        text: `The slowest 1 % of ${many} take ${micros(Math.min(...slow))} or more`,
      });
    }
  }
  const shed = recentlyShed(hour);
  if (shed > 0) {
    const text = `${plural(shed, 'request was', 'requests were')} refused in the last five minutes because of overload`;
    found.push({ level: 'warn', alert: 'DynamoRequestsShed', text });
  }
  if (waitsForLong(hour) && !members.some(isDown)) {
    found.push({
      level: 'warn',
      alert: 'DynamoHintsWait',
      text: 'Hints are not being delivered to members that are up',
    });
  }
  return found;
}

/** Hints by the node that they are for. */
export function hintsFor(figures) {
  const sums = new Map();
  for (const { hints } of figures.values()) {
    for (const { nodeID, hints: count } of hints?.owners ?? []) sums.set(nodeID, (sums.get(nodeID) ?? 0) + count);
  }
  return sums;
}

/** {level, text, alert, advice, member}: level is 'bad', 'warn' or 'note'. `advice` replaces that for the alert. */
export function attention(known) {
  const members = known.members.filter(isMember);
  const context = { figures: known.figures, hints: hintsFor(known.figures) };
  const found = [...members.flatMap((member) => aboutMember(member, context)), ...aboutRequests(members)];
  for (const member of known.members.filter(isGone)) {
    const [level, alert, text] =
      member.state === 'lost'
        ? ['bad', 'DynamoMemberLost', 'is lost, and its keys lack a copy until it is replaced']
        : ['warn', null, 'is being replaced, and its keys lack a copy until that ends'];
    found.push({ level, alert, text: `${nameOf(member)} ${text}`, member: member.id });
  }
  if (known.change?.waits?.length > 0) {
    const names = new Set(known.change.waits.flatMap((w) => [...w.owners, ...w.receivers]));
    const waited = known.members.filter((m) => names.has(m.id) || names.has(m.name)).map(nameOf);
    found.push({
      level: 'bad',
      alert: 'DynamoTransferStuck',
      text: `The membership change is waiting for ${list(waited)}`,
    });
  }
  found.push(...aboutSites(known.sites));
  const order = ['bad', 'warn', 'note'];
  return found.sort((a, b) => order.indexOf(a.level) - order.indexOf(b.level));
}

/** How many partitions have no majority of owners that answer; null: unknown. */
function withoutMajority(members, safety) {
  const alive = members.filter((m) => isMember(m) && m.liveness === 'alive');
  if (alive.length === members.length) return 0;
  if (!safety) return null;
  // A partition is listed once for each N.
  const lacking = new Set(safety.partitions.filter((p) => 2 * p.ready <= p.owners).map((p) => p.partition)).size;
  // The node counts a member as ready until it suspects it.
  return lacking === 0 && alive.some((m) => safety.unanswered.includes(m.name)) ? null : lacking;
}

/** `unfit`: members that answer, but take no writes. `cutOff`: members that cannot reach some others. */
function majorityText(lacking, unfit, cutOff) {
  if (lacking === null) return 'It is not known yet whether every key has a majority of its owners.';
  if (lacking === 0 && unfit.length > 0)
    return `Every key has a majority of its owners, but ${sentence(unfit, 'is', 'are')} not accepting writes, so some writes may fail.`;
  if (lacking === 0 && cutOff.length > 0)
    return `Every key has a majority of its owners, but ${sentence(cutOff, 'does', 'do')} not reach all members, so some requests may fail.`;
  if (lacking === 0) return 'Every key has a majority of its owners: reads and writes continue.';
  return `${plural(lacking, 'partition has', 'partitions have')} no majority of owners: some requests fail.`;
}

function sentence(members, one, many) {
  const names = members.map((m) => m.name);
  return `${list(names.length > 3 ? [...names.slice(0, 3), 'others'] : names)} ${names.length > 1 ? many : one}`;
}

/** {level, title, text}: the answer to "is it healthy?". */
export function verdict(known, found) {
  if (known.problem) {
    return {
      level: 'bad',
      title: `${known.self.name} is not responding`,
      text: 'This page shows the last state that it reported.',
    };
  }
  const members = known.members.filter(isMember);
  const down = members.filter(isDown);
  const lacking = withoutMajority([...members, ...known.members.filter(isGone)], known.safety);
  const starting = members.filter((m) => isStarting(m, known.figures.get(m.id)));
  const unfit = members.filter((m) => !isDown(m) && (starting.includes(m) || rejectsWrites(known.figures.get(m.id))));
  const cutOff = members.filter((m) => !isDown(m) && known.figures.get(m.id)?.unreached?.length > 0);
  const keys = majorityText(lacking, unfit, cutOff);
  if (down.length > 0) return { level: 'bad', title: sentence(down, 'is down', 'are down'), text: keys };
  const worst = found[0]?.level;
  const silent = members.filter((m) => m.liveness !== 'alive');
  if (silent.length > 0) {
    const level = lacking > 0 || worst === 'bad' ? 'bad' : 'warn';
    return { level, title: sentence(silent, 'is not responding', 'are not responding'), text: keys };
  }
  if (starting.length > 0) {
    const isAll = starting.length === members.length;
    const title = sentence(starting, 'is starting', 'are starting');
    return {
      level: isAll || worst === 'bad' ? 'bad' : 'warn',
      title,
      text: isAll ? 'No member is serving yet: all requests fail.' : keys,
    };
  }
  if (lacking > 0) return { level: 'bad', title: 'The cluster needs attention', text: keys };
  if (worst === 'bad') return { level: 'bad', title: 'The cluster needs attention', text: 'See below for what to do.' };
  if (worst === 'warn') return { level: 'warn', title: 'The cluster is running with warnings', text: keys };
  const change = known.topology?.change
    ? 'Partitions are moving; requests are served as usual.'
    : 'No partitions are moving.';
  const joining = members.filter((m) => m.state === 'joining').length;
  const serving = members.length - joining;
  const serve =
    joining > 0
      ? `${plural(serving, 'member is', 'members are')} serving, and ${plural(joining, 'is', 'are')} joining.`
      : serving > 1
        ? `All ${serving} members are serving.`
        : 'The only member is serving.';
  return { level: 'good', title: 'The cluster is healthy', text: `${serve} ${change}` };
}
