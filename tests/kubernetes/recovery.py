"""Follows docs/backup.md for the log of tables: a table goes back to a time, and a lost cluster is replaced from its folder."""

from __future__ import annotations

import json
import re

import backups
import clusters
import tables
from harness.s3_service import serve_s3
from kubernetes import HERE, Failed, Kubernetes, wait_for
from resources import await_reason, resource

URL = "s3://backups/demo"
POD = "demo-default-0"
CONNECT = """
import datetime, os, time, boto3
assert os.environ["AWS_ACCESS_KEY_ID"] and os.environ["AWS_SECRET_ACCESS_KEY"]
service = boto3.resource("dynamodb", endpoint_url=os.environ["AWS_ENDPOINT_URL_DYNAMODB"])
"""
# Prints a time between the two writes, which is further from both than clocks differ.
MAKE_A_MISTAKE = CONNECT + """
table = service.create_table(TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                             AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
table.put_item(Item={"id": "ann", "article": "milk"})
time.sleep(1)
print(datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=2))).isoformat())
time.sleep(1)
table.put_item(Item={"id": "ann", "article": "mistake"})
"""
SHOW = CONNECT + """
print(*sorted(f"{table.name}={item['article']}" for table in service.tables.all() for item in table.scan()["Items"]))
"""


def await_log(kube: Kubernetes, reason: str, cluster: str = "demo") -> None:
    kube.kubectl("wait", f'--for=jsonpath={{.status.conditions[?(@.type=="LogCurrent")].reason}}={reason}', f"dyn/{cluster}", "--timeout=240s",
                 seconds=270)


def set_log(kube: Kubernetes, log: dict[str, object] | None) -> None:
    kube.kubectl("patch", "dyn/demo", "--type=merge", "--patch", json.dumps({"spec": {"backup": {"log": log}}}))


def log_of_nodes(kube: Kubernetes) -> dict:
    return json.loads(kube.ctl(POD, "backup", "log", "--output", "json"))


def expect_tables(kube: Kubernetes, pod: str) -> None:
    if (shown := tables.run_program(kube, pod, SHOW, ("demo-binding",))) != "orders-before=milk orders=mistake":
        raise Failed(f"the tables have {shown}")


def of_page(name: str) -> str:
    return backups.resource_of_page(name).replace(", namespace: dynamo-demo", "")


def restore_a_table(kube: Kubernetes) -> None:
    """The backup is older than the table, so the table can only come from the log."""
    kube.ctl(POD, "put", "default/carts/ann", "bread")
    kube.apply(resource("DynamoBackup", "monday", url=URL))
    await_reason(kube, "dynb/monday", "Complete")
    if not kube.get("dynamobackups", "monday")["status"].get("time"):
        raise Failed("the backup does not show the time of its tables")
    time = tables.run_program(kube, "mistake", MAKE_A_MISTAKE, ("demo-binding",))
    kube.apply(re.sub(r'time: "[^"]+"', f'time: "{time}"', of_page("orders-before")))
    await_reason(kube, "dynr/orders-before", "Complete")
    expect_tables(kube, "before-the-loss")


def copy_the_manifest(kube: Kubernetes, manifest: str) -> None:
    kube.apply(manifest.replace("name: demo", "name: staging").replace("replicas: 3", "replicas: 1\n  replication: {factor: 1}"))
    await_log(kube, "LogInUse", "staging")
    if error := log_of_nodes(kube)["error"]:
        raise Failed(f"the copy has disturbed the log: {error}")
    kube.kubectl("delete", "dyn/staging", "--cascade=foreground", "--timeout=120s", seconds=150)
    kube.kubectl("delete", "pvc", "--selector=app.kubernetes.io/instance=staging", "--timeout=120s", seconds=150)


def lose_the_cluster(kube: Kubernetes) -> None:
    log = log_of_nodes(kube)
    now_ms = log["window"][-1]["latestMs"] + log["lagMs"]
    wait_for("the log to have the restored table", 60, lambda: log_of_nodes(kube)["window"][-1]["latestMs"] > now_ms)
    kube.kubectl("delete", "dyn/demo", "dynr/orders-before", "--cascade=foreground", "--timeout=120s", seconds=150)
    kube.kubectl("delete", "pvc", "--selector=app.kubernetes.io/instance=demo", "--timeout=120s", seconds=150)


def replace_the_cluster(kube: Kubernetes, manifest: str) -> str:
    """Returns the time that the operator has chosen."""
    kube.apply(manifest.replace(", whenFound: Restore", ""))
    await_log(kube, "LogFound")
    kube.apply(manifest)
    clusters.wait_until_ready(kube, "demo", 300)
    expect_tables(kube, "after-the-loss")
    if (cart := kube.ctl(POD, "get", "default/carts/ann").split()[0]) != "bread":
        raise Failed(f"the object of the backup is {cart}")
    await_log(kube, "Current")
    if len(window := kube.get("dyn", "demo")["status"]["log"]["window"]) != 2:
        raise Failed(f"the log does not have the times of both clusters: {window}")
    wait_for("an event for the hole", 30, lambda: kube.kubectl("get", "events", "--field-selector=reason=LogHole", "--output=name"))
    return kube.get("dynamorestores", "demo-initial")["status"]["time"]


def log_restore_and_loss(kube: Kubernetes) -> str:
    with serve_s3(backups.CONTROL_PLANE, (HERE / "cluster", "shell")) as s3:
        kube.kubectl("create", "secret", "generic", "demo-s3", f"--from-literal=access-key-id={s3.access_key_id}",
                     f"--from-literal=secret-access-key={s3.secret_access_key}")
        manifest = of_page("demo").replace("  backup:", f"  version: test\n  config: {{backup-s3-endpoint: '{s3.url}'}}\n  backup:")
        kube.apply(manifest)
        clusters.wait_until_ready(kube, "demo", 300)
        await_log(kube, "Current")
        restore_a_table(kube)
        copy_the_manifest(kube, manifest)
        lose_the_cluster(kube)
        time = replace_the_cluster(kube, manifest)
        set_log(kube, None)
        await_log(kube, "NotAskedFor")
        if url := log_of_nodes(kube)["url"]:
            raise Failed(f"the nodes still write to {url}")
    return f"a table went back to a time; a copy left the log alone; a new cluster waited until it was told to begin at {time}"


STEPS = [("recovery: log, restore and loss", log_restore_and_loss)]


def setup(kube: Kubernetes) -> None:
    clusters.setup(kube)
    clusters.install(kube)


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
