// What to do about an alert, where the node runs. The manual's remedies are those for Kubernetes.
import { known } from './data.js';
import { inline, remedyOf } from './manual.js';

const kReplace = '[replace the node](operations.md#replace-a-lost-node)';
const kLog = '`journalctl -u dynamo` with the Debian package';

const kOnServers = {
  DynamoMemberDown: () =>
    `Start it again, or check its network if it is running. Its log says what happened (${kLog}). If its disk is lost, ${kReplace}.`,
  DynamoMemberLost: () => `Start an empty node, and ${kReplace}.`,
  DynamoStorageFailed: () => `Its log has the cause (${kLog}). Stop it, and ${kReplace}.`,
  DynamoDiskFull: () => 'Other members store its writes as hints. Free up space on the disk of its `data-dir`.',
  DynamoDiskFillsUp: () =>
    'Free up space on the disk of its `data-dir`, or [add nodes](operations.md#grow), which takes a while.',
};

// People paste the commands into a shell.
const isKubernetesName = (name) => /^[a-z\d][a-z\d.-]*$/.test(name);

/** A command for the namespace of this node. */
export const kubectl = (words) =>
  `kubectl ${words}${isKubernetesName(known.namespace) ? ` --namespace ${known.namespace}` : ''}`;

// A pod has the name of its member.
const kInPods = {
  DynamoMemberDown: (pod) =>
    `\`${kubectl(`describe pod ${pod}`)}\` shows whether it is running, and if not, why. If it is running, check the network ` +
    `and its policies for port 8099. If it has restarted, \`${kubectl(`logs --previous ${pod}`)}\` says why. ` +
    'The operator [replaces a lost volume](kubernetes.md#lost-volumes).',
  DynamoMemberLost: () =>
    `\`${kubectl('describe dyn')}\` shows what its [replacement](kubernetes.md#lost-volumes) is waiting for.`,
  DynamoDiskFillsUp: () => '[Enlarge the volume](kubernetes.md#change-a-cluster), or add nodes, which takes a while.',
  DynamoStorageFailed: (pod) =>
    `\`${kubectl(`logs ${pod}`)}\` has the cause. [Replace its disk](monitoring.md#replace-a-broken-disk).`,
};

/** `id`: the member that it is about, if any. One that has not told where it runs is taken to run where this node does. */
export function adviceOn(alert, id, changed) {
  const advice = ((known.figures.get(id)?.kubernetes ?? known.inPod) ? kInPods : kOnServers)[alert];
  if (!advice) return remedyOf(alert, changed);
  const name = known.members.find((m) => m.id === id)?.name ?? '';
  return inline(advice(isKubernetesName(name) ? name : 'POD'), 'monitoring');
}
