// The other sites and the replicas of global tables, and their lags.
import { h } from './dom.js';
import { micros, seconds } from './text.js';

const lagOf = ({ lagMs = null }) =>
  lagMs === null
    ? 'unknown'
    : lagMs === 0
      ? '0'
      : lagMs < 1000
        ? micros(lagMs * 1000)
        : seconds(Math.ceil(lagMs / 1000));

const row = (tag, cells) => h('tr', null, ...cells.map((cell) => h(tag, null, cell)));

function grid(titles, rows) {
  const body = rows.map((cells) => row('td', cells));
  return h('div', { class: 'scroll' }, h('table', null, h('thead', null, row('th', titles)), h('tbody', null, body)));
}

export function sitesTable(all) {
  if (!all?.sites.length) return null;
  const sites = all.sites.map((site) => [site.name, lagOf(site), site.state, site.types.join(', ')]);
  const replicas = all.sites.flatMap((site) =>
    (site.tables ?? []).map((table) => [table.name, site.name, lagOf(table), table.state]),
  );
  return h(
    'section',
    { 'data-key': 'sites' },
    h('h2', null, 'Sites', h('span', { class: 'soft' }, ` this is ${all.name}`)),
    grid(['Site', 'Lag', 'State', 'Shared types'], sites),
    replicas.length > 0 ? grid(['Global table', 'Replica at', 'Lag', 'State'], replicas.sort()) : null,
  );
}
