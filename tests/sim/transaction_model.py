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

RULES = (
    "status-before-locks", "exclusive-locks", "shared-locks", "write-heeds-locks", "commit-checks-id", "unknown-commit-keeps-locks",
    "cancel-before-unlock", "committed-is-final", "resolver-checks-id", "read-heeds-locks", "get-reads-twice", "absent-has-version",
    "token-remembered", "repetition-finishes", "status-outlives-locks", "statuses-before-locks", "prepare-reads-fence", "task-awaits-locks",
)  # fmt: skip
ITEMS, UNKNOWN = range(3), "unknown"  # Each item has its own partition.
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

    def begin(self, token: int, transaction: int) -> tuple[int, bool]:
        if not (self.statuses.get(token, (0, False))[1] and self.has("token-remembered")):
            self.statuses[token] = transaction, False
        return self.statuses[token]

    def prepare(self, item: int, transaction: int, token: int, value: int | None) -> Lock | None:
        if self.has("exclusive-locks") and any(value is not None or lock.value is not None for lock in self.locks_of(item)):
            return None
        lock = Lock(item, transaction, token, self.stored[item], value, self.fences[item] * self.has("prepare-reads-fence"))
        if value is not None or self.has("shared-locks"):
            self.locks.append(lock)
        return lock

    def commit(self, token: int, transaction: int, parts: list[Lock]) -> bool:
        if token not in self.statuses or (self.statuses[token][0] != transaction and self.has("commit-checks-id")):
            return False
        self.statuses[token] = transaction, True
        assert token not in self.remembered, "a token is applied twice"
        self.remembered.add(token)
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
                self.remembered.discard(token)

    # ---- Clients and jobs. Only a coordinator goes on after an unknown outcome.

    def coordinator(self) -> Process:
        token, transaction = self.random.randrange(6), next(self.numbers)
        items = [item for item in ITEMS if item != token % len(ITEMS)]
        status = (yield call(self.begin, token, transaction)) if self.has("status-before-locks") else (transaction, False)
        if status == UNKNOWN:
            return
        transaction, repeats = status
        parts = []
        for item in [] if repeats else self.random.sample(items, len(items)):
            parts.append((yield call(self.prepare, item, transaction, token, self.random.choice([None, 0, transaction, transaction]))))
        if not self.has("status-before-locks"):
            yield call(self.begin, token, transaction)
        committed = repeats or (all(isinstance(part, Lock) for part in parts) and (yield call(self.commit, token, transaction, parts)))
        if committed == UNKNOWN and self.has("unknown-commit-keeps-locks"):
            return
        for item in items if not repeats or self.has("repetition-finishes") else []:
            if (yield call(self.finish, item, transaction, committed is True)) == UNKNOWN:
                return
        if committed is True:
            assert all(lock.transaction != transaction for lock in self.locks), "a backup would lack an acknowledged transaction"
        else:
            yield call(self.outcome, token, transaction, True)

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

    def index_builder(self) -> Process:
        for item in ITEMS if not self.indexed else []:
            yield call(self.fences.__setitem__, item, 1)
            if any(lock.fence == 0 for lock in (yield call(self.locks_of, item))) and self.has("task-awaits-locks"):
                return
            yield call(lambda item: self.index.__setitem__(item, self.stored[item]), item)
        self.indexed = True

    def run(self) -> None:
        kinds = [self.coordinator, self.resolver, self.reader, self.writer, self.janitor, self.index_builder]
        weights = [weight * self.random.random() ** 2 for weight in (5, 3, 2, 2, 1, 1)]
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


def first_violation(seeds: int, omitted: str = "") -> str | None:
    for seed in range(seeds):
        try:
            Model(seed, omitted).run()
        except AssertionError as violation:
            return f"seed {seed}: {violation}"
    return None


def main() -> int:
    seeds = int(sys.argv[1]) if len(sys.argv) > 1 else 2000
    violation, found = first_violation(seeds), {rule: first_violation(seeds, rule) for rule in RULES}
    for rule, how in found.items():
        print(f"without {rule}: {how or 'NOT FOUND'}")
    print(violation or f"{seeds} seeds hold; {sum(map(bool, found.values()))} of {len(RULES)} omissions are found")
    return 0 if violation is None and all(found.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
