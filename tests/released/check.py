#!/usr/bin/env python3
"""Checks that the programs in BINARIES open the stores, backups, exports, logs and replicas that earlier releases have written."""

from __future__ import annotations

import argparse
import json
import pathlib
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator

import global_table
import objects
import redis_keys
import tables
from clusters import MEMBERS, FixtureCluster
from harness.dynamodb_client import Json

FIXTURES = pathlib.Path(__file__).resolve().parent
BUILT_IN_TYPES = ("default", "lww", "siblings")
PRINTED_FAULTS_MAX = 10  # Of one check.


def check_values(expected: Json) -> Iterator[str]:
    yield from objects.check_values(expected)
    if "redis" in expected:
        yield from redis_keys.check_values(expected["redis"])
    if "tables" in expected:
        yield from tables.check_values(expected["tables"])


def check_fields(what: str, expected: Json, found: Json) -> Iterator[str]:
    """A later release may have more fields."""
    return (f"{what}: {name} was {value!r}, and is {found.get(name)!r}" for name, value in expected.items() if found.get(name) != value)


def check_store(binaries: pathlib.Path, archive: pathlib.Path, expected: Json) -> Iterator[str]:
    is_site = "tables" in expected  # Sites and tables came with the same release.
    with FixtureCluster(binaries, MEMBERS, site="eu" if is_site else None) as cluster:
        cluster.unpack(archive)
        cluster.start()
        yield from check_values(expected)
        yield from check_fields("bucket properties", expected["props"], objects.read_properties(1, objects.QUORUMS))
        types = {each["name"]: each for each in cluster.report("type", "list")["types"]}
        for old in expected["types"]["types"]:
            yield from check_fields(f"bucket type {old['name']}", old, types.get(old["name"], {}))
        if is_site and '"us"' not in json.dumps(cluster.report("site", "status")):
            yield "the other site is forgotten"
        yield from objects.check_contexts(expected)
        if "redis" in expected:
            yield from redis_keys.check_changes(expected["dumps"])
        if "tables" in expected:
            yield from tables.check_changes()


def create_single_node(cluster: FixtureCluster, expected: Json) -> None:
    """The N of a consistent type cannot exceed the members, so a restore cannot create the type as it was."""
    cluster.create("--partitions", "8")
    for old in expected["types"]["types"]:
        if old["policy"] == "consistent":
            cluster.administer("type", "create", old["name"], "--policy", "consistent", "--n", "1")


def check_backup(binaries: pathlib.Path, copies: pathlib.Path, expected: Json) -> Iterator[str]:
    with FixtureCluster(binaries, [1]) as cluster:
        create_single_node(cluster, expected)
        cluster.administer("backup", "restore", f"file://{copies}/backup")
        yield from check_values(expected)


def check_export(binaries: pathlib.Path, copies: pathlib.Path, expected: Json) -> Iterator[str]:
    """An export has no bucket types, no bucket properties and no tags."""
    with FixtureCluster(binaries, [1]) as cluster:
        create_single_node(cluster, expected)
        for old in expected["types"]["types"]:
            if old["name"] not in BUILT_IN_TYPES and old["policy"] != "consistent":
                kind = ("--datatype", old["datatype"]) if old.get("datatype") else ("--policy", old["policy"])
                cluster.administer("type", "create", old["name"], *kind)
        objects.set_properties(objects.WITH_SIBLINGS, allow_mult=True)
        cluster.administer("import", f"{copies}/export.jsonl")
        if "tables" in expected:
            cluster.administer("import", f"{copies}/{tables.TABLE}")
            expected = expected | {"tables": {name: value for name, value in expected["tables"].items() if name != "tags"}}
        yield from check_values(expected)


def check_log(binaries: pathlib.Path, copies: pathlib.Path, expected: Json) -> Iterator[str]:
    with FixtureCluster(binaries, [1]) as cluster:
        cluster.create("--partitions", "8")
        cluster.administer("backup", "restore", f"file://{copies}/archive", "--at", "latest")
        yield from tables.check_values(expected["tables"])


def checks_of(binaries: pathlib.Path, fixture: pathlib.Path) -> Iterator[tuple[str, Iterator[str]]]:
    """The name and the faults of each check. A check runs while its faults are read."""
    expected = json.loads((fixture / "data.json").read_text())
    yield "store", check_store(binaries, fixture / "data.tar.xz", expected)
    if (fixture / "copies.tar.xz").exists():
        with tempfile.TemporaryDirectory() as folder:
            copies = pathlib.Path(folder)
            shutil.unpack_archive(fixture / "copies.tar.xz", copies)
            yield "backup", check_backup(binaries, copies, expected)
            yield "export", check_export(binaries, copies, expected)
            if (copies / "archive").exists():
                yield "log", check_log(binaries, copies, expected)
    if (fixture / "replicas.tar.xz").exists():
        yield "replicas", global_table.check(binaries, fixture / "replicas.tar.xz")


def passes(name: str, check: Iterator[str]) -> bool:
    began = time.monotonic()
    faults: list[str] = []
    try:
        faults.extend(check)
    except RuntimeError as error:  # A node or a command has failed.
        faults.append(str(error))
    print(f"{name}: {f'FAILED, {len(faults)} faults' if faults else 'ok'} ({time.monotonic() - began:.1f} s)", flush=True)
    for fault in faults[:PRINTED_FAULTS_MAX]:
        print(f"  {fault}", flush=True)
    return not faults


def main() -> int:
    known = sorted(path.parent.name for path in FIXTURES.glob("*/data.json"))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", metavar="BINARIES", type=lambda path: pathlib.Path(path).resolve(), help="has dynamo-node and dynamoctl")
    parser.add_argument("releases", metavar="RELEASE", nargs="*", default=known, help=f"default: {' '.join(known)}")
    arguments = parser.parse_args()
    if unknown := set(arguments.releases) - set(known):
        parser.error(f"there is no fixture of {', '.join(sorted(unknown))}")
    results: list[bool] = []
    for release in arguments.releases:
        results += [passes(f"{release} {name}", check) for name, check in checks_of(arguments.binaries, FIXTURES / release)]
    print(f"{sum(results)} of {len(results)} checks have passed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
