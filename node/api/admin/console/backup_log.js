// The log of tables: the times to which they can be restored, and the holes between those times.
import { h, link } from './dom.js';
import { bytes, momentOf, plural, seconds } from './text.js';

/** `kind`: what the times of the window are called. `problem`: why they are not restorable. */
function verdictOf({ error }, destination) {
  if (!error) return { kind: 'Restorable' };
  if (!destination) return { kind: 'Unconfirmed' };
  const { log = [], logError, problem } = destination;
  if (log.length > 0) return { kind: 'Restorable' };
  if (problem && !problem.status)
    return { kind: 'Unconfirmed', problem: `The destination could not be checked: ${problem.message}` };
  const why = problem?.message || logError || 'the destination has no log';
  return { kind: 'Not restorable', problem: `No table can be restored: ${why}` };
}

function rowsOf({ window: intervals, current }, kind) {
  return intervals.flatMap(({ earliestMs, latestMs }, i) => {
    const next = intervals[i + 1];
    // Rounded inward, so that each second that is shown can be restored.
    const rows = [[kind, momentOf(Math.min(earliestMs + 999, latestMs)), momentOf(latestMs)]];
    if (next || !current)
      rows.push(['Hole', momentOf(latestMs), next ? momentOf(next.earliestMs + 999) : 'the next base']);
    return rows;
  });
}

/** `log` and `destination`: as in `known`. */
export function logSection(log, destination) {
  if (!log?.url) return null;
  const { kind, problem } = verdictOf(log, destination);
  const row = (tag, cells) => h('tr', null, ...cells.map((cell) => h(tag, null, cell)));
  const rows = rowsOf(log, kind).map((cells) => row('td', cells));
  const head = h('thead', null, row('th', ['Times', 'From', 'To']));
  const facts = [
    `Keeps ${plural(log.days, 'day')} in ${log.url}`,
    rows.length > 0 && `lag ${seconds(log.lagMs / 1000)}`,
    log.backlogBytes > 0 && `backlog ${bytes(log.backlogBytes)}`,
  ];
  return h(
    'section',
    { 'data-key': 'log' },
    h('h2', null, 'Log of tables'),
    h(
      'p',
      { class: 'soft' },
      facts.filter(Boolean).join(' · '),
      ' · ',
      link('manual/backup/restore-a-table-to-a-time', 'How to restore'),
    ),
    problem && rows.length > 0 && h('p', { class: 'problem', role: 'alert' }, problem),
    log.error ? h('p', { class: 'problem' }, `The log fails: ${log.error}`) : null,
    rows.length > 0
      ? h('div', { class: 'scroll' }, h('table', null, head, h('tbody', null, rows)))
      : h('p', null, 'The log has no base yet, so nothing can be restored.'),
  );
}
