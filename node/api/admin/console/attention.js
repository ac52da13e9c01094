// The states of members, and whether the cluster is healthy. The node lists what needs attention.
import { list, plural } from './text.js';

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

const rejectsWrites = (figures) =>
  figures &&
  !figures.error &&
  (figures.disk?.readOnly || ['storage failed', 'rolled back', 'damaged'].includes(figures.state));

/** Hints by the node that they are for. */
export function hintsFor(figures) {
  const sums = new Map();
  for (const { hints } of figures.values()) {
    for (const { nodeID, hints: count } of hints?.owners ?? []) sums.set(nodeID, (sums.get(nodeID) ?? 0) + count);
  }
  return sums;
}

const kLevels = { grave: 'bad', warning: 'warn' };
/** The findings, worst first, with the levels 'bad', 'warn' and 'note'. */
export const attention = (known) =>
  (known.findings ?? []).map((finding) => ({ ...finding, level: kLevels[finding.level] ?? 'note' }));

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
  if (!known.findings) return { level: 'note', title: 'The cluster is being checked', text: keys };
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
