"""What people adapt: pods, the Service, storage, the number of nodes and the users of a cluster."""

from __future__ import annotations

import functools
import json

import clusters
import replacement
import scaling
from app import App
from definition import expect
from kubernetes import Failed, Kubernetes, wait_for

RESTRICTED = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
# Reads with what the Secret of a user has.
READER = """
apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: reader
      image: localhost/app:1
      command:
        - sh
        - -c
        - |
          ask() { curl --silent --show-error --cacert ca.crt --user "$(cat username):$(cat password)" "$@"; echo; }
          ask "$(cat uri)/types/siblings/buckets/load/keys?keys=true"
          ask --request DELETE "$(cat uri)/types/siblings/buckets/load/keys/1"
      workingDir: /login
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: login, mountPath: /login}]
  volumes: [{name: login, secret: {secretName: shop-dynamo}}]
"""


def patch(kube: Kubernetes, **spec: object) -> None:
    kube.kubectl("patch", "dyn", "demo", "--type=merge", "--patch", json.dumps({"spec": spec}))


# The field that the API server refuses, with a part of the spec that has it.
MISTAKES: list[tuple[str, dict[str, object]]] = [
    ("spec.serviceTemplate.spec.loadBalancerSourceRange", {"serviceTemplate": {"spec": {"loadBalancerSourceRange": ["10.0.0.0/8"]}}}),
    ("spec.serviceTemplate.spec.sessionAffinity", {"serviceTemplate": {"spec": {"sessionAffinity": "Sticky"}}}),
    ("spec.podTemplate.metadata.labels", {"podTemplate": {"metadata": {"labels": {"team": "the shop"}}}}),
    ("spec.podTemplate.spec.volumes[mine].secret.secretName", {"podTemplate": {"spec": {"volumes": [{"name": "mine", "secret": {}}]}}}),
    ("spec.podTemplate or spec.pod", {"podTemplate": {"spec": {"volumes": [{"name": "mine", "emptyDir": {"sizeLimit": "1gi"}}]}}}),
    ("spec.podTemplate.spec.containers[node].env[WORKERS].value",
     {"podTemplate": {"spec": {"containers": [{"name": "node", "env": [{"name": "WORKERS", "value": 4}]}]}}}),
]


def mistakes(kube: Kubernetes) -> str:
    """Each is named, and a volume that is lost during the last one is replaced."""
    for field, spec in MISTAKES:
        patch(kube, podTemplate=None, serviceTemplate=None)
        patch(kube, **spec)
        clusters.wait_for_reason(kube, "demo", "SpecInvalid", f"{field}: refused by the API server")
        if (available := clusters.condition(kube, "demo", "Available"))["status"] != "True":
            raise Failed(f"{field}: {available}")
    before, replaced = replacement.node_id(kube, "demo-b-0"), scaling.events(kube, "ReplacementCompleted")
    kube.kubectl("delete", "pvc/data-demo-b-0", "pod/demo-b-0", "--wait=false")
    wait_for("the replacement", 180, lambda: scaling.events(kube, "ReplacementCompleted") > replaced)
    patch(kube, podTemplate=None)
    clusters.wait_until_ready(kube, "demo", 60)
    if replacement.node_id(kube, "demo-b-0") == before:
        raise Failed("demo-b-0 runs the same node")
    return f"{len(MISTAKES)} fields named; a lost volume replaced meanwhile"


def templates(kube: Kubernetes) -> str:
    """Adds a sidecar, a priority, an affinity, variables and the annotation of an internal balancer."""
    kube.kubectl("create", "configmap", "variables", "--from-literal=DYNAMO_ADMIN_PORT=9000")
    node = {"name": "node", "envFrom": [{"configMapRef": {"name": "variables"}}]}
    linux = {"matchExpressions": [{"key": "kubernetes.io/os", "operator": "In", "values": ["linux"]}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [linux]}}}
    kube.shell("kubectl", "create", "priorityclass", "high", "--value=1000")
    stops = ["sh", "-c", "trap exit TERM; sleep infinity & wait"]
    sidecar = {"name": "logs", "image": "localhost/app:1", "command": stops, "securityContext": RESTRICTED}
    patch(kube, podTemplate={"metadata": {"labels": {"team": "shop"}},
                             "spec": {"priorityClassName": "high", "containers": [sidecar, node], "affinity": affinity}},
          service={"type": "LoadBalancer"},
          serviceTemplate={"metadata": {"annotations": {"example.org/internal": "true"}}, "spec": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}})
    took = clusters.wait_until_ready(kube, "demo", 300)
    pods = kube.get("pods", labels=f"{clusters.SELECTOR},team=shop")["items"]
    found = {(len(pod["spec"]["containers"]), pod["spec"]["priorityClassName"]) for pod in pods}
    service = kube.get("services", "demo")
    if len(pods) != 3 or found != {(2, "high")} or service["metadata"]["annotations"].get("example.org/internal") != "true" \
            or service["spec"].get("loadBalancerSourceRanges") != ["10.0.0.0/8"]:
        raise Failed(f"{len(pods)} pods with {found}, Service {service}")
    if not all("topology.kubernetes.io/zone" in json.dumps(pod["spec"]["affinity"]) for pod in pods):
        raise Failed(f"pods without their zone: {[pod['spec']['affinity'] for pod in pods]}")
    kube.ctl("demo-a-0", "status")
    return f"3 pods with sidecar and priority in their zones, an internal balancer, after {took:.1f} s"


def other_storage(kube: Kubernetes) -> str:
    """Moves the data of one rack to another storage class."""
    rest, fast = clusters.RACKS[1:], {"name": "fast", "zone": "z1", "storageClassName": "local-growing"}

    def change() -> None:
        patch(kube, racks=[{**clusters.RACKS[0], "replicas": 0}, *rest, {**fast, "replicas": 1}])
        scaling.settle(kube, 3)

    said = scaling.under_load(kube, "storage", change)
    claims = {claim["metadata"]["name"]: claim["spec"]["storageClassName"] for claim in kube.get("pvc", labels=clusters.SELECTOR)["items"]}
    if claims != {"data-demo-b-0": "local", "data-demo-c-0": "local", "data-demo-fast-0": "local-growing"}:
        raise Failed(f"claims {claims}")
    patch(kube, racks=[{**clusters.RACKS[0], "replicas": 0}, *rest, fast])  # From now on it grows as the others.
    return f"rack a is empty, and its data in another class; {said}"


def many_nodes(kube: Kubernetes) -> str:
    """All new nodes join in one change of the ring."""
    def change() -> None:
        scaling.scale(kube, 7)
        scaling.settle(kube, 7)

    before = scaling.events(kube, "NodeJoined")
    said = scaling.under_load(kube, "many", change)
    if (changes := scaling.events(kube, "NodeJoined") - before) != 1:
        raise Failed(f"{changes} changes of the ring")
    # The last step restarts each node several times.
    scaling.scale(kube, 3)
    scaling.settle(kube, 3)
    return f"3 to 7 in one change of the ring: {said}"


def roles(kube: Kubernetes) -> str:
    """What the chart adds to the roles of Kubernetes."""
    for role in ("view", "edit", "admin"):
        kube.kubectl("create", "rolebinding", role, f"--clusterrole={role}", f"--user={role}")
        wait_for(f"{role} to list clusters", 30, functools.partial(kube.kubectl, "get", "dyn", f"--as={role}", "--output=name"))
        if "/demo" not in kube.kubectl("get", ",".join(["dynamo", *clusters.DEFINITIONS]), f"--as={role}", "--output=name"):
            raise Failed(f"{role} sees no cluster")
    if "dynamo.internal" in kube.kubectl("api-resources", "--categories=all", "--output=name"):
        raise Failed("a kind is in the category all")
    scale = ("scale", "dyn/demo", "--replicas=3", "--dry-run=server")
    expect(kube, "forbidden", *scale, "--as=view")
    expect(kube, "", *scale, "--as=edit")
    expect(kube, "", "delete", ",".join(clusters.DEFINITIONS), "--all", "--dry-run=server", "--as=admin")
    expect(kube, "forbidden", "patch", "dyn/demo", "--subresource=status", "--type=merge", "--patch={}", "--as=admin")
    health = kube.kubectl("patch", "configmap", "demo-nodes", "--type=merge", "--dry-run=server", "--output=json",
                          "--patch-file", str(clusters.CHART / "argocd-health.yaml"))
    if sum("obj.status" in script for script in json.loads(health)["data"].values()) != len(clusters.DEFINITIONS):
        raise Failed(health)
    return "view reads, edit and admin write, none writes a status; the patch for Argo CD applies"


def user(kube: Kubernetes) -> str:
    """An application logs in with the Secret of one resource."""
    kube.apply(json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": "DynamoUser", "metadata": {"name": "shop"}, "spec": {
        "cluster": "demo", "grants": [{"permissions": ["riak_kv.get", "riak_kv.list_keys"], "type": "siblings", "bucket": "*"}]}}))
    patch(kube, tls={"clients": "Required"}, auth={"enabled": True}, clientGracePeriod="0s")
    clusters.wait_until_ready(kube, "demo", 600)
    kube.kubectl("wait", "--for=condition=Ready", "dynamouser/shop", "--timeout=60s")
    wait_for("the Secret to have the address", 60, lambda: "uri" in kube.get("secrets", "shop-dynamo")["data"])
    kube.apply(READER)
    kube.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/reader", "--timeout=60s")
    said = kube.kubectl("logs", "reader")
    if '"keys"' not in said or "Permission denied" not in said:
        raise Failed(said)
    return "logged in over TLS; may read, and may not delete"


STEPS = [("adapting: mistakes", mistakes), ("adapting: templates", templates), ("adapting: other storage", other_storage),
         ("adapting: many nodes", many_nodes), ("adapting: roles", roles), ("adapting: user", user)]


def setup(kube: Kubernetes) -> None:
    clusters.install(kube)
    clusters.create(kube)
    App(kube, "demo").start()


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
