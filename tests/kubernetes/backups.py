"""Follows docs/backup.md on Kubernetes: a Secret for S3, a schedule, a restore and a cluster that begins with a backup. Also
a folder that all nodes share."""

from __future__ import annotations

import json
import pathlib
import re
from collections.abc import Callable

import clusters
from harness.s3_service import serve_s3
from kubernetes import HERE, Failed, Kubernetes, wait_for

PAGE = HERE.parent.parent / "docs" / "backup.md"
CONTROL_PLANE = "198.18.0.1"  # Reachable from all pods.
RESOURCE = re.compile(r"^```yaml\n(apiVersion: dynamo.internal/v1alpha1\n.*?)^```$", re.MULTILINE | re.DOTALL)
# A directory of this machine that all nodes see, as they would NFS.
FOLDER = """
apiVersion: v1
kind: PersistentVolume
metadata: {{name: shared}}
spec:
  capacity: {{storage: 1Gi}}
  accessModes: [ReadWriteMany]
  storageClassName: shared
  hostPath: {{path: {path}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: shared}}
spec: {{accessModes: [ReadWriteMany], storageClassName: shared, resources: {{requests: {{storage: 1Gi}}}}}}
"""


def resource_of_page(name: str) -> str:
    (found,) = (text for text in RESOURCE.findall(PAGE.read_text()) if f"metadata: {{name: {name}," in text)
    return found


def run_schedule(kube: Kubernetes) -> None:
    """Applies the resources of the page. The schedule is due each minute instead of each night."""
    schedule, table, restore, copy = map(resource_of_page, ("demo-nightly", "orders", "carts", "copy"))
    kube.kubectl("apply", "--dry-run=server", "--filename", "-", stdin=table)  # This cluster has no tables.
    kube.apply(schedule.replace("0 2 * * *", "* * * * *"))
    wait_for("a complete backup", 150, lambda: kube.kubectl("get", "dynbs/demo-nightly", "--output=jsonpath={.status.lastComplete}"))
    kube.kubectl("patch", "dynbs/demo-nightly", "--type=merge", "--patch", '{"spec": {"suspend": true}}')
    kube.apply(restore)
    kube.kubectl("wait", "--for=condition=Ready", "dynamorestore/carts", "--timeout=60s")
    kube.apply(copy.replace("restoreFrom", f"config: {{backup-s3-endpoint: {endpoint(kube)}}}\n  restoreFrom"))
    kube.kubectl("wait", "--for=condition=Ready", "dyn/copy", "--timeout=240s")
    if not int(kube.kubectl("get", "dynamorestore/copy-initial", "--output=jsonpath={.status.objects}") or 0):
        raise Failed("the new cluster has no objects")
    if "closed-for-restore" in kube.kubectl("get", "service/copy", "--output=jsonpath={.spec.selector}"):
        raise Failed("the new cluster is Ready, and admits no clients")
    kube.kubectl("delete", "dyn/copy", "dynbs/demo-nightly", "dynamorestore/carts")


def endpoint(kube: Kubernetes) -> str:
    return kube.kubectl("get", "dyn/demo", "--output=jsonpath={.spec.config.backup-s3-endpoint}")


def objects_in(kube: Kubernetes, pod: str, url: str) -> int:
    """Reads the latest backup back and restores one type. Returns how many objects the backup has."""
    kube.ctl(pod, "backup", "restore", url, "--type", "siblings")
    return json.loads(kube.ctl(pod, "backup", "verify", url, "--output", "json"))["objects"]


def back_up(kube: Kubernetes, pod: str, directory: pathlib.Path, name_secret: Callable[[], object]) -> str:
    """`name_secret` runs the commands of the page in `directory`."""
    shared = directory / "shared"
    shared.mkdir()
    shared.chmod(0o777)
    kube.apply(FOLDER.format(path=shared))
    with serve_s3(CONTROL_PLANE, (HERE / "cluster", "shell")) as service:
        (directory / "access-key-id").write_text(service.access_key_id)
        (directory / "secret-access-key").write_text(service.secret_access_key)
        name_secret()
        more = {"backup": {"volumeClaim": "shared"}, "config": {"backup-s3-endpoint": service.url}}
        kube.kubectl("patch", "dyn/demo", "--type=merge", "--patch", json.dumps({"spec": more}))
        clusters.wait_until_ready(kube, "demo", 180)
        kube.ctl(pod, "put", "siblings/carts/backed-up", "milk")  # The restore of the page names this bucket.
        run_schedule(kube)
        in_s3 = objects_in(kube, pod, "s3://backups/demo")
    kube.ctl(pod, "backup", "create", "file:///backups")
    in_folder = objects_in(kube, pod, "file:///backups")
    if not in_s3 or in_s3 != in_folder:
        raise Failed(f"{in_s3} objects in S3, {in_folder} in the folder")
    return f"{in_s3} objects backed up to S3 and to a folder"
