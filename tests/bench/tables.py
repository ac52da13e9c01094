"""The tables of servers that use RocksDB: their place in the page cache, and the time that flushes and compactions take."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import pathlib
import shutil
import threading
import time
from collections.abc import Iterator, Sequence

DROP_INTERVAL = 0.1
SETTLE_INTERVAL, SETTLE_SECONDS_MAX = 0.05, 1800
# A compaction that replaces less of a server's tables belongs to a small column family, not to that of the values.
REPLACED_SHARE_MIN = 0.04


def _opened(folders: Sequence[pathlib.Path]) -> Iterator[tuple[pathlib.Path, int]]:
    for table in (table for folder in folders for table in folder.rglob("*.sst")):
        with contextlib.suppress(FileNotFoundError), table.open("rb") as file:  # A compaction may have deleted it.
            yield table, file.fileno()


def cache(folders: Sequence[pathlib.Path]) -> None:
    """Brings the tables into the page cache. This is cheap for pages that are there, since nothing is copied."""
    with open(os.devnull, "wb") as null:
        for _, table in _opened(folders):
            while os.sendfile(null.fileno(), table, None, 1 << 30):
                pass


def drop(folders: Sequence[pathlib.Path]) -> None:
    """Removes these tables, and nothing else, from the page cache."""
    for _, table in _opened(folders):
        os.posix_fadvise(table, 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def kept_out_of_cache(folders: Sequence[pathlib.Path]) -> Iterator[None]:
    ended = threading.Event()

    def keep_dropping() -> None:
        while not ended.wait(DROP_INTERVAL):
            drop(folders)

    drop(folders)
    thread = threading.Thread(target=keep_dropping)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def clone(source: pathlib.Path, target: pathlib.Path) -> None:
    """Copies the folder of stopped servers within a file system. Tables never change, so hard links do for them."""

    def copy(file: str, to: str) -> None:
        if file.endswith(".sst"):
            os.link(file, to)
        else:
            shutil.copy2(file, to)

    shutil.copytree(source, target, copy_function=copy, dirs_exist_ok=True)


@dataclasses.dataclass
class _Thread:
    compacts: bool
    sleeps: bool
    seconds: float


def _threads(pid: int) -> Iterator[_Thread]:
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name, _, rest = (task / "stat").read_text().rpartition(") ")
            yield _Thread("(rocksdb:" in name, rest.startswith("S"), int((task / "schedstat").read_text().split()[0]) / 1e9)


def process_seconds(pid: int) -> float:
    return time.clock_gettime(~pid << 3 | 2)  # What clock_getcpuclockid returns; Python lacks that function.


def compaction_seconds(pid: int) -> float:
    """By subtraction, because parts of a compaction run on threads that end with it."""
    others = sum(thread.seconds for thread in _threads(pid) if not thread.compacts)
    return process_seconds(pid) - others


def settle(pids: Sequence[int]) -> None:
    """Waits until the servers neither flush nor compact."""
    deadline, before = time.monotonic() + SETTLE_SECONDS_MAX, None
    while time.monotonic() < deadline:
        now = [thread for pid in pids for thread in _threads(pid) if thread.compacts]
        if now == before and all(thread.sleeps for thread in now):
            return
        before = now
        time.sleep(SETTLE_INTERVAL)
    raise RuntimeError(f"compactions have not ended after {SETTLE_SECONDS_MAX} s")


@dataclasses.dataclass
class Work:
    writes: int = 0  # Of the clients, to the whole store.
    seconds: float = 0  # Of one server's flushes and compactions.


class Compactions:
    """Charges the flushes and compactions of one server to the writes of the clients.

    A server compacts once in many thousand writes, so a short run meets either no compaction or far more than its share. The charge is
    therefore the mean over whole *cycles*, each from the end of one compaction to the end of the next.
    """

    def __init__(self, pid: int, folder: pathlib.Path) -> None:
        self.folder = folder
        self.whole_cycles, self.open_cycle = Work(), Work()
        self._pid = pid
        self._seconds, self._tables = compaction_seconds(pid), self._sizes()

    def _sizes(self) -> dict[pathlib.Path, int]:
        return {path: os.fstat(table).st_size for path, table in _opened([self.folder])}

    def has_compacted(self) -> bool:
        """Since the last run."""
        tables = self._sizes()
        return sum(size for path, size in self._tables.items() if path not in tables) > REPLACED_SHARE_MIN * sum(tables.values())

    def add(self, writes: int) -> None:
        """Records a run, after the server has settled."""
        seconds, tables = compaction_seconds(self._pid), self._sizes()
        self.open_cycle.writes += writes
        self.open_cycle.seconds += seconds - self._seconds
        if self.has_compacted():
            self.whole_cycles.writes += self.open_cycle.writes
            self.whole_cycles.seconds += self.open_cycle.seconds
            self.open_cycle = Work()
        self._seconds, self._tables = seconds, tables

    def us_per_write(self) -> float:
        """Before the first cycle has ended, this is the time of flushes alone."""
        work = self.whole_cycles if self.whole_cycles.writes else self.open_cycle
        return 1e6 * max(work.seconds, 0) / max(work.writes, 1)
