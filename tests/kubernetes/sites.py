"""Two DynamoClusters that know only each other's Service NAME-sites: seeding, a global table, a cut, a drain, and the removal of one."""

from __future__ import annotations

import json
import pathlib
import tempfile

import clusters
import monitoring
from kubernetes import HERE, Failed, Kubernetes, run, wait_for
from tables import run_program

NAMES = ("eu", "us")
KEYS = 10
PROGRAM = """
import time, boto3
eu, us = (boto3.client("dynamodb", site, endpoint_url=f"http://{site}:8000", aws_access_key_id="none", aws_secret_access_key="none")
          for site in ("eu", "us"))
def await_item(site, name):
    while "Item" not in site.get_item(TableName="orders", Key={"id": {"S": name}}):
        time.sleep(0.1)
eu.create_table(TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
eu.put_item(TableName="orders", Item={"id": {"S": "of-eu"}})
eu.update_table(TableName="orders", ReplicaUpdates=[{"Create": {"RegionName": "us"}}])
eu.get_waiter("table_exists").wait(TableName="orders", WaiterConfig={"Delay": 1, "MaxAttempts": 120})
await_item(us, "of-eu")
us.put_item(TableName="orders", Item={"id": {"S": "of-us"}})
await_item(eu, "of-us")
print("both have both")
"""


def create(kube: Kubernetes, name: str, **more: str) -> None:
    peers = {peer: f"{peer}-sites.{kube.namespace}.svc:8100" for peer in NAMES}
    sites = {"name": name, "tlsSecret": f"{name}-site", "peers": peers, "types": dict.fromkeys(("siblings", "tables"), NAMES), **more}
    kube.apply(clusters.cluster(name, sites=sites))
    clusters.wait_until_ready(kube, name, 300)


def change(kube: Kubernetes, name: str, **fields: object) -> None:
    kube.kubectl("patch", "dyn", name, "--type=merge", "--patch", json.dumps({"spec": {"sites": fields}}))


def await_replicating(kube: Kubernetes, name: str, reason: str) -> float:
    return wait_for(f"{name} to report {reason}", 180, lambda: clusters.condition(kube, name, "Replicating")["reason"] == reason)


def write(kube: Kubernetes, name: str, bucket: str) -> None:
    for number in range(KEYS):
        kube.ctl(f"{name}-{'abc'[number % 3]}-0", "put", f"siblings/{bucket}/{number}", f"written-at-{name}")


def expect(kube: Kubernetes, name: str, bucket: str, *writers: str) -> None:
    for number in range(KEYS):
        shown = kube.ctl(f"{name}-a-0", "get", f"siblings/{bucket}/{number}")
        if not all(f"written-at-{writer}" in shown for writer in writers):
            raise Failed(f"{name} shows for {bucket}/{number}: {shown}")


def on_all_machines(rules: str) -> None:
    for kube_node in ("n1", "n2", "n3"):
        run(HERE / "node", "exec", kube_node, "nft", rules)


def seed(kube: Kubernetes) -> str:
    create(kube, "eu")
    write(kube, "eu", "early")
    create(kube, "us", like="eu")
    expect(kube, "us", "early", "eu")
    await_replicating(kube, "eu", "Replicating")
    exported = clusters.metrics_of(kube, "eu-a-0", 8091)
    monitoring.check_metrics("nodes", exported, of_site=True)
    if 'dynamo_site_lag_seconds{site="us"}' not in exported:
        raise Failed("the metric of the lag does not name us")
    return f"us is Ready with all of eu's keys; lag {kube.get('dyn', 'eu')['status']['sites']['lag']}"


def share_table(kube: Kubernetes) -> str:
    if (printed := run_program(kube, "global-table", PROGRAM)) != "both have both":
        raise Failed(f"the pod printed {printed}")
    return kube.ctl("eu-a-0", "table", "describe", "orders").strip().splitlines()[-1]


def cut(kube: Kubernetes) -> str:
    on_all_machines("add table inet cut { chain out { type filter hook prerouting priority -300; tcp dport 8100 drop; }; }")
    try:
        for name in NAMES:
            write(kube, name, "apart")
            await_replicating(kube, name, "SiteUnreachable")
        lag = kube.get("dyn", "eu")["status"]["sites"]["lag"]
    finally:
        on_all_machines("delete table inet cut")
    for name in NAMES:
        kube.ctl(f"{name}-a-0", "site", "status", "--wait")
    for name in NAMES:
        expect(kube, name, "apart", *NAMES)
    return f"SiteUnreachable with a lag of {lag}; afterwards both have the writes of both"


def switch(kube: Kubernetes) -> str:
    write(kube, "eu", "last")
    change(kube, "eu", drained=True)
    took = await_replicating(kube, "eu", "Drained")
    kube.kubectl("delete", "dyn", "eu")
    expect(kube, "us", "last", "eu")
    change(kube, "us", peers=None, types=None)
    clusters.wait_for_reason(kube, "us", "SpecInvalid", "spec.sites.removed")
    change(kube, "us", removed=["eu"])
    await_replicating(kube, "us", "NotAskedFor")
    clusters.wait_until_ready(kube, "us", 60)
    wait_for("the table of us to be local", 60, lambda: "Site" not in kube.ctl("us-a-0", "table", "describe", "orders"))
    return f"eu is Drained after {took:.1f} s and deleted; us has every write, and has removed eu"


STEPS = [("sites: seed", seed), ("sites: table", share_table), ("sites: cut", cut), ("sites: switch", switch)]


def setup(kube: Kubernetes) -> None:
    clusters.setup(kube)
    clusters.install(kube)
    with tempfile.TemporaryDirectory() as folder:
        run(kube.binaries / "dynamoctl", "site", "certificates", *NAMES, "--kubernetes", "--folder", folder)
        for name in NAMES:
            kube.apply(pathlib.Path(folder, name, "secret.yaml").read_text().replace("name: sites", f"name: {name}-site"))


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
