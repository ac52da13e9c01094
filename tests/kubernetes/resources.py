"""Backups, restores, schedules, users and bucket types against a real API server, with a cluster of one node."""

from __future__ import annotations

import json
import os
import pathlib
import re
import tempfile

import backups
import clusters
from kubernetes import Failed, Kubernetes, wait_for

SHARED = tempfile.TemporaryDirectory(prefix="dynamo-resources-")
URL = "file:///backups"


def resource(kind: str, name: str, annotations: dict[str, str] | None = None, **spec: object) -> str:
    metadata = {"name": name, "annotations": annotations or {}}
    return json.dumps({"apiVersion": "dynamo.internal/v1alpha1", "kind": kind, "metadata": metadata, "spec": {"cluster": "demo", **spec}})


def await_reason(kube: Kubernetes, name: str, reason: str) -> None:
    """`name`: such as dynb/monday."""
    kube.kubectl("wait", f'--for=jsonpath={{.status.conditions[?(@.type=="Ready")].reason}}={reason}', name, "--timeout=60s")


def value(kube: Kubernetes) -> str:
    return kube.ctl("demo-a-0", "get", "default/carts/ann").split()[0]


def refusals(kube: Kubernetes) -> str:
    wrong = [("spec.cluster", resource("DynamoBackup", "x", cluster="?watch=true", url=URL)),
             ("spec.grants[0].permissions[0]", resource("DynamoUser", "x", grants=[{"permissions": ["riak_kv.listkeys"]}])),
             ("spec.typeName", resource("DynamoBucketType", "x", typeName="t" * 65)),
             ("name the policy", resource("DynamoBucketType", "x", typeName="redis")),
             ("spec.passwordSecret.name", resource("DynamoUser", "x", passwordSecret={"name": ".."}))]
    wrong += [("the policy consistent needs", resource("DynamoBucketType", "x", typeName="t", policy="consistent", **more))
              for more in ({"replicas": 4}, {"durability": "interval"}, {"datatype": "set"})]
    wrong += [("spec.time", resource("DynamoRestore", "x", url=URL, time=time)) for time in ("2027-01-04T14:02:59", "Latest", "")]
    wrong += [("a time excludes a type", resource("DynamoRestore", "x", url=URL, time="latest", type="default")),
              ("spec.backup.log.days", clusters.cluster("x", backup={"log": {"url": URL, "days": 0}}))]
    trigger = {"table": "orders", "url": "http://mail/", "startingPosition": "LATEST"}
    wrong += [("spec.url", resource("DynamoTrigger", "x", **trigger | {"url": "mail"})),
              ("spec.resources.limits.memory", resource("DynamoTrigger", "x", **trigger, resources={"limits": {"memory": "256MB"}})),
              ("55 characters", resource("DynamoTrigger", "x" * 56, **trigger)),
              ("a field is unknown", resource("DynamoTrigger", "x", **trigger, BatchSize=1))]
    get = ["riak_kv.get"]
    wrong += [("name what to restore", resource("DynamoRestore", "x", url=URL, **selection))
              for selection in ({}, {"all": False}, {"time": "latest"}, {"all": True, "table": "orders"})]
    wrong += [("each grant needs a type and a bucket", resource("DynamoUser", "x", grants=[{"permissions": get, **target}]))
              for target in ({}, {"type": "tables"}, {"type": "*", "bucket": "orders"})]
    wrong += [("a field is unknown or has no value", text) for text in (
        resource("DynamoBackup", "x", url=URL, Full=True),
        resource("DynamoBackupSchedule", "x", url=URL, schedule="@daily", Keep=30),
        resource("DynamoRestore", "x", url=URL, type="default", buckets="carts"),
        resource("DynamoRestore", "x", url=URL, type=None),
        resource("DynamoRestore", "x", url=URL, time=None),
        clusters.cluster("x", backup={"log": {"url": URL, "day": 90}}),
        clusters.cluster("x", restoreFrom={"url": URL, "at": "latest"}),
        clusters.cluster("x", restoreFrom={"url": URL, "time": None}),
        json.dumps({**json.loads(resource("DynamoRestore", "x", url=URL)), "type": "default"}),
        resource("DynamoBucketType", "x", typeName="t", dataType="set"),
        resource("DynamoUser", "x", grants=[{"permissions": get}], type="siblings"),
        resource("DynamoUser", "x", grants=[{"permissions": get, "bucketType": "siblings"}]),
        resource("DynamoUser", "x", passwordSecret={"name": "s", "Key": "k"}))]
    for field, text in wrong:
        try:
            # Helm 3 does not ask for the validation of fields either.
            kube.kubectl("create", "--validate=false", "--dry-run=server", "--filename=-", stdin=text)
        except Failed as refused:
            if field not in str(refused):
                raise
        else:
            raise Failed(f"accepted, although it should be refused with {field!r}: {text}")
    kube.apply(resource("DynamoBackup", "elsewhere", url="file:///var/lib/dynamo"))
    await_reason(kube, "dynb/elsewhere", "UrlNotAllowed")
    kube.apply(resource("DynamoRestore", "unset", url=URL, type="default", bucket="carts", key=""))
    await_reason(kube, "dynr/unset", "SpecInvalid")
    return f"{len(wrong)} fields, a url and an empty key are refused"


def schedule(kube: Kubernetes) -> str:
    kube.apply(resource("DynamoBackupSchedule", "weekly", cluster="dmeo", url=URL, schedule="30 2 * * SUN", timeZone="Asia/Kolkata"))
    await_reason(kube, "dynbs/weekly", "ClusterMissing")
    kube.kubectl("patch", "dynbs/weekly", "--type=merge", "--patch", '{"spec": {"cluster": "demo"}}')
    await_reason(kube, "dynbs/weekly", "Scheduled")
    shown = re.search(r"\S+T21:00:00Z", kube.kubectl("get", "dynbs/weekly", "--output=wide"))
    if not shown:
        raise Failed("the column Next lacks the time in UTC")
    kube.kubectl("delete", "dynbs/weekly")
    return f"next at {shown[0]}"


def password(kube: Kubernetes) -> str:
    kube.kubectl("create", "secret", "generic", "private", "--from-literal=password=sesame")
    kube.apply(resource("DynamoUser", "lost", cluster="dmeo"))
    await_reason(kube, "dynu/lost", "ClusterMissing")
    # The users of a cluster are written before its nodes run.
    kube.apply(clusters.cluster("closed", replicas=1, racks=[{"name": "a"}], replication={"factor": 1},
                                tls={"clients": "Required"}, auth={"enabled": True}))
    kube.apply(resource("DynamoUser", "shop", cluster="closed", passwordSecret={"name": "private"}))
    await_reason(kube, "dynu/shop", "SecretNotAllowed")
    if kube.kubectl("get", "secret", "shop-dynamo", "--ignore-not-found"):
        raise Failed("a Secret without the label was copied")
    kube.kubectl("label", "secret", "private", "dynamo.internal/password=true")
    wait_for("the password to be copied", 60, lambda: kube.kubectl("get", "secret", "shop-dynamo", "--ignore-not-found"))
    kube.kubectl("delete", "dyn/closed")
    return "only a Secret with the label is read"


def restore_runs_once(kube: Kubernetes) -> str:
    kube.ctl("demo-a-0", "put", "default/carts/ann", "milk")
    kube.apply(resource("DynamoBackup", "monday", url=URL))
    await_reason(kube, "dynb/monday", "Complete")
    kube.ctl("demo-a-0", "put", "default/carts/ann", "mistake")
    kube.apply(resource("DynamoRestore", "back", url=URL, all=True, replace=True))
    await_reason(kube, "dynr/back", "Complete")
    wait_for("the finalizer to go", 30, lambda: not kube.get("dynamorestores", "back")["metadata"].get("finalizers"))
    restored, exported = value(kube), kube.get("dynamorestores", "back")["metadata"]["annotations"]
    kube.ctl("demo-a-0", "put", "default/carts/ann", "later")
    for kept, reason in (({"dynamo.internal/run": exported["dynamo.internal/run"]}, "Complete"), (None, "RanBefore")):
        kube.kubectl("delete", "dynr/back", "--timeout=30s")
        kube.apply(resource("DynamoRestore", "back", kept, url=URL, all=True, replace=True))
        await_reason(kube, "dynr/back", reason)
    if (restored, value(kube)) != ("milk", "later"):
        raise Failed(f"{restored} after the restore, and {value(kube)} after it was created again")
    return "created again from an export and from Git, it changes nothing"


def deletion_cancels(kube: Kubernetes) -> str:
    # A backup first reads this file, and waits for a writer.
    pipe = pathlib.Path(SHARED.name) / "slow" / "folder"
    pipe.parent.mkdir()
    pipe.parent.chmod(0o777)
    os.mkfifo(pipe)
    kube.apply(resource("DynamoBackup", "slow", url="file:///backups/slow"))
    await_reason(kube, "dynb/slow", "Running")
    uid = kube.get("dynamobackups", "slow")["metadata"]["uid"]
    path = f"/api/v1/namespaces/{kube.namespace}/pods/demo-a-0:8091/proxy/operations/{uid}"
    wait_for("the node to run the backup", 30, lambda: json.loads(kube.kubectl("get", "--raw", path))["state"] == "running")
    kube.kubectl("delete", "dynb/slow", "--timeout=60s")
    job = json.loads(kube.kubectl("get", "--raw", path))
    os.close(os.open(pipe, os.O_RDWR))
    if (job["state"], job["error"]) != ("failed", "cancelled"):
        raise Failed(f"after the deletion the node has {job}")
    return "the resource goes when the node has stopped"


def type_follows_its_cluster(kube: Kubernetes) -> str:
    kube.apply(resource("DynamoBucketType", "carts", typeName="carts", replicas=1))
    await_reason(kube, "dynt/carts", "Ready")
    for hibernated, reason in ((True, "ClusterUnavailable"), (False, "Ready")):
        kube.kubectl("patch", "dyn/demo", "--type=merge", "--patch", json.dumps({"spec": {"hibernated": hibernated}}))
        await_reason(kube, "dynt/carts", reason)
    kube.kubectl("delete", "dyn/demo")
    await_reason(kube, "dynt/carts", "ClusterUnavailable")
    return "not Ready while its cluster hibernates, or once it is gone"


STEPS = [("resources: refusals", refusals), ("resources: schedule", schedule), ("resources: password", password),
         ("resources: restore runs once", restore_runs_once), ("resources: deletion cancels", deletion_cancels),
         ("resources: bucket type", type_follows_its_cluster)]


def setup(kube: Kubernetes) -> None:
    clusters.setup(kube)
    clusters.install(kube)
    pathlib.Path(SHARED.name).chmod(0o777)
    kube.apply(backups.FOLDER.format(path=SHARED.name))
    kube.apply(clusters.cluster("demo", replicas=1, racks=[{"name": "a"}], replication={"factor": 1},
                                backup={"volumeClaim": "shared", "allowedUrls": ["file:///backups"]}))
    clusters.wait_until_ready(kube, "demo", 180)


def teardown(kube: Kubernetes) -> None:
    kube.kubectl("delete", "pvc/shared", "pv/shared", "--wait=false")
    clusters.teardown(kube)
