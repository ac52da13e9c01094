"""Follows README.md for kind and minikube as far as that is possible without Docker: the packed programs stand in for the
image that the first two commands build and load, and the third runs as written."""

from __future__ import annotations

import re
import time

import clusters
import registry
from kubernetes import HERE, Failed, Kubernetes

ROOT = HERE.parent.parent
COMMANDS = re.compile(r"^```sh\ndocker build --tag (\S+) \.\nkind load docker-image \1 +# or: minikube image load \1\n(.*)\n```$", re.MULTILINE)
ZONE = "topology.kubernetes.io/zone"


def follow(kube: Kubernetes, command: str) -> str:
    return kube.shell("bash", "-euc", f"cd {ROOT}; {command}", seconds=540)


def on_one_node(kube: Kubernetes) -> str:
    found = COMMANDS.search((ROOT / "README.md").read_text())
    if not found:
        raise Failed("README.md does not have the three commands for kind and minikube")
    image, command = found.groups()
    clusters.name_image("localhost/dynamo:test", f"docker.io/library/{image}")
    started = time.monotonic()
    first = follow(kube, command)
    took = time.monotonic() - started
    pods = clusters.pod_uids(kube)
    second = follow(kube, command)
    for said in (first, second):
        if "\n    milk\n" not in said:
            raise Failed(f"the value was not read: {said}")
    if len(pods) != 3 or clusters.pod_uids(kube) != pods:
        raise Failed(f"the second run changed the pods {pods} to {clusters.pod_uids(kube)}")
    kube.kubectl("create", "configmap", "mine")
    follow(kube, f"{command} down")
    if left := kube.kubectl("get", "dyn,pvc", "--output=name"):
        raise Failed(f"down has left {left}")
    kube.kubectl("get", "configmap", "mine")
    notes = kube.shell("helm", "get", "notes", "dynamo-operator", "--namespace", "dynamo-system")
    follow(kube, notes[notes.index("kubectl apply"):notes.index("kubectl wait")].replace("apply", "apply --dry-run=server"))
    return f"three nodes on one machine after {took:.1f} s; a second run changes nothing"


STEPS = [("first-run: as on kind", on_one_node)]


def setup(kube: Kubernetes) -> None:
    """kind and minikube have one node, without a zone."""
    kube.namespace = registry.DEMO_NAMESPACE
    kube.shell("kubectl", "cordon", "n2", "n3")
    kube.shell("kubectl", "label", "node", "n1", f"{ZONE}-")


def teardown(kube: Kubernetes) -> None:
    kube.shell("kubectl", "label", "node", "n1", f"{ZONE}=z1")
    kube.shell("kubectl", "uncordon", "n2", "n3")
    registry.teardown(kube)
