#!/usr/bin/env python3
"""A random model of the rules for transactions in docs/dev/tables.md.

usage: tests/sim/transaction_model.py [SEEDS]

Each call of a group is one atomic step that runs at most once. A call may run long after its caller has given up or died,
and the jobs of former leaders go on beside those of new ones. There are no clocks, so a timeout can strike at any moment.
The model must hold with all rules, and must fail without each one.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import random
import sys
from collections.abc import Callable, Generator
from typing import Any

import model_runner

RULES = (
    "status-before-locks", "exclusive-locks", "shared-locks", "write-heeds-locks", "commit-checks-id", "unknown-commit-keeps-locks",
    "cancel-before-unlock", "committed-is-final", "resolver-checks-id", "read-heeds-locks", "get-reads-twice", "absent-has-version",
    "token-remembered", "repetition-finishes", "status-outlives-locks", "statuses-before-locks", "prepare-reads-fence", "task-awaits-locks",
    "step-heeds-locks", "step-reads-status", "step-stores-status", "one-read-heeds-locks", "claim-heeds-status", "claim-is-followed",
    "claim-names-attempt", "cancel-bars-earlier",
)  # fmt: skip
ITEMS, UNKNOWN = range(3), "unknown"
TOGETHER = [0, 1]  # These items share a partition.
AT_ITEMS = 100  # Added to a token, this names its status in that partition.
Process = Generator[Callable[[], Any], Any, Any]
call = functools.partial


@dataclasses.dataclass(frozen=True)
class Lock:
    item: int
    transaction: int
    token: int
    found: int
    value: int | None  # None: the lock is shared. 0 deletes the item.
    fence: int


class Model:
    def __init__(self, seed: int, omitted: str) -> None:
        self.random, self.omitted, self.numbers = random.Random(seed), omitted, itertools.count(1)
        self.stored, self.versions, self.fences, self.index = ([0 for _ in ITEMS] for _ in range(4))
        self.locks: list[Lock] = []
        self.statuses: dict[int, tuple[int, bool]] = {}  # By token: the transaction, and whether it has committed.
        self.claims: dict[int, int] = {}  # By token: the latest transaction.
        self.turns: dict[int, int] = {}  # Of the statuses at the items, also of cancelled ones.
        self.refused: dict[int, int] = {}  # Likewise: the latest turn whose client was told that it is cancelled.
        self.history = [list(self.stored)]  # The states of a store in which a transaction is one step: its commit.
        self.remembered: set[int] = set()
        self.indexed = False

    def has(self, rule: str) -> bool:
        return rule != self.omitted

    # ---- Procedures

    def store(self, item: int, value: int, fence: int) -> None:
        self.stored[item], self.versions[item] = value, next(self.numbers) if value or self.has("absent-has-version") else 0
        if fence:
            self.index[item] = value

    def put(self, item: int, value: int) -> None:
        if not (self.has("write-heeds-locks") and self.locks_of(item)):
            self.store(item, value, self.fences[item])
            self.history.append([value if each == item else old for each, old in enumerate(self.history[-1])])

    def locks_of(self, item: int) -> list[Lock]:
        return [lock for lock in self.locks if lock.item == item]

    def begin(self, token: int, transaction: int, turn: int = 0) -> tuple[int, bool]:
        there = self.statuses.get(token, (0, False))
        if (there[1] and self.has("token-remembered")) or (turn < self.turns.get(token, 0) and self.has("cancel-bars-earlier")):
            return there
        self.statuses[token], self.turns[token] = (transaction, False), turn
        return transaction, False

    def begin_or_claim(self, token: int, transaction: int, claims: bool) -> tuple[int, bool] | int:
        """Returns the status, or the turn of a claim."""
        has_committed = self.statuses.get(token, (0, False))[1] and self.has("claim-heeds-status")
        if has_committed or not (claims or (token in self.claims and self.has("claim-is-followed"))):
            return self.begin(token, transaction)
        self.statuses.pop(token, None)
        self.claims[token] = transaction
        return next(self.numbers)

    def release(self, token: int, transaction: int) -> None:
        if self.claims.get(token) == transaction or not self.has("claim-names-attempt"):
            self.claims.pop(token, None)

    def write_together(self, token: int, transaction: int, turn: int, values: list[int | None]) -> tuple[int, bool] | bool:
        """Returns whether the transaction has committed, or the status of another one."""
        if not self.has("step-reads-status"):
            self.statuses.pop(token, None)
        if (status := self.begin(token, transaction, turn))[0] != transaction:
            return status
        is_locked = any(value is not None or lock.value is not None
                        for item, value in zip(TOGETHER, values, strict=False) for lock in self.locks_of(item))
        if (is_locked and self.has("step-heeds-locks")) or self.random.random() < 0.3:
            del self.statuses[token]
            return False
        self.commit(token, transaction, turn,
                    [Lock(item, transaction, token, self.stored[item], value, 0) for item, value in zip(TOGETHER, values, strict=False)])
        for item, value in zip(TOGETHER, values, strict=False):
            if value is not None:
                self.store(item, value, self.fences[item])
        if not self.has("step-stores-status"):
            del self.statuses[token]
        return True

    def prepare(self, item: int, transaction: int, token: int, value: int | None) -> Lock | None:
        if self.has("exclusive-locks") and any(value is not None or lock.value is not None for lock in self.locks_of(item)):
            return None
        lock = Lock(item, transaction, token, self.stored[item], value, self.fences[item] * self.has("prepare-reads-fence"))
        if value is not None or self.has("shared-locks"):
            self.locks.append(lock)
        return lock

    def commit(self, token: int, transaction: int, turn: int, parts: list[Lock]) -> bool:
        if token not in self.statuses or (self.statuses[token][0] != transaction and self.has("commit-checks-id")):
            return False
        self.statuses[token] = transaction, True
        assert token % AT_ITEMS not in self.remembered, "a token is applied twice"
        assert turn >= self.refused.get(token, 0), "a transaction is applied after its repetition was cancelled"
        self.remembered.add(token % AT_ITEMS)
        self.history.append(state := list(self.history[-1]))
        for lock in parts:
            assert state[lock.item] == lock.found, "a condition was tested on an old value"
            state[lock.item] = lock.found if lock.value is None else lock.value
        return True

    def outcome(self, token: int, transaction: int, cancels: bool) -> bool | None:
        """None: pending."""
        there, committed = self.statuses.get(token, (0, False))
        if not there or (there != transaction and self.has("resolver-checks-id")):
            return False
        if not cancels or (committed and self.has("committed-is-final")):
            return committed or None
        if self.has("cancel-before-unlock"):
            del self.statuses[token]
        return False

    def finish(self, item: int, transaction: int, applies: bool) -> None:
        for lock in self.locks_of(item):
            if lock.transaction == transaction:
                self.locks.remove(lock)
                if applies and lock.value is not None:
                    self.store(item, lock.value, lock.fence)

    def forget(self, earlier: dict[int, tuple[int, bool]], held: set[int]) -> None:
        for token, status in list(self.statuses.items()):
            if (earlier.get(token) == status or not self.has("statuses-before-locks")) and status[0] not in held:
                del self.statuses[token]
                self.expire(token % AT_ITEMS)

    def expire(self, token: int) -> None:
        """The ten minutes of the token are over."""
        self.remembered.discard(token)
        for by_status in (self.turns, self.refused):
            by_status.pop(token + AT_ITEMS, None)

    def forget_claim(self, token: int) -> None:
        if self.claims.pop(token, None):
            self.expire(token)

    # ---- Clients and jobs. Only a coordinator goes on after an unknown outcome.

    def coordinator(self) -> Process:
        token, transaction = self.random.randrange(6), next(self.numbers)
        items = [item for item in ITEMS if item != token % len(ITEMS)]
        claims = items == TOGETHER and self.random.random() < 0.8  # A node may not know yet that all members are upgraded.
        status = (yield call(self.begin_or_claim, token, transaction, claims)) if self.has("status-before-locks") else (transaction, False)
        if not isinstance(status, int):
            yield from self.with_locks(token, transaction, 0, items, status)
            return
        turn, place = status, token + AT_ITEMS
        fits_one_step = self.random.random() < 0.7
        values = [self.random.choice([None, 0, transaction, transaction]) for _ in items]
        status = yield call(self.write_together, place, transaction, turn, values) if fits_one_step else call(self.begin, place, transaction, turn)
        if status is not True and (status is False or (yield from self.with_locks(place, transaction, turn, items, status)) is False):
            if self.turns.get(place, 0) >= turn or not self.has("cancel-bars-earlier"):
                self.refused[place] = max(self.refused.get(place, 0), turn)
            yield call(self.release, token, transaction)

    def with_locks(self, token: int, transaction: int, turn: int, items: list[int], status: Any) -> Process:
        """Returns False if the transaction is cancelled."""
        if status == UNKNOWN or (status[0] != transaction and not status[1]):
            return None
        transaction, repeats = status
        parts = []
        for item in [] if repeats else self.random.sample(items, len(items)):
            parts.append((yield call(self.prepare, item, transaction, token, self.random.choice([None, 0, transaction, transaction]))))
        if not self.has("status-before-locks"):
            yield call(self.begin, token, transaction)
        committed = repeats or (all(isinstance(part, Lock) for part in parts) and (yield call(self.commit, token, transaction, turn, parts)))
        if committed == UNKNOWN and self.has("unknown-commit-keeps-locks"):
            return None
        for item in items if not repeats or self.has("repetition-finishes") else []:
            if (yield call(self.finish, item, transaction, committed is True)) == UNKNOWN:
                return None
        if committed is True:
            assert all(lock.transaction != transaction for lock in self.locks), "a backup would lack an acknowledged transaction"
            return True
        yield call(self.outcome, token, transaction, True)
        return False

    def settle(self, locks: list[Lock], cancels: bool) -> Process:
        """Returns whether any of the transactions was decided."""
        decided = False
        for lock in locks:
            if (outcome := (yield call(self.outcome, lock.token, lock.transaction, cancels))) is not None:
                yield call(self.finish, lock.item, lock.transaction, outcome)
                decided = True
        return decided

    def resolver(self) -> Process:
        yield from self.settle((yield call(self.locks_of, self.random.choice(ITEMS))), cancels=self.random.random() < 0.5)

    def read(self, item: int) -> Process:
        def get() -> tuple[int, int, list[Lock]]:
            return self.stored[item], self.versions[item], [lock for lock in self.locks_of(item) if lock.value is not None]

        began = len(self.history) - 1
        value, version, locks = yield get
        if self.has("read-heeds-locks") and (yield from self.settle(locks, cancels=False)):
            value, version, _ = yield get
        assert any(state[item] == value for state in self.history[began:]), "a read is not linearizable"
        return value, version

    def reader(self) -> Process:
        began, found = len(self.history) - 1, []
        for item in [*ITEMS, *ITEMS]:
            found.append((yield from self.read(item)))
        if found[: len(ITEMS)] == found[len(ITEMS) :] or not self.has("get-reads-twice"):
            assert [value for value, _ in found[: len(ITEMS)]] in self.history[began:], "a TransactGetItems shows no single moment"

    def reader_of_one_partition(self) -> Process:
        def get() -> tuple[list[int], bool]:
            return [self.stored[item] for item in TOGETHER], any(lock.item in TOGETHER and lock.value is not None for lock in self.locks)

        began = len(self.history) - 1
        values, is_locked = yield get
        if not (is_locked and self.has("one-read-heeds-locks")):
            assert any([state[item] for item in TOGETHER] == values for state in self.history[began:]), "one read shows no single moment"

    def writer(self) -> Process:
        item = self.random.choice(ITEMS)
        for _ in range(self.random.choice([1, 6])):  # Moves a value on, so that the items are never all absent.
            item, last = self.random.choice(ITEMS), item
            yield call(self.put, item, next(self.numbers))
            yield call(self.put, last, 0)

    def janitor(self) -> Process:
        earlier, held = (yield self.statuses.copy), set()
        for item in ITEMS if self.has("status-outlives-locks") else []:
            held |= {lock.transaction for lock in (yield call(self.locks_of, item))}
        yield call(self.forget, earlier, held)
        yield call(self.forget_claim, self.random.randrange(18))

    def index_builder(self) -> Process:
        for item in ITEMS if not self.indexed else []:
            yield call(self.fences.__setitem__, item, 1)
            if any(lock.fence == 0 for lock in (yield call(self.locks_of, item))) and self.has("task-awaits-locks"):
                return
            yield call(lambda item: self.index.__setitem__(item, self.stored[item]), item)
        self.indexed = True

    def run(self) -> None:
        kinds = [self.coordinator, self.resolver, self.reader, self.reader_of_one_partition, self.writer, self.janitor, self.index_builder]
        weights = [weight * self.random.random() ** 2 for weight in (5, 3, 3, 1, 3, 1, 1)]
        calls: list[tuple[float, Callable[[], Any], Any]] = []  # The speed, the call, and the process that waits for it.

        def resume(speed: float, process: Any, answer: Any) -> None:
            try:
                calls.append((speed, process.send(answer), process))
            except StopIteration:
                return

        for _ in range(300):
            while len(calls) < 4:
                resume(self.random.choice([0.2, 1, 3]), self.random.choices(kinds, weights)[0](), None)
            speed, procedure, process = calls.pop(self.random.choices(range(len(calls)), [each[0] for each in calls])[0])
            if process is None:
                procedure()
            elif self.random.random() > 0.06:
                resume(speed, process, procedure())
            else:
                calls += [(speed, procedure, None)] * self.random.randrange(2)
                if process.__name__ == "coordinator" and self.random.random() < 0.5:
                    resume(speed, process, UNKNOWN)
            assert not self.indexed or self.index == self.stored, "the index differs from the table"
        for lock in list(self.locks):
            self.finish(lock.item, lock.transaction, bool(self.outcome(lock.token, lock.transaction, cancels=True)))
        assert self.stored == self.history[-1], "a transaction is applied in part"


def main() -> int:
    seeds = int(sys.argv[1]) if len(sys.argv) > 1 else 2000
    return model_runner.check(lambda seed, omitted, _: Model(seed, omitted).run(), seeds, dict.fromkeys(RULES, range(seeds)))


if __name__ == "__main__":
    sys.exit(main())
