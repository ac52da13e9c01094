"""Four clients write objects of 30 MB to the sample of ./quickstart --kubernetes, whose pods have a memory limit."""

from __future__ import annotations

import json

import clusters
import tables
from kubernetes import Failed, Kubernetes

PROGRAM = """
import collections, http.client, json, os, threading, time
value, answers, until = os.urandom(30_000_000), collections.Counter(), time.monotonic() + 60
def put(key, body):
    connection = http.client.HTTPConnection("demo", 8098, timeout=30)
    try:
        connection.request("PUT", "/buckets/b/keys/" + key, body, {"Content-Type": "application/octet-stream"})
        return str(connection.getresponse().status)
    except OSError as error:
        return type(error).__name__
def write(client):
    for number in range(12):
        while time.monotonic() < until:
            status = put(f"{client}-{number}", value)
            answers[status] += 1
            put(f"small-{client}-{number}", b"x")
            if status == "204":
                break
writers = [threading.Thread(target=write, args=(client,)) for client in range(4)]
for writer in writers:
    writer.start()
for writer in writers:
    writer.join()
print(json.dumps(answers))
"""
WRITTEN_MIN = 20


def four_writers(kube: Kubernetes) -> str:
    clusters.wait_until_ready(kube, "demo", 300)
    pods = clusters.pod_uids(kube)
    answers = json.loads(tables.run_program(kube, "writers", PROGRAM))
    now = kube.get("pods", labels=clusters.SELECTOR)["items"]
    restarts = sum(pod["status"]["containerStatuses"][0]["restartCount"] for pod in now)
    if restarts or clusters.pod_uids(kube) != pods or answers.get("204", 0) < WRITTEN_MIN:
        raise Failed(f"{restarts} restarts; the answers were {answers}")
    limit = now[0]["spec"]["containers"][0]["resources"]["limits"]["memory"]
    return f"no pod of {limit} restarted; the answers were {answers}"


STEPS = [("memory: four writers", four_writers)]


def setup(kube: Kubernetes) -> None:
    clusters.setup(kube)
    clusters.install(kube)
    path = clusters.ROOT / "manifests" / "samples" / "three-zones.yaml"
    sample = json.loads(kube.kubectl("create", "--dry-run=client", "--output=json", f"--filename={path}"))["spec"]
    kube.apply(clusters.cluster("demo", pod=sample["pod"], storage=sample["storage"]))


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
