"""A global table at two sites of one node each. Each site has changes that it has not sent yet."""

from __future__ import annotations

import contextlib
import pathlib
import signal
import tempfile
from collections.abc import Iterator

from clusters import FixtureCluster, address, pack, settled
from harness.dynamodb_client import Refused
from harness.nodes import wait_until
from harness.regions import SITE_PORT
from harness.replicas import add_replica
from tables import at

TABLE, EU, US = "carts", 5, 6
FIRST, AT_EU, DELETED_AT_EU, LATER_AT_US = range(50), range(10), range(10, 15), range(5, 10)
MERGED = {f"k{i}": 2 if i in LATER_AT_US else 1 if i in AT_EU else 0 for i in FIRST if i not in DELETED_AT_EU}


@contextlib.contextmanager
def _sites(binaries: pathlib.Path) -> Iterator[tuple[FixtureCluster, FixtureCluster]]:
    with tempfile.TemporaryDirectory() as certificates, FixtureCluster(binaries, [EU]) as eu, FixtureCluster(binaries, [US]) as us:
        eu.use_certificate("eu", pathlib.Path(certificates))
        us.use_certificate("us", pathlib.Path(certificates))
        yield eu, us


def _put(node: int, keys: range, number: int) -> None:
    for i in keys:
        at(node).call("PutItem", TableName=TABLE, Item={"id": {"S": f"k{i}"}, "n": {"N": str(number)}})


def _read(node: int) -> dict[str, int]:
    """Empty while the replica does not serve."""
    try:
        return {item["id"]["S"]: int(item["n"]["N"]) for item in at(node).scan(TableName=TABLE, ConsistentRead=True)}
    except Refused:
        return {}


def write(binaries: pathlib.Path, archive: pathlib.Path) -> None:
    with _sites(binaries) as (eu, us):
        eu.create("--partitions", "8")
        eu.administer("site", "add", "us", f"{address(US)}:{SITE_PORT}")
        us.create("--like", f"{address(EU)}:{SITE_PORT}")
        for site, node, table in ((eu, EU, TABLE), (us, US, "local")):
            at(node).create_table(table, id="S")
            site.administer("type", "share", "tables", "--sites", "eu,us")
        _put(EU, FIRST, 0)
        eu.administer("site", "status", "--wait")
        add_replica(at(EU), TABLE, "us")
        wait_until(lambda: len(_read(US)) == len(FIRST))
        us.nodes[0].kill(signal.SIGTERM)
        _put(EU, AT_EU, 1)
        for i in DELETED_AT_EU:
            at(EU).call("DeleteItem", TableName=TABLE, Key={"id": {"S": f"k{i}"}})
        eu.nodes[0].kill()
        us.start()
        wait_until(lambda: bool(_read(US)))
        _put(US, LATER_AT_US, 2)
        us.nodes[0].kill()
        pack(archive, [site.nodes[0].data_directory for site in (eu, us)])


def check(binaries: pathlib.Path, archive: pathlib.Path) -> Iterator[str]:
    with _sites(binaries) as sites:
        for site in sites:
            site.unpack(archive)
            site.start()
        for node, found in zip((EU, US), settled(lambda: (_read(EU), _read(US)), (MERGED, MERGED)), strict=False):
            if found != MERGED:
                yield f"the replica at {address(node)} lacks the later write of {sorted({key for key, _ in found.items() ^ MERGED.items()})}"
