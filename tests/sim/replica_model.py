#!/usr/bin/env python3
"""A random model of the rules in docs/dev/global-tables.md.

usage: tests/sim/replica_model.py [SEEDS]

The model has one partition of one table at up to five sites. Each method of a replica is one call of its group. Messages are lost,
delayed and repeated, links are cut, leaders change, and their clocks differ. Replicas are added, leave, are lost while they still run,
go back to snapshots, and accept losses. The judge knows no marks: it compares what the replicas hold with what clients have written.
The model must hold with all rules, and must fail without each one.
"""

from __future__ import annotations

import collections
import copy
import dataclasses
import heapq
import itertools
import math
import random
import sys
from collections.abc import Callable, Generator
from typing import Any, NamedTuple

import model_runner

RULES = (
    "stamp-above-item", "stamp-above-purged", "purged-stamp-travels", "equal-write-is-stamped", "absent-deletion-is-stamped",
    "older-locks-end-first", "expiry-keeps-stamp", "expiry-is-sent",
    "higher-stamp-wins", "ties-are-broken", "arrival-is-a-change", "arrival-heeds-locks",
    "read-is-linearizable", "batch-continues-mark", "backlog-is-limited", "walk-after-overflow", "walk-has-graves", "lag-awaits-walk",
    "graves-are-passed-on", "purge-awaits-all", "proof-is-checked", "proof-awaits-walk",
    "lists-are-equal", "walk-after-new-list", "seeded-before-serving", "only-seeded-walk",
    "leaver-refuses-writes", "leaver-awaits-locks", "leaver-awaits-marks",
    "needed-makes-stale", "witness-makes-stale", "lives-differ", "witness-is-the-read", "loss-makes-stale", "walk-awaits-all",
    "proof-awaits-outbox",
)  # fmt: skip
KEYS, VALUES, SITES_MAX, TICK = 3, 3, 5, 1000  # A tick is in microseconds.
SEEDS_FOR_AN_OMISSION = 100_000
# These omissions need several coincidences. The search begins at a seed that has them, and goes on if the model has changed.
FIRST_SEEDS = {"purged-stamp-travels": 617, "lists-are-equal": 9056, "needed-makes-stale": 1116, "lives-differ": 2014,
               "witness-is-the-read": 10339, "walk-awaits-all": 53556}  # fmt: skip
NEVER = -1  # Precedes all versions and stamps.
Process = Generator[int, None, Any]  # Yields the most ticks that it pauses.


class Entry(NamedTuple):
    """An item or a grave. The higher entry wins."""

    time: int
    value: int  # Stands for the hash of the item. A client's deletion has VALUES.
    is_grave: bool


ABSENT = Entry(NEVER, 0, True)


@dataclasses.dataclass(eq=False)
class Write:
    replica: Replica
    key: int
    began: int
    entry: Entry = ABSENT
    acknowledged: float = math.inf


class Lock(NamedTuple):
    write: Write
    planned_from: Entry  # The changes of the index and the stream are those from this entry.
    is_stamped: bool


class Members(NamedTuple):
    """The list of replicas. Each replica that is ever created has a number of its own."""

    added: frozenset[int] = frozenset()
    removed: frozenset[int] = frozenset()

    def merged(self, other: Members) -> Members:
        return Members(self.added | other.added, self.removed | other.removed)

    def live(self) -> frozenset[int]:
        return self.added - self.removed


class Witness(NamedTuple):
    life: int
    version: int


class Mark(NamedTuple):
    """What a replica has of one sender."""

    witness: Witness
    members: Members
    through: int  # The version up to which the sender's outbox has arrived, since the walk began.
    proved: int  # The version up to which nothing is missing.
    walk: int | None  # The next key among the graves, or KEYS plus the next key among the items.
    whole_at: int  # The version at the end of the walk.
    has_all_own: bool  # The sender had no writes of its own when the walk began.


class Batch(NamedTuple):
    sender: int
    continues: Mark | None
    mark: Mark
    entries: dict[int, Entry]
    proof: Mark | None  # The sender's mark of the receiver.
    needed: int
    purged: int
    complete_at: int | None  # For the lag: the time of the read, if the batch leaves nothing behind.


class Answer(NamedTuple):
    members: Members
    mark: Mark | None


@dataclasses.dataclass
class State:
    """What the volumes of a replica's owners hold."""

    members: Members = Members()
    sources: frozenset[int] = frozenset()  # Those that were listed before it.
    is_seeded: bool = False
    is_leaving: bool = False
    is_stale: bool = False
    entries: dict[int, Entry] = dataclasses.field(default_factory=dict)
    graves: dict[int, int] = dataclasses.field(default_factory=dict)  # The version that has stored each.
    purged: int = NEVER  # The highest stamp of a purged grave.
    index: set[tuple[int, int]] = dataclasses.field(default_factory=set)
    stream: list[tuple[int, int | None, int | None]] = dataclasses.field(default_factory=list)
    locks: dict[int, Lock] = dataclasses.field(default_factory=dict)
    lives: list[int] = dataclasses.field(default_factory=lambda: [0])  # By version.
    outbox: list[tuple[int, int]] = dataclasses.field(default_factory=list)  # Versions and keys.
    floor: int = 0
    last_own: int = 0  # The version of the last write of this site.
    marks: dict[int, Mark] = dataclasses.field(default_factory=dict)
    cursors: dict[int, Mark] = dataclasses.field(default_factory=dict)  # What each receiver has last answered.
    needed: dict[int, int] = dataclasses.field(default_factory=dict)

    def version(self) -> int:
        return len(self.lives) - 1

    def copy(self) -> State:
        return State(**{field.name: copy.copy(getattr(self, field.name)) for field in dataclasses.fields(self)})


def value_of(entry: Entry) -> int | None:
    return None if entry.is_grave else entry.value


class Replica:
    def __init__(self, model: Model, state: State) -> None:
        self.model, self.has, self.state, self.number = model, model.has, state, next(model.names)
        self.created, self.life, self.offset = model.now, 0, 0
        self.listed, self.busy_until = Members(), 0  # The list in the catalog reaches the partition after that time.
        self.former = state.copy()  # What a deposed leader has.
        # Only the judge and the administrator know these.
        self.is_gone = self.has_lost_data = False
        self.highest: dict[int, Entry] = {}
        self.change_leader()

    def others(self) -> list[int]:
        return sorted(self.state.members.live() - {self.number})

    def change_leader(self) -> None:
        self.life, self.offset = next(self.model.names), self.model.clock_error()
        self.former = self.state if self.has("read-is-linearizable") else self.state.copy()

    def change(self) -> int:
        self.state.lives.append(self.life)
        return self.state.version()

    # ---- Items

    def serves(self) -> bool:
        state = self.state
        return not state.is_stale and (state.is_seeded or not self.has("seeded-before-serving"))

    def takes_write(self, key: int) -> bool:
        return self.serves() and key not in self.state.locks and not (self.state.is_leaving and self.has("leaver-refuses-writes"))

    def stamp(self, key: int) -> int:
        state, time = self.state, self.model.now + self.offset
        if not state.members.added:
            return time
        if key in state.entries:
            return max(time, state.entries[key].time + 1) if self.has("stamp-above-item") else time
        return max(time, state.purged + 1) if self.has("stamp-above-purged") else time

    def store(self, key: int, entry: Entry, planned_from: Entry | None = None, is_sent: bool = True, is_own: bool = True) -> None:
        state, version = self.state, self.change() if is_own or entry.is_grave else NEVER  # The mark covers an item that arrives.
        old, new = value_of(planned_from or state.entries.get(key, ABSENT)), value_of(entry)
        if old != new:
            state.index -= set() if old is None else {(old, key)}
            state.index |= set() if new is None else {(new, key)}
            state.stream.append((key, old, new))
        state.entries[key] = entry
        state.graves.pop(key, None)
        if not state.members.added:
            if entry.is_grave:
                del state.entries[key]
            return
        self.model.on_stored(self, key, entry)
        if entry.is_grave:
            state.graves[key] = version
        if is_sent:
            state.outbox.append((version, key))
            state.last_own = version if is_own else state.last_own
        if len(state.outbox) > self.model.limit and self.has("backlog-is-limited"):
            self.trim(state.outbox[len(state.outbox) // 2][0])
        assert len(state.outbox) <= self.model.limit, "a disk fills"

    def trim(self, floor: int) -> None:
        self.state.floor = max(self.state.floor, floor)
        self.state.outbox = [each for each in self.state.outbox if each[0] > self.state.floor]

    def write(self, write: Write, value: int) -> None:
        old = self.state.entries.get(write.key, ABSENT)
        write.entry = Entry(self.stamp(write.key), value, value == VALUES)
        if value_of(old) != value_of(write.entry) or self.has("absent-deletion-is-stamped" if old.is_grave else "equal-write-is-stamped"):
            self.store(write.key, write.entry)
        write.acknowledged = self.model.now

    def prepare(self, write: Write) -> int:
        self.change()
        self.state.locks[write.key] = Lock(write, self.state.entries.get(write.key, ABSENT), bool(self.state.members.added))
        return self.stamp(write.key)

    def finish(self, key: int) -> None:
        lock = self.state.locks.pop(key)
        if lock.write.entry is not ABSENT:
            self.store(key, lock.write.entry, lock.planned_from)
            lock.write.acknowledged = min(lock.write.acknowledged, self.model.now)

    def expire(self, key: int) -> None:
        item = self.state.entries.get(key, ABSENT)
        if item.is_grave or not self.takes_write(key):
            return
        grave = item._replace(is_grave=True) if self.has("expiry-keeps-stamp") else Entry(self.stamp(key), VALUES, True)
        self.model.expired[key, grave] = item
        self.store(key, grave, is_sent=self.has("expiry-is-sent"))

    def purge(self) -> None:
        state = self.state
        proofs = [state.cursors[other].proved if other in state.cursors else NEVER for other in self.others()]
        bound = (min if self.has("purge-awaits-all") else max)(proofs, default=state.version())
        for key in [key for key, version in state.graves.items() if version <= bound and not state.is_stale]:
            version, grave = state.graves.pop(key), state.entries.pop(key)
            state.purged = max(state.purged, grave.time)
            state.needed |= {other: max(version, state.needed.get(other, NEVER)) for other in self.others()}
            self.model.purged[key] = max(self.model.purged.get(key, ABSENT), grave)
            self.model.counts["purges"] += 1
            self.change()

    # ---- The list

    def adopt_list(self) -> None:
        state = self.state
        if self.model.now < self.busy_until and not self.model.calm:
            return
        if state.members == self.listed or (self.has("older-locks-end-first") and not all(lock.is_stamped for lock in state.locks.values())):
            return
        if not state.members.added:  # The first stamps are the times at which the items were written.
            self.highest, self.model.first_items = dict(state.entries), dict(state.entries)
        state.members = self.listed
        self.change()
        self.note_seeded()

    def note_seeded(self) -> None:
        state = self.state
        whole = {other for other in self.others() if other in state.marks and state.marks[other].proved != NEVER}
        if not state.is_seeded and whole and state.sources & state.members.live() <= whole:
            state.is_seeded = True
            self.model.check_seeded(self)
            self.model.start(self.model.burst(self))

    def may_be_removed(self) -> bool:
        state = self.state
        if not state.is_leaving or state.is_stale or state.members != self.listed or (state.locks and self.has("leaver-awaits-locks")):
            return False
        proofs = [state.cursors[other].proved if other in state.cursors else NEVER for other in self.others()]
        return all(proof >= state.last_own for proof in proofs) or not self.has("leaver-awaits-marks")

    # ---- Batches

    def check_witness(self, mark: Mark | None) -> None:
        if mark is None or not self.has("witness-makes-stale"):
            return
        life, version = mark.witness
        if version > self.state.version() or (self.state.lives[version] != life and self.has("lives-differ")):
            self.become_stale()

    def become_stale(self) -> None:
        assert self.has_lost_data, "a sound replica is called stale"
        self.state.is_stale = True

    def read_batch(self, receiver: int, known: Mark | None) -> Batch:
        state = self.former if not self.has("read-is-linearizable") and self.former.members.added and self.model.chance(0.1) else self.state
        some, version = self.model.some, state.version()
        through, proved, walk = (known.through, known.proved, known.walk) if known else (version, NEVER, 0)
        whole_at = known.whole_at if known else 0
        has_all_own = known.has_all_own if known and through >= state.floor else bool(state.sources) and not state.last_own
        if through < state.floor:
            through, proved, walk = (version, proved, 0) if self.has("walk-after-overflow") else (state.floor, state.floor, walk)
        elif known and known.members != state.members and self.has("walk-after-new-list"):
            walk = 0
        is_whole, keys = through == proved, []

        is_accepted = all(other in state.cursors and state.cursors[other].members == state.members for other in self.others())
        may_walk = (is_accepted or not self.has("walk-awaits-all")) and (state.is_seeded or not self.has("only-seeded-walk"))
        if may_walk or proved != NEVER:
            waiting = [each for each in state.outbox if each[0] > through]
            taken = some(waiting)
            keys = [key for _, key in taken]
            through = max(through, version) if taken == waiting else taken[-1][0]
        if may_walk and walk is not None:
            of_graves = walk < KEYS
            page = some(list(range(walk % KEYS, KEYS)))
            keys += [key for key in page if (key in state.graves) == of_graves and (not of_graves or self.has("walk-has-graves"))]
            walk, whole_at = (walk + len(page), whole_at) if walk + len(page) < 2 * KEYS else (None, version)
        is_whole |= walk is None and (through >= whole_at or not self.has("proof-awaits-outbox"))
        if is_whole or (proved != NEVER and not self.has("proof-awaits-walk")):
            proved = through

        seen = version if self.has("witness-is-the-read") else min(through, version)
        mark = Mark(Witness(state.lives[seen], seen), state.members, through, proved, walk, whole_at, has_all_own)
        entries = {key: state.entries[key] for key in keys if key in state.entries}
        complete_at = self.model.now if through >= state.last_own and (is_whole or has_all_own or not self.has("lag-awaits-walk")) else None
        return Batch(self.number, known, mark, entries, state.marks.get(receiver), state.needed.get(receiver, NEVER), state.purged, complete_at)

    def wins(self, key: int, entry: Entry) -> bool:
        there = self.state.entries.get(key, ABSENT)
        if not self.has("higher-stamp-wins"):
            return entry != there
        return entry > there if self.has("ties-are-broken") else (entry.time, entry.is_grave) > (there.time, there.is_grave)

    def admits(self, batch: Batch) -> bool:
        state, mark = self.state, self.state.marks.get(batch.sender)
        self.check_witness(batch.proof)
        if batch.needed > (mark.proved if mark else NEVER) and self.has("needed-makes-stale"):
            self.become_stale()
        if state.is_stale or batch.sender not in state.members.live() or (batch.mark.members != state.members and self.has("lists-are-equal")):
            return False
        if (batch.proof.proved if batch.proof else NEVER) < state.needed.get(batch.sender, NEVER) and self.has("proof-is-checked"):
            return False
        if batch.continues != mark and self.has("batch-continues-mark"):
            return False
        return not (self.has("arrival-heeds-locks") and any(key in state.locks and self.wins(key, each) for key, each in batch.entries.items()))

    def arrive(self, batch: Batch) -> Answer:
        self.listed = self.listed.merged(batch.mark.members)
        if self.admits(batch):
            for key, entry in batch.entries.items():
                if self.wins(key, entry):
                    planned_from = None if self.has("arrival-is-a-change") else entry
                    self.store(key, entry, planned_from, is_sent=entry.is_grave and self.has("graves-are-passed-on"), is_own=False)
            self.state.marks[batch.sender] = batch.mark
            if self.has("purged-stamp-travels"):
                self.state.purged = max(self.state.purged, batch.purged)
            self.note_seeded()
        return Answer(self.listed, self.state.marks.get(batch.sender))

    def take_answer(self, receiver: int, answer: Answer) -> None:
        self.listed = self.listed.merged(answer.members)
        self.check_witness(answer.mark)
        if answer.mark is None:
            self.state.cursors.pop(receiver, None)
        elif not self.state.is_stale:
            self.state.cursors[receiver] = answer.mark
            self.trim(min((self.state.cursors[each].through for each in self.others() if each in self.state.cursors), default=0))


class Model:
    def __init__(self, seed: int, omitted: str, counts: collections.Counter[str]) -> None:
        self.random, self.omitted, self.counts, self.names = random.Random(seed), omitted, counts, itertools.count(1)
        choose = self.random.choice
        self.now, self.calm = 10**15, False
        self.end = self.now + choose((300, 600, 1200)) * TICK
        self.skew = choose((0, 5, 40, 200, 10**11)) * TICK
        self.limit, self.deletions, self.client_pause = choose((2, 5, 1000)), choose((0.1, 0.4, 0.7)), choose((10, 40, 150))
        self.odds = {event: choose((0, 0.1, 0.6)) for event in ("add", "leave", "lose site", "lose data", "cut")}
        self.short_batches = choose((0, 0.3, 0.97))
        self.processes: list[tuple[int, int, Process]] = []
        self.cut_until: dict[tuple[int, int], int] = {}  # By sender and receiver.
        self.delayed: list[tuple[Replica, Batch]] = []
        self.writes: list[Write] = []
        self.first_items: dict[int, Entry] = {}  # Of the time at which the table became global.
        self.expired: dict[tuple[int, Entry], Entry] = {}  # By key and grave: the item.
        self.purged: dict[int, Entry] = {}  # By key: the highest grave that any replica has purged.
        first = Replica(self, State(is_seeded=True))
        self.replicas = {first.number: first}

    def has(self, rule: str) -> bool:
        return rule != self.omitted

    def chance(self, probability: float) -> bool:
        return not self.calm and self.random.random() < probability

    def some(self, waiting: list[Any]) -> list[Any]:
        return waiting[:1] if self.chance(self.short_batches) else waiting

    def clock_error(self) -> int:
        return self.random.randint(-self.skew, self.skew)

    def start(self, process: Process, pause: int = 1) -> None:
        heapq.heappush(self.processes, (self.now + self.random.randint(1, pause * TICK), next(self.names), process))

    def running(self) -> list[Replica]:
        return [each for each in self.replicas.values() if not each.is_gone]

    def any_replica(self) -> Replica:
        """A site that was removed may still run."""
        return self.random.choice(list(self.replicas.values()) if self.chance(0.2) else self.running())

    # ---- Clients

    def begin(self, replica: Replica, key: int) -> tuple[Write, int]:
        assert replica.state.is_seeded, "a new replica serves clients before it has the items"
        write = Write(replica, key, self.now)
        if replica.state.members.added:
            self.writes.append(write)
        return write, VALUES if self.chance(self.deletions) else self.random.randrange(VALUES)

    def transaction(self, replica: Replica) -> Process:
        parts, stamps, state = [], [self.now + self.clock_error()], replica.state  # It may have parts in other partitions.
        for key in self.random.sample(range(KEYS), 2):
            if replica.state is state and replica.takes_write(key):
                parts.append(self.begin(replica, key))
                stamps.append(replica.prepare(parts[-1][0]))
            yield 2
        for write, value in parts if len(parts) == 2 else ():
            write.entry = Entry(max(stamps), value, value == VALUES)
        for write, _ in parts:
            yield 30
            if replica.state is state:
                replica.finish(write.key)

    def client(self) -> Process:
        while not self.calm:
            replica, key = self.any_replica(), self.random.randrange(KEYS)
            if self.chance(0.15):
                self.start(self.transaction(replica))
            elif self.chance(0.2):
                replica.expire(key)
            elif replica.takes_write(key):
                replica.write(*self.begin(replica, key))
            yield self.client_pause if replica.state.members.added else 3

    def burst(self, replica: Replica) -> Process:
        for key in self.random.choices(range(KEYS), k=self.random.choice((0, 1, 8))):
            if not self.calm and replica.takes_write(key):
                replica.write(*self.begin(replica, key))
            yield 1

    # ---- Links

    def send(self, sender: Replica, receiver: Replica, known: Mark | None) -> Process:
        """Returns the mark that the next batch continues."""
        batch, state = sender.read_batch(receiver.number, known), sender.state
        if self.chance(0.15):
            self.delayed.append((receiver, batch))
        yield 60 if self.chance(0.1) else 3
        if self.chance(0.05):
            return batch.mark if self.chance(0.5) else known  # A sender need not await an answer.
        answer = receiver.arrive(batch)
        yield 3
        if sender.state is not state or self.chance(0.05):
            return known
        sender.take_answer(receiver.number, answer)
        if answer.mark is batch.mark and batch.complete_at:
            self.check_arrived(sender, receiver, batch.complete_at, "the lag hides a write")
        return answer.mark

    def may_send(self, sender: Replica, receiver: Replica) -> bool:
        is_cut = self.now < self.cut_until.get((sender.number, receiver.number), 0)
        return receiver.number in sender.others() and not sender.state.is_stale and not is_cut

    def ship(self, sender: Replica, receiver: Replica) -> Process:
        known, life = None, 0
        while not self.calm and receiver.number not in sender.listed.removed and sender.number not in sender.listed.removed:
            if life != sender.life:
                known, life = sender.state.cursors.get(receiver.number), sender.life
            if self.may_send(sender, receiver):
                known = yield from self.send(sender, receiver, known)
            yield 25

    def cut(self, one: Replica, other: Replica) -> None:
        """Sometimes only one of the two stops sending."""
        until = self.now + self.random.randrange(400) * TICK
        self.cut_until[one.number, other.number] = until
        if self.chance(0.7):
            self.cut_until[other.number, one.number] = until

    def cut_later(self, one: Replica, other: Replica) -> Process:
        yield 1
        self.cut(one, other)

    def job(self, replica: Replica, work: Callable[[Replica], None]) -> Process:
        while not self.calm and replica.number not in replica.listed.removed:
            work(replica)
            yield 20

    def faults(self) -> Process:
        while not self.calm:
            one, other = self.any_replica(), self.any_replica()
            if self.chance(0.3):
                one.change_leader()
            if self.chance(self.odds["cut"] / 5):
                self.cut(one, other)
            if self.delayed:
                receiver, batch = self.delayed.pop(self.random.randrange(len(self.delayed)))
                receiver.arrive(batch)
            yield 25

    # ---- Replicas that come and go

    def start_jobs(self, replica: Replica) -> None:
        self.start(self.job(replica, Replica.adopt_list))
        self.start(self.job(replica, Replica.purge))

    def add_replica(self, creator: Replica) -> None:
        if len(self.running()) == SITES_MAX or not creator.serves() or creator.number in creator.listed.removed:
            return
        new = Replica(self, State(sources=creator.listed.live() | {creator.number}))
        new.listed = new.state.members = creator.listed = creator.listed.merged(Members(frozenset((creator.number, new.number))))
        new.is_gone = creator.is_gone
        for other in self.replicas.values():
            self.start(self.ship(new, other))
            self.start(self.ship(other, new))
        self.start_jobs(new)
        self.replicas[new.number] = new
        for other in self.running():
            other.busy_until = self.now + self.random.choice((0, 0, 300)) * TICK
            if self.chance(self.odds["cut"]):
                self.start(self.cut_later(other, new), 150)

    def sound(self) -> list[Replica]:
        return [each for each in self.running() if each.state.is_seeded and not each.has_lost_data]

    def remove(self, replica: Replica) -> None:
        replica.is_gone = True
        asked = self.random.choice(self.running())
        asked.listed = asked.listed.merged(Members(removed=frozenset((replica.number,))))

    def leave(self, replica: Replica) -> Process:
        replica.state.is_leaving = True
        while not replica.may_be_removed():
            if self.calm:
                return
            yield 10
        drained_to = replica.others()
        yield 30
        if replica.is_gone or replica.has_lost_data or len(self.running()) == 1:
            return
        for other in drained_to:
            self.check_arrived(replica, self.replicas[other], math.inf, "a replica has left with a write")
        self.counts["leaves"] += 1
        self.remove(replica)

    def lose_data(self, replica: Replica) -> Process:
        """The volumes go back to a snapshot, or an owner that has missed some steps is the only one to survive."""
        self.start(self.burst(replica))
        yield 4
        old, listed, pause = replica.state.copy(), replica.listed, self.random.choice((20, 100, 400))
        if self.chance(0.6):  # It only sends meanwhile, or only receives.
            links = self.random.choice(([(replica.number, each) for each in replica.others()], [(each, replica.number) for each in replica.others()]))
            self.cut_until |= dict.fromkeys(links, self.now + pause * TICK)
        yield pause
        if self.calm or not old.members.added or not self.may_go(replica):
            return
        replica.has_lost_data = True
        if self.chance(0.1):
            replica.state = replica.state.copy()
            for key, entry in old.entries.items():
                replica.store(key, entry, is_sent=False)
            replica.state.is_stale |= self.has("loss-makes-stale")
        else:
            replica.state, replica.listed = old, listed
        replica.change_leader()
        for key in list(replica.state.locks):
            replica.finish(key)
        for peer in self.running():
            if self.chance(0.6):
                self.cut(replica, peer)
        self.start(self.burst(replica))
        if self.chance(self.odds["add"]):
            self.add_replica(self.any_replica())
        elif self.chance(0.5):
            self.end = self.now  # Later writes would hide the harm.

    def may_go(self, replica: Replica) -> bool:
        return len(self.running()) > 1 and (self.sound() != [replica] or self.chance(0.3))

    def administrator(self) -> Process:
        yield 20
        for _ in range(self.random.randint(1, 2)):
            self.add_replica(self.running()[0])
        for replica in self.running():
            replica.busy_until = 0
        yield 200
        while not self.calm:
            replica = self.random.choice(self.running())
            if self.chance(self.odds["lose data"]):
                self.start(self.lose_data(replica))
            elif self.may_go(replica) and self.chance(self.odds["leave"]):
                self.start(self.leave(replica))
            elif self.may_go(replica) and self.chance(0.5 if replica.state.is_stale else self.odds["lose site"]):
                self.remove(replica)
            if self.chance(self.odds["add"] + (len(self.running()) == 1)):
                self.add_replica(self.any_replica())
            yield 250

    # ---- The judge

    def holds(self, replica: Replica, key: int, entry: Entry) -> bool:
        """Whether the replica has the entry, or one that has replaced it."""
        there = replica.state.entries.get(key, ABSENT)
        return there >= entry or (there.is_grave and self.purged.get(key, ABSENT) >= entry)

    def on_stored(self, replica: Replica, key: int, entry: Entry) -> None:
        highest = replica.highest.get(key, ABSENT)
        assert entry.is_grave or entry > highest or replica.has_lost_data or replica.is_gone, "a replaced or deleted item returns"
        replica.highest[key] = max(highest, entry)

    def check_arrived(self, origin: Replica, replica: Replica, before: float, violation: str) -> None:
        if origin.has_lost_data or replica.has_lost_data:
            return
        for write in self.writes:
            if write.replica is origin and (write.acknowledged < before or before == math.inf):
                assert self.holds(replica, write.key, write.entry), violation

    def check_seeded(self, replica: Replica) -> None:
        violation = "a replica counts as seeded without an item"
        self.counts["seeded replicas"] += 1
        assert all(self.holds(replica, key, item) for key, item in self.first_items.items()), violation
        for number in replica.state.sources & replica.state.members.live():
            self.check_arrived(self.replicas[number], replica, replica.created, violation)

    def come_to_rest(self) -> list[Replica]:
        """Returns the replicas that remain."""
        self.cut_until = {}
        for _ in range(18):
            for replica in self.running():
                replica.is_gone |= replica.state.is_stale
            gone = frozenset(number for number, each in self.replicas.items() if each.is_gone)
            for replica in self.running():
                replica.listed = replica.listed.merged(Members(removed=gone))
                replica.adopt_list()
            for sender, receiver in itertools.permutations(self.running(), 2):
                if self.may_send(sender, receiver):
                    list(self.send(sender, receiver, sender.state.cursors.get(receiver.number)))
        for replica in self.running():
            replica.purge()
        for receiver, batch in self.delayed:
            receiver.arrive(batch)
        return [self.replicas[number] for number in sorted(self.sound()[0].listed.live())] if self.sound() else []

    def check_copies(self, state: State) -> None:
        items = {key: entry.value for key, entry in state.entries.items()}
        assert state.index == {(value, key) for key, value in items.items()}, "an index differs from its replica"
        replayed: dict[int, int | None] = {}
        for key, old, new in state.stream:
            assert replayed.get(key) == old, "a record of a stream has a wrong old item"
            replayed[key] = new
        assert {key: value for key, value in replayed.items() if value is not None} == items, "a stream does not replay to its replica"

    def check_latest_wins(self, key: int, winner: Entry, remaining: list[Replica]) -> None:
        winner = self.expired.get((key, winner), winner)
        writes = [each for each in self.writes if each.key == key and each.entry is not ABSENT]
        won_by = max((each.acknowledged for each in writes if each.entry == winner), default=math.inf)
        for write in writes:
            if write.replica in remaining and not write.replica.has_lost_data:
                assert write.began <= won_by + 2 * self.skew + TICK, "a write loses against one that was clearly earlier"

    def judge(self, remaining: list[Replica]) -> None:
        assert all(each in remaining for each in self.sound()), "the replicas have parted"
        for replica in remaining:
            assert replica.state.is_seeded, "a replica is never seeded"
            assert not replica.state.graves and (not replica.state.outbox or len(remaining) == 1), "graves or keys stay for good"
            assert replica.state.entries == remaining[0].state.entries, "the replicas differ"
            self.check_copies(replica.state)
            for origin in remaining:
                self.check_arrived(origin, replica, math.inf, "an acknowledged write is lost")
        for key in range(KEYS):
            highest = max(each.highest.get(key, ABSENT) for each in remaining if not each.has_lost_data)
            assert remaining[0].state.entries.get(key) == (None if highest.is_grave else highest), "an item lacks its highest stamp"
            self.check_latest_wins(key, highest, remaining)
        self.counts["replicas"] += len(remaining)
        self.counts["stale replicas"] += sum(each.state.is_stale for each in self.replicas.values())

    def run(self) -> None:
        for process in (self.client(), self.client(), self.faults(), self.administrator()):
            self.start(process)
        self.start_jobs(self.running()[0])
        while self.processes:
            self.now, _, process = heapq.heappop(self.processes)
            self.calm = self.now >= self.end
            if pause := next(process, 0):
                self.start(process, pause)
        if remaining := self.come_to_rest():
            self.judge(remaining)


def main() -> int:
    seeds = int(sys.argv[1]) if len(sys.argv) > 1 else 300
    firsts = dict.fromkeys(RULES, 0) | FIRST_SEEDS
    searches = {rule: range(first, first + SEEDS_FOR_AN_OMISSION) for rule, first in firsts.items()}
    return model_runner.check(lambda *arguments: Model(*arguments).run(), seeds, searches)


if __name__ == "__main__":
    sys.exit(main())
