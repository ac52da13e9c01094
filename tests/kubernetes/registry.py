"""Installs from a registry by the commands of docs/installation.md, as somebody does who has only kubectl and helm."""

from __future__ import annotations

import contextlib
import json
import pathlib
import re
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterator

import clusters
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

ROOT = HERE.parent.parent
PUBLISH = ROOT / "packaging" / "publish"
REGISTRY = (ROOT / "tests" / "lib" / "debian_program", "docker-registry", "docker-registry")
NAMESPACE = "dynamo-system"  # Of the operator, as in the pages.
DEMO_NAMESPACE = "dynamo-demo"
HOST = "198.18.0.1:5000"  # In the network of the control plane; the pages call it registry.example.
SETTINGS = """
version: 0.1
storage: {{filesystem: {{rootdirectory: {directory}/registry}}}}
http: {{addr: "{host}", tls: {{certificate: {pki}/apiserver.crt, key: {pki}/apiserver.key}}}}
"""


def publish(kube: Kubernetes, folder: pathlib.Path) -> None:
    """Runs in the host's network, where it can install its tools, with the Helm and the Go of the cluster."""
    run("env", f"PATH={kube.shell('printenv', 'PATH').strip()}", PUBLISH, folder, kube.binaries, seconds=900)


@contextlib.contextmanager
def published(kube: Kubernetes, directory: pathlib.Path) -> Iterator[str]:
    """Runs a registry with all that is published. Yields the commands with which a shell begins that uses it: the nodes
    and that shell trust the cluster's certificate authority."""
    pki = pathlib.Path(kube.shell("printenv", "KUBECONFIG").strip()).parent / "pki"
    trust = f"export SSL_CERT_FILE={pki}/ca.crt DYNAMO_REGISTRY={HOST}"
    settings = directory / "registry.yml"
    settings.write_text(SETTINGS.format(directory=directory, host=HOST, pki=pki))
    run(*REGISTRY, "--version", seconds=900)  # Downloads it, which is impossible in the cluster's network.
    with open(directory / "registry.log", "w") as log:
        registry = subprocess.Popen([HERE / "cluster", "shell", *REGISTRY, "serve", settings], stdout=log, stderr=log)
    try:
        wait_for("the registry to answer", 60, lambda: kube.shell("curl", "--fail", "--cacert", str(pki / "ca.crt"), f"https://{HOST}/v2/"))
        kube.shell("bash", "-euc", f"{trust}; cp $KUBECONFIG {directory}/kubeconfig; {PUBLISH} {directory}/published {kube.binaries}", seconds=300)
        yield f"cd {directory}; {trust} HOME=$PWD KUBECONFIG=$PWD/kubeconfig PATH=$PWD/.local/bin:$PATH\n"
    finally:
        registry.terminate()
        registry.wait(timeout=30)


def install(kube: Kubernetes, shell: str) -> str:
    started = time.monotonic()
    page = (ROOT / "docs" / "installation.md").read_text()
    (commands,) = re.findall(r"^```sh\n(export DYNAMO_REGISTRY.*?)^```$", page, re.MULTILINE | re.DOTALL)
    kube.shell("bash", "-euxc", shell + commands.replace("registry.example", HOST), seconds=330)
    clusters.wait_until_ready(kube, "demo", 300)
    took = time.monotonic() - started
    pods = kube.get("pods")["items"] + Kubernetes(NAMESPACE, kube.binaries).get("pods")["items"]
    images = {status["image"] for pod in pods for status in pod["status"]["containerStatuses"]}
    if len(images) != 1 or not images.pop().startswith(f"{HOST}/dynamo:"):
        raise Failed(f"images of the pods: {images}")
    return f"installed from {HOST} for all namespaces, Ready after {took:.1f} s"


def use_plugin(kube: Kubernetes, shell: str) -> str:
    """The operator's chart brings the plugin."""
    said = kube.shell("bash", "-euc", shell + f"""
        helm pull oci://$DYNAMO_REGISTRY/dynamo-operator --untar
        install -D dynamo-operator/kubectl-dynamo .local/bin/kubectl-dynamo
        kubectl config set-context --current --namespace={DEMO_NAMESPACE}
        kubectl dynamo status demo
        kubectl dynamo ring demo
        kubectl dynamo logs demo --tail 5
        kubectl dynamo ctl demo put siblings/carts/bob bread
        kubectl dynamo hibernate demo
        kubectl wait --for=condition=Hibernated dyn/demo --timeout=3m
        kubectl dynamo wake demo""", seconds=240)
    clusters.wait_until_ready(kube, "demo", 180)
    read = kube.shell("bash", "-euc", shell + "kubectl dynamo ctl demo get siblings/carts/bob")
    if read.splitlines()[0] != "bread":
        raise Failed(f"after hibernation an object is {read}")
    failed = kube.shell("bash", "-euc", shell + """
        tar -xzf "$(kubectl dynamo report demo)"
        grep --recursive --files-with-matches ^failed: dynamo-report-demo-*/ | grep -v previous.log || true""")
    if failed:
        raise Failed(f"parts of the report failed: {failed}")
    return f"kubectl dynamo printed {len(said.splitlines())} lines"


def check_bundle(kube: Kubernetes, shell: str, bundle: pathlib.Path) -> str:
    kube.kubectl("apply", "--server-side", "--filename", "-", stdin=run(HERE / "definition_of", "clusterserviceversions"))
    wait_for("the definition", 30, lambda: kube.kubectl("get", "clusterserviceversions") is not None)
    (version,) = (bundle / "manifests").glob("dynamo-operator.*.yaml")
    create = ("create", "--dry-run=server", "--validate=strict", "--output=json", "--filename")
    created = json.loads(kube.kubectl(*create, str(version)))
    kube.shell("kubectl", "delete", "crd", "clusterserviceversions.operators.coreos.com", "--timeout=60s", seconds=90)
    if created["metadata"]["labels"].get("operatorframework.io/arch.amd64") != "supported":
        raise Failed(f"the bundle does not name its architecture: {created['metadata']['labels']}")

    examples = json.loads(created["metadata"]["annotations"]["alm-examples"])
    kinds = sorted(example["kind"] for example in examples)
    if kinds != sorted(owned["kind"] for owned in created["spec"]["customresourcedefinitions"]["owned"]):
        raise Failed(f"the bundle has examples only for {kinds}")
    for example in examples:
        Kubernetes(NAMESPACE, kube.binaries).kubectl(*create, "-", stdin=json.dumps(example))

    related = {entry["name"]: entry["image"] for entry in created["spec"]["relatedImages"]}
    (container,) = created["spec"]["install"]["spec"]["deployments"][0]["spec"]["template"]["spec"]["containers"]
    headers = kube.shell("bash", "-euc", shell + f"""curl --fail --head --cacert $SSL_CERT_FILE \\
        --header 'Accept: application/vnd.oci.image.index.v1+json' https://{HOST}/v2/dynamo/manifests/{created['spec']['version']}""")
    (digest,) = re.findall(r"^docker-content-digest: (\S+)", headers.lower(), re.MULTILINE)
    if related != {"operator": f"{HOST}/dynamo@{digest}", "node": f"{HOST}/dynamo:{created['spec']['version']}"} \
            or container["image"] != related["operator"]:
        raise Failed(f"the registry has {digest}; the bundle runs {container['image']} and lists {related}")
    return f"the bundle and its {len(examples)} examples are valid"


def without_duplicates(pairs: list[tuple[str, object]]) -> dict[str, object]:
    if len(dict(pairs)) != len(pairs):
        raise Failed(f"a JSON object has a name twice: {pairs}")
    return dict(pairs)


def check_file(folder: pathlib.Path) -> str:
    """The image has the copyright file of each package, and the texts of the common licences that these refer to."""
    (archive,) = folder.glob("dynamo-[0-9]*.tar")
    with tarfile.open(archive) as image:
        json.load(image.extractfile("index.json"), object_pairs_hook=without_duplicates)
        with tarfile.open(fileobj=image.extractfile(max(image, key=lambda blob: blob.size))) as layer:
            files = {member.name for member in layer if member.isfile() and member.size > 0}
            status = layer.extractfile("./var/lib/dpkg/status").read().decode()
    packages = re.findall(r"^Package: (.*)$", status, re.MULTILINE)
    wanted = {"./usr/share/doc/dynamo/LICENSE", "./usr/share/common-licenses/LGPL-2.1",
              *(f"./usr/share/doc/{package}/copyright" for package in packages)}
    if wanted - files:
        raise Failed(f"the image lacks {sorted(wanted - files)}")
    return f"licences of {len(packages)} packages"


def load_file(folder: pathlib.Path) -> None:
    """A node has the image of the file under the name that the chart of the same folder expects."""
    (archive,) = folder.glob("dynamo-[0-9]*.tar")
    run(HERE / "node", "load", "n1", archive)
    name = f"docker.io/library/{archive.stem.replace('-', ':')}"
    if name not in run(HERE / "node", "exec", "n1", "ctr", "--namespace", "k8s.io", "images", "list", "--quiet").splitlines():
        raise Failed(f"{archive.name} does not bring {name}")


def from_registry(kube: Kubernetes) -> str:
    with tempfile.TemporaryDirectory(prefix="dynamo-registry.") as name:
        directory = pathlib.Path(name)
        for folder in ("first", "second"):
            publish(kube, directory / folder)
        # Each digest is the name of a blob. index.json lists the same ones in any order.
        run("diff", "--recursive", "--exclude=index.json", directory / "first", directory / "second")
        licences = check_file(directory / "first")
        load_file(directory / "first")
        with published(kube, directory) as shell:
            said = [install(kube, shell), check_bundle(kube, shell, directory / "published" / "bundle"), use_plugin(kube, shell)]
    return "; ".join(["two runs gave equal digests", licences, *said])


STEPS = [("registry: from an address", from_registry)]


def setup(kube: Kubernetes) -> None:
    kube.namespace = DEMO_NAMESPACE  # Also for the diagnosis after a failure.


def teardown(kube: Kubernetes) -> None:
    kube.shell("kubectl", "delete", "namespace", DEMO_NAMESPACE, "--ignore-not-found", "--timeout=120s", seconds=150)
    kube.namespace = NAMESPACE
    clusters.teardown(kube)
    kube.shell("kubectl", "delete", "namespace", NAMESPACE, "--timeout=120s", seconds=150)
