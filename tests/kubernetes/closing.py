"""A new cluster is closed, and an open one of the last release closes without a failed request."""

from __future__ import annotations

import json
import pathlib
import time

import clusters
import rollout
import tables
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

ROOT = HERE.parent.parent
ALL_PORTS = ["admin", "dynamodb", "http", "pb", "peer", "redis"]
SMALL = {"storage": {"size": "1Gi"}, "pod": clusters.SPEC["pod"]}
WITH_ALL_APIS = {"redis-port": 6379, "dynamodb-port": 8000}


def start_pod(kube: Kubernetes, name: str, *arguments: str, secret: str = "") -> None:
    container = {"name": "app", "image": "localhost/app:1", "command": ["python3", "/programs/bound_app.py", *arguments],
                 "volumeMounts": [{"name": "programs", "mountPath": "/programs"}, {"name": "binding", "mountPath": "/binding"}]}
    volumes = [{"name": "programs", "configMap": {"name": "programs"}},
               {"name": "binding", **({"secret": {"secretName": secret}} if secret else {"emptyDir": {}})}]
    kube.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": [container], "volumes": volumes}}))


def last_words(kube: Kubernetes, pod: str) -> str:
    wait_for(f"{pod} to end", 180, lambda: kube.get("pods", pod)["status"]["phase"] in ("Succeeded", "Failed"))
    said = kube.kubectl("logs", pod)
    if kube.get("pods", pod)["status"]["phase"] == "Failed":
        raise Failed(said)
    kube.kubectl("delete", "pod", pod)
    return said.splitlines()[-1]


def served_to_a_stranger(kube: Kubernetes, cluster: str) -> list[str]:
    start_pod(kube, "stranger", "stranger", cluster, kube.get("pods", f"{cluster}-default-0")["status"]["podIP"])
    return list(json.loads(last_words(kube, "stranger")))


def start_load(kube: Kubernetes, pod: str) -> None:
    start_pod(kube, pod, "load", "demo", secret="demo-binding")
    wait_for(f"{pod} to run", 90, lambda: "running" in kube.kubectl("logs", pod))


def end_load(kube: Kubernetes, pod: str) -> str:
    kube.exec(pod, "touch", "/tmp/stop")
    counts = json.loads(last_words(kube, pod))
    if counts["failures"] or min(counts["requests"].values()) == 0:
        raise Failed(f"{pod}: {counts}")
    return f"{sum(counts['requests'].values())} requests, 0 failed"


def await_secure(kube: Kubernetes, reason: str, seconds: float) -> str:
    wait_for(f"Secure to say {reason}", seconds, lambda: clusters.condition(kube, "demo", "Secure")["reason"] == reason)
    return str(clusters.condition(kube, "demo", "Secure")["message"])


def resource(name: str, **spec: object) -> str:
    return json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": "DynamoCluster", "metadata": {"name": name}, "spec": spec})


def upgraded(kube: Kubernetes) -> str:
    """The operator of the last release is installed."""
    kube.apply(resource("demo", replicas=3, version="last", config=WITH_ALL_APIS, update={"minReadySeconds": 3}, **SMALL))
    kube.apply(resource("open", replicas=1, version="last", config=WITH_ALL_APIS, replication={"factor": 1}, **SMALL))
    for name in ("demo", "open"):
        clusters.wait_until_ready(kube, name, 300)
        kube.ctl(f"{name}-default-0", "type", "create", "redis", "--policy", "siblings")
    start_load(kube, "first")
    began, pods = time.monotonic(), clusters.pod_uids(kube)

    kube.shell("helm", "upgrade", "dynamo-operator", str(clusters.CHART), "--namespace", kube.namespace, "--wait", "--timeout", "2m",
               "--set", "image.repository=localhost/dynamo,image.tag=test", seconds=150)
    await_secure(kube, "NodesOutdated", 120)
    clusters.wait_until_ready(kube, "demo", 60)
    if clusters.pod_uids(kube) != pods or served_to_a_stranger(kube, "demo") != ALL_PORTS:
        raise Failed("the upgrade of the operator alone has changed the cluster")

    kube.kubectl("patch", "dyn", "open", "--type=merge", '--patch={"spec": {"insecure": true, "version": "test"}}')
    rollout.patch(kube, version="test", clientGracePeriod="30s")
    asked = await_secure(kube, "AnonymousClients", 600)
    if kube.get("pods", "first")["status"]["podIP"] not in asked:
        raise Failed(f"the condition does not name the application: {asked}")
    start_load(kube, "second")
    first = end_load(kube, "first")
    await_secure(kube, "Closed", 400)
    clusters.wait_until_ready(kube, "demo", 120)
    second = end_load(kube, "second")
    if served := served_to_a_stranger(kube, "demo"):
        raise Failed(f"a stranger is served at {served}")
    return f"closed after {time.monotonic() - began:.0f} s; before the restart {first}; after it {second}; a stranger is refused at every port"


def insecure(kube: Kubernetes) -> str:
    clusters.wait_until_ready(kube, "open", 60)
    tables.run_pod(kube, "open-binding")
    if (served := served_to_a_stranger(kube, "open")) != ALL_PORTS:
        raise Failed(f"only {served} are open")
    kube.kubectl("delete", "dyn", "open")
    return f"open at {', '.join(served)}"


def adopted(kube: Kubernetes) -> str:
    """The client keeps the files that it has read."""
    old = kube.get("dyn", "demo")
    token, binding = (kube.get("secrets", name)["data"] for name in ("demo-admin", "demo-binding"))
    kube.apply(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "copy"}, "data": binding}))
    kube.kubectl("delete", "dyn", "demo")
    wait_for("the pods to be deleted", 150, lambda: not clusters.pod_uids(kube))
    kube.apply(resource("demo", **old["spec"]))
    kube.kubectl("annotate", "dyn", "demo", f"dynamo.internal/adopt-cluster-id={old['status']['clusterID']}")
    clusters.wait_until_ready(kube, "demo", 180)
    start_pod(kube, "kept", "load", "demo", secret="copy")
    wait_for("the client to run", 90, lambda: "running" in kube.kubectl("logs", "kept"))
    clusters.await_reconciliations(kube, 1)
    said = end_load(kube, "kept")
    if kube.get("secrets", "demo-admin")["data"] != token or kube.get("secrets", "demo-binding")["data"] != binding:
        raise Failed("the token or the binding Secret has changed")
    kube.kubectl("delete", "dyn", "demo")
    return f"the same token, authority and keys; with a copy of the old Secret {said}"


def closed_from_the_start(kube: Kubernetes, name: str) -> str:
    clusters.wait_until_ready(kube, name, 300)
    used = tables.run_pod(kube, f"{name}-binding")
    if served := served_to_a_stranger(kube, name):
        raise Failed(f"a stranger is served at {served}")
    zones = sorted(node["zone"] for node in kube.get("dyn", name)["status"]["nodes"])
    if zones != ["z1", "z2", "z3"] or {clusters.condition(kube, name, kind)["status"] for kind in ("Secure", "Spread")} != {"True"}:
        raise Failed(f"status: {kube.get('dyn', name)['status']}")
    kube.kubectl("delete", "dyn", name)
    return f"a stranger is refused at every port; envFrom: {used}; a node in each zone"


def smallest_resource(kube: Kubernetes) -> str:
    kube.apply(resource("smallest", replicas=3))
    return closed_from_the_start(kube, "smallest")


def default_chart(kube: Kubernetes) -> str:
    kube.shell("helm", "install", "chart", str(ROOT / "charts" / "dynamo-cluster"), "--namespace", kube.namespace)
    return closed_from_the_start(kube, "chart")


STEPS = [("closing: upgraded", upgraded), ("closing: insecure", insecure), ("closing: adopted", adopted),
         ("closing: smallest resource", smallest_resource), ("closing: default chart", default_chart)]


def setup(kube: Kubernetes) -> None:
    last = pathlib.Path(run(ROOT / "tests" / "lib" / "last_release", "dynamo-node", "dynamoctl", "dynamo-operator", seconds=3000).strip())
    clusters.load_image(last / "build" / "quick" / "bin")
    clusters.name_image("localhost/dynamo:test", "localhost/dynamo:last")
    clusters.load_image(kube.binaries)
    version = run(kube.binaries / "dynamo-node", "--version").split()[-1]
    clusters.name_image("localhost/dynamo:test", f"localhost/dynamo:{version}")
    kube.shell("helm", "install", "dynamo-operator", str(last / "charts" / "dynamo-operator"), "--namespace", kube.namespace, "--wait",
               "--timeout", "2m", "--set", "image.repository=localhost/dynamo,image.tag=last", seconds=150)
    kube.kubectl("create", "configmap", "programs", f"--from-file={HERE / 'bound_app.py'}", f"--from-file={HERE / 'harness' / 'bound_clients.py'}")


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
