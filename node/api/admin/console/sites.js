// The other sites, and their lags.
import { h } from './dom.js';
import { micros, seconds } from './text.js';

const kLateMs = 60_000;
const kAdvice = {
  unreachable:
    'Check that the site runs, that its address and port are reachable from here, and its certificate. If the site is lost, [remove it](sites.md#a-lost-site).',
  refused:
    'The other site does not know this one. Run `dynamoctl site add` there, and compare `dynamoctl site status` at both.',
  'lists differ': 'Run the same `dynamoctl type share` at all sites, or the same `site remove` at each remaining one.',
  stale: 'The site has missed deletions, and [must be set up again](sites.md#a-stale-site).',
};
const lagOf = ({ lagMs = null }) =>
  lagMs === null
    ? 'unknown'
    : lagMs === 0
      ? '0'
      : lagMs < 1000
        ? micros(lagMs * 1000)
        : seconds(Math.ceil(lagMs / 1000));

/** What needs attention. `all`: as /sites, or null. */
export function aboutSites(all) {
  if (all?.stale) return [{ level: 'bad', text: `This site, ${all.name}, is stale: shared types refuse all clients` }];
  const found = all?.drained
    ? [{ level: 'warn', text: `Site ${all.name} is drained: shared types refuse writes` }]
    : [];
  for (const site of all?.sites ?? []) {
    const text = `Site ${site.name}: ${site.state}, lag ${lagOf(site)}${site.message && `; ${site.message}`}`;
    found.push(...site.warnings.map((warning) => ({ level: 'warn', text: `Site ${site.name}: ${warning}` })));
    if (site.state === 'seeding') found.push({ level: 'note', text });
    else if (site.lagMs > kLateMs || !['replicating', 'comparing'].includes(site.state)) {
      found.push({ level: 'warn', alert: 'DynamoSiteLagging', advice: kAdvice[site.state], text });
    }
  }
  return found;
}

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
