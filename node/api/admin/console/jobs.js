// What runs: changes of the members, repairs, backups and restores.
import { h, bar, link } from './dom.js';
import { known, refresh } from './data.js';
import { get, start } from './api.js';
import { confirmed } from './dialog.js';
import { mark } from './overview.js';
import { nameOfChange, progressOf } from './ring.js';
import { bytes, encode, list, momentOf, plural, seconds, whole } from './text.js';
import { visible } from './visible.js';

const kTitles = {
  repair: 'Repair',
  backup: 'Backup',
  'verify-backup': 'Backup verification',
  restore: 'Restore',
  'delete-backup': 'Deletion of a backup',
  'delete-backups-except': 'Deletion of old backups',
};
let refused = null;
addEventListener('hashchange', () => (refused = null));

async function cancel(node, nodeID, operationID, changed) {
  const answer = await confirmed({
    title: 'Cancel the job?',
    action: 'Cancel the job',
    dismiss: 'Let it run',
    text: `${node} will stop the job after finishing the parts in progress.`,
  });
  if (!answer) return;
  try {
    refused = null;
    const { state } = await get(`nodes/${nodeID}/operations/${encode(operationID)}`);
    if (state === 'running') await start({ type: 'cancel-backup', operationID }, nodeID);
    else refused = 'The job has already ended, so nothing was cancelled.';
    refresh();
  } catch (problem) {
    refused = problem.message;
  }
  changed();
}

function detailsOf(operation) {
  if (operation.type === 'repair') {
    const { exchanges, exchangesDone, exchangesFailed, keysRepaired, keysFailed } = operation;
    return {
      part: exchanges > 0 ? (exchangesDone + exchangesFailed) / exchanges : 0,
      text: [
        `${whole(exchangesDone)} of ${plural(exchanges, 'comparison')}`,
        `${plural(keysRepaired, 'key')} repaired`,
        exchangesFailed > 0 && `${plural(exchangesFailed, 'owner')} did not answer`,
        keysFailed > 0 && `${plural(keysFailed, 'key')} failed`,
      ],
      trouble: exchangesFailed + keysFailed > 0,
    };
  }
  const { parts, partsDone, objects, bytes: size, url, backup, error, gaps } = operation;
  const { kept = 0, younger = 0, expired = 0, inUse = [] } = operation;
  const foundNothing = operation.type === 'restore' && objects + kept + younger === 0 && gaps.length === 0;
  return {
    part: parts > 0 ? partsDone / parts : 0,
    text: [
      parts > 0 && `${whole(partsDone)} of ${plural(parts, 'part')}`,
      operation.type.startsWith('delete-')
        ? `deleted: ${list(operation.deleted ?? []) || 'none'}`
        : `${plural(objects, 'object')}, ${bytes(size)}`,
      kept > 0 && `${whole(kept)} already existed`,
      younger > 0 && `${whole(younger)} written or deleted since it began`,
      expired > 0 && `${whole(expired)} expired`,
      operation.cutMs > 0 && `tables as of ${momentOf(operation.cutMs)}`,
      [backup, url].filter(Boolean).join(' in '),
    ],
    but: foundNothing ? 'found no objects to restore' : inUse.length > 0 && `skipped backups in use: ${list(inUse)}`,
    problem: error || (gaps.length > 1 ? `${gaps[0]} (and ${whole(gaps.length - 1)} more)` : gaps[0]),
    trouble: Boolean(error) || gaps.length > 0,
  };
}

/** What a restore is limited to. The names are percent-encoded. */
function scopeText({ bucketType, bucket, key, as }) {
  if (!bucketType) return '';
  if (bucketType !== 'tables') return ` of ${[bucketType, bucket, key].filter(Boolean).map(visible).join('/')}`;
  return bucket ? ` of the table ${bucket}${as ? ` as ${as}` : ''}` : ' of all tables';
}

const titleOf = (operation) =>
  (operation.dryRun ? 'Dry run of a restore' : (kTitles[operation.type] ?? operation.type)) + scopeText(operation);

const timesOf = ({ beganMs, endedMs }) => [
  beganMs > 0 && `began ${momentOf(beganMs)}`,
  endedMs > 0 && `took ${seconds(Math.max(0, endedMs - beganMs) / 1000)}`,
];

/** Jobs whose member reports no times come last, in the reverse order of that member's list. */
const newestFirst = (jobs) => jobs.toReversed().sort((a, b) => (b.operation.beganMs ?? 0) - (a.operation.beganMs ?? 0));

function jobRow({ node, nodeID, operation }, changed) {
  const { part, text, but, problem, trouble } = detailsOf(operation);
  const running = operation.state === 'running';
  const fallsShort = operation.state === 'done' && but;
  const level = running ? 'note' : operation.state === 'failed' || trouble ? 'bad' : fallsShort ? 'warn' : 'good';
  return h(
    'li',
    { 'data-key': `${node}/${operation.id}` },
    h(
      'p',
      null,
      mark(level),
      h('strong', null, titleOf(operation)),
      ` on ${node}, `,
      operation.state,
      fallsShort && `, but ${but}`,
      running &&
        operation.type !== 'repair' &&
        h('button', { class: 'quiet', onclick: () => cancel(node, nodeID, operation.id, changed) }, 'Cancel'),
    ),
    running && bar(part, 'wide'),
    h('p', { class: 'soft' }, [...timesOf(operation), ...text].filter(Boolean).join(' · ')),
    problem && h('p', { class: 'problem' }, problem),
  );
}

/** Says what is not known, and that nothing runs only as far as it is known. */
function gapsView(isIdle) {
  if (!known.jobs) return h('p', { class: 'soft' }, 'Loading jobs…');
  const { problem, untold } = known.jobs;
  if (problem) return h('p', { class: 'problem', role: 'alert' }, `The jobs cannot be read: ${problem.message}`);
  const nodesWith = (error) => untold.filter((one) => one.error === error).map(({ node }) => node);
  return [
    [...new Set(untold.map(({ error }) => error))].map((error) =>
      h('p', null, mark('warn'), `The jobs of ${list(nodesWith(error))} are not known: ${error}`),
    ),
    isIdle && h('p', null, untold.length > 0 ? 'No jobs are running on the other members.' : 'No jobs are running.'),
  ];
}

export function jobsView(_, changed) {
  const operations = newestFirst(known.jobs?.operations ?? []);
  const running = operations.filter(({ operation }) => operation.state === 'running');
  const ended = operations.filter(({ operation }) => operation.state !== 'running');
  const change = known.topology?.change;
  const jobs = (title, all) =>
    all.length > 0 &&
    h(
      'section',
      { 'data-key': title },
      h('h2', null, title),
      h(
        'ul',
        { class: 'jobs' },
        all.map((job) => jobRow(job, changed)),
      ),
    );
  return h(
    'div',
    { 'data-key': 'jobs' },
    h('h1', null, 'Jobs'),
    refused && h('p', { class: 'problem', role: 'alert' }, refused),
    change &&
      h(
        'p',
        null,
        mark('note'),
        `Moving: ${nameOfChange(known.topology)}. ${progressOf(known.topology)}. `,
        link('ring', 'Watch'),
      ),
    h('div', null, gapsView(running.length === 0 && !change)),
    jobs('Running', running),
    jobs('Ended', ended),
    h(
      'p',
      { class: 'soft' },
      'Members remember their last 100 jobs until they restart. To start one: ',
      link('manual/operations/repair', 'repairs'),
      ', ',
      link('manual/backup', 'backups'),
      '.',
    ),
  );
}
