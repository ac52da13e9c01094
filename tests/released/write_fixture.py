#!/usr/bin/env python3
"""Writes the fixture of a release with the programs of that release."""

from __future__ import annotations

import argparse
import json
import pathlib
import signal
import tempfile

import global_table
import objects
import redis_keys
import tables
from clusters import MEMBERS, FixtureCluster, address, pack
from harness.nodes import wait_until
from harness.regions import SITE_PORT

TYPES = {
    "two": ("--n", "2", "--durability", "interval"),
    "changed": ("--policy", "lww", "--n", "2", "--durability", "memory"),
    "counters": ("--datatype", "counter"),
    "sets": ("--datatype", "set"),
    "gsets": ("--datatype", "gset"),
    "redis": ("--policy", "siblings", "--durability", "sync"),
    "exact": ("--policy", "consistent"),
    "redis-consistent": ("--policy", "consistent"),
    "shared": ("--policy", "siblings"),
}
SILENT_SITE = 9  # No node runs there.


def write_types(cluster: FixtureCluster, writer: objects.Writer) -> None:
    for name, options in TYPES.items():
        cluster.administer("type", "create", name, *options)
    cluster.administer("site", "add", "us", f"{address(SILENT_SITE)}:{SITE_PORT}")
    cluster.administer("type", "share", "shared", "--sites", "eu,us")
    wait_until(lambda: all(objects.send(node, "GET", f"/types/{name}/props").status == 200 for node in MEMBERS for name in TYPES))
    writer.put(1, "/types/changed/buckets/b/keys/before", "written with N=2")
    cluster.administer("type", "change", "changed", "--n", "3", "--wait")


def write_store(cluster: FixtureCluster, writer: objects.Writer, archive: pathlib.Path) -> None:
    """Leaves one node that has drained, and two killed ones that have hints for it."""
    cluster.create("--partitions", "16")
    write_types(cluster, writer)
    writer.write()
    redis_keys.write()
    tables.write()
    cluster.nodes[2].kill(signal.SIGTERM)
    writer.write_without_third_node()
    redis_keys.write_without_third_node()
    tables.write_without_third_node()
    for node in cluster.nodes:
        node.kill()
    pack(archive, [node.data_directory for node in cluster.nodes])


def write_expected(cluster: FixtureCluster, writer: objects.Writer, file: pathlib.Path) -> None:
    tables.await_global_index()
    expected = {
        "objects": {path: objects.read_object(1, path) for path in writer.objects},
        "data": {path: objects.read_data_type(path) for path in writer.data_types},
        "props": objects.read_properties(1, objects.QUORUMS),
        "types": cluster.report("type", "list"),
        "redis": redis_keys.read(redis_keys.DATABASES),
        "dumps": redis_keys.read_dumps(),
        "tables": tables.read(),
    }
    file.write_text(json.dumps(expected, indent=0, sort_keys=True) + "\n")


def write_copies(cluster: FixtureCluster, archive: pathlib.Path) -> None:
    with tempfile.TemporaryDirectory() as folder:
        copies = pathlib.Path(folder)
        for name in ("backup", "archive"):
            (copies / name).mkdir()
        cluster.administer("backup", "create", f"file://{copies}/backup")
        cluster.administer("export", f"{copies}/export.jsonl")
        cluster.administer("export", f"{copies}/{tables.TABLE}", "--table", tables.TABLE)
        tables.write_log(cluster, f"file://{copies}/archive")
        pack(archive, sorted(copies.iterdir()))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", metavar="BINARIES", type=lambda path: pathlib.Path(path).resolve(), help="has dynamo-node and dynamoctl")
    parser.add_argument("folder", metavar="FOLDER", type=pathlib.Path, help="a new folder, named after the commit of the release")
    arguments = parser.parse_args()
    if arguments.folder.exists():
        parser.error(f"{arguments.folder} exists; the fixture of a release is never written again")
    arguments.folder.mkdir(parents=True)
    writer = objects.Writer()
    with FixtureCluster(arguments.binaries, MEMBERS, site="eu") as cluster:
        write_store(cluster, writer, arguments.folder / "data.tar.xz")
        cluster.start()
        write_expected(cluster, writer, arguments.folder / "data.json")
        write_copies(cluster, arguments.folder / "copies.tar.xz")
    global_table.write(arguments.binaries, arguments.folder / "replicas.tar.xz")


if __name__ == "__main__":
    main()
