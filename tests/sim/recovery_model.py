#!/usr/bin/env python3
"""A random model of the rules in docs/dev/recovery.md.

usage: tests/sim/recovery_model.py [SEEDS]

The code between two `yield`s is one call of a group or one request to the destination. Processes run at different speeds and
may die between any two calls. Leaders change, their clocks differ, two nodes run rounds at once, and the destination fails.
The judge knows no stamps: it asks whether a restored state is that of some set of whole operations with all their causes.
The model must hold with all rules, and must fail without each one. It has no `accept-loss`, so versions are never used twice, and
a gap in them stands for another id of the reader.
"""

from __future__ import annotations

import collections
import dataclasses
import itertools
import math
import random
import sys
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

import model_runner

RULES = (
    "clock-outlives-leader", "record-has-stamp",
    "one-stamp", "highest-prepare", "checks-count", "stamp-in-status", "finish-raises-clock", "check-raises-clock",
    "call-follows-definition", "activation-follows-items", "call-follows-activation", "restored-item-stamped-here",
    "seal-is-decided", "seal-heeds-locks", "seal-heeds-early-locks", "seal-takes-floor",
    "page-is-linearizable", "page-shows-cursor", "short-piece-is-open", "piece-has-whole-versions",
    "file-before-manifest", "manifest-before-swap", "swap-compares", "swap-before-cursor", "names-are-new",
    "lowest-cursor", "backlog-is-limited",
    "reader-before-snapshot", "seal-after-snapshot", "seal-after-all-snapshots", "cut-is-highest-clock", "base-closes-cut",
    "base-follows-log", "base-follows-hole", "number-from-beginning",
    "base-ends-at-cut", "no-cut-below-base", "log-reaches-base", "no-gap", "all-partitions-closed",
    "higher-stamp-wins", "tombstones-stay", "no-expiry-while-filling",
    "pin-reads-clocks", "pin-raises-clocks", "base-before-window", "rounds-since-base",
)  # fmt: skip
PARTITIONS, STEPS, TICK = 3, 600, 1000  # A step of the scheduler takes TICK microseconds.
OLD, NEW, CATALOG = (0, 1, 2, 3), (4, 5), 6  # The keys of two tables, and the definition of the second, which comes and goes.
SEEDS_FOR_AN_OMISSION = 5000
Process = Generator[Any, None, Any]


@dataclasses.dataclass(eq=False)
class Operation:
    began: int
    kinds: dict[int, str]  # By key: put, delete or check.
    acknowledged: float = math.inf
    causes: list[Operation] = dataclasses.field(default_factory=list)
    status: str = "pending"  # Of a transaction, which is then cancelled or committed.
    stamp: int = 0  # Of a committed transaction.


class Record(NamedTuple):
    version: int
    stamp: int
    key: int
    value: Operation | None  # An item's value is the operation that has put it.


class Piece(NamedTuple):
    partition: int
    after: int  # The piece has the versions in (after, through].
    through: int
    closed: int  # 0: the piece has ended early.
    file: int


class Manifest(NamedTuple):
    number: int
    pieces: list[Piece]


class State(NamedTuple):
    """What the catalog has of the log, or a backup's job of its own reader."""

    number: int  # Of the next round.
    saved: dict[int, int]  # By partition: the version up to which the destination has the records.
    holes: int


@dataclasses.dataclass
class Reader:
    name: str
    state: State = State(0, {}, 0)
    files: dict[int, dict[int, list[Record]]] = dataclasses.field(default_factory=dict)
    manifests: dict[int, Manifest] = dataclasses.field(default_factory=dict)  # By name, in the order of their arrival.


@dataclasses.dataclass
class Backup:
    reader: Reader
    began: int
    log_state: State  # At the beginning.
    items: dict[int, Operation] = dataclasses.field(default_factory=dict)
    versions: dict[int, int] = dataclasses.field(default_factory=dict)  # Of the second seals.
    cut: int = 0
    pieces: list[Piece] = dataclasses.field(default_factory=list)


class Partition:
    def __init__(self) -> None:
        self.version = self.clock = self.decided_clock = self.offset = 0
        self.items: dict[int, Operation | None] = {}
        self.locks: dict[tuple[Operation, int], int] = {}  # The stamps of the prepares.
        self.feed: list[Record] = []
        self.cursors: dict[str, int] = {}
        self.fenced = False


class Model:
    def __init__(self, seed: int, omitted: str, counts: collections.Counter[str]) -> None:
        self.random, self.omitted, self.counts, self.names = random.Random(seed), omitted, counts, itertools.count()
        self.now, self.calm = 1000 * TICK, False
        self.skew = self.random.choice((0, 5, 40, 200)) * TICK
        self.wild = self.random.random() < 0.25  # Some leaders are wrong by years.
        self.limit = self.random.choice((6, 12, 1000, 1000))
        self.outage = self.now + self.random.randrange(STEPS) * TICK
        self.partitions = [Partition() for _ in range(PARTITIONS)]
        self.operations: list[Operation] = []
        self.writers: dict[int, list[Operation]] = collections.defaultdict(list)
        self.checkers: dict[int, list[Operation]] = collections.defaultdict(list)
        self.activation: Operation | None = None  # Clients use the second table from then on.
        self.definition_stamp = 0
        self.log = Reader("log")
        self.bases: list[Backup] = []
        self.backups: list[Backup] = []
        self.pins: list[tuple[int, int, int]] = []  # The cut, and the times of the request and the answer.
        for partition in self.partitions:
            self.change_leader(partition)

    def has(self, rule: str) -> bool:
        return rule != self.omitted

    def chance(self, probability: float) -> bool:
        return not self.calm and self.random.random() < probability

    def pause(self, most: int) -> Process:
        yield from range(self.random.randrange(most))

    def in_any_order(self) -> list[tuple[int, Partition]]:
        return self.random.sample(list(enumerate(self.partitions)), PARTITIONS)

    # ---- One partition

    def change_leader(self, partition: Partition) -> None:
        partition.clock = partition.decided_clock if self.has("clock-outlives-leader") else min(partition.clock, 1)
        wrong_by = 10**14 if self.wild and self.chance(0.2) else self.skew
        partition.offset = self.random.randint(-wrong_by, wrong_by)

    def tick(self, partition: Partition, floor: int = 0) -> int:
        """Begins a change, and returns its stamp. The clock stays at 0 until a floor starts it."""
        partition.version += 1
        if partition.clock or floor:
            partition.clock = partition.decided_clock = max(partition.clock + 1, self.now + partition.offset, floor)
        return partition.clock

    def store(self, operation: Operation, key: int, stamp: int) -> None:
        partition, kind = self.partitions[key % PARTITIONS], operation.kinds[key]
        operation.causes += self.writers[key][-1:]
        if key in NEW:
            operation.causes.append(self.activation or self.writers[CATALOG][0])
        if kind == "check":
            self.checkers[key].append(operation)
            return
        operation.causes += self.checkers.pop(key, [])
        self.writers[key].append(operation)
        partition.items[key] = operation if kind == "put" else None
        if partition.cursors:
            partition.feed.append(Record(partition.version, max(stamp, int(self.has("record-has-stamp"))), key, partition.items[key]))
        while len(partition.feed) > self.limit and self.has("backlog-is-limited"):
            del partition.cursors[min(partition.cursors, key=partition.cursors.__getitem__)]
            self.trim(partition)
        assert len(partition.feed) <= self.limit, "a disk fills"

    def trim(self, partition: Partition) -> None:
        cursor = (min if self.has("lowest-cursor") else max)(partition.cursors.values(), default=partition.version)
        partition.feed = [record for record in partition.feed if record.version > cursor]

    def seal(self, partition: Partition, reader: Reader, floor: int = 0, saved: int = 0) -> tuple[int, int, int]:
        """Begins the reader or moves its cursor. Returns the cursor, the version and the closed stamp."""
        decided = partition.decided_clock
        closed = self.tick(partition, max(1, floor if self.has("seal-takes-floor") else 0))
        if not self.has("seal-is-decided"):
            partition.decided_clock = max(1, decided)
        if self.has("seal-heeds-locks"):
            closed = min([closed] + [max(0, stamp - 1) for stamp in partition.locks.values() if stamp or self.has("seal-heeds-early-locks")])
        partition.cursors[reader.name] = max(partition.cursors.get(reader.name, partition.version), saved)
        self.trim(partition)
        return partition.cursors[reader.name], partition.version, closed

    def admit(self, operation: Operation, key: int) -> int | None:
        """Returns the stamp of a write or prepare, or None if it is refused."""
        partition = self.partitions[key % PARTITIONS]
        if key in NEW and partition.fenced:
            return None
        if any(key == locked and not operation.kinds[key] == other.kinds[key] == "check" for other, locked in partition.locks):
            return None
        return self.tick(partition, self.definition_stamp if key in NEW and self.has("call-follows-definition") else 0)

    def finish(self, operation: Operation, partition: Partition, knows_stamp: bool = True) -> None:
        keys = [key for key in operation.kinds if partition.locks.pop((operation, key), None) is not None]
        if not keys or operation.status == "cancelled":
            return
        raises = self.has("check-raises-clock" if all(operation.kinds[key] == "check" for key in keys) else "finish-raises-clock")
        own = self.tick(partition, operation.stamp if raises and knows_stamp else 0)
        for key in keys:
            self.store(operation, key, operation.stamp if knows_stamp and self.has("one-stamp") else own)

    # ---- Clients and the catalog

    def begin(self, kinds: dict[int, str]) -> Operation:
        self.operations.append(Operation(self.now, kinds))
        return self.operations[-1]

    def write(self, key: int, kind: str, logged_as: int = 0) -> Operation:
        operation = self.begin({key: kind})
        stamp = self.admit(operation, key)
        if stamp is not None:
            self.store(operation, key, logged_as or stamp)
            operation.acknowledged, operation.stamp = self.now, stamp
        return operation

    def transaction(self, keys: list[int]) -> Process:
        operation, stamps = self.begin({key: self.random.choice(("put", "put", "put", "delete", "check")) for key in keys}), [0]
        for key in keys:
            yield
            stamp = self.admit(operation, key)
            if stamp is None:
                operation.status = "cancelled"
                break
            self.partitions[key % PARTITIONS].locks[operation, key] = stamp
            if operation.kinds[key] != "check" or self.has("checks-count"):
                stamps.append(stamp)
        yield
        if operation.status == "pending":
            operation.status = "committed"
            operation.stamp = max(stamps) if self.has("highest-prepare") else max(1, self.now + self.random.choice(self.partitions).offset)
        for key in keys:
            yield
            if self.chance(0.04):
                return
            self.finish(operation, self.partitions[key % PARTITIONS])
        if operation.status == "committed":
            operation.acknowledged = self.now

    def resolve(self, partition: Partition) -> None:
        for operation, _ in list(partition.locks):
            if operation.status == "pending":
                operation.status = "cancelled"
            self.finish(operation, partition, knows_stamp=self.has("stamp-in-status"))

    def client(self) -> Process:
        while not self.calm:
            keys = (*self.random.sample(OLD, 2), *NEW) if self.activation and self.chance(0.7) else OLD
            if self.chance(0.5):
                yield from self.transaction(self.random.sample(keys, self.random.randint(2, 3)))
            else:
                self.write(self.random.choice(keys), self.random.choice(("put", "put", "put", "delete")))
            yield

    def highest_clock(self) -> Process:
        highest = 0
        for _, partition in self.in_any_order():
            highest = max(highest, partition.clock)
            yield
        return highest

    def fill_and_activate(self) -> Process:
        """A restore into this cluster, whose items bring along the stamps of their source."""
        fills = []
        for key in NEW:
            yield
            fills.append(self.write(key, "put", logged_as=0 if self.has("restored-item-stamped-here") else self.random.randint(1, self.now)))
        highest = yield from self.highest_clock()
        self.tick(self.partitions[CATALOG % PARTITIONS], highest if self.has("activation-follows-items") else 0)
        yield
        self.activation = self.write(CATALOG, "put")
        self.activation.causes += fills
        if self.has("call-follows-activation"):
            self.definition_stamp = self.activation.stamp

    def table_life(self) -> Process:
        yield from self.pause(60)
        creation = self.write(CATALOG, "put")
        self.definition_stamp = creation.stamp
        if self.chance(0.5):
            yield from self.fill_and_activate()
        else:
            self.activation = creation
        yield from self.pause(20)
        if self.chance(0.3):
            return
        self.write(CATALOG, "delete")
        for partition in self.partitions:  # A fence carries no stamp.
            self.tick(partition)
            partition.fenced = True
        while any(key in NEW for partition in self.partitions for _, key in partition.locks):
            yield
        for key in NEW:  # The purge is not logged.
            self.tick(self.partitions[key % PARTITIONS])
            self.partitions[key % PARTITIONS].items.pop(key, None)
            yield

    def faults(self) -> Process:
        while not self.calm:
            (self.resolve if self.chance(0.25) else self.change_leader)(self.random.choice(self.partitions))
            yield

    # ---- Rounds, backups and pins

    def upload(self, put: Callable[[], None]) -> Process:
        """A request that seems to fail may have been served. Returns whether one of two attempts has succeeded."""
        for _ in range(2):
            yield
            if self.calm or not self.outage <= self.now < self.outage + 80 * TICK:
                fails = self.chance(0.15)
                if not fails or self.chance(0.5):
                    put()
                if not fails:
                    return True
        return False

    def read_piece(self, reader: Reader, sealed: Piece) -> tuple[Piece, list[Record]]:
        partition, piece = self.partitions[sealed.partition], sealed
        if self.has("page-shows-cursor"):
            piece = piece._replace(after=partition.cursors.get(reader.name, piece.through + 1))
        records = [record for record in partition.feed if piece.after < record.version <= piece.through]
        if not self.has("page-is-linearizable") and self.chance(0.1):
            del records[-1:]
        if len(records) > 1 and self.chance(0.2):
            count = self.random.randrange(1, len(records))
            piece = piece._replace(through=records[count - 1].version, closed=0 if self.has("short-piece-is-open") else piece.closed)
            records = [record for record in records if record.version <= piece.through] if self.has("piece-has-whole-versions") else records[:count]
        return piece, records

    def round(self, reader: Reader, floor: int) -> Process:
        state = reader.state
        name = next(self.names) if self.has("names-are-new") else state.number
        yield from self.pause(60 if reader is self.log and self.chance(0.2) else 1)
        seals = [Piece(i, *self.seal(partition, reader, floor, state.saved.get(i, 0)), name)
                 for i, partition in enumerate(self.partitions) if not self.chance(0.1)]  # fmt: skip
        pieces, file = [], {}
        for sealed in seals:
            yield
            piece, file[sealed.partition] = self.read_piece(reader, sealed)
            if piece.after <= piece.through:
                pieces.append(piece)
        if not (yield from self.upload(lambda: reader.files.update({name: file}))) and self.has("file-before-manifest"):
            return
        if not (yield from self.upload(lambda: reader.manifests.update({name: Manifest(state.number, pieces)}))) and self.has("manifest-before-swap"):
            return
        yield
        saved = state.saved | {piece.partition: piece.through for piece in pieces}
        if reader.state is state or not self.has("swap-compares"):
            holes = reader.state.holes + any(piece.after > state.saved.get(piece.partition, piece.after) for piece in pieces)
            reader.state = State(reader.state.number + 1, saved, holes)
        elif not self.has("swap-before-cursor"):
            reader.state = reader.state._replace(saved=saved)

    def rounds(self) -> Process:
        yield from self.pause(12)
        while not self.calm:
            yield from self.round(self.log, max(each.clock for each in self.partitions) if self.chance(0.2) else 0)

    def take_snapshots(self, backup: Backup) -> Process:
        """Also chooses the cut."""
        clocks = {}

        def seal_again(i: int) -> None:
            _, backup.versions[i], _ = self.seal(self.partitions[i], backup.reader)
            clocks[i] = self.partitions[i].clock

        for i, partition in self.in_any_order() if self.has("reader-before-snapshot") else ():
            seal_again(i)
            backup.reader.state = State(0, backup.reader.state.saved | {i: partition.version}, 0)
            yield
        for i, partition in self.in_any_order():
            backup.items |= {key: value for key, value in partition.items.items() if value}  # A snapshot has no tombstones.
            if not self.has("seal-after-all-snapshots"):
                seal_again(i)
            yield from self.pause(4)
        for i, _ in self.in_any_order() if self.has("seal-after-snapshot") and self.has("seal-after-all-snapshots") else ():
            seal_again(i)
            yield
        backup.cut = (max if self.has("cut-is-highest-clock") else min)(clocks.values())

    def back_up(self, into: list[Backup]) -> Process:
        """Adds nothing if the backup's reader is dropped."""
        reader = Reader(f"backup {next(self.names)}")
        backup = Backup(reader, self.now, self.log.state)
        yield from self.take_snapshots(backup)
        first_versions = {i: reader.state.saved.get(i, backup.versions[i]) for i in range(PARTITIONS)}
        for rounds in itertools.count():
            assert rounds < 100, "a backup does not end"
            yield from self.round(reader, backup.cut)
            closed, backup.pieces = self.join(first_versions, list(reader.manifests.values()))
            if closed >= backup.cut or (backup.pieces and not self.has("base-closes-cut")):
                if not self.has("number-from-beginning"):
                    backup.log_state = backup.log_state._replace(number=self.log.state.number)
                into.append(backup)
                break
            if reader.state.holes:
                break
            for partition in self.partitions if self.calm else ():
                self.resolve(partition)
        for partition in self.partitions:
            partition.cursors.pop(reader.name, None)
            self.trim(partition)

    def make_bases(self) -> Process:
        for _ in range(3):
            while len(self.log.state.saved) < PARTITIONS and self.has("base-follows-log"):
                if self.calm:
                    return
                yield
            yield from self.back_up(self.bases)

    def make_backup(self) -> Process:
        yield from self.pause(12)
        yield from self.back_up(self.backups)

    def pin(self) -> Process:
        while not self.bases:
            if self.calm:
                return
            yield
        began = self.now
        cut = yield from self.highest_clock()
        if not self.has("pin-reads-clocks"):
            cut = self.now + self.partitions[0].offset
        for partition in self.partitions if self.has("pin-raises-clocks") else ():
            yield
            self.tick(partition, cut)
        self.pins.append((cut, began, self.now))

    # ---- Restores

    def join(self, versions: dict[int, int], manifests: list[Manifest]) -> tuple[int, list[Piece]]:
        """Returns the pieces that continue the versions without a gap, and the stamp that they close in all partitions."""
        pieces, closed = [], []
        for i, first in versions.items():
            version, reached = first, 0
            for piece in sorted(piece for manifest in manifests for piece in manifest.pieces if piece.partition == i):
                if piece.through >= first and (piece.after <= version or not self.has("no-gap" if version > first else "log-reaches-base")):
                    version, reached = max(version, piece.through), max(reached, piece.closed)
                    pieces.append(piece)
            closed.append(reached)
        return (min if self.has("all-partitions-closed") else max)(closed), pieces

    def plan(self, base: Backup, manifests: list[Manifest]) -> tuple[int, list[Piece]]:
        """Returns the greatest cut that the base can serve, and the pieces of the log for it."""
        closed, pieces = self.join(base.versions, [manifest for manifest in manifests if manifest.number >= base.log_state.number])
        return max(closed, base.cut), pieces

    def records_of(self, reader: Reader, pieces: list[Piece]) -> list[Record]:
        assert all(piece.partition in reader.files.get(piece.file, ()) for piece in pieces), "a manifest names what no file has"
        return [record for piece in pieces for record in reader.files[piece.file][piece.partition]]

    def restore(self, base: Backup, pieces: list[Piece], cut: int) -> dict[int, Operation]:
        records = [Record(0, 0, key, value) for key, value in base.items.items()]
        records += [each for each in self.records_of(base.reader, base.pieces) if each.stamp <= base.cut or not self.has("base-ends-at-cut")]
        records += [each for each in self.records_of(self.log, pieces) if base.cut < each.stamp <= cut]
        self.random.shuffle(records)
        table: dict[int, tuple[float, Operation | None]] = {}
        for _, stamp, key, value in records:
            if key in table and stamp <= table[key][0] and self.has("higher-stamp-wins"):
                continue
            table[key] = (stamp, value)
            if value is None and not self.has("tombstones-stay"):
                del table[key]
            # This item has expired, and a later record renews it.
            if not self.has("no-expiry-while-filling") and value and any(each.key == key and each.stamp > stamp for each in records):
                table[key] = (math.inf, None)
        return {key: value for key, (_, value) in table.items() if value}

    def judge(self, table: dict[int, Operation], all_before: float, none_after: float) -> None:
        """Builds the least set of operations that could explain the table. A table that is still being filled is not restored."""
        keys = (*OLD, CATALOG, *(NEW if table.get(CATALOG) is self.activation else ()))
        wanted = [each for each in self.operations if each.acknowledged < all_before] + [table[key] for key in keys if key in table]
        included = set()
        while wanted:
            while wanted:
                operation = wanted.pop()
                if operation not in included:
                    assert operation.began <= none_after, "the state needs an operation that began after the cut"
                    included.add(operation)
                    wanted += operation.causes
            for key in keys:
                writers = self.writers[key]
                count = sum(each in included for each in writers)
                last = writers[count - 1] if count and writers[count - 1].kinds[key] == "put" else None
                if last is not table.get(key):
                    deletes = [each for each in writers[count:] if each.kinds[key] == "delete"]
                    assert deletes and key not in table, "an item lacks an acknowledged write, a part of a transaction or a cause"
                    wanted.append(deletes[0])
        self.counts["restores"] += 1

    def check_log(self) -> None:
        manifests, slack = list(self.log.manifests.values()), math.inf if self.wild else self.skew + TICK
        stamps = sorted({record.stamp for file in self.log.files.values() for records in file.values() for record in records})
        for base in self.bases:
            # The whole cluster is lost after any manifest.
            greatest, pieces = self.plan(base, manifests[: self.random.randint(1, 2 * len(manifests))])
            cuts = [stamp for stamp in stamps if stamp <= greatest and (stamp >= base.cut or not self.has("no-cut-below-base"))]
            before_definitions = [each.stamp - 1 for each in self.writers[CATALOG] if base.cut < each.stamp <= greatest]
            for cut in (base.cut, greatest, *before_definitions, *self.random.sample(cuts, min(5, len(cuts)))):
                self.judge(self.restore(base, pieces, cut), cut - slack, cut + slack)
            greatest, pieces = self.plan(base, manifests)
            for cut, began, answered in self.pins:
                if base.cut <= cut <= greatest:
                    self.judge(self.restore(base, pieces, cut), began, answered)
                    self.counts["pins"] += 1
            if greatest >= self.end:
                self.judge(self.restore(base, pieces, greatest), self.now + 1, math.inf)
            else:
                assert base.log_state.holes < self.log.state.holes and base is not self.bases[-1], "the log does not reach the present"
                self.counts["holes"] += 1
        self.check_retention(manifests, self.random.choice([0, *stamps]))

    def check_retention(self, manifests: list[Manifest], start: int) -> None:
        def serving(bases: list[Backup]) -> list[Backup]:
            return [base for base in bases if base.cut <= start <= self.plan(base, manifests)[0]]

        if not serving(self.bases):
            return
        oldest = serving(self.bases)[-1]
        if self.has("rounds-since-base"):
            manifests = [manifest for manifest in manifests if manifest.number >= oldest.log_state.number]
        else:
            manifests = [manifest for manifest in manifests if any(piece.closed >= start for piece in manifest.pieces)]
        assert serving(self.bases[self.bases.index(oldest) + (not self.has("base-before-window")) :]), "the start of the window is deleted"

    def come_to_rest(self) -> None:
        for partition in self.partitions:
            self.resolve(partition)
        list(self.round(self.log, 0))
        if not self.bases or (self.bases[-1].log_state.holes < self.log.state.holes and self.has("base-follows-hole")):
            list(self.back_up(self.bases))
        self.end = max(partition.clock for partition in self.partitions) + 1
        list(self.round(self.log, self.end))

    def run(self) -> None:
        kinds = [self.rounds, self.rounds, self.make_bases, self.make_backup, self.pin, self.table_life, self.faults] + [self.client] * 3
        processes = [process for process in (kind() for kind in kinds) for _ in range(self.random.choice((1, 3, 9)))]
        for step in itertools.count():
            self.now, self.calm = self.now + TICK, step >= STEPS
            for partition in self.partitions if self.calm and step % 20 == 0 else ():
                self.resolve(partition)
            process = self.random.choice(processes)
            if next(process, self) is self:
                processes = [each for each in processes if each is not process]
            if not processes:
                break
        self.come_to_rest()
        self.check_log()
        for backup in self.backups:
            self.judge(self.restore(backup, [], backup.cut), backup.began, math.inf)
            self.counts["backups"] += 1


def main() -> int:
    seeds = int(sys.argv[1]) if len(sys.argv) > 1 else 300
    return model_runner.check(lambda *arguments: Model(*arguments).run(), seeds, dict.fromkeys(RULES, range(SEEDS_FOR_AN_OMISSION)))


if __name__ == "__main__":
    sys.exit(main())
