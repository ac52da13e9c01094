"""Losses of volumes and Kubernetes nodes under load. The operator replaces the Dynamo nodes, where that is safe."""

from __future__ import annotations

import json
import time
from collections.abc import Callable

import clusters
import scaling
from app import App
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

# Rack c has no zone, so that its pod can move when the third node is lost. The delay is short for the test.
RACKS = [{"name": "a", "zone": "z1"}, {"name": "b", "zone": "z2"}, {"name": "c"}]
DELAY = "20s"


def node_id(kube: Kubernetes, pod: str) -> str:
    return scaling.nodes(kube)[pod]["nodeID"]


def last_message(kube: Kubernetes, reason: str) -> str:
    found = kube.get("events", fields=f"reason={reason},involvedObject.name=demo")["items"]
    return max(found, key=lambda event: event["lastTimestamp"] or event["metadata"]["creationTimestamp"])["message"]


def settled(kube: Kubernetes) -> None:
    clusters.wait_until_ready(kube, "demo", 240)
    wait_for("three members to have their partitions", 60, lambda: is_settled(kube))


def is_settled(kube: Kubernetes) -> bool:
    """All requested members are ready with their partitions, and no operation or suspicion is left."""
    found = kube.get("dyn", "demo")
    status = found["status"]
    well = [node for node in status["nodes"] if node["state"] == "Normal" and node["ready"] and node["vnodes"]]
    return (len(well) == len(status["nodes"]) == found["spec"]["replicas"] and not status.get("operation")
            and not status.get("suspicion") and status["ring"]["underReplicated"] == 0)


def under_load(kube: Kubernetes, name: str, change: Callable[[], str], may_fail: bool = False) -> str:
    app = App(kube, "demo")
    app.begin_load(name, forget=False)
    said = change()
    return f"{said}; {app.end_load(may_fail)}"


def replaced(kube: Kubernetes, pod: str, before: str, lose: Callable[[], None], *steps: str) -> str:
    """Causes a loss at `pod` and waits until another node is rebuilt in its place."""
    times, started = scaling.events(kube, "ReplacementCompleted"), time.monotonic()
    watch = kube.watch("get", "dyn", "demo", "--output", "wide")
    lose()
    wait_for("the replacement to be complete", 400, lambda: scaling.events(kube, "ReplacementCompleted") > times)
    settled(kube)
    took = time.monotonic() - started
    scaling.expect_seen(watch, *(("Replace", step) for step in steps))
    for reason in ("VolumeLost", "ReplacementStarted", "AntiEntropyStarted", "AntiEntropyCompleted"):
        if scaling.events(kube, reason) != times + 1:
            raise Failed(f"{scaling.events(kube, reason)} times {reason}")
    if node_id(kube, pod) == before:
        raise Failed(f"{pod} still runs node {before}")
    return f"Ready after {took:.1f} s; {last_message(kube, 'ReplacementCompleted')}"


def delete_volume(kube: Kubernetes, pod: str) -> None:
    """Deletes the claim and the pod, repeatedly if the StatefulSet controller recreates the pod before it knows of
    the deletion."""
    def uid() -> str:
        return kube.kubectl("get", "pvc", f"data-{pod}", "--ignore-not-found", "--output", "jsonpath={.metadata.uid}")

    def is_gone() -> bool:
        kube.kubectl("delete", "pod", pod, "--ignore-not-found")
        return uid() != before

    before = uid()
    kube.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    wait_for(f"the volume of {pod} to be gone", 240, is_gone)


def lost_volume(kube: Kubernetes) -> str:
    before = node_id(kube, "demo-b-0")
    return under_load(kube, "volume", lambda: replaced(kube, "demo-b-0", before, lambda: delete_volume(kube, "demo-b-0"),
                                                       "AwaitPod", "Rebuild", "Forget"))


def kube_node_of(kube: Kubernetes, pod: str) -> str:
    return kube.get("pods", pod)["spec"]["nodeName"]


def older_volume(kube: Kubernetes) -> str:
    """Copies a volume while its node runs, and later puts the copy in its place. The node rebuilds itself on the same claim."""
    pod = "demo-b-0"
    before, kube_node = node_id(kube, pod), kube_node_of(kube, pod)
    claim = kube.get("pvc", f"data-{pod}")
    source = kube.get("pv", claim["spec"]["volumeName"])["spec"]
    path = (source.get("local") or source["hostPath"])["path"]

    def while_frozen(script: str, last_signal: str) -> None:
        run(HERE / "node", "exec", kube_node, "sh", "-ec",
            f"pid=$(pgrep -x dynamo-node); kill -STOP $pid; {script}; kill -{last_signal} $pid")

    def change() -> str:
        while_frozen(f"cp -a {path} {path}.older", "CONT")
        app = App(kube, "demo")
        copied = int(app.shell("wc -l </tmp/acknowledged"))
        wait_for("writes that the copy lacks", 60, lambda: int(app.shell("wc -l </tmp/acknowledged")) > copied + 200)
        started = time.monotonic()
        while_frozen(f"find {path} -mindepth 1 -delete; cp -a {path}.older/. {path}; rm -r {path}.older", "KILL")
        wait_for(f"{pod} to run another node", 240, lambda: node_id(kube, pod) not in (before, ""))
        settled(kube)
        return f"Ready after {time.monotonic() - started:.1f} s"

    said = under_load(kube, "older", change, may_fail=True)
    if kube.get("pvc", f"data-{pod}")["metadata"]["uid"] != claim["metadata"]["uid"]:
        raise Failed(f"the claim of {pod} was replaced")
    return said


def place_without_volume(kube: Kubernetes, pod: str) -> None:
    """Deletes the volume, and binds the new pod to a node before its new claim has one, like a scheduler that has
    not observed the deletion yet."""
    kube_node = kube_node_of(kube, pod)
    kube_nodes = [node["metadata"]["name"] for node in kube.get("nodes")["items"]]
    kube.shell("kubectl", "cordon", *kube_nodes)
    delete_volume(kube, pod)
    wait_for(f"{pod} to be assigned a node", 60, lambda: kube.kubectl(
        "get", "pod", pod, "--ignore-not-found", "--output", "jsonpath={.status.conditions[?(@.type=='PodScheduled')].reason}"))
    kube.kubectl("create", "--raw", f"/api/v1/namespaces/{kube.namespace}/pods/{pod}/binding", "--filename", "-", stdin=json.dumps(
        {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod}, "target": {"kind": "Node", "name": kube_node}}))
    kube.shell("kubectl", "uncordon", *kube_nodes)


def a_pod_without_volume(kube: Kubernetes) -> str:
    before = node_id(kube, "demo-b-0")
    return under_load(kube, "stuck", lambda: replaced(
        kube, "demo-b-0", before, lambda: place_without_volume(kube, "demo-b-0"), "AwaitPod", "Rebuild", "Forget"))


def down_and_back(kube: Kubernetes, name: str, go: Callable[[str], None], come_back: Callable[[str], None]) -> str:
    """A node that is unavailable, even for longer than the delay, loses no volume."""
    before, times = node_id(kube, "demo-b-0"), scaling.events(kube, "VolumeLost")
    kube_node, started = kube_node_of(kube, "demo-b-0"), time.monotonic()

    def change() -> str:
        go(kube_node)
        clusters.wait_for_reason(kube, "demo", "MachineAway", f"kubectl delete node {kube_node}", 150)
        away = time.monotonic() - started
        come_back(kube_node)
        kube.wait_until_node_is_ready(kube_node)
        wait_for("demo-b-0 to be ready again", 120, lambda: scaling.nodes(kube)["demo-b-0"]["ready"])
        settled(kube)
        return f"{kube_node} {name}, MachineAway after {away:.1f} s, back and Ready after {time.monotonic() - started:.1f} s"

    said = under_load(kube, name, change, may_fail=True)
    nothing_was_lost(kube, {"demo-b-0": before}, times)
    return said


def nothing_was_lost(kube: Kubernetes, before: dict[str, str], times: int) -> None:
    after = {pod: node_id(kube, pod) for pod in before}
    if after != before or scaling.events(kube, "VolumeLost") != times:
        raise Failed(f"nodes before {before}, now {after}, {scaling.events(kube, 'VolumeLost') - times} times VolumeLost")


def off_and_back(kube: Kubernetes) -> str:
    return down_and_back(kube, "off", lambda kube_node: run(HERE / "node", "kill", kube_node),
                         lambda kube_node: run(HERE / "node", "start", kube_node))


def cut(kube_node: str) -> None:
    run(HERE / "node", "cut", kube_node)


def join(kube_node: str) -> None:
    run(HERE / "node", "join", kube_node)


def cut_off_and_back(kube: Kubernetes) -> str:
    return down_and_back(kube, "cut", cut, join)


def two_unstable_nodes(kube: Kubernetes) -> str:
    """Disconnects two of three zones repeatedly, at times both at once, each time for as long as the detection of a
    failure takes."""
    pods = ("demo-b-0", "demo-c-0")
    before, times = {pod: node_id(kube, pod) for pod in pods}, scaling.events(kube, "VolumeLost")
    first, second = (kube_node_of(kube, pod) for pod in pods)

    def change() -> str:
        for _ in range(4):
            for change_of_cables in ((cut, first), (cut, second), (join, first), (join, second)):
                change_of_cables[0](change_of_cables[1])
                time.sleep(3)
        ended = time.monotonic()
        for kube_node in (first, second):
            kube.wait_until_node_is_ready(kube_node)
        for pod in pods:
            wait_for(f"{pod} to be ready again", 120, lambda pod=pod: scaling.nodes(kube)[pod]["ready"])
        settled(kube)
        return f"{first} and {second} cut off 4 times each, Ready {time.monotonic() - ended:.1f} s after the last"

    said = under_load(kube, "flap", change, may_fail=True)
    nothing_was_lost(kube, before, times)
    return said


def lost_node(kube: Kubernetes) -> str:
    """Removes a node and its disk for good, and then its Node object."""
    before, kube_node = node_id(kube, "demo-c-0"), kube_node_of(kube, "demo-c-0")
    if kube_node == "n1":
        raise Failed("demo-c-0 runs on n1, where the app runs")

    def lose() -> None:
        run(HERE / "node", "delete", kube_node)
        clusters.wait_for_reason(kube, "demo", "MachineAway", f"kubectl delete node {kube_node}", 150)
        kube.shell("kubectl", "delete", "node", kube_node)

    def change() -> str:
        return replaced(kube, "demo-c-0", before, lose, "DropVolume", "AwaitPod", "Rebuild", "Forget")

    said = under_load(kube, "lost-node", change, may_fail=True)
    return f"{kube_node} gone, now on {kube_node_of(kube, 'demo-c-0')}: {said}"


def two_lost_volumes(kube: Kubernetes) -> str:
    """Loses more volumes than the operator may replace. It only reports that. The documented manual steps work, and
    the operator continues."""
    lost = {pod: node_id(kube, pod) for pod in ("demo-b-0", "demo-c-0")}
    times = scaling.events(kube, "VolumeLost")
    for pod in lost:
        kube.kubectl("delete", "pvc", f"data-{pod}", "--wait=false")
    kube.kubectl("delete", "pod", *lost)
    message = clusters.wait_for_reason(kube, "demo", "DataAtRisk", "force-topology", 150)
    if scaling.events(kube, "VolumeLost") != times or kube.get("dyn", "demo")["status"].get("operation"):
        raise Failed(f"unexpected replacement: {kube.get('dyn', 'demo')['status']}")
    app, cluster_id = App(kube, "demo"), kube.get("dyn", "demo")["status"]["clusterID"]
    first, second = lost
    # Rejected until the lost nodes are declared dead.
    wait_for("the topology to be forced", 60, lambda: kube.ctl(
        "demo-a-0", "cluster", "force-topology", "--cluster", cluster_id, "--lost", ",".join(lost.values()), "--by", "test"))
    newcomer = app.ask_node(first, "/identity")["nodeID"]
    wait_for("the remaining node to know the new one", 60, lambda: any(
        member["id"] == newcomer for member in app.ask_node("demo-a-0", "/members")["members"]))
    kube.ctl("demo-a-0", "cluster", "replace", lost[first], newcomer, "--operation-id", "replace-a")
    wait_for("the transfers that wait for the second node", 60, lambda: app.ask_node("demo-a-0", "/operations/replace-a")["waits"])
    partitions = sorted({p for wait in app.ask_node("demo-a-0", "/operations/replace-a")["waits"] for p in wait["partitions"]})
    kube.ctl("demo-a-0", "cluster", "accept-loss", "--cluster", cluster_id, "--lost", lost[second], "--partitions",
             ",".join(map(str, partitions)), "--by", "test")
    # The operator replaces the second node, because enough owners remain.
    wait_for("the operator to replace the second", 240, lambda: scaling.events(kube, "ReplacementCompleted") > times)
    settled(kube)
    return f"'{message[:60]}...', no replacement; after force-topology, replace and accept-loss the operator replaced the second node"


STEPS = [("replacement: older volume", older_volume),
         ("replacement: lost volume", lost_volume), ("replacement: a pod without volume", a_pod_without_volume),
         ("replacement: off and back", off_and_back), ("replacement: cut off and back", cut_off_and_back),
         ("replacement: two unstable nodes", two_unstable_nodes), ("replacement: lost node", lost_node),
         ("replacement: two lost volumes", two_lost_volumes)]


def setup(kube: Kubernetes) -> None:
    clusters.install(kube)
    # The operator must not run on a node that is lost. The time that Kubernetes needs to move it is not tested
    # here.
    kube.kubectl("patch", "deployment", "dynamo-operator", "--type=merge", "--patch",
                 json.dumps({"spec": {"template": {"spec": {"nodeSelector": {"kubernetes.io/hostname": "n1"}}}}}))
    kube.kubectl("rollout", "status", "deployment/dynamo-operator", "--timeout=60s")
    # Places each pod on its own node. The pod of rack c can run on any node and could take the place of a later
    # one.
    kube.shell("kubectl", "cordon", "n1", "n2")
    kube.apply(clusters.cluster("demo", racks=RACKS, replacement={"failureDetectionDelay": DELAY}))
    kube.kubectl("wait", "pod/demo-c-0", "--for=create", "--timeout=60s")
    kube.kubectl("wait", "pod/demo-c-0", "--for=jsonpath={.spec.nodeName}=n3", "--timeout=60s")
    kube.shell("kubectl", "uncordon", "n1", "n2")
    clusters.wait_until_ready(kube, "demo", 180)
    App(kube, "demo").start()


def teardown(kube: Kubernetes) -> None:
    """Replaces the lost node."""
    clusters.teardown(kube)
    run(HERE / "cluster", "up", seconds=300)
    clusters.load_image(kube.binaries)
