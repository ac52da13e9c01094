"""Adds and deletes the replicas of global tables, and makes sites on the loopback interface."""

from __future__ import annotations

import contextlib
import pathlib
import tempfile
from collections.abc import Iterator, Mapping, Sequence

from harness.dynamodb_client import WITH_DYNAMODB, Json, TableClient
from harness.nodes import Cluster, wait_until
from harness.regions import SITE_PORT


def replica_update(table: str, action: str, site: str) -> Json:
    return {"TableName": table, "ReplicaUpdates": [{action: {"RegionName": site}}]}


def replicas_of(client: TableClient, table: str) -> dict[str, str]:
    """The status of each."""
    return {each["RegionName"]: each["ReplicaStatus"] for each in client.call("DescribeTable", TableName=table)["Table"].get("Replicas", [])}


def add_replica(client: TableClient, table: str, site: str) -> None:
    client.call("UpdateTable", **replica_update(table, "Create", site))
    wait_until(lambda: replicas_of(client, table)[site] == "ACTIVE", every=0.2)


@contextlib.contextmanager
def loopback_sites(binaries: pathlib.Path, addresses: Mapping[str, Sequence[str]], partitions: int) -> Iterator[dict[str, Cluster]]:
    """The sites have the DynamoDB port, share the type of tables, and have greeted each other."""
    ports = {name: ",".join(f"{address}:{SITE_PORT}" for address in nodes) for name, nodes in addresses.items()}
    sites: dict[str, Cluster] = {}
    with tempfile.TemporaryDirectory() as certificates, contextlib.ExitStack() as running:
        for name, nodes in addresses.items():
            cluster = Cluster(binaries, list(nodes), partitions, [*WITH_DYNAMODB, "--tls-site-folder", f"{certificates}/{name}"])
            cluster.ctl("site", "certificates", name, "--folder", certificates).check_returncode()
            for other, there in sites.items():
                there.administer("site", "add", name, ports[name])
                cluster.ring_options = ["--like", ports[other]]
            running.enter_context(cluster)
            for other in sites:
                cluster.administer("site", "add", other, ports[other])
            sites[name] = cluster
        for cluster in sites.values():
            cluster.administer("type", "share", "tables", "--sites", ",".join(sites))
        for cluster in sites.values():
            cluster.administer("site", "status", "--wait")
        yield sites
