"""Runs the commands of docs/kubernetes.md, its reference and docs/monitoring.md as written, and those of docs/backup.md for Kubernetes."""

from __future__ import annotations

import contextlib
import pathlib
import re
import shutil
import tempfile
from collections.abc import Iterator

import backups
import clusters
import registry
import replacement
from kubernetes import HERE, Failed, Kubernetes, wait_for

ROOT = HERE.parent.parent
PAGES = ("docs/kubernetes.md", "docs/reference/kubernetes.md", "docs/monitoring.md")
NAMESPACE = registry.NAMESPACE
CLUSTER_NAMESPACE = "dynamo-demo"
BLOCK = re.compile(r"^```sh\n(.*?)^```$", re.MULTILINE | re.DOTALL)
# Read-only commands in the text that work in a healthy cluster. Other commands in the text are only names.
LOOK = re.compile(r"`((?:kubectl (?:get|describe(?! certificate)|explain|logs(?! --previous)|exec) |dynamoctl (?:status|repair)|curl http:)[^`]*)`")
POD = "demo-default-0"
PLACEHOLDERS = {"NAME": "demo", "POD": POD, "...": "status", "registry.example": registry.HOST}
# Images that no step pulls: all nodes have them under the names that the pages use.
IMAGES = {"localhost/dynamo:test": "registry.example/dynamo:0.4.0", "localhost/app:1": "docker.io/library/python:3-slim"}


class Reader:
    """Has a copy of the source tree, and the commands of `texts`."""

    def __init__(self, kube: Kubernetes, directory: pathlib.Path, shell: str, texts: list[str]) -> None:
        self.kube = kube
        self.directory = directory
        self.shell = shell  # Commands that each shell begins with.
        for part in ("charts", "manifests", "examples"):
            shutil.copytree(ROOT / part, directory / part)
        self.blocks = [block for text in texts for block in BLOCK.findall(text)]
        self.looks = sorted({" ".join(look.split()) for text in texts for look in LOOK.findall(text)})

    def take(self, beginning: str) -> str:
        """Removes and returns the only block that begins with `beginning`."""
        found = [block for block in self.blocks if block.startswith(beginning)]
        if len(found) != 1:
            raise Failed(f"{len(found)} blocks of commands begin with '{beginning}'")
        self.blocks.remove(found[0])
        return found[0]

    def run(self, commands: str) -> str:
        for placeholder, value in PLACEHOLDERS.items():
            commands = re.sub(rf"(?<![A-Za-z]){re.escape(placeholder)}(?![A-Za-z])", value, commands)
        return self.kube.shell("bash", "-euc", self.shell + commands, seconds=660)

    def follow(self, beginning: str) -> str:
        return self.run(self.take(beginning))


def install(reader: Reader) -> None:
    """Installs without Helm first."""
    if IMAGES["localhost/dynamo:test"] not in (ROOT / "docs" / "installation.md").read_text():
        raise Failed("docs/installation.md uses another image name")
    reader.run(f"kubectl create namespace {NAMESPACE}")
    reader.follow("sed ")
    reader.run(f"kubectl rollout status --namespace {NAMESPACE} deployment/dynamo-operator --timeout=60s")
    reader.run("kubectl delete --kustomize manifests --timeout=60s")
    reader.follow("export DYNAMO_REGISTRY")


def connect(reader: Reader) -> None:
    said = reader.follow("kubectl config set-context")
    if not said.endswith(" has milk\n"):
        raise Failed(said)
    said = reader.follow("kubectl exec demo-default-0 -- dynamoctl type create")
    if not said.endswith(" 0 missing\n"):
        raise Failed(said)
    reader.follow("helm pull")


def look(reader: Reader) -> None:
    """Runs dynamoctl in the pod of a node, and curl in a pod of its own."""
    for command in reader.looks:
        if command.startswith("dynamoctl "):
            command = f"kubectl exec {POD} -- {command}"
        elif command.startswith("curl "):
            command = f"kubectl run curl --image=python:3-slim --restart=Never --attach --rm --command -- {command}"
        reader.run(f"timeout 5 {command} || [ $? = 124 ]" if command.endswith(" --watch") else command)


def open_console(reader: Reader) -> None:
    forward = reader.take("kubectl dynamo console").strip()
    retry = "--retry 20 --retry-connrefused --retry-delay 1"
    reader.run(f"{forward} & trap 'kill $!' EXIT; curl -sSf {retry} -o /dev/null http://127.0.0.1:8091/console")


def lose_a_volume(reader: Reader) -> None:
    lost = replacement.node_id(reader.kube, POD)
    reader.follow("kubectl delete pvc")
    wait_for(f"another node at {POD}", 120, lambda: replacement.node_id(reader.kube, POD) != lost)
    clusters.wait_until_ready(reader.kube, "demo", 120)


def change(reader: Reader) -> None:
    patch = "kubectl patch --namespace dynamo-demo dyn/demo --type=merge --patch '{\"spec\": "
    reader.follow("kubectl get dyn")
    clusters.wait_until_ready(reader.kube, "demo", 180)
    reader.follow(patch + '{"storage')
    clusters.wait_until_ready(reader.kube, "demo", 120)
    sleep = patch + '{"hibernated'
    reader.follow(sleep)
    reader.run(sleep + "\": false}}'")
    clusters.wait_until_ready(reader.kube, "demo", 180)


def back_up(reader: Reader) -> str:
    return backups.back_up(reader.kube, POD, reader.directory, lambda: reader.follow("kubectl create secret"))


@contextlib.contextmanager
def reader_of(kube: Kubernetes, texts: list[str]) -> Iterator[Reader]:
    with tempfile.TemporaryDirectory(prefix="dynamo-reader.") as name:
        directory = pathlib.Path(name)
        registry.publish(kube, directory / "tools")  # Installs what it needs, which the cluster's network cannot reach.
        with registry.published(kube, directory) as shell:
            yield Reader(kube, directory, shell, texts)


def every_command(kube: Kubernetes) -> str:
    texts = [(ROOT / page).read_text() for page in PAGES]
    with reader_of(kube, [*texts, backups.PAGE.read_text().partition("## On Kubernetes")[2]]) as reader:
        return follow_all(reader)


def follow_all(reader: Reader) -> str:
    blocks = len(reader.blocks)
    for part in (install, connect, look, open_console, lose_a_volume, change):
        part(reader)
    backed_up = back_up(reader)
    reader.follow("kubectl delete dyn demo")
    if reader.blocks:
        raise Failed(f"commands that no step runs: {reader.blocks}")
    return f"{blocks} blocks of commands and {len(reader.looks)} in the text, run as written; {backed_up}"


STEPS = [("documents: every command", every_command)]


def growing_volumes(kube: Kubernetes, wanted: bool) -> None:
    """Sets whether the default storage class allows expansion."""
    for name, default in (("local", not wanted), ("local-growing", wanted)):
        kube.shell("kubectl", "annotate", "--overwrite", "storageclass", name, f"storageclass.kubernetes.io/is-default-class={str(default).lower()}")


def setup(kube: Kubernetes) -> None:
    kube.namespace = CLUSTER_NAMESPACE  # Also for the diagnosis after a failure.
    growing_volumes(kube, True)
    for image, name in IMAGES.items():
        clusters.name_image(image, name)


def teardown(kube: Kubernetes) -> None:
    growing_volumes(kube, False)
    kube.shell("kubectl", "delete", "crd", *clusters.DEFINITIONS, "--timeout=60s", seconds=90)
    kube.shell("kubectl", "delete", "namespace", NAMESPACE, CLUSTER_NAMESPACE, "--timeout=120s", seconds=150)
