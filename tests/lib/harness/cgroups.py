"""Memory cgroups (version 1 or 2) without swap, as a container has one. Creating them usually needs root."""

from __future__ import annotations

import contextlib
import os
import pathlib
import sys
from collections.abc import Iterator

from harness.nodes import Node

CGROUPS = pathlib.Path("/sys/fs/cgroup")


def default_parent() -> pathlib.Path:
    """The memory cgroup of this process. In version 2 a cgroup with processes cannot limit children, so it is the nearest that can."""
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    paths = {controller: pathlib.Path(path.lstrip("/")) for _, controllers, path in lines for controller in controllers.split(",")}
    if "memory" in paths:
        return CGROUPS / "memory" / paths["memory"]
    for path in (paths[""], *paths[""].parents):
        if "memory" in (CGROUPS / path / "cgroup.subtree_control").read_text().split():
            return CGROUPS / path
    sys.exit("no cgroup above this process gives its children the memory controller; name one with --cgroup")


class Cgroup:
    def __init__(self, folder: pathlib.Path, limit: int) -> None:
        self.peak_anonymous = 0
        self._folder = folder
        self._version_2 = (folder / "memory.max").exists()
        (folder / ("memory.max" if self._version_2 else "memory.limit_in_bytes")).write_text(str(limit))
        swap = folder / ("memory.swap.max" if self._version_2 else "memory.swappiness")
        if swap.exists():
            swap.write_text("0")

    def _counter(self, file: str, name: str) -> int:
        words = (self._folder / file).read_text().split()
        return int(words[words.index(name) + 1])

    def sample(self) -> None:
        self.peak_anonymous = max(self.peak_anonymous, self._counter("memory.stat", "anon" if self._version_2 else "rss"))

    def has_killed(self) -> bool:
        return self._counter("memory.events" if self._version_2 else "memory.oom_control", "oom_kill") > 0


@contextlib.contextmanager
def confined(node: Node, parent: pathlib.Path, limit: int) -> Iterator[Cgroup]:
    """Makes the node start in a new cgroup. A process that is moved later leaves its memory in the old one."""
    folder = parent / f"dynamo-{os.getpid()}-{node.address}"
    folder.mkdir()
    try:
        node.prefix = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(folder / "cgroup.procs")]
        yield Cgroup(folder, limit)
    finally:
        node.kill()
        folder.rmdir()
