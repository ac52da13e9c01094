// One member: where it is, what it runs and uses, and what it did in the last hour.
import { h, link } from './dom.js';
import { known } from './data.js';
import { clockLeadOf } from './figures.js';
import { attention, hintsFor, isDown } from './attention.js';
import { attentionList, lastHour, mark, stateOf } from './overview.js';
import { bytes, micros, momentOf, percent, plural, seconds, whole } from './text.js';

const kStart = 'process_start_time_seconds';
const kApis = { http: 'HTTP', pb: 'Protocol Buffers', redis: 'Redis', dynamodb: 'DynamoDB', admin: 'admin' };
// A node takes this long after its start to find out who is down.
const kNoticeSeconds = 60;
const kShares = {
  values: 'Values',
  object_caches: 'Object caches',
  block_cache: 'Block cache',
  write_buffers: 'Write buffers',
  compactions: 'Compactions',
  connections: 'Connections',
  small_requests: 'Small requests',
  handshakes: 'Handshakes',
  site_queues: 'Site queues',
  margin: 'Margin',
};

/** `at`: in seconds, by the clock of the member `id`. */
function since(at, id) {
  const atMs = at * 1000 - clockLeadOf(id);
  return `${momentOf(atMs)} (${seconds(Math.max(0, Date.now() - atMs) / 1000)})`;
}

function downSince({ id }) {
  const self = known.metricsOfSelf;
  const own = known.metrics.get(self?.id);
  if (!own?.has(kStart)) return null;
  const started = own.get(kStart);
  const noticed = own.get(`dynamo_membership_last_down_timestamp_seconds{member="${id}"}`) ?? started;
  return noticed - started > kNoticeSeconds
    ? since(noticed, self.id)
    : `${since(noticed, self.id)} or earlier, since ${self.name} had only just started`;
}

function connections(metrics) {
  const of = (api) =>
    [...metrics]
      .filter(([name]) => name.startsWith('dynamo_client_connections{') && name.includes(`api="${api}"`))
      .reduce((sum, [, count]) => sum + count, 0);
  return Object.entries(kApis)
    .map(([api, title]) => `${whole(of(api))} ${title}`.replaceAll(' ', '\u00a0'))
    .join(', ');
}

function pauses(metrics) {
  const count = metrics.get('dynamo_consistent_pause_seconds_count') ?? 0;
  if (count === 0) return '0';
  return `${whole(count)}, for ${micros((metrics.get('dynamo_consistent_pause_seconds_sum') / count) * 1e6)} on average`;
}

function memoryShares(metrics) {
  if (!metrics) return [];
  const of = (name, share) => bytes(metrics.get(`dynamo_memory_${name}_bytes{share="${share}"}`) ?? 0);
  return [
    ['Budget', bytes(metrics.get('dynamo_memory_budget_bytes') ?? 0)],
    ...Object.entries(kShares).map(([share, title]) => [title, `${of('used', share)} of ${of('share', share)}`]),
    ['Times near the limit', whole(metrics.get('dynamo_memory_guard_total') ?? 0)],
  ];
}

/** `facts`: [name, value]; those without a value are left out. */
export function factsView(title, facts) {
  const given = facts.filter(([, value]) => value);
  return (
    given.length > 0 &&
    h(
      'section',
      { 'data-key': title },
      h('h2', null, title),
      h(
        'dl',
        null,
        given.map(([name, value]) => [h('dt', null, name), h('dd', null, h('bdi', null, value))]),
      ),
    )
  );
}

function factsOf(member) {
  const down = isDown(member);
  const told = known.figures.get(member.id);
  const figures = down || told?.error ? null : told;
  const metrics = down ? null : known.metrics.get(member.id);
  const disk = figures?.disk;
  const log = metrics?.get('dynamo_storage_log_bytes');
  const total = (name) => metrics && whole(metrics.get(name) ?? 0);
  const partitions = known.topology?.partitions;
  return h(
    'div',
    { class: 'facts', 'data-key': 'facts' },
    factsView('Node', [
      ['Down since', down && downSince(member)],
      ['Up since', metrics?.has(kStart) && since(metrics.get(kStart), member.id)],
      ['Version', member.version],
      ['Zone', member.zone],
      ['Id', member.id],
      ['Owns', partitions && `${whole(member.tokens)} of ${plural(partitions, 'partition')}`],
      ['Pending hints', whole(hintsFor(known.figures).get(member.id) ?? 0)],
    ]),
    factsView('Addresses', [
      ['Peers', member.peerAddress],
      ['HTTP', member.httpAddress],
      ['Protocol Buffers', member.pbAddress],
      ['Redis', told?.addresses?.redis],
      ['DynamoDB', told?.addresses?.dynamodb],
      ['Admin', member.adminAddress],
    ]),
    factsView('Use', [
      ['Memory', figures && bytes(figures.memoryBytes)],
      ['Data', disk && `${bytes(disk.dataBytes)} in files${log === undefined ? '' : `, ${bytes(log)} in the log`}`],
      [
        'Disk',
        disk?.capacityBytes > 0 &&
          `${percent(1 - disk.freeBytes / disk.capacityBytes)} full, ${bytes(disk.freeBytes)} free`,
      ],
      ['Cores', figures?.cores],
      ['Connections', metrics && connections(metrics)],
    ]),
    factsView('Memory', memoryShares(metrics)),
    factsView('Since startup', [
      ['Client requests', total('dynamo_coordinator_requests_total')],
      ['Redis commands', total('dynamo_redis_commands_total')],
      ['Peer requests', total('dynamo_peer_requests_total')],
      ['Hints kept for others', total('dynamo_hints_stored_total')],
    ]),
    known.topology?.types.some(({ policy }) => policy === 'consistent') &&
      factsView('Consistent types', [
        ['Partitions led now', total('dynamo_consistent_partitions_led')],
        ['Terms begun', total('dynamo_consistent_terms_total')],
        ['Steps decided', total('dynamo_consistent_steps_total')],
        ['Paused requests', metrics && pauses(metrics)],
        ['Failed without a majority', total('dynamo_consistent_unavailable_total')],
      ]),
  );
}

export function memberView([id], changed) {
  const member = known.members.find((m) => m.id === id);
  if (!member) return h('p', null, 'There is no such member. ', link('overview', 'All members'));
  const [level, words] = stateOf(member, known.figures.get(id));
  const found = attention(known).filter((finding) => finding.member === id);
  return h(
    'div',
    { class: 'member', 'data-key': id },
    h(
      'section',
      { class: `verdict ${level}` },
      h(
        'h1',
        null,
        mark(level),
        h('bdi', null, member.name),
        h('span', { class: 'soft' }, ` ${words || 'not a member'}`),
      ),
    ),
    attentionList(found),
    factsOf(member),
    lastHour([id], changed),
    h(
      'p',
      { class: 'soft' },
      'The charts count the requests that it coordinates, not those that it serves as a replica.',
    ),
  );
}
