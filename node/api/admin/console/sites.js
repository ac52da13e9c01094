// The other sites, and their lags.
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

export function sitesTable(all) {
  if (!all?.sites.length) return null;
  const row = (tag, cells) => h('tr', null, ...cells.map((cell) => h(tag, null, cell)));
  const rows = all.sites.map((site) => row('td', [site.name, lagOf(site), site.state, site.types.join(', ')]));
  const head = h('thead', null, row('th', ['Site', 'Lag', 'State', 'Shared types']));
  return h(
    'section',
    { 'data-key': 'sites' },
    h('h2', null, 'Sites', h('span', { class: 'soft' }, ` this is ${all.name}`)),
    h('div', { class: 'scroll' }, h('table', null, head, h('tbody', null, rows))),
  );
}
