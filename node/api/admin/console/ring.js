// Who owns which partition, what moves, and what a change would move before anybody commits it.
import { h, s, bar, lazily, link, tableHead } from './dom.js';
import { known, refresh } from './data.js';
import { get, put, start } from './api.js';
import { confirmed } from './dialog.js';
import { isDown, isGone, isMember, nameOf, newcomers } from './attention.js';
import { mark, memberLink } from './overview.js';
import { bytes, list, plural, seconds, whole } from './text.js';

const kHeight = 10; // Of a member's lane.

let chosen = null; // The partition under the pointer.
const planned = { join: new Set(), leave: new Set(), asked: '', plan: null, refusal: null, problem: null };
addEventListener('hashchange', () => (planned.problem = null));

// What each member's lane shows, made once for each topology: the partitions that it owns, those of them that have moved
// to it, and those that will.
let drawn = { topology: null, lanes: new Map() };
function lanesOf(topology) {
  if (drawn.topology === topology) return drawn.lanes;
  const { owners, pendingOwners, movedPartitions = [] } = topology;
  const moved = new Set(movedPartitions);
  const lanes = new Map(
    topology.members.map(({ id }) => [id, { owned: '', arrived: '', coming: '', now: 0, then: 0 }]),
  );
  const add = (id, what, i, count) => {
    const lane = lanes.get(id);
    if (!lane) return;
    lane[what] += `M${i} 0h1v${kHeight}h-1z`;
    lane.now += count;
  };
  owners.forEach((owner, i) => {
    const next = pendingOwners[i] ?? owner;
    const moves = next !== owner;
    if (!moves || !moved.has(i)) add(owner, 'owned', i, 1);
    if (moves) add(next, moved.has(i) ? 'arrived' : 'coming', i, moved.has(i) ? 1 : 0);
    if (lanes.has(next)) lanes.get(next).then += 1;
  });
  drawn = { topology, lanes };
  return lanes;
}

function laneView({ owned, arrived, coming }, partitions) {
  return s(
    'svg',
    { class: 'lane', viewBox: `0 0 ${partitions} ${kHeight}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    s('path', { class: 'owned', d: owned }),
    s('path', { class: 'coming', d: coming }),
    s('path', { class: 'arrived', d: arrived }),
  );
}

function about({ owners, pendingOwners, movedPartitions = [], partitions, members }) {
  if (chosen === null || chosen >= partitions) return `Partitions 0 to ${whole(partitions - 1)}, from left to right`;
  const nameOfId = (id) => members.find((m) => m.id === id)?.name ?? id;
  const next = pendingOwners[chosen] ?? owners[chosen];
  const here = movedPartitions.includes(chosen) ? next : owners[chosen];
  return `Partition ${chosen}: ${nameOfId(here)}${next === here ? '' : `, moves to ${nameOfId(next)}`}`;
}

function ownersTable() {
  const { topology } = known;
  const { members, partitions, pendingOwners } = topology;
  const moves = pendingOwners.length > 0;
  const lanes = lanesOf(topology);
  const point = (table, i, at) => {
    chosen = i;
    table.querySelector('thead .ring').textContent = about(topology);
    const line = table.parentElement.querySelector('.pointer');
    line.hidden = i === null;
    line.style.left = `${at - table.getBoundingClientRect().left}px`;
  };
  const onpointermove = ({ currentTarget, clientX }) => {
    const box = currentTarget.querySelector('.lane').getBoundingClientRect();
    const i = Math.floor(((clientX - box.left) / box.width) * partitions);
    point(currentTarget, i >= 0 && i < partitions ? i : null, clientX);
  };
  const onpointerleave = ({ currentTarget }) => point(currentTarget, null, 0);
  const by = (a, b, field) => a[field].localeCompare(b[field], 'en', { numeric: true });
  const down = new Set(known.members.filter((m) => isDown(m) || isGone(m)).map((m) => m.id));
  const usual = ({ id, state }) => (members.length > 12 && (state !== 'normal' || down.has(id)) ? 0 : 1);
  const rows = members
    .filter((m) => lanes.get(m.id).now + lanes.get(m.id).then > 0)
    .toSorted((a, b) => usual(a) - usual(b) || by(a, b, 'zone') || by(a, b, 'name'));
  const head = (text, kind) => h('th', { scope: 'col', class: kind }, text);
  return h(
    'div',
    { class: rows.length > 12 ? 'owners many' : 'owners' },
    h(
      'table',
      { onpointermove, onpointerleave },
      tableHead(
        head('Member'),
        head('Zone', 'zone'),
        head(about(topology), 'ring'),
        head('Owns', 'number'),
        moves && head('then', 'number'),
        head('Share', 'number share'),
      ),
      lazily(`${topology.clusterID}.${topology.generation}.${topology.epoch} ${[...down]}`, h('tbody'), () =>
        rows.map((m) =>
          h(
            'tr',
            { 'data-key': m.id, class: down.has(m.id) ? 'down' : null },
            h(
              'th',
              { scope: 'row' },
              memberLink(m),
              down.has(m.id) && h('span', null, ' ', mark('bad'), isMember(m) ? 'down' : m.state),
            ),
            h('td', { class: 'zone' }, h('bdi', null, m.zone || '–')),
            h('td', { class: 'ring' }, laneView(lanes.get(m.id), partitions)),
            h('td', { class: 'number' }, lanes.get(m.id).now),
            moves && h('td', { class: 'number' }, lanes.get(m.id).then),
            h('td', { class: 'number share' }, `${((100 * lanes.get(m.id).now) / partitions).toFixed(1)} %`),
          ),
        ),
      ),
    ),
    h('i', { class: 'pointer', hidden: chosen === null }),
    moves &&
      h(
        'p',
        { class: 'legend soft' },
        h('i', { class: 'owned' }),
        'owned ',
        h('i', { class: 'arrived' }),
        'has moved here ',
        h('i', { class: 'coming' }),
        'will move here',
      ),
  );
}

/** Who joins and leaves in the running change. */
export function nameOfChange({ members, types, cancelling }) {
  if (cancelling) return 'a cancelled change is being rolled back';
  const type = types.find(({ nNext }) => nNext > 0);
  if (type) return `N of the type ${type.name} changes from ${type.nVal} to ${type.nNext}`;
  const named = (state) => members.filter((m) => m.state === state).map((m) => m.name);
  const [joining, leaving] = [named('joining'), named('leaving')];
  const verb = (names, one, many) => (names.length > 0 ? `${list(names)} ${names.length > 1 ? many : one}` : null);
  const both = [verb(joining, 'is joining', 'are joining'), verb(leaving, 'is leaving', 'are leaving')].filter(Boolean);
  return both.length > 0 ? both.join(', ') : 'partitions change owners';
}

/** It counts all partitions that get a new copy, which are more than those that get another first owner. */
export const progressOf = ({ moved, toMove }) =>
  toMove === 0 ? 'No partitions are left to copy' : `${whole(moved)} of ${plural(toMove, 'partition')} copied`;

function changeView(changed) {
  const { change, moved, toMove, owners, pendingOwners, members } = known.topology;
  if (!change) return null;
  const replaces = members.some(({ id, state }) => state === 'replaced' && owners.includes(id));
  const canCancel = pendingOwners.length > 0 && !replaces && !known.topology.cancelling;
  const { bytesDone = -1, bytesInAll = -1, bytesPerSecond = -1, secondsLeft = -1, message } = known.change ?? {};
  const copies = bytesInAll > 0 ? `${bytes(bytesDone)} of ${bytes(bytesInAll)} copied` : null;
  const details = [
    progressOf(known.topology),
    copies,
    bytesPerSecond > 0 && `${bytes(bytesPerSecond)}/s`,
    secondsLeft >= 0 && moved < toMove && `${seconds(secondsLeft)} left`,
  ];
  return h(
    'section',
    { class: 'change', 'aria-label': 'The running change' },
    h('h2', null, mark('note'), `Moving: ${nameOfChange(known.topology)}`),
    bar(bytesInAll > 0 ? bytesDone / bytesInAll : toMove > 0 ? moved / toMove : 1, 'wide'),
    h('p', null, details.filter(Boolean).join(' · ')),
    (message?.includes('\n') || (message && toMove === 0)) && h('pre', null, message),
    canCancel && h('button', { onclick: () => cancel(changed) }, 'Cancel the change'),
  );
}

async function cancel(changed) {
  const shown = known.topology;
  const answer = await confirmed({
    title: 'Cancel the change?',
    action: 'Cancel the change',
    dismiss: 'Let it continue',
    text: 'Partitions that have moved go back to their earlier owners. Nothing is lost.',
  });
  if (!answer) return;
  await attempt(async () => {
    const { change, changeID } = await get('topology');
    if (change !== shown.change || changeID !== shown.changeID)
      throw new Error('The change has already ended, so nothing was cancelled.');
    await start({ type: 'cancel', epoch: shown.epoch });
  }, changed);
}

async function attempt(work, changed) {
  planned.problem = null;
  try {
    await work();
    refresh();
  } catch (problem) {
    planned.problem = problem.message;
  }
  changed();
}

const asOperation = () => ({ join: [...planned.join].map((nodeID) => ({ nodeID })), leave: [...planned.leave] });

/** Asks for the plan, unless it has for these boxes and this topology. Answers may come in any order. */
async function plan(changed) {
  const { clusterID, generation, epoch, change } = known.topology;
  const operation = asOperation();
  const asked = JSON.stringify([operation, clusterID, generation, epoch]);
  if (asked === planned.asked) return;
  Object.assign(planned, { asked, plan: null, refusal: null });
  if (change || planned.join.size + planned.leave.size === 0) return;
  const answer = await put('plan', operation).then(
    (made) => ({ plan: made }),
    (problem) => ({ refusal: problem.message }),
  );
  if (asked === planned.asked) Object.assign(planned, answer);
  changed();
}

async function commit(changed) {
  if (!planned.plan) return;
  const { moves, replicasToCopy, epoch } = planned.plan;
  const operation = asOperation();
  const answer = await confirmed({
    title: 'Change the members?',
    action: 'Commit the plan',
    dismiss: 'Not yet',
    text: `${plural(moves, 'partition')} will change owners, and ${plural(replicasToCopy, 'copy', 'copies')} will be made. Requests are served as usual.`,
  });
  if (!answer) return;
  await attempt(async () => {
    await start({ type: 'change', epoch, ...operation });
    planned.join.clear();
    planned.leave.clear();
    planned.plan = null;
  }, changed);
}

function toggle(set, id, changed) {
  if (!set.delete(id)) set.add(id);
  planned.problem = null;
  plan(changed);
  changed();
}

/** Takes the nodes out of a plan that have no box any more. */
function keepOnly(set, offered) {
  for (const id of set) if (!offered.some((m) => m.id === id)) set.delete(id);
}

const kChanges = { stays: '', joins: 'joins', leaves: 'leaves', capacity: 'changes capacity' };

function planTable({ members }) {
  return h(
    'div',
    { class: 'scroll' },
    h(
      'table',
      { class: 'plan' },
      tableHead(
        ['Member', 'Change', 'Partitions now', 'then', 'Copies now', 'then'].map((head, i) =>
          h('th', { scope: 'col', class: i > 1 ? 'number' : null }, head),
        ),
      ),
      h(
        'tbody',
        null,
        members
          .filter(
            (m) => m.change !== 'stays' || m.partitionsBefore !== m.partitionsAfter || m.tokensBefore !== m.tokensAfter,
          )
          .map((m) =>
            h(
              'tr',
              null,
              h('th', { scope: 'row' }, h('bdi', null, m.name)),
              h('td', null, kChanges[m.change] ?? m.change),
              [m.tokensBefore, m.tokensAfter, m.partitionsBefore, m.partitionsAfter].map((n) =>
                h('td', { class: 'number' }, whole(n)),
              ),
            ),
          ),
      ),
    ),
  );
}

function planView(changed) {
  const free = newcomers(known.members);
  const members = known.members.filter(isMember);
  keepOnly(planned.join, free);
  keepOnly(planned.leave, members);
  plan(changed);
  const choice = (set, m) =>
    h(
      'label',
      { 'data-key': m.id },
      h('input', { type: 'checkbox', checked: set.has(m.id), onchange: () => toggle(set, m.id, changed) }),
      h('bdi', null, nameOf(m)),
    );
  const wanted = planned.plan;
  const problem = planned.refusal ?? planned.problem;
  if (known.topology.change) return problem && h('p', { class: 'problem', role: 'alert' }, problem);
  return h(
    'section',
    { class: 'planning' },
    h('h2', null, 'Plan a change'),
    known.inPod &&
      h(
        'p',
        { class: 'soft' },
        'If the operator runs this cluster, ',
        link('manual/kubernetes/change-a-cluster', 'change the DynamoCluster'),
        ' instead: the operator keeps the members in line with that resource.',
      ),
    h(
      'div',
      { class: 'choices' },
      h(
        'fieldset',
        null,
        h('legend', null, 'Join'),
        free.length > 0
          ? free.map((m) => choice(planned.join, m))
          : h(
              'p',
              { class: 'soft' },
              'Start an empty node with seeds of this cluster, and it appears here. ',
              link('manual/operations/grow', 'How'),
            ),
      ),
      h(
        'fieldset',
        { class: 'leave' },
        h('legend', null, 'Leave'),
        members.map((m) => choice(planned.leave, m)),
      ),
    ),
    problem && h('p', { class: 'problem', role: 'alert' }, problem),
    wanted &&
      h(
        'div',
        { class: 'planned', 'data-key': 'planned' },
        h(
          'p',
          null,
          `${plural(wanted.moves, 'partition')} of ${whole(wanted.partitions)} would change owners, and ${plural(wanted.replicasToCopy, 'copy', 'copies')} would be made. Nothing has changed yet.`,
        ),
        wanted.unsatisfied.length > 0 &&
          h(
            'ul',
            null,
            wanted.unsatisfied.map((text) => h('li', null, text)),
          ),
        planTable(wanted),
        h('button', { class: 'main', onclick: () => commit(changed) }, 'Commit the plan'),
      ),
  );
}

export function ringView(_, changed) {
  if (!known.topology) return h('p', { class: 'soft' }, 'Reading the ring.');
  const { partitions, epoch } = known.topology;
  return h(
    'div',
    { 'data-key': 'ring' },
    h('h1', null, 'The ring'),
    h(
      'p',
      { class: 'soft' },
      `${plural(partitions, 'partition')}. Each key belongs to one partition and is stored on its owner and the next members on the ring, in different zones where possible. Epoch ${epoch}.`,
    ),
    changeView(changed),
    ownersTable(),
    planView(changed),
  );
}
