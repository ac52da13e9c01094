"""An application is a folder of manifests: examples/shop, DynamoTables, logins by token, and the rotation of a key."""

from __future__ import annotations

import json
import re
import time
from typing import Any

import clusters
import monitoring
from kubernetes import HERE, Failed, Kubernetes, run, wait_for
from resources import await_reason, resource

EXAMPLE = str(HERE.parent.parent / "examples" / "shop")
STORE_NAMESPACE, SHOP_NAMESPACE, OPERATOR_NAMESPACE = "dynamo-demo", "shop-demo", "dynamo-system"
ID, ARTICLE = {"attributeName": "id", "attributeType": "S"}, {"attributeName": "article", "attributeType": "S"}
KEYS = {"attributeDefinitions": [ID], "keySchema": [{"attributeName": "id", "keyType": "HASH"}]}
INDEX = {"indexName": "by-article", "keySchema": [{"attributeName": "article", "keyType": "HASH"}], "projection": {"projectionType": "ALL"}}
# Each hundredth write logs in anew. The program stops once the file /tmp/stop is there, and ends at its first failure.
# It connects to the pod whose address it gets, since the DNS and the Services depend on the API server.
LOAD = """
import boto3, botocore.config, itertools, os, socket, sys, time
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda _, *others: resolve(sys.argv[1], *others)
once = botocore.config.Config(retries={"total_max_attempts": 1})
for number in itertools.count():
    if number % 100 == 0:
        client = boto3.Session().client("dynamodb", config=once)
    client.put_item(TableName="shop-orders", Item={"id": {"S": f"load-{number}"}, "article": {"S": "tea"}})
    print(number + 1, flush=True)
    if os.path.exists("/tmp/stop"):
        break
    time.sleep(0.02)
"""
COUNT_TEA = """
import boto3
pages = boto3.client("dynamodb").get_paginator("query").paginate(
    TableName="shop-orders", IndexName="by-article", Select="COUNT", KeyConditionExpression="article = :tea",
    ExpressionAttributeValues={":tea": {"S": "tea"}})
print(sum(page["Count"] for page in pages))
"""


def store_of(kube: Kubernetes) -> Kubernetes:
    return Kubernetes(STORE_NAMESPACE, kube.binaries)


def shop_of(kube: Kubernetes) -> Kubernetes:
    return Kubernetes(SHOP_NAMESPACE, kube.binaries)


def expect(holds: bool, said: object) -> None:
    if not holds:
        raise Failed(str(said))


def in_shop(kube: Kubernetes, program: str) -> str:
    return shop_of(kube).exec("deployment/shop", "python3", "-c", program).strip()


def start_load(kube: Kubernetes) -> None:
    """The load outlives its kubectl, and so the API server."""
    address = store_of(kube).get("pods", "demo-a-0")["status"]["podIP"]
    shop_of(kube).exec("deployment/shop", "sh", "-c", 'rm -f /tmp/stop; (python3 -c "$0" "$1"; echo "exit $?") >/tmp/load 2>&1 &', LOAD, address)
    wait_for("the load to write", 60, lambda: len(shop_of(kube).exec("deployment/shop", "cat", "/tmp/load").split()) > 200)


def stop_load(kube: Kubernetes) -> int:
    """Returns the number of writes."""
    printed = shop_of(kube).exec("deployment/shop", "sh", "-c", "touch /tmp/stop; until grep -q exit /tmp/load; do sleep 0.2; done; tail /tmp/load")
    expect(printed.endswith("exit 0\n"), printed)
    return int(printed.splitlines()[-2])


def await_ready(kube: Kubernetes, name: str, seconds: int = 240) -> str:
    """Of the present generation. Returns the condition's message."""
    kube.kubectl("wait", "--for=condition=Ready", name, f"--timeout={seconds}s", seconds=seconds + 10)
    return kube.kubectl("get", name, "--output", "jsonpath={.status.conditions[0].message}")


def await_confirmed_order(kube: Kubernetes) -> str:
    shop = shop_of(kube)
    shop.kubectl("wait", "--for=condition=Available", "deployment/shop", "--timeout=5m", seconds=310)
    confirmed = re.compile(r"order (\w+) is placed.*\1 is confirmed", re.S)
    wait_for("the trigger to fire", 180, lambda: bool(confirmed.search(shop.kubectl("logs", "deployment/shop"))))
    return shop.kubectl("logs", "deployment/shop")


def apply_the_folder(kube: Kubernetes) -> str:
    kube.shell("kubectl", "apply", "--kustomize", EXAMPLE)
    printed = await_confirmed_order(kube)
    secrets = shop_of(kube).get("secrets")["items"]
    expect(not secrets and "shop-dynamo" not in store_of(kube).kubectl("get", "secrets"), secrets)
    identity = in_shop(kube, "import boto3; print(boto3.client('sts').get_caller_identity()['Arn'])")
    expect(identity.endswith("assumed-role/shop/shop-demo.shop"), identity)
    return f"{printed.splitlines()[-1]}, as {identity}, with 0 Secrets in its namespace"


def export_the_trigger(kube: Kubernetes) -> str:
    operator, asked = Kubernetes(OPERATOR_NAMESPACE, kube.binaries), monitoring.metrics_of_triggers()
    expect(bool(asked), "no alert uses a metric of triggers")
    wait_for(f"the metrics {sorted(asked)}", 60, lambda: asked <= set(re.findall(r"^(\w+){", clusters.metrics_of_operator(operator), re.M)))
    return f"{len(asked)} metrics of the alerts, all exported"


def audit_lines(kube: Kubernetes) -> list[str]:
    printed = store_of(kube).kubectl("logs", "--selector", clusters.SELECTOR, "--tail=-1")
    return [line for line in printed.splitlines() if "event=audit" in line and "AssumeRole" not in line]


def apply_it_again(kube: Kubernetes) -> str:
    await_ready(store_of(kube), "dynamotable/shop-orders")
    before = audit_lines(kube)
    said = kube.shell("kubectl", "apply", "--kustomize", EXAMPLE).splitlines()
    expect(all(line.endswith(" unchanged") for line in said), said)
    store_of(kube).kubectl("annotate", "dynamotable/shop-orders", "dynamouser/shop", "look=again")
    await_ready(store_of(kube), "dynamotable/shop-orders")
    expect(sorted(audit_lines(kube)) == sorted(before), set(audit_lines(kube)) - set(before))
    expect(any("api=admin operation=CreateTable table=shop-orders" in line for line in before), before)
    return f"{len(said)} resources unchanged, and no new line in the audit trail"


def add_an_index(kube: Kubernetes) -> str:
    start_load(kube)
    patch = {"spec": {"attributeDefinitions": [ID, ARTICLE], "globalSecondaryIndexes": [INDEX]}}
    store_of(kube).kubectl("patch", "dynamotable/shop-orders", "--type=merge", "--patch", json.dumps(patch))
    await_ready(store_of(kube), "dynamotable/shop-orders")
    expect(int(in_shop(kube, COUNT_TEA)) >= 200, "the index lacks earlier items")
    written = stop_load(kube)
    wait_for("the index to have all items", 30, lambda: int(in_shop(kube, COUNT_TEA)) == written)
    return f"the index has all {written} items that were written before and during its build, and no write has failed"


def without_the_api_server(kube: Kubernetes) -> str:
    start_load(kube)
    run(HERE / "cluster", "stop", "kube-apiserver")
    time.sleep(15)
    run(HERE / "cluster", "up", seconds=200)
    wait_for("kubectl exec to work", 120, lambda: in_shop(kube, "print(1)") == "1")
    return f"{stop_load(kube)} writes with a new login for each 100, and none has failed while the API server was down for 15 s"


def delete_and_apply_the_folder(kube: Kubernetes) -> str:
    count = "import boto3; print(boto3.client('dynamodb').scan(TableName='shop-orders', Select='COUNT', ConsistentRead=True)['Count'])"
    orders = int(in_shop(kube, count))
    kube.shell("kubectl", "delete", "--kustomize", EXAMPLE, "--timeout=3m", seconds=200)
    kube.shell("kubectl", "apply", "--kustomize", EXAMPLE)
    printed = await_confirmed_order(kube)
    expect(f"earlier orders: {orders}\n" in printed, printed)
    remark = await_ready(store_of(kube), "dynamotable/shop-orders")
    expect("index/by-article" in remark, remark)
    return f"all {orders} orders are there; {remark}"


def table(name: str, **spec: Any) -> str:
    return resource("DynamoTable", name, **KEYS | spec)


def refuse_what_cannot_change(kube: Kubernetes) -> str:
    store = store_of(kube)
    stream = {"streamEnabled": True, "streamViewType": "KEYS_ONLY"}
    base = {"attributeDefinitions": [ID, ARTICLE], "globalSecondaryIndexes": [INDEX], "streamSpecification": stream}
    store.apply(table("fixed", **base))
    wrong: list[tuple[str, dict[str, Any]]] = [
        ("keySchema cannot be changed", {"keySchema": INDEX["keySchema"]}),
        ("type of an attribute", {"attributeDefinitions": [ID | {"attributeType": "N"}, ARTICLE]}),
        ("another name", {"globalSecondaryIndexes": [INDEX | {"projection": {"projectionType": "KEYS_ONLY"}}]}),
        ("streamViewType of an enabled", {"streamSpecification": stream | {"streamViewType": "NEW_IMAGE"}}),
        ("tableName cannot be changed", {"tableName": "other"}),
        ("lacks an attribute of a global index", {"attributeDefinitions": [ID]}),
        ("a field is unknown", {"timeToLive": {"enabled": True}}),
        ("needs an attributeName", {"timeToLiveSpecification": {"enabled": True}}),
    ]
    for words, change in wrong:
        try:
            store.apply(table("fixed", **base | change))
        except Failed as refusal:
            expect(words in str(refusal), refusal)
        else:
            raise Failed(f"{change} was accepted")
    return f"{len(wrong)} changes are refused when they are applied"


def delete_by_policy(kube: Kubernetes) -> str:
    store = store_of(kube)
    spec = {"deletionPolicy": "Delete", "timeToLiveSpecification": {"enabled": True, "attributeName": "until"}, "tags": [{"key": "a", "value": "b"}]}
    store.apply(table("brief", **spec, deletionProtectionEnabled=True))
    await_ready(store, "dynamotable/brief")
    store.kubectl("delete", "dynamotable/brief", "--wait=false")
    await_reason(store, "dynamotable/brief", "NodeRefused")
    store.apply(table("brief", **spec, deletionProtectionEnabled=False))
    store.kubectl("wait", "--for=delete", "dynamotable/brief", "--timeout=60s")
    wait_for("the table to go", 60, lambda: "brief" not in store.ctl("demo-a-0", "table", "list"))
    return "a protected table stays; without its protection it goes with its resource"


def start_keyed_pod(store: Kubernetes, name: str) -> None:
    program = ("import boto3, time\nclient = boto3.client('dynamodb')\n"
               "while True: client.describe_table(TableName='shop-orders'); print('ok', flush=True); time.sleep(0.2)")  # fmt: skip
    container = {"name": "app", "image": "localhost/app:1", "command": ["python3", "-c", program],
                 "envFrom": [{"secretRef": {"name": "keyed-dynamo"}}],
                 "env": [{"name": "AWS_EC2_METADATA_DISABLED", "value": "true"}, {"name": "AWS_MAX_ATTEMPTS", "value": "1"}]}  # fmt: skip
    spec = {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": [container]}
    store.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
    wait_for(f"{name} to work", 60, lambda: "ok" in store.kubectl("logs", name))


def rotate_a_key(kube: Kubernetes) -> str:
    store = store_of(kube)

    def secret() -> dict[str, str]:
        return dict(store.get("secrets", "keyed-dynamo")["data"])

    await_ready(store, "dynamouser/keyed")
    first = secret()["AWS_ACCESS_KEY_ID"]
    start_keyed_pod(store, "old")
    store.kubectl("patch", "dynamouser/keyed", "--type=merge", "--patch", '{"spec": {"rotateToken": "1"}}')
    wait_for("the new key", 240, lambda: secret()["AWS_ACCESS_KEY_ID"] != first)
    start_keyed_pod(store, "new")
    wait_for("the operator to name the old pod", 120, lambda: await_ready(store, "dynamouser/keyed").endswith("such as old"))
    expect([store.get("pods", name)["status"]["phase"] for name in ("old", "new")] == ["Running"] * 2, store.kubectl("logs", "old"))
    store.kubectl("delete", "pod", "old")
    wait_for("the previous key to go", 120, lambda: "previousAccessKeys" not in secret())
    return "both pods work without a failure, and the previous key goes after the old pod"


STEPS = [("shop: apply the folder", apply_the_folder), ("shop: metrics of the trigger", export_the_trigger),
         ("shop: apply it again", apply_it_again), ("shop: add an index", add_an_index),
         ("shop: fixed fields", refuse_what_cannot_change), ("shop: deletion policy", delete_by_policy), ("shop: rotate a key", rotate_a_key),
         ("shop: delete and apply", delete_and_apply_the_folder), ("shop: no API server", without_the_api_server)]  # fmt: skip


def setup(kube: Kubernetes) -> None:
    clusters.name_image("localhost/app:1", "docker.io/library/python:3-slim")
    kube.shell("helm", "install", "dynamo-operator", str(clusters.CHART), "--namespace", OPERATOR_NAMESPACE, "--create-namespace", "--wait",
               "--set", "clusterWide=true,image.repository=localhost/dynamo,image.tag=test", seconds=200)  # fmt: skip
    kube.shell("kubectl", "create", "namespace", STORE_NAMESPACE)
    store = store_of(kube)
    store.apply(resource("DynamoUser", "keyed", grants=[{"permissions": ["dynamodb.read"], "table": "shop-*"}]))
    store.apply(clusters.cluster("demo", **clusters.CLOSED, clientGracePeriod="1s"))
    clusters.wait_until_ready(store, "demo", 300)


def teardown(kube: Kubernetes) -> None:
    kube.shell("kubectl", "delete", "namespace", SHOP_NAMESPACE, STORE_NAMESPACE, "--timeout=3m", seconds=200)
    clusters.teardown(Kubernetes(OPERATOR_NAMESPACE, kube.binaries))
    kube.shell("kubectl", "delete", "namespace", OPERATOR_NAMESPACE, "--timeout=3m", seconds=200)
