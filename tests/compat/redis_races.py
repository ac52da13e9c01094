"""Clients that run at the same time, and what must hold for them at Redis and at a cluster alike.

Each race takes connections to an empty database, and returns what is wrong, or None.
"""

from __future__ import annotations

import concurrent.futures
import functools
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from harness.redis_server import Client, Command

CLIENTS = 4
ROUNDS = 50
ATTEMPTS_MAX = 100_000
SET_BY_SCRIPT = b"return redis.call('SET', KEYS[1], ARGV[1])"
INCR_BY_SCRIPT = b"return redis.call('INCR', KEYS[1])"


def run(client: Client, *commands: Command) -> list[Any]:
    """Fails at an error. No value in these races begins with a minus."""
    replies = client.run(list(commands))
    for reply in replies:
        for part in reply if isinstance(reply, list) else [reply]:
            if isinstance(part, bytes) and part.startswith(b"-"):
                raise RuntimeError(f"{commands}: {part!r}")
    return replies


def together(clients: Sequence[Client], work: Callable[[Client], Any]) -> list[Any]:
    with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        return list(pool.map(work, clients))


def repeat_until(done: Callable[[], bool]) -> None:
    if not any(done() for _ in range(ATTEMPTS_MAX)):
        raise RuntimeError(f"no success in {ATTEMPTS_MAX} attempts")


def lost_updates(clients: Sequence[Client], add_one: Callable[[Client], bool]) -> str | None:
    """`add_one` tries to add to the key "sum"."""
    together(clients, lambda client: [repeat_until(lambda: add_one(client)) for _ in range(ROUNDS)])
    total = int(run(clients[0], [b"GET", b"sum"])[0])
    return None if total == ROUNDS * len(clients) else f"{ROUNDS * len(clients)} additions gave {total}"


def next_sum(client: Client) -> bytes:
    return b"%d" % (int(run(client, [b"GET", b"sum"])[0] or 0) + 1)


def watch(transaction: Callable[[bytes], list[Command]], clients: Sequence[Client]) -> str | None:
    def add_one(client: Client) -> bool:
        run(client, [b"WATCH", b"sum"])
        return run(client, [b"MULTI"], *transaction(next_sum(client)), [b"EXEC"])[-1] is not None

    return lost_updates(clients, add_one)


def lock(begin: list[Command], end: list[Command], clients: Sequence[Client]) -> str | None:
    def add_one(client: Client) -> bool:
        taken, total = run(client, [b"SET", b"lock", b"taken", b"NX"], [b"GET", b"sum"])
        if taken is None:
            return False
        # A long value takes longer than the release, which must not overtake it.
        run(client, *begin, [b"SET", b"sum", b"%-20000d" % (int(total or 0) + 1)], [b"DEL", b"lock"], *end)
        return True

    return lost_updates(clients, add_one)


def pipeline_order(clients: Sequence[Client]) -> str | None:
    """One client writes data and then a mark; the others read the mark and then the data."""
    ended = threading.Event()

    def work(client: Client) -> int:
        early = 0
        if client is clients[0]:
            try:
                for number in range(1, 10 * ROUNDS):
                    run(client, [b"INCR", b"data"], [b"SET", b"mark", b"%d" % number])
            finally:
                ended.set()
        while not ended.is_set():
            mark, data = run(client, [b"GET", b"mark"], [b"GET", b"data"])
            early += int(mark or 0) > int(data or 0)
        return early

    early = sum(together(clients, work))
    return f"{early} reads saw the mark before the data" if early else None


def transaction_is_one_step(clients: Sequence[Client]) -> str | None:
    commands = [[b"MULTI"], [b"INCR", b"n"], [b"EVAL", INCR_BY_SCRIPT, b"1", b"n"], [b"INCR", b"n"], [b"EXEC"]]
    each = together(clients, lambda client: [run(client, *commands)[-1] for _ in range(ROUNDS)])
    replies = sorted(reply for own in each for reply in own)
    wrong = [reply for step, reply in enumerate(replies) if reply != [3 * step + 1, 3 * step + 2, 3 * step + 3]]
    return f"{len(wrong)} transactions were not one step, such as {wrong[0]}" if wrong else None


def rename_beside_additions(clients: Sequence[Client]) -> str | None:
    """One client takes the set away again and again, as a collector of batches does."""
    adders = clients[1:]
    ended: list[Client] = []
    collected: set[bytes] = set()

    def collect(client: Client, batch: bytes) -> None:
        if client.call(b"RENAME", b"inbox", batch) != b"-ERR no such key":
            collected.update(run(client, [b"SMEMBERS", batch])[0])

    def work(client: Client) -> list[bytes]:
        if client not in adders:
            batches = 0
            while len(ended) < len(adders):
                collect(client, b"batch:%d" % (batches := batches + 1))
            return []
        members = [b"%d:%d" % (adders.index(client), number) for number in range(4 * ROUNDS)]
        try:
            for member in members:
                run(client, [b"SADD", b"inbox", member])
        finally:
            ended.append(client)
        return members

    added = {member for own in together(clients, work) for member in own}
    collect(clients[0], b"last batch")
    return None if collected == added else f"{len(added - collected)} of {len(added)} members are lost"


RACES: dict[str, Callable[[Sequence[Client]], str | None]] = {
    "WATCH, and a script in MULTI": functools.partial(watch, lambda value: [[b"EVAL", SET_BY_SCRIPT, b"1", b"sum", value]]),
    "WATCH, and a command without a key in MULTI": functools.partial(watch, lambda value: [[b"PING"], [b"UNWATCH"], [b"SET", b"sum", value]]),
    "a lock that is released in the MULTI of the write": functools.partial(lock, [[b"MULTI"]], [[b"EXEC"]]),
    "a lock that is released in the pipeline of the write": functools.partial(lock, [], []),
    "a pipeline over two keys": pipeline_order,
    "MULTI with INCR and a script": transaction_is_one_step,
    "RENAME beside SADD": rename_beside_additions,
}


def races_hold(where: str, addresses: Sequence[str]) -> bool:
    """Runs each race in a database of its own, with the clients spread over the addresses, and prints the results."""
    held = True
    for database, (name, race) in enumerate(RACES.items(), start=1):
        clients = [Client(addresses[number % len(addresses)]) for number in range(CLIENTS)]
        for client in clients:
            run(client, [b"SELECT", b"%d" % database])
        began = time.monotonic()
        wrong = race(clients)
        print(f"{where}, {name}: {wrong or 'ok'} ({time.monotonic() - began:.1f} s)", flush=True)
        held &= wrong is None
    return held
