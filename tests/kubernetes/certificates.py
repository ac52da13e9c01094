"""TLS of nodes and clients: from the first pod on, and during the rotation of the certificate authority under
load."""

from __future__ import annotations

import base64

import clusters
import rollout
import scaling
from app import App
from kubernetes import Failed, Kubernetes, wait_for

TLS = {"clients": "Required"}


def authorities(kube: Kubernetes) -> str:
    """CA certificates for clients, in PEM."""
    return base64.b64decode(kube.get("secrets", "demo-client-tls")["data"]["ca.crt"]).decode()


def metric(kube: Kubernetes, pod: str, name: str) -> float:
    """Sum of a metric over all its labels."""
    text = kube.kubectl("get", "--raw", f"/api/v1/namespaces/{kube.namespace}/pods/{pod}:8091/proxy/metrics")
    return sum(float(line.rsplit(" ", 1)[1]) for line in text.splitlines() if line.startswith(name))


def from_the_first_pod(kube: Kubernetes) -> str:
    app = App(kube, "demo")
    plaintext = app.shell("curl -sS -m 5 http://demo:8098/ping || true")
    stranger = app.shell("curl -sS -m 5 https://demo:8098/ping 2>&1 || true")
    trusted = app.shell("curl -sS -m 5 --cacert /binding/ca.crt --user app:$(cat /binding/password) https://demo:8098/ping")
    if "https only" not in plaintext or "certificate" not in stranger or trusted != "OK":
        raise Failed(f"plaintext: {plaintext}\nnot trusted: {stranger}\ntrusted: {trusted}")
    pods = sorted(scaling.nodes(kube))
    handshakes = [metric(kube, pod, 'dynamo_tls_handshakes_total{use="peer"}') for pod in pods]
    if not all(handshakes):
        raise Failed(f"handshakes between nodes: {dict(zip(pods, handshakes, strict=False))}")
    return f"'{plaintext.strip()}'; peers' handshakes {[int(count) for count in handshakes]}"


def authority_rotation(kube: Kubernetes) -> str:
    """Rotates the certificate authority without failed operations or restarts."""
    before, uids, app = authorities(kube), clusters.pod_uids(kube), App(kube, "demo")
    app.begin_load("rotation")
    rollout.patch(kube, tls={**TLS, "rotateToken": "now"})

    def rotated() -> bool:
        trusted = authorities(kube)
        return (trusted.count("BEGIN CERTIFICATE") == 1 and trusted != before
                and clusters.condition(kube, "demo", "CertificatesReady")["status"] == "True")

    took = wait_for("only the new authority to be trusted", 400, rotated)
    said = app.end_load()
    if clusters.pod_uids(kube) != uids:
        raise Failed(f"restarted {rollout.restarted_since(kube, uids)}")
    return f"after {took:.1f} s, 0 pods restarted; {said}"


STEPS = [("certificates: from the first pod", from_the_first_pod), ("certificates: authority rotation", authority_rotation)]


def setup(kube: Kubernetes) -> None:
    clusters.install(kube)
    kube.apply(clusters.cluster("demo", tls=TLS, clientGracePeriod="30s", **clusters.CLOSED))
    clusters.wait_until_ready(kube, "demo", 180)
    App(kube, "demo").start()


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
