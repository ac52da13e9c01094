"""A pod with boto3, whose only configuration is `envFrom`, uses a table."""

from __future__ import annotations

import json

import clusters
from kubernetes import Failed, Kubernetes, wait_for
from resources import await_reason, resource

# Without the variables, boto3 would turn to AWS.
PROGRAM = """
import os, boto3
from boto3.dynamodb.conditions import Key
assert os.environ["AWS_ACCESS_KEY_ID"] and os.environ["AWS_SECRET_ACCESS_KEY"]
service = boto3.resource("dynamodb")
assert service.meta.client.meta.endpoint_url == os.environ["AWS_ENDPOINT_URL_DYNAMODB"]
table = service.create_table(TableName="orders", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                             AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}])
table.put_item(Item={"id": "ann", "article": "milk"})
print(table.query(KeyConditionExpression=Key("id").eq("ann"))["Items"][0]["article"], "from", service.meta.client.meta.endpoint_url)
"""


def run_program(kube: Kubernetes, name: str, program: str, secrets: tuple[str, ...] = ()) -> str:
    """Runs Python in a pod, and returns what it printed."""
    container = {
        "name": "app",
        "image": "localhost/app:1",
        "command": ["python3", "-c", program],
        "envFrom": [{"secretRef": {"name": secret}} for secret in secrets],
        "env": [{"name": "AWS_EC2_METADATA_DISABLED", "value": "true"}],
        "securityContext": {
            "runAsNonRoot": True,
            "runAsUser": 65532,
            "allowPrivilegeEscalation": False,
            "capabilities": {"drop": ["ALL"]},
            "seccompProfile": {"type": "RuntimeDefault"},
        },
    }
    kube.apply(
        json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"restartPolicy": "Never", "containers": [container]}})
    )
    wait_for("the pod to end", 180, lambda: kube.get("pods", name)["status"]["phase"] in ("Succeeded", "Failed"))
    return kube.kubectl("logs", name).strip()


def run_pod(kube: Kubernetes, secret: str) -> str:
    printed = run_program(kube, secret, PROGRAM, (secret,))
    if not printed.startswith("milk from"):
        raise Failed(f"the pod printed {printed}")
    return printed


def without_users(kube: Kubernetes) -> str:
    clusters.wait_until_ready(kube, "demo", 300)
    return run_pod(kube, "demo-binding")


def with_a_user(kube: Kubernetes) -> str:
    clusters.wait_until_ready(kube, "closed", 300)
    await_reason(kube, "dynu/shop", "Ready")
    return run_pod(kube, "shop-dynamo")


STEPS = [("tables: envFrom", without_users), ("tables: envFrom of a user", with_a_user)]


def setup(kube: Kubernetes) -> None:
    clusters.setup(kube)
    clusters.install(kube)
    kube.apply(clusters.cluster("demo"))
    grant = {"permissions": ["dynamodb.read", "dynamodb.write", "dynamodb.manage"], "type": "*"}
    kube.apply(resource("DynamoUser", "shop", cluster="closed", grants=[grant]))
    kube.apply(clusters.cluster("closed", replicas=1, racks=[{"name": "a"}], replication={"factor": 1}, **clusters.CLOSED))


def teardown(kube: Kubernetes) -> None:
    clusters.teardown(kube)
