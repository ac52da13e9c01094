"""The published image dynamo-local, with the arguments and the volume of AWS's Compose file for DynamoDB Local."""

from __future__ import annotations

import json
import pathlib
import tempfile

import registry
from kubernetes import HERE, Failed, Kubernetes, run, wait_for

POD = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: local}}
spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: local}}
spec:
  nodeSelector: {{kubernetes.io/hostname: n1}}
  securityContext: {{runAsNonRoot: true, seccompProfile: {{type: RuntimeDefault}}}}
  containers:
    - name: dynamodb
      image: {image}
      imagePullPolicy: Never
      args: [-jar, DynamoDBLocal.jar, -sharedDb, -dbPath, ./data]
      securityContext: {{allowPrivilegeEscalation: false, capabilities: {{drop: [ALL]}}}}
      volumeMounts: [{{name: data, mountPath: /home/dynamodblocal/data}}]
      readinessProbe: {{exec: {{command: [/usr/local/bin/dynamoctl, status]}}, periodSeconds: 1}}
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: local}}}}]
"""
TABLE = {"TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
         "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]}
ITEM = {"id": {"S": "ann"}}


def start(kube: Kubernetes, image: str) -> str:
    """Returns the pod's address."""
    kube.apply(POD.format(image=image))
    wait_for("the pod to be ready", 120, lambda: kube.kubectl("wait", "--for=condition=Ready", "pod/local", "--timeout=5s"))
    return str(kube.get("pods", "local")["status"]["podIP"])


def call(address: str, operation: str, request: object) -> dict:
    curl = ("curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", "aws:amz:local:dynamodb", "--user", "test:test")
    headers = ("--header", f"X-Amz-Target: DynamoDB_20120810.{operation}", "--header", "Content-Type: application/x-amz-json-1.0")
    return dict(json.loads(run(HERE / "node", "exec", "n1", *curl, *headers, "--data", json.dumps(request), f"http://{address}:8000/")))


def keeps_its_tables(kube: Kubernetes) -> str:
    with tempfile.TemporaryDirectory(prefix="dynamo-local.") as name:
        registry.publish(kube, pathlib.Path(name))
        (archive,) = pathlib.Path(name).glob("dynamo-local-*.tar")
        run(HERE / "node", "load", "n1", archive)
    image = ":".join(archive.stem.rsplit("-", 1))
    first = start(kube, image)
    call(first, "CreateTable", TABLE)
    call(first, "PutItem", {"TableName": "orders", "Item": ITEM})
    kube.kubectl("delete", "pod", "local")
    second = start(kube, image)
    items = call(second, "Scan", {"TableName": "orders"})["Items"]
    if items != [ITEM] or first == second:
        raise Failed(f"after a restart at {second}, the table from {first} has {items}")
    return f"{image} has written an item at {first}, and has it after a restart at {second}"


STEPS = [("local: the image in place of DynamoDB Local", keeps_its_tables)]


def setup(_: Kubernetes) -> None:
    """The image needs no operator."""


def teardown(kube: Kubernetes) -> None:
    kube.kubectl("delete", "pod/local", "persistentvolumeclaim/local", "--ignore-not-found")
