"""Applies the production sample and runs the drills, by the commands of docs/production.md."""

from __future__ import annotations

import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

import backups
import clusters
import documents
import registry
from documents import ROOT, Reader
from harness.s3_service import S3Service, serve_s3
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

NAMESPACE = "shop"
MONITORING = ("podmonitors", "prometheusrules")
LACKS_OF_THE_MINIMAL_SAMPLE = {"no-schedule", "clients-without-tls", "shards-follow-machine", "any-backup-url"}
CLOSED = "dynamo.internal/closed-for-restore"  # No pod has this label.
LIST_ORDERS = """
import os, boto3
client = boto3.client("dynamodb", endpoint_url=os.environ["AWS_ENDPOINT_URL_DYNAMODB"])
ids = [item["id"]["S"] for page in client.get_paginator("scan").paginate(TableName="orders", ConsistentRead=True) for item in page["Items"]]
print(*ids)
"""


class Application:
    """The sample's application, which is the load."""

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self._command = reader.take("kubectl logs deployment/orders")

    def orders(self) -> int:
        said = self._reader.run(self._command)
        if not (counted := re.fullmatch(r"(\d+) orders written, 0 requests failed, 0 orders missing\n", said)):
            raise Failed(f"the application says: {said}")
        return int(counted[1])

    def await_more_orders(self) -> int:
        before = self.orders()
        wait_for("more orders", 60, lambda: self.orders() > before)
        return self.orders()


def findings(reader: Reader, cluster: str) -> tuple[set[str], int]:
    """Their ids, and the doctor's exit code."""
    said, code = reader.run(f"kubectl dynamo doctor {cluster} --output json && echo 0 || echo $?").splitlines()
    return {finding["id"] for finding in json.loads(said)["findings"]}, int(code)


def expect_findings(reader: Reader, expected: set[str], when: str) -> None:
    if (found := findings(reader, "store")) != (expected, 0):
        raise Failed(f"{when} the doctor finds {found}")


def install(reader: Reader, s3: S3Service) -> None:
    reader.follow("cp -r")
    (reader.directory / "access-key-id").write_text(s3.access_key_id)
    (reader.directory / "secret-access-key").write_text(s3.secret_access_key)
    cluster = reader.directory / "production" / "cluster.yaml"
    cluster.write_text(re.sub(r"# (backup-s3-endpoint:) \S+", rf"\1 {s3.url}", cluster.read_text()))
    reader.follow("export DYNAMO_REGISTRY")
    reader.run("helm template --kube-version 1.34 store charts/dynamo-cluster --values production/cluster-values.yaml | "
               "kubectl apply --dry-run=server --filename -")


def lose_a_zone(reader: Reader, application: Application) -> None:
    reader.follow("kubectl cordon")
    wait_for("the doctor to name the node", 60, lambda: "member-down" in findings(reader, "store")[0])
    application.await_more_orders()
    reader.follow("kubectl uncordon")


def upgrade(reader: Reader) -> None:
    reader.follow("sed -i")
    images = {pod["spec"]["containers"][0]["image"] for pod in reader.kube.get("pods", labels="app.kubernetes.io/instance=store")["items"]}
    if images != {f"{registry.HOST}/dynamo:NEW"}:
        raise Failed(f"the nodes run {images}")


def restore(reader: Reader, application: Application) -> None:
    before = application.orders()
    application.await_more_orders()  # That takes two seconds, and the drill rounds its time down to a second.
    application.await_more_orders()
    said = reader.follow("kubectl create --filename")
    counted = re.search(r"has (\d+) orders, and 0 are missing", said)
    if not counted or int(counted[1]) < before:
        raise Failed(f"{before} orders were written before the time of the restore: {said}")


def stored_orders(kube: Kubernetes) -> set[str]:
    return set(kube.exec("deployment/orders", "python3", "-c", LIST_ORDERS).split())


def admits_clients_too_early(kube: Kubernetes, lost_id: str) -> bool:
    """The Service is read between two reads of the new cluster, whose restore never goes back to Pending."""
    def is_unfilled() -> bool:
        status = kube.get("dyn", "store").get("status", {})
        return status.get("clusterID", lost_id) != lost_id and status.get("restore", {}).get("state") != "Complete"

    return is_unfilled() and CLOSED not in kube.get("services", "store")["spec"]["selector"] and is_unfilled()


def lose_the_cluster(reader: Reader) -> None:
    kube = reader.kube
    expect_findings(reader, set(), "before the loss")
    orders, lost_id = stored_orders(kube), kube.get("dyn", "store")["status"]["clusterID"]
    read_ms = time.time() * 1000
    wait_for("the log to have these orders", 60,
             lambda: json.loads(kube.ctl("store-a-0", "backup", "log", "--output", "json"))["window"][-1]["latestMs"] > read_ms)
    with ThreadPoolExecutor(1) as pool:
        drill = pool.submit(reader.follow, "kubectl delete namespace")
        wait_for("the end of the drill", 670, lambda: drill.done() or admits_clients_too_early(kube, lost_id))
        if not drill.done():
            raise Failed("the Service of the new cluster has selected its pods before the restore was complete")
        drill.result()
    if missing := orders - stored_orders(kube):
        raise Failed(f"{len(missing)} of {len(orders)} orders are missing after the loss")
    schedule = ("patch", "dynamobackupschedule/store-nightly", "--type=merge", "--patch")
    kube.kubectl(*schedule, json.dumps({"spec": {"schedule": "* * * * *"}}))
    kube.kubectl("wait", "--for=jsonpath={.status.lastComplete}", "dynamobackupschedule/store-nightly", "--timeout=180s", seconds=210)
    kube.kubectl(*schedule, json.dumps({"spec": {"schedule": "0 2 * * *"}}))
    if failed := [job["metadata"]["name"] for job in kube.get("dynamobackups")["items"] if job["status"].get("state") == "Failed"]:
        raise Failed(f"backups of the new cluster have failed: {failed}")


def examine_minimal_sample(reader: Reader) -> str:
    reader.run("kubectl delete deployment/orders dyn/store; kubectl apply --filename manifests/samples/minimal.yaml")
    clusters.wait_until_ready(reader.kube, "demo", 300)
    found, code = findings(reader, "demo")
    if code != 3 or found != LACKS_OF_THE_MINIMAL_SAMPLE:
        raise Failed(f"exit code {code} and the findings {sorted(found)}")
    return f"on the minimal sample it names {', '.join(sorted(found))}"


def sample_and_drills(kube: Kubernetes) -> str:
    page = (ROOT / "docs" / "production.md").read_text()
    with documents.reader_of(kube, [page]) as reader, serve_s3(backups.CONTROL_PLANE, (HERE / "cluster", "shell")) as s3:
        install(reader, s3)
        application = Application(reader)
        application.await_more_orders()
        if not (said := reader.follow("kubectl dynamo backup")).endswith("\nNo findings.\n"):
            raise Failed(said)
        drills = {"pod": lambda: reader.follow("kubectl delete pod store"), "volume": lambda: reader.follow("kubectl delete pvc"),
                  "zone": lambda: lose_a_zone(reader, application), "upgrade": lambda: upgrade(reader),
                  "restore": lambda: restore(reader, application), "cluster": lambda: lose_the_cluster(reader)}
        times = []
        for name, drill in drills.items():
            began = time.monotonic()
            drill()
            times.append(f"{name} {time.monotonic() - began:.0f} s")
            application.await_more_orders()
        if reader.blocks:
            raise Failed(f"commands that no step runs: {reader.blocks}")
        expect_findings(reader, {"log-had-hole"}, "after the loss")
        orders = application.orders()
        return f"{', '.join(times)}; {orders} orders, 0 failed, 0 missing; the doctor notes only the loss, and {examine_minimal_sample(reader)}"


STEPS = [("production: sample and drills", sample_and_drills)]


def setup(kube: Kubernetes) -> None:
    kube.namespace = NAMESPACE  # Also for the diagnosis after a failure.
    kube.shell("kubectl", "apply", "--server-side", "--filename", "-", stdin=run(HERE / "definition_of", *MONITORING))
    clusters.name_image("localhost/app:1", documents.IMAGES["localhost/app:1"])
    clusters.name_image("localhost/dynamo:test", f"{registry.HOST}/dynamo:NEW")


def teardown(kube: Kubernetes) -> None:
    kube.shell("kubectl", "delete", "namespace", NAMESPACE, "--timeout=120s", seconds=150)
    kube.namespace = registry.NAMESPACE
    clusters.teardown(kube)
    kube.shell("kubectl", "delete", "crd", *(f"{kind}.monitoring.coreos.com" for kind in MONITORING), "--timeout=60s", seconds=90)
    kube.shell("kubectl", "delete", "namespace", registry.NAMESPACE, "--timeout=120s", seconds=150)
