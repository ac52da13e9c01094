"""Redis clients that change keys of their own without a pause, and know what each key must hold."""

from __future__ import annotations

import collections
import itertools
import random
import threading
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from harness.redis_server import Client, Command

CLIENTS, KEYS_OF_A_KIND = 3, 4
KINDS = ["string", "number", "script", "hash", "large hash", "set", "large set"]
LARGE = 300  # Elements; nodes store so many in another way than a few.
APPEND_BY_SCRIPT = b"local v = (redis.call('GET', KEYS[1]) or ''):sub(-20) .. ARGV[1] redis.call('SET', KEYS[1], v) return v"


class State(NamedTuple):
    value: Any = None  # Bytes, or a dictionary for a hash or set.
    expiry: int = -1  # As EXPIRETIME gives it.


def next_change(chance: random.Random, kind: str, name: bytes, old: State) -> tuple[Command, Any, State]:
    """A command, its reply, and the state after it."""
    word = b"%d" % chance.randrange(10**9)
    if chance.random() < (0.002 if kind.startswith("large") else 0.03):
        return [b"DEL", name], int(old.value is not None), State()
    if kind == "string":
        expiry = int(time.time()) + chance.randrange(10**5, 10**6)
        return [b"SET", name, word, b"EXAT", b"%d" % expiry], b"+OK", State(word, expiry)
    if kind == "number":
        number = int(old.value or 0) + 1
        return [b"INCR", name], number, State(b"%d" % number)
    if kind == "script":
        value = (old.value or b"")[-20:] + word
        return [b"EVAL", APPEND_BY_SCRIPT, b"1", name, word], value, State(value)
    # Small ones have so few elements that they often become empty.
    elements = [b"%d" % number for number in range(LARGE if kind.startswith("large") else 3)]
    before, is_hash = old.value or {}, kind.endswith("hash")
    some = elements if not before and kind.startswith("large") else chance.sample(elements, 2)
    if before and chance.random() < 0.5:
        after = {element: value for element, value in before.items() if element not in some}
        return [b"HDEL" if is_hash else b"SREM", name, *some], len(before) - len(after), State(after or None)
    after = {**before, **dict.fromkeys(some, word if is_hash else b"")}
    add = [b"HSET", name, *(part for field in some for part in (field, word))] if is_hash else [b"SADD", name, *some]
    return add, len(after) - len(before), State(after)


def read_state(client: Client, kind: str, name: bytes) -> State:
    read = b"HGETALL" if kind.endswith("hash") else b"SMEMBERS" if kind.endswith("set") else b"GET"
    value, expiry = client.run([[read, name], [b"EXPIRETIME", name]])
    if isinstance(value, list):
        value = (dict(zip(value[::2], value[1::2], strict=False)) if read == b"HGETALL" else dict.fromkeys(value, b"")) or None
    return State(value, -1 if expiry == -2 else expiry)


def difference(found: State, expected: State) -> str:
    if isinstance(found.value, dict) and isinstance(expected.value, dict) and found.value != expected.value:
        return f"has {sorted(found.value.items() - expected.value.items())[:5]}, lacks {sorted(expected.value.items() - found.value.items())[:5]}"
    return f"has {str(found)[:200]}, not {str(expected)[:200]}"


class Writer(threading.Thread):
    """Sends each command to a random node. A key whose command has no certain result gets no further one."""

    def __init__(self, number: int, addresses: Sequence[str]) -> None:
        super().__init__(daemon=True)
        self.addresses = addresses
        self.counts: collections.Counter[str] = collections.Counter()
        self.wrong: list[str] = []
        self.running = threading.Event()
        self.busy = threading.Lock()
        self._chance = random.Random(number)
        self._names = (b"load:%d:%d" % (number, count) for count in itertools.count())
        self._connections: dict[str, Client] = {}
        self._keys = [(kind, next(self._names)) for kind in KINDS * KEYS_OF_A_KIND]
        self._possible = {key: [State()] for key in self._keys}

    def run(self) -> None:
        while self.running.wait():
            with self.busy:
                if self.running.is_set():
                    self._change(self._chance.choice(self.addresses), self._chance.randrange(len(self._keys)))

    def _change(self, address: str, slot: int) -> None:
        try:
            client = self._connections.pop(address, None) or Client(address)
            client.call(b"PING")  # Shows a connection that a restart has closed, so that few results are uncertain.
        except OSError:
            return
        kind, name = key = self._keys[slot]
        command, expected, after = next_change(self._chance, kind, name, self._possible[key][0])
        try:
            reply = client.call(*command)
            self._connections[address] = client
        except OSError:
            self.counts["unanswered"] += 1
            return self._give_up(slot, after)
        if reply == expected:
            self.counts["acknowledged"] += 1
            self._possible[key] = [after]
        elif isinstance(reply, bytes) and reply.startswith((b"-TRYAGAIN", b"-CLUSTERDOWN")):
            self.counts["refused"] += 1
        else:
            self.wrong.append(f"{address} replied {reply!r} to {command[:6]} on a {kind}, not {expected!r}")
            self._give_up(slot, after)

    def _give_up(self, slot: int, perhaps: State) -> None:
        self._possible[self._keys[slot]].append(perhaps)
        self._keys[slot] = self._keys[slot][0], next(self._names)
        self._possible[self._keys[slot]] = [State()]

    def verify(self, address: str) -> None:
        client = Client(address)
        for (kind, name), possible in self._possible.items():
            if (found := read_state(client, kind, name)) not in possible:
                self.wrong.append(f"at {address} the {kind} {name!r} {difference(found, possible[0])}")


class RedisLoad:
    """Begins at once."""

    def __init__(self, addresses: Sequence[str]) -> None:
        self._writers = [Writer(number, addresses) for number in range(CLIENTS)]
        for writer in self._writers:
            writer.running.set()
            writer.start()

    def counts(self) -> collections.Counter[str]:
        if not all(writer.is_alive() for writer in self._writers):
            raise RuntimeError("a Redis client has failed")
        return sum((writer.counts.copy() for writer in self._writers), collections.Counter())

    def stop(self) -> None:
        for writer in self._writers:
            writer.running.clear()
            with writer.busy:  # Its last command has ended.
                pass

    def verify(self, addresses: Sequence[str]) -> list[str]:
        """Stops the clients, reads all keys at each node, and returns what was wrong since the last time."""
        self.stop()
        wrong = []
        for writer in self._writers:
            for address in addresses:
                writer.verify(address)
            wrong += writer.wrong
            writer.wrong = []
        return wrong

    def resume(self, addresses: Sequence[str]) -> None:
        for writer in self._writers:
            writer.addresses = addresses
            writer.running.set()
