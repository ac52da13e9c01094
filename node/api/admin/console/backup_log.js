// The log of tables: the times to which they can be restored, and the holes between those times.
import { h, link } from './dom.js';
import { bytes, momentOf, plural, seconds } from './text.js';

function rowsOf({ window: intervals, current }) {
  return intervals.flatMap(({ earliestMs, latestMs }, i) => {
    const next = intervals[i + 1];
    // Rounded inward, so that each second that is shown can be restored.
    const rows = [['Restorable', momentOf(Math.min(earliestMs + 999, latestMs)), momentOf(latestMs)]];
    if (next || !current)
      rows.push(['Hole', momentOf(latestMs), next ? momentOf(next.earliestMs + 999) : 'the next base']);
    return rows;
  });
}

export function logSection(log) {
  if (!log?.url) return null;
  const row = (tag, cells) => h('tr', null, ...cells.map((cell) => h(tag, null, cell)));
  const rows = rowsOf(log).map((cells) => row('td', cells));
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
      link('manual/backup/point-in-time-recovery', 'How to restore'),
    ),
    rows.length > 0
      ? h('div', { class: 'scroll' }, h('table', null, head, h('tbody', null, rows)))
      : h('p', null, 'The log has no base yet, so nothing can be restored.'),
  );
}
