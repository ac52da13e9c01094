// The frame of the page: which view is shown, and what comes before any of them.
import { h, link, morphChildren } from './dom.js';
import { known, needsAdministrator, onChange, show } from './data.js';
import { login, signInWithToken, signOut, userName } from './login.js';
import { currentAddress } from './address.js';
import { closeDialog } from './dialog.js';
import { mark, overviewView } from './overview.js';
import { memberView } from './member.js';
import { ringView } from './ring.js';
import { forgetKeys, keysView } from './keys.js';
import { tablesView } from './tables.js';
import { forgetItems } from './items.js';
import { usageView } from './usage.js';
import { jobsView } from './jobs.js';
import { forgetScroll, manualView } from './manual.js';
import { attention, isMember, verdict } from './attention.js';
import { seconds } from './text.js';
import { signIn } from './user.js';

const kViews = {
  overview: ['Overview', overviewView],
  ring: ['Ring', ringView],
  keys: ['Keys', keysView],
  tables: ['Tables', tablesView],
  usage: ['Usage', usageView],
  jobs: ['Jobs', jobsView],
  manual: ['Manual', manualView],
  member: ['Member', memberView],
};

const place = () => {
  const [view, ...parts] = currentAddress().path.split('/');
  return Object.hasOwn(kViews, view) ? [view, parts] : ['overview', []];
};

function askForToken() {
  const onsubmit = (event) => {
    event.preventDefault();
    signInWithToken(event.target.elements.token.value.trim());
  };
  return h(
    'form',
    { class: 'sign-in', onsubmit, 'data-key': 'token' },
    h('h1', null, 'Administrators only'),
    h(
      'p',
      null,
      'This port requires the admin token, which is in the file that the setting ',
      h('code', null, 'admin-token-file'),
      ' names. The operator keeps it in the Secret ',
      h('code', null, 'CLUSTER-admin'),
      ". The token stays in this tab. A node without a token needs an administrator's certificate in this browser.",
    ),
    login.token !== null && h('p', { class: 'problem', role: 'alert' }, 'The node does not accept this token.'),
    h('label', null, 'Token', h('input', { name: 'token', type: 'password', required: true, autocomplete: 'off' })),
    h('button', { class: 'main' }, 'Show the cluster'),
  );
}

const askForUser = () =>
  signIn(
    'This node has no admin token. Sign in as a user with all grants.',
    'This user lacks a grant, or the name or the password is wrong.',
  );

const noCluster = () =>
  h(
    'div',
    { 'data-key': 'none' },
    h('h1', null, 'This node is not in a cluster'),
    h(
      'p',
      null,
      `${known.self?.name ?? 'This node'} is running but stores no data. `,
      known.inPod && [
        'The operator creates the cluster once all its pods run, adds new pods and replaces lost volumes: ',
        h(
          'code',
          null,
          `kubectl describe dyn${/^[a-z\d-]+$/.test(known.namespace) ? ` --namespace ${known.namespace}` : ''}`,
        ),
        ' shows what it is waiting for. The following applies only to nodes without the operator. ',
      ],
      'If a cluster exists, ',
      link('manual/operations/grow', 'let this node join it'),
      '. Otherwise, create a new cluster from this node alone, or list more nodes:',
    ),
    h(
      'pre',
      null,
      `dynamoctl --admin ${known.self?.adminAddress || '127.0.0.1:8091'} ` +
        `${login.token && !known.inPod ? '--admin-token-file FILE ' : ''}cluster create ` +
        `--members ${known.self?.peerAddress ?? '127.0.0.1:8099'}`,
    ),
  );

const removed = () =>
  h(
    'div',
    { 'data-key': 'removed' },
    h('h1', null, 'This node was removed from the cluster'),
    h('p', null, 'Open the console of a member. Stop this node, and empty its volume before it starts again.'),
  );

// Other members' consoles, for when this one's node is gone. A browser does not reach the addresses of pods, and one
// that comes through a proxy or a tunnel may not reach those of the members.
function silence() {
  const { problem } = known;
  const isDirect = location.pathname === '/console' && known.self?.adminAddress?.endsWith(`:${location.port}`);
  const others = known.members
    .filter((m) => isMember(m) && m.id !== known.self?.id && m.liveness === 'alive' && m.adminAddress)
    .slice(0, 5);
  return h(
    'p',
    { class: 'silence' },
    mark('bad'),
    known.heardAt === 0
      ? 'This node is not responding'
      : `${known.self?.name ?? 'This node'} has not responded for ${seconds((Date.now() - known.heardAt) / 1000)}`,
    problem.status ? `: ${problem.message}. ` : '. ',
    !known.inPod &&
      isDirect &&
      others.length > 0 && [
        'Try another node: ',
        others.map((m, i) => [
          i > 0 && ', ',
          h('a', { href: `${location.protocol}//${m.adminAddress}/console${location.hash}` }, m.name),
        ]),
      ],
  );
}

function header(view) {
  const name = known.topology ? known.topology.clusterID.slice(0, 8) : '';
  return [
    h(
      'a',
      { class: 'brand', href: '#overview' },
      'Dynamo',
      name && h('code', { title: `Cluster ${known.topology.clusterID}` }, name),
    ),
    h(
      'nav',
      { 'aria-label': 'Views' },
      Object.entries(kViews)
        .filter(([id]) => id !== 'member')
        .map(([id, [title]]) => h('a', { href: `#${id}`, 'aria-current': id === view ? 'page' : null }, title)),
    ),
    known.self && h('span', { class: 'soft seen' }, 'as seen by ', h('bdi', null, known.self.name)),
    (login.token !== null || userName !== null) && h('button', { class: 'quiet', onclick: signOut }, 'Sign out'),
  ];
}

function contents(view, parts) {
  if (needsAdministrator()) return [known.problem.who === 'administrator' ? askForToken() : askForUser()];
  // The view keeps its place, and so what was typed into it.
  const notice = known.problem ? silence() : document.createTextNode('');
  if (view === 'manual') return [notice, manualView(parts, changed)];
  if (known.isRemoved) return [notice, removed()];
  const reads = known.members.length > 0;
  return [
    notice,
    known.hasNoCluster
      ? noCluster()
      : reads
        ? kViews[view][1](parts, changed)
        : !known.problem && h('p', { class: 'soft' }, 'Loading…'),
  ];
}

let spoken = '';
function speak() {
  if (!known.self || known.hasNoCluster || known.isRemoved || needsAdministrator()) return;
  const { title } = verdict(known, attention(known));
  if (title !== spoken && spoken !== '') document.getElementById('spoken').textContent = title;
  spoken = title;
}

function draw() {
  const [view, parts] = place();
  const secret = needsAdministrator();
  if (secret) closeDialog();
  morphChildren(
    document.getElementById('header'),
    secret ? [h('span', { class: 'brand' }, 'Dynamo')] : header(view).filter(Boolean),
  );
  morphChildren(document.getElementById('main'), contents(view, parts).filter(Boolean));
  document.title = `${kViews[view][0]} · Dynamo`;
  speak();
}

let frame = 0;
function changed() {
  cancelAnimationFrame(frame);
  frame = requestAnimationFrame(draw);
}

let shownPath = currentAddress().path;
onChange(changed);
addEventListener('hashchange', () => {
  changed();
  if (currentAddress().path === shownPath) return; // Another search in the same view.
  shownPath = currentAddress().path;
  if (place()[0] !== 'keys') forgetKeys();
  if (place()[0] !== 'tables' || !place()[1][0]) forgetItems();
  show(...place());
  scrollTo(0, 0);
  forgetScroll();
});
addEventListener('resize', changed);
show(...place());
changed();
