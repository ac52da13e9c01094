"""The CRD, the charts and the manifests against a real API server, without pods."""

from __future__ import annotations

import json

import monitoring
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

ROOT = HERE.parent.parent
CRD = ROOT / "charts" / "dynamo-operator" / "crd" / "dynamoclusters.yaml"
SPEC = {"replicas": 3, "racks": [{"name": "a"}, {"name": "b"}], "storage": {"size": "10Gi", "storageClassName": "fast"}}
CERT_MANAGER = {"peers": "CertManager", "clients": "Required", "issuerRef": {"name": "ca"}}


def limit(resource: str, amount: str | int) -> dict:
    return {"pod": {"resources": {"limits": {resource: amount}}}}


# Error text, a rejected spec and a similar accepted one. Each is merged over SPEC.
RULES = [
    ("replicas must be at least replication.factor", {"replicas": 2}, {"replicas": 4}),
    ("ring.partitions must be at least replicas", {"replicas": 9, "ring": {"partitions": 8}}, {"replicas": 8, "ring": {"partitions": 8}}),
    ("not be more racks than replicas", {"racks": [{"name": n} for n in "abcd"]}, {"racks": [{"name": n} for n in "abc"]}),
    ("readQuorum must be the majority", {"replication": {"readQuorum": 3}}, {"replication": {"readQuorum": 2}}),
    ("writeQuorum must be the majority", {"replication": {"writeQuorum": 1}}, {"replication": {"writeQuorum": 2}}),
    ("only true is supported", {"replication": {"sloppyQuorum": False}}, {"replication": {"sloppyQuorum": True}}),
    ("not supported", {"monitoring": {"rules": True}}, {"monitoring": {"rules": False, "podMonitor": True}}),
    ("http-port: Invalid value: \"\": must be 8098", {"config": {"http-port": 9098}}, {"config": {"http-port": "8098"}}),
    ("use spec.racks", {"config": {"zone": "z1"}}, {"config": {"listen-address": "0.0.0.0", "auth-allow-plaintext": True}}),
    ("add a unit, as in 10Gi", {"storage": {"size": "10"}}, {"storage": {"size": 10737418240}}),
    ("add a unit, as in 32Mi", {"transfer": {"bandwidth": "32"}}, {"transfer": {"bandwidth": "32Ki"}}),
    ("peersSecret is needed", {"tls": {"peers": "SecretRef"}}, {"tls": {"peers": "SecretRef", "peersSecret": "tls"}}),
    ("spec.pod.resources.limits.memory", {"pod": {"resources": {"limits": {"memory": "2gi"}}}},
     {"pod": {"resources": {"limits": {"memory": "2Gi", "cpu": 0.5}}}}),
    ("spec.pod.resources.limits.memory", limit("memory", "512m"), limit("memory", "512Mi")),
    ("spec.pod.resources.limits.memory", limit("memory", 512), limit("memory", 536870912)),
    ("spec.pod.resources.limits.memory", limit("memory", "512"), limit("memory", "1181116006400m")),
    ("spec.pod.resources.limits.ephemeral-storage", limit("ephemeral-storage", "500m"), limit("ephemeral-storage", "1e9")),
    ("a setting is unknown", {"config": {"dynamodb-prot": 8000}}, {"config": {"dynamodb-port": 8000, "seeds": "a:8099", "tls-peer": False}}),
    ("spec.config.shards", {"config": {"shards": "many"}}, {"config": {"shards": "$(CORES)"}}),
    ("spec.config.log-level", {"config": {"log-level": "verbose"}}, {"config": {"log-level": "INFO"}}),
    ("spec.config.backup-s3-endpoint", {"config": {"backup-s3-endpoint": "minio:9000"}}, {"config": {"backup-s3-endpoint": "http://minio:9000"}}),
    ("spec.config.backup-s3-encryption", {"config": {"backup-s3-encryption": "aes256"}}, {"config": {"backup-s3-encryption": "AES256"}}),
    ("spec.config.dynamodb-allowed-origins", {"config": {"dynamodb-allowed-origins": "shop.example"}},
     {"config": {"dynamodb-allowed-origins": ["https://shop.example"]}}),
    ("spec.config.redis-cluster", {"config": {"redis-cluster": "yes"}}, {"config": {"redis-cluster": "true"}}),
    ("spec.backup.log.whenFound", {"backup": {"log": {"url": "s3://b", "whenFound": "restore"}}},
     {"backup": {"log": {"url": "s3://b", "whenFound": "Restore"}}}),
    ("spec.ring.partitions", {"ring": {"partitions": 100}}, {"ring": {"partitions": 128}}),
    ("spec.racks[0].name", {"racks": [{"name": "A"}]}, {"racks": [{"name": "a-1"}]}),
    ("spec.storage.size", {"storage": {"size": "ten"}}, {"storage": {"size": "1500M"}}),
    ("spec.service.type", {"service": {"type": "ExternalName"}}, {"service": {"type": "LoadBalancer"}}),
    ("spec.transfer.bandwidth", {"transfer": {"bandwidth": "fast"}}, {"transfer": {"bandwidth": "64Mi"}}),
    ("spec.antiEntropy.interval", {"antiEntropy": {"interval": "1 day"}}, {"antiEntropy": {"interval": "1h30m"}}),
    ("issuerRef is needed", {"tls": {"peers": "CertManager"}}, {"tls": CERT_MANAGER}),
    ("issuerRef.kind must be", {"tls": {**CERT_MANAGER, "issuerRef": {"name": "ca", "kind": "Authority"}}},
     {"tls": {**CERT_MANAGER, "issuerRef": {"name": "ca", "kind": "ClusterIssuer"}}}),
    ("use spec.insecure", {"config": {"insecure": True}}, {"insecure": True, "tls": {}, "clientGracePeriod": "0s"}),
    ("spec.backup.credentialsSecret", {"backup": {"credentialsSecret": {"name": "s3"}}},
     {"backup": {"credentialsSecret": "s3", "volumeClaim": "backups"}}),
    ("spec.backup.allowedUrls", {"backup": {"allowedUrls": ["s3://b/"] * 33}}, {"backup": {"allowedUrls": ["s3://b/"] * 32}}),
    ("spec.antiEntropy.mode", {"antiEntropy": {"mode": "Sometimes"}}, {"antiEntropy": {"mode": False}, "config": {"siblings-max": 50}}),
]
# The same for changes of an existing cluster.
TRANSITIONS = [
    ("ring.partitions cannot be changed", {"ring": {"partitions": 512}}, {"ring": {"partitions": 256}}),
    ("factor cannot be changed", {"replication": {"factor": 2}}, {"replication": {"factor": 3}}),
    ("storageClassName cannot be changed", {"storage": {"storageClassName": "slow"}}, {"storage": {"storageClassName": "fast"}}),
    ("storageClassName cannot be changed", {"storage": {"storageClassName": None}}, {"storage": {"storageClassName": "fast"}}),
    ("a rack cannot be removed or renamed", {"racks": [{"name": "a"}, {"name": "c"}]}, {"racks": [{"name": "b"}, {"name": "a"}, {"name": "c"}]}),
    ("a setting is unknown", {"config": {"shard": 1}}, {"config": {"shards": 1}}),
    ("replicas must be at least replication.factor", {"replicas": 1}, {"replicas": 5}),
]
# Names of a cluster, with the name of its rack.
NAMES = [("at most 36 characters", "a" * 37, "a" * 36, "r"), ("at most 36 characters", "1a", "a1", "r"),
         ("at most 51 characters together", "a" * 36, "a" * 35, "r" * 16)]


def merged(spec: dict, over: dict) -> dict:
    return {**spec, **{k: merged(spec.get(k, {}), v) if isinstance(v, dict) else v for k, v in over.items()}}


def cluster(name: str, spec: dict) -> str:
    return json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": "DynamoCluster",
                       "metadata": {"name": name}, "spec": spec})


def expect(kube: Kubernetes, refusal: str, *arguments: str, stdin: str | None = None) -> None:
    """Runs kubectl and expects an error with this text, or success if `refusal` is empty."""
    try:
        kube.kubectl(*arguments, stdin=stdin)
    except Failed as failed:
        if refusal and refusal in str(failed):
            return
        raise
    if refusal:
        raise Failed(f"accepted: {' '.join(arguments)} {stdin or ''}")


def validation(kube: Kubernetes) -> str:
    dry = ("create", "--dry-run=server", "--validate=strict", "--filename", "-")
    for words, refused, accepted in RULES:
        expect(kube, words, *dry, stdin=cluster("demo", merged(SPEC, refused)))
        expect(kube, "", *dry, stdin=cluster("demo", merged(SPEC, accepted)))
    for words, refused, accepted, rack in NAMES:
        expect(kube, words, *dry, stdin=cluster(refused, merged(SPEC, {"racks": [{"name": rack}]})))
        expect(kube, "", *dry, stdin=cluster(accepted, merged(SPEC, {"racks": [{"name": rack}]})))
    expect(kube, "unknown field", *dry, stdin=cluster("demo", {**SPEC, "replica": 3}))

    expect(kube, "", "create", "--filename", "-", stdin=cluster("demo", SPEC))
    for words, refused, accepted in TRANSITIONS:
        patch = ("patch", "dyn", "demo", "--dry-run=server", "--type=merge", "--patch")
        expect(kube, words, *patch, json.dumps({"spec": refused}))
        expect(kube, "", *patch, json.dumps({"spec": accepted}))
    expect(kube, "replicas must be at least", "scale", "dyn/demo", "--replicas=2")
    expect(kube, "", "scale", "dyn/demo", "--replicas=4")
    return f"{len(RULES) + len(TRANSITIONS) + len(NAMES) + 2} rejected, each with a similar accepted one"


def earlier_mistakes(kube: Kubernetes) -> str:
    """A resource that an earlier definition has accepted can still be changed."""
    spec = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties"
    checks = ("config/x-kubernetes-validations", "config/properties/shards/pattern", "pod/properties/resources/allOf")
    kube.shell("kubectl", "patch", "crd", "dynamoclusters.dynamo.internal", "--type=json", "--patch",
               json.dumps([{"op": "remove", "path": f"{spec}/{check}"} for check in checks]))
    mistakes = {**limit("memory", "512m"), "config": {"dynamodb-prot": 8000, "shards": "many"}}

    def accepts(*arguments: str, stdin: str) -> bool:
        try:
            kube.kubectl(*arguments, "--filename", "-", stdin=stdin)
        except Failed:
            return False
        return True

    wait_for("the lenient definition", 30, lambda: accepts("create", stdin=cluster("earlier", mistakes)))
    kube.kubectl("apply", "--server-side", "--force-conflicts", "--filename", str(CRD))
    wait_for("the strict definition", 30, lambda: not accepts("create", "--dry-run=server", stdin=cluster("later", mistakes)))
    patch = ("patch", "dyn", "earlier", "--type=merge", "--patch")
    expect(kube, "", *patch, json.dumps({"spec": {"paused": True, "config": {"log-level": "debug"}}}))
    expect(kube, "", *patch, json.dumps({"status": {"clusterID": "c"}}), "--subresource=status")
    expect(kube, "", "scale", "dyn/earlier", "--replicas=4")
    expect(kube, "a setting is unknown", *patch, json.dumps({"spec": {"config": {"log-levle": "debug"}}}))
    kube.kubectl("delete", "dyn", "earlier")
    return "its spec, its status and its size were changed"


def defaults(kube: Kubernetes) -> str:
    expect(kube, "", "create", "--filename", "-", stdin=cluster("least", {}))
    spec = kube.get("dyn", "least")["spec"]
    wanted = {"replicas": 3, "racks": [{"name": "default"}], "ring": {"partitions": 256}}
    if {key: spec.get(key) for key in wanted} != wanted or "requests" not in spec["pod"]["resources"]:
        raise Failed(f"defaults: {spec}")
    explained = kube.kubectl("explain", "dynamocluster.spec", "--recursive=false")
    if "<no description>" in explained or "EMPTY" in explained:
        raise Failed(explained)
    columns = kube.kubectl("get", "dyn").splitlines()[0].split()
    if columns != ["NAME", "READY", "AVAILABLE", "SECURE", "PROGRESSING", "DEGRADED", "OPERATION", "VERSION", "AGE", "LAG"]:
        raise Failed(f"columns {columns}")
    return f"{len(spec)} fields with defaults; {explained.count('<')} fields explained"


def charts(kube: Kubernetes) -> str:
    objects = 0
    kube.kubectl("apply", "--server-side", "--filename", "-", stdin=run(HERE / "definition_of", "podmonitors", "prometheusrules"))
    for chart, values in (("dynamo-operator", []), ("dynamo-operator", ["--set", "clusterWide=true,replicas=2"]),
                          ("dynamo-operator", ["--set", "clusterWide=true", *monitoring.ON]),
                          ("dynamo-cluster", []), ("dynamo-cluster", ["--set", "spec.replicas=5,name=other,enabled=true"])):
        directory = str(ROOT / "charts" / chart)
        kube.shell("helm", "lint", "--strict", directory, *values)
        release = "1st.trial" if values else "trial"  # No Service may have the first name.
        rendered = kube.shell("helm", "template", release, directory, "--kube-version", "1.34.0", "--namespace", kube.namespace, *values)
        kube.kubectl("apply", "--server-side", "--force-conflicts", "--dry-run=server", "--validate=strict", "--filename", "-", stdin=rendered)
        objects += rendered.count("\nkind: ")
    for chart, wrong in (("dynamo-operator", "replicas=0"), ("dynamo-operator", "image.tga=x"), ("dynamo-cluster", "name=UPPER")):
        try:
            kube.shell("helm", "template", "trial", str(ROOT / "charts" / chart), "--kube-version", "1.34.0", "--set", wrong)
        except Failed:
            continue
        raise Failed(f"{chart}: the values' schema accepts {wrong}")
    for insecure, words in (("false", "the login of the user app"), ("true", "can read and change all data")):
        notes = kube.shell("helm", "install", "trial", str(ROOT / "charts" / "dynamo-cluster"), "--dry-run=client",
                           "--namespace", kube.namespace, "--set", f"spec.insecure={insecure}")
        if words not in notes:
            raise Failed(f"dynamo-cluster: with insecure={insecure} the notes lack '{words}'")
    return f"{objects} objects accepted, 3 invalid values rejected"


def without_criticals(objects: str) -> int:
    """Returns the number of passed checks of kube-score, and fails if it reports a critical problem. Two rules are
    ignored: CPU limits would throttle every request (memory is limited), and images with fixed tags need not be
    pulled each time."""
    # Runs outside the cluster's network, which cannot reach the Go modules that kube-score is built from.
    said = run(HERE / "kube-score", "score", "--output-format", "ci", "--ignore-container-cpu-limit",
               "--ignore-test", "container-image-pull-policy", "-", stdin=objects, seconds=900)
    if "[CRITICAL]" in said or "[OK]" not in said:
        raise Failed(said)
    return said.count("[OK]")


def score(kube: Kubernetes) -> str:
    kube.kubectl("delete", "dyn", "--all")  # The samples have other names.
    checks = 0
    for chart in ("dynamo-operator", "dynamo-cluster"):
        directory = str(ROOT / "charts" / chart)
        rendered = kube.shell("helm", "template", "trial", directory, "--kube-version", "1.34.0", "--namespace", kube.namespace)
        if chart == "dynamo-operator":
            checks += without_criticals(rendered)
        else:
            checks += without_criticals(planned(kube, rendered))
    for sample in sorted((ROOT / "manifests" / "samples").glob("*.yaml")):
        checks += without_criticals(planned(kube, sample.read_text()))
    return f"{checks} checks of kube-score for charts and rendered objects, 0 critical"


def planned(kube: Kubernetes, resource: str) -> str:
    """The objects that the operator renders for a resource, with the defaults of the API server."""
    found = kube.kubectl("create", "--dry-run=server", "--filename", "-", "--output", "json", stdin=resource)
    return run(kube.binaries / "dynamo-operator", "--render", stdin=found)


def manifests(kube: Kubernetes) -> str:
    samples = sorted((ROOT / "manifests" / "samples").glob("*.yaml"))
    for sample in samples:
        expect(kube, "", "apply", "--dry-run=server", "--validate=strict", "--filename", "-", stdin=sample.read_text())
    rendered = kube.shell("kubectl", "kustomize", str(ROOT / "manifests")).replace("dynamo-system", kube.namespace)
    kube.kubectl("apply", "--server-side", "--force-conflicts", "--dry-run=server", "--validate=strict", "--filename", "-", stdin=rendered)
    return f"{len(samples)} samples, {rendered.count('kind: ')} kinds of the base"


def certificates(kube: Kubernetes) -> str:
    """Checks the operator's Certificates against the CRD of cert-manager."""
    kube.kubectl("apply", "--server-side", "--filename", "-", stdin=run(HERE / "definition_of", "certificates"))
    wait_for("cert-manager's definition", 30, lambda: kube.kubectl("get", "certificates.cert-manager.io") is not None)
    resource = json.loads(kube.kubectl("create", "--dry-run=server", "--filename", "-", "--output", "json",
                                       stdin=cluster("issued", merged(SPEC, {"tls": CERT_MANAGER}))))
    resource["status"] = {"clusterID": "11111111-2222-3333-4444-555555555555"}
    made = json.loads(run(kube.binaries / "dynamo-operator", "--render", stdin=json.dumps(resource)))["items"]
    asked = {"apiVersion": "v1", "kind": "List", "items": [each for each in made if each["kind"] == "Certificate"]}
    if sorted(each["metadata"]["name"] for each in asked["items"]) != ["issued-client-tls", "issued-peer-tls"]:
        raise Failed(f"made: {[each['kind'] for each in made]}")
    dry = ("apply", "--server-side", "--dry-run=server", "--validate=strict", "--filename", "-")
    expect(kube, "", *dry, stdin=json.dumps(asked))
    asked["items"][0]["spec"]["usages"] = ["unknown usage"]
    expect(kube, "Unsupported value", *dry, stdin=json.dumps(asked))
    kube.shell("kubectl", "delete", "crd", "certificates.cert-manager.io", "--timeout=60s", seconds=90)
    return f"{len(asked['items'])} Certificates accepted, one with an invalid usage rejected"


def removed(kube: Kubernetes) -> str:
    """Deletes the CRD, because Helm does not take over objects that it did not create."""
    kube.kubectl("delete", "--filename", str(CRD), "--timeout=60s")
    return "deleted with all clusters"


def alerts(kube: Kubernetes) -> str:
    return monitoring.check_alerts()


STEPS = [("definition: validation", validation), ("definition: earlier mistakes", earlier_mistakes), ("definition: defaults", defaults),
         ("definition: charts", charts), ("definition: alerts", alerts), ("definition: kube-score", score), ("definition: manifests", manifests),
         ("definition: certificates", certificates),
         ("definition: removed", removed)]


def setup(kube: Kubernetes) -> None:
    kube.kubectl("apply", "--server-side", "--filename", str(CRD))
    wait_for("the definition", 30, lambda: kube.kubectl("get", "dyn") is not None)


def teardown(kube: Kubernetes) -> None:
    """The last step has deleted the CRD."""
