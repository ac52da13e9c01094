"""The operator on a real cluster: installation by Helm, a Dynamo cluster in three zones, clients, failures."""

from __future__ import annotations

import json
import pathlib
import re
import shutil
import tempfile
import time

import monitoring
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

ROOT = HERE.parent.parent
CHART = ROOT / "charts" / "dynamo-operator"
DEFINITIONS = [f"{path.stem}.dynamo.internal" for path in sorted((CHART / "crd").glob("dynamo*.yaml"))]
# The nodes of the cluster demo, and their volumes.
SELECTOR = "app.kubernetes.io/name=dynamo,app.kubernetes.io/instance=demo,app.kubernetes.io/component=node"
RACKS = [{"name": "a", "zone": "z1"}, {"name": "b", "zone": "z2"}, {"name": "c", "zone": "z3"}]
# Most suites use clients that cannot log in. The others give CLOSED.
CLOSED = {"insecure": False}
SPEC = {"version": "test", "insecure": True, "replicas": 3, "racks": RACKS, "ring": {"partitions": 64}, "storage": {"size": "1Gi"},
        "pod": {"resources": {"requests": {"cpu": "50m", "memory": "128Mi"}, "limits": {"memory": "512Mi"}}}}


def cluster(name: str, **over: object) -> str:
    return json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": "DynamoCluster", "metadata": {"name": name},
                       "spec": {**SPEC, **over}})


def condition(kube: Kubernetes, name: str, kind: str) -> dict:
    return {entry["type"]: entry for entry in kube.get("dyn", name)["status"]["conditions"]}[kind]


def wait_until_ready(kube: Kubernetes, name: str, seconds: float) -> float:
    def ready() -> bool:
        generation = kube.get("dyn", name)["metadata"]["generation"]
        found = condition(kube, name, "Ready")
        return found["status"] == "True" and found["observedGeneration"] == generation

    return wait_for(f"{name} to be Ready", seconds, ready)


def wait_for_reason(kube: Kubernetes, name: str, reason: str, words: str, seconds: float = 60) -> str:
    def seen() -> bool:
        found = condition(kube, name, "Degraded")
        return found["reason"] == reason and words in found["message"]

    wait_for(f"{name} to report {reason} with '{words}'", seconds, seen)
    return condition(kube, name, "Degraded")["message"]


def load_image(binaries: pathlib.Path) -> int:
    """Loads the image of the tested programs into all nodes. Returns its size in MiB."""
    with tempfile.TemporaryDirectory() as directory:
        archive = pathlib.Path(directory) / "dynamo.tar"
        run(HERE / "pack", binaries, archive)
        run(HERE / "cluster", "load-image", archive)
        return archive.stat().st_size >> 20


def name_image(image: str, *names: str) -> None:
    """Adds names to an image that all nodes have."""
    for kube_node in ("n1", "n2", "n3"):
        for name in names:
            run(HERE / "node", "exec", kube_node, "ctr", "--namespace", "k8s.io", "images", "tag", "--force", image, name)


def install(kube: Kubernetes) -> str:
    started = time.monotonic()
    kube.shell("helm", "install", "dynamo-operator", str(CHART), "--namespace", kube.namespace, "--wait", "--timeout", "2m",
               "--set", "image.repository=localhost/dynamo,image.tag=test", seconds=150)
    installed = time.monotonic() - started

    def tested() -> bool:
        kube.shell("helm", "test", "dynamo-operator", "--namespace", kube.namespace, "--timeout", "1m", seconds=90)
        return True

    # After an outage of the API server, kube-proxy and DNS may need a minute to learn of a new Service.
    wait_for("helm test to pass", 150, tested)
    return f"installed in {installed:.1f} s, helm test passed"


def create(kube: Kubernetes, **over: object) -> str:
    started = time.monotonic()
    kube.apply(cluster("demo", **over))
    wait_until_ready(kube, "demo", 180)
    took = time.monotonic() - started
    status = kube.get("dyn", "demo")["status"]
    zones = sorted(node["zone"] for node in status["nodes"])
    if zones != ["z1", "z2", "z3"] or status["readyReplicas"] != 3 or status.get("operation"):
        raise Failed(f"status: {status}")
    return f"Ready with 3 pods in 3 zones after {took:.1f} s, epoch {status['ring']['epoch']}"


def create_closed(kube: Kubernetes) -> str:
    return create(kube, **CLOSED)


def cart(kube: Kubernetes) -> str:
    directory = ROOT / "examples" / "cart"
    kube.ctl("demo-a-0", "type", "create", "sets", "--datatype", "set")
    kube.apply(kube.kubectl("create", "configmap", "cart", "--dry-run=client", "--output", "yaml", f"--from-file={directory / 'cart.py'}"))
    kube.apply((directory / "job.yaml").read_text().replace("python:3-slim", "localhost/app:1"))
    kube.kubectl("wait", "--for=condition=Complete", "job/cart", "--timeout=110s")
    said = kube.kubectl("logs", "job/cart").strip()
    if not said.endswith(" 0 missing"):
        raise Failed(said)
    return said


def deleted_pod(kube: Kubernetes) -> str:
    before = {node["name"]: node for node in kube.get("dyn", "demo")["status"]["nodes"]}["demo-b-0"]
    started = time.monotonic()
    kube.kubectl("delete", "pod", "demo-b-0")

    def back() -> bool:
        now = {node["name"]: node for node in kube.get("dyn", "demo")["status"]["nodes"]}["demo-b-0"]
        return now["podUID"] != before["podUID"] and now["ready"] and now["nodeID"] == before["nodeID"]

    wait_for("demo-b-0 to be ready with its node ID", 90, back)
    wait_until_ready(kube, "demo", 60)
    return f"same node ID, Ready after {time.monotonic() - started:.1f} s"


def make_tiny_volume(kube: Kubernetes) -> None:
    """Creates a volume on the machine n1 that is smaller than the reserve of a node. Its storage class has no provisioner."""
    path = "/var/lib/dynamo-kube-volumes/tiny"
    run(HERE / "node", "exec", "n1", "sh", "-c", f"mkdir -p {path} && mount -t tmpfs -o size=32m,mode=777 tiny {path}")
    here = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["n1"]}
    kube.apply(json.dumps({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "tiny"}, "spec": {
        "capacity": {"storage": "32Mi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "tiny", "local": {"path": path},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}}}))


def invalid_clusters(kube: Kubernetes) -> str:
    make_tiny_volume(kube)
    one = {"replicas": 1, "racks": [{"name": "a"}], "replication": {"factor": 1}}
    kube.apply(cluster("noimage", **{**one, "image": "localhost/none:1"}))
    kube.apply(cluster("noclass", **{**one, "storage": {"size": "1Gi", "storageClassName": "none"}}))
    kube.apply(cluster("nospace", **{**one, "storage": {"size": "32Mi", "storageClassName": "tiny"}}))
    kube.apply(cluster("noduration", **{**one, "config": {"hint-retry-ms": "soon"}}))
    said = [wait_for_reason(kube, "noimage", "PodsBlocked", "localhost/none:1"),
            wait_for_reason(kube, "noclass", "PodsBlocked", "Unschedulable"),
            wait_for_reason(kube, "nospace", "VolumeFull", "increase spec.storage.size"),
            wait_for_reason(kube, "noduration", "SpecInvalid", "spec.config.hint-retry-ms")]
    if (crashes := kube.get("pods", "nospace-a-0")["status"]["containerStatuses"][0]["restartCount"]):
        raise Failed(f"the node with the small volume was restarted {crashes} times")
    restarts = kube.get("pods", labels="app.kubernetes.io/name=dynamo-operator")["items"][0]["status"]["containerStatuses"][0]["restartCount"]
    for name in ("noimage", "noclass", "nospace", "noduration"):
        kube.kubectl("delete", "dyn", name)
    if restarts:
        raise Failed(f"the operator was restarted {restarts} times")
    return "; ".join(text[:60] for text in said)


def reinstall(kube: Kubernetes) -> str:
    uids = pod_uids(kube)
    kube.shell("helm", "uninstall", "dynamo-operator", "--namespace", kube.namespace, "--wait", "--timeout", "1m", seconds=90)
    kube.kubectl("delete", "job", "cart")
    cart(kube)
    if pod_uids(kube) != uids or not kube.get("dyn", "demo")["status"]["clusterID"]:
        raise Failed(f"UIDs before {uids}, now {pod_uids(kube)}")
    install(kube)
    wait_until_ready(kube, "demo", 90)
    return "cluster, pods and CRD survive the removal; Ready after the reinstallation, no pod restarted"


def pod_uids(kube: Kubernetes) -> dict[str, str]:
    """UIDs of the pods of the cluster demo. Pods of other clusters may still be terminating."""
    pods = kube.get("pods", labels=SELECTOR)["items"]
    return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in pods}


def upgrade(kube: Kubernetes) -> str:
    """Upgrades to a chart whose CRD has an additional field and column, without restarting nodes."""
    uids = pod_uids(kube)
    with tempfile.TemporaryDirectory() as directory:
        chart = pathlib.Path(directory) / "dynamo-operator"
        shutil.copytree(CHART, chart)
        crd = chart / "crd" / "dynamoclusters.yaml"
        text = crd.read_text()
        for before, more in (("                paused: {", "                note: {type: string, description: Of the next version.}\n"),
                             ("        - {name: Version, ", "        - {name: Note, type: string, jsonPath: .spec.note}\n")):
            if text.count(before) != 1:
                raise Failed(f"{text.count(before)} times '{before}' in {crd}")
            text = text.replace(before, more + before)
        crd.write_text(text)
        kube.shell("helm", "upgrade", "dynamo-operator", str(chart), "--namespace", kube.namespace, "--reuse-values",
                   "--set", "logLevel=debug", "--wait", "--timeout", "2m", seconds=150)
    wait_for("the new field", 30, lambda: "Of the next version" in kube.kubectl("explain", "dynamocluster.spec.note"))
    kube.kubectl("patch", "dyn", "demo", "--type=merge", '--patch={"spec": {"note": "seen"}}')
    took = wait_until_ready(kube, "demo", 90)
    if "seen" not in kube.kubectl("get", "dyn", "demo").split() or pod_uids(kube) != uids:
        raise Failed(f"{kube.kubectl('get', 'dyn', 'demo')}\nUIDs before {uids}, now {pod_uids(kube)}")
    return f"the CRD has the new field and column; Ready {took:.1f} s after its use, no node restarted"


def delete(kube: Kubernetes) -> str:
    kube.kubectl("delete", "dyn", "demo")
    selector = "app.kubernetes.io/name=dynamo,app.kubernetes.io/instance=demo"
    wait_for("the pods to be deleted", 150, lambda: not any(
        kube.get(kind, labels=selector)["items"] for kind in ("pods", "services", "statefulsets")))
    volumes = kube.get("pvc", labels=selector)["items"]
    if len(volumes) != 3:
        raise Failed(f"{len(volumes)} volumes are left")
    kube.apply(cluster("demo", **CLOSED))
    message = wait_for_reason(kube, "demo", "VolumesOfAnotherCluster", "adopt-cluster-id")
    old = volumes[0]["metadata"]["labels"]["dynamo.internal/cluster-id"]
    kube.kubectl("annotate", "dyn", "demo", f"dynamo.internal/adopt-cluster-id={old}")
    took = wait_until_ready(kube, "demo", 120)
    kube.kubectl("delete", "job", "cart")
    cart(kube)
    return f"3 volumes kept; {message[:40]}...; adopted and Ready after {took:.1f} s with what was in the cart"


def metrics_of(kube: Kubernetes, pod: str, port: int) -> str:
    return kube.kubectl("get", "--raw", f"/api/v1/namespaces/{kube.namespace}/pods/{pod}:{port}/proxy/metrics")


def metrics_of_operator(kube: Kubernetes) -> str:
    """Metrics of the operator's pod that is not terminating."""
    pods = [pod["metadata"] for pod in kube.get("pods", labels="app.kubernetes.io/name=dynamo-operator")["items"]]
    (operator,) = [pod["name"] for pod in pods if "deletionTimestamp" not in pod]
    return metrics_of(kube, operator, 8080)


def await_reconciliations(kube: Kubernetes, times: int) -> None:
    """Waits for a number of reconciliations. What the operator has not done by then, it does not intend to do."""
    def passes() -> float:
        return sum(map(float, re.findall(r"^controller_runtime_reconcile_total{.*} (\S+)$", metrics_of_operator(kube), re.MULTILINE)))

    before = passes()
    wait_for(f"{times} more reconciliations", 40 * times, lambda: passes() >= before + times)


def metrics(kube: Kubernetes) -> str:
    """Checks that nodes and the operator export all metrics of the alerts and dashboards."""
    nodes = monitoring.check_metrics("nodes", metrics_of(kube, "demo-a-0", 8091))
    kube.apply(json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": "DynamoBackupSchedule", "metadata": {"name": "nightly"},
                           "spec": {"cluster": "demo", "url": "file:///backups", "schedule": "@daily", "suspend": True}}))
    kube.kubectl("wait", "--for=condition=Ready", "dynbs/nightly", "--timeout=30s")
    wait_for("the schedule's metrics", 30, lambda: "dynamo_operator_schedule_ready{" in metrics_of_operator(kube))
    operator = monitoring.check_metrics("operator", metrics_of_operator(kube))
    kube.kubectl("delete", "dynbs/nightly")
    return f"{nodes} metrics of nodes and {operator} of the operator, all exported"


STEPS = [("operator: install", install), ("operator: create", create_closed), ("operator: metrics", metrics), ("operator: cart", cart),
         ("operator: deleted pod", deleted_pod), ("operator: invalid clusters", invalid_clusters),
         ("operator: upgrade", upgrade), ("operator: reinstall", reinstall), ("operator: delete and adopt", delete)]


def setup(kube: Kubernetes) -> None:
    kube.kubectl("label", "namespace", kube.namespace, "pod-security.kubernetes.io/enforce=restricted", "--overwrite")


def teardown(kube: Kubernetes) -> None:
    """Deletes the CRD, which Helm keeps, because it belongs to the release in this namespace."""
    kube.kubectl("delete", "dyn", "--all", "--timeout=60s")
    kube.shell("helm", "uninstall", "dynamo-operator", "--namespace", kube.namespace, "--wait", "--timeout", "1m", seconds=90)
    kube.shell("kubectl", "delete", "crd", *DEFINITIONS, "--timeout=60s", seconds=90)
