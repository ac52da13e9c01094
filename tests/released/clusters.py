"""The nodes of the fixtures. Their stores hold their names, zones and addresses, so these must never change."""

from __future__ import annotations

import contextlib
import json
import pathlib
import shutil
import tarfile
from collections.abc import Callable, Sequence
from typing import TypeVar

from harness.dynamodb_client import WITH_DYNAMODB, Json
from harness.nodes import ADMIN_PORT, HTTP_PORT, PEER_PORT, WITH_REDIS, Cluster, wait_until

T = TypeVar("T")

MEMBERS = (1, 2, 3)


def address(node: int) -> str:
    return f"127.0.51.{node}"


def settled(read: Callable[[], T], wanted: T) -> T:
    """Reads until the result is `wanted`, for at most a minute, and returns the last result."""
    found = read()

    def is_wanted() -> bool:
        nonlocal found
        found = read()
        return found == wanted

    with contextlib.suppress(RuntimeError):
        wait_until(is_wanted, every=0.2, minutes=1)
    return found


def pack(archive: pathlib.Path, paths: Sequence[pathlib.Path]) -> None:
    def without_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
        member.uid = member.gid = 0
        member.uname = member.gname = ""
        return member

    with tarfile.open(archive, "w:xz") as packed:
        for path in paths:
            packed.add(path, path.name, filter=without_owner)


class FixtureCluster(Cluster):
    """Unlike a Cluster, it starts no node by itself, and adds no bucket type and no key."""

    def __init__(self, binaries: pathlib.Path, numbers: Sequence[int], site: str | None = None) -> None:
        options = (*WITH_REDIS, *WITH_DYNAMODB, "--shards", "1", "--memory-budget-bytes", "128MiB")
        super().__init__(binaries, [address(number) for number in numbers], options=options)
        self._zones = [f"z{number}" for number in numbers]
        for number, zone, node in zip(numbers, self._zones, self.nodes, strict=False):
            node.name, node.data_directory = f"r{number}", self._directory / str(number)
            node.options += ["--zone", zone]
        if site is not None:
            self.use_certificate(site, self._directory / "sites")

    def _form(self) -> None:
        pass

    def use_certificate(self, site: str, folder: pathlib.Path) -> None:
        """Certificates expire, so the fixtures have none. Sites that use one folder trust each other."""
        self.ctl("site", "certificates", site, "--folder", str(folder)).check_returncode()
        for node in self.nodes:
            node.options += ["--tls-site-folder", str(folder / site)]

    def create(self, *ring_options: str) -> None:
        """Makes a new cluster of empty nodes."""
        for node in self.nodes:
            node.start()
        members = ",".join(f"{node.address}:{PEER_PORT}={zone}" for node, zone in zip(self.nodes, self._zones, strict=False))
        self._until(["cluster", "create", "--members", members, *ring_options, "--admin", f"{self.nodes[0].address}:{ADMIN_PORT}"])
        self._await_ready()

    def unpack(self, archive: pathlib.Path) -> None:
        shutil.unpack_archive(archive, self._directory)

    def start(self) -> None:
        """Starts the nodes on their data, and waits until they have delivered their hints."""
        for node in self.nodes:
            node.start()
        self._await_ready()
        wait_until(lambda: not any(node.metric("dynamo_hints_pending") for node in self.nodes), every=0.2, minutes=2)

    def _await_ready(self) -> None:
        wait_until(lambda: all([node.is_ready() for node in self.nodes]), minutes=1)

    def administer(self, *arguments: str) -> str:
        """Also for the commands that use the client port."""
        return super().administer("--http", f"{self.nodes[0].address}:{HTTP_PORT}", *arguments)

    def report(self, *arguments: str) -> Json:
        return dict(json.loads(self.administer("-o", "json", *arguments)))
