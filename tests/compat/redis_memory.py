#!/usr/bin/env python3
"""Makes a node read many large strings at once: by commands, by listings, and when the strings expire together.

usage: tests/compat/redis_memory.py BINARIES

Ends with 1 if the node takes more than 1.5 times its memory budget.
"""

from __future__ import annotations

import pathlib
import sys
from concurrent.futures import ThreadPoolExecutor

from nodes import WITH_REDIS, Cluster, Node, wait_until
from redis_server import Client, Command

ADDRESS = "127.0.23.1"
BUDGET_MIB, BUDGET_RATIO_MAX = 256, 1.5
CLIENTS = 60


def fill(client: Client, count: int, size: int) -> list[bytes]:
    names = [b"string-%d" % number for number in range(count)]
    for name in names:
        if (reply := client.call(b"SETRANGE", name, b"%d" % (size - 1), b"x")) != size:
            raise SystemExit(f"SETRANGE: {reply!r}")
    return names


def at_once(commands: list[Command]) -> None:
    with ThreadPoolExecutor(len(commands)) as pool:
        for reply in pool.map(lambda command: Client(ADDRESS).call(*command), commands):
            # A slow machine may refuse some of them.
            if isinstance(reply, bytes) and reply.startswith(b"-") and b"overload" not in reply and b"timeout" not in reply:
                raise SystemExit(f"{commands[0][0]!r}: {reply!r}")


def read_and_list(_: Node) -> None:
    names = fill(Client(ADDRESS), count=16, size=10 << 20)
    at_once([[b"STRLEN", names[number % len(names)]] for number in range(CLIENTS)])
    at_once([[b"RANDOMKEY"]] * CLIENTS)


def expire_together(node: Node) -> None:
    client = Client(ADDRESS)
    names = fill(client, count=96, size=6_000_000)
    at = int(client.call(b"TIME")[0]) + 10
    # A key that gets its expiry too late is deleted instead, and its tombstone stays for an hour.
    expiring = sum(client.run([[b"EXPIREAT", name, b"%d" % at], [b"EXISTS", name]])[1] for name in names)
    wait_until(lambda: node.metric("dynamo_tombstones_reaped_total") >= expiring, every=0.5)


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    options = [*WITH_REDIS, "--shards", "1", "--memory-budget-bytes", f"{BUDGET_MIB}Mi", "--request-timeout-ms", "60000"]
    peaks = []
    for case in (read_and_list, expire_together):
        with Cluster(pathlib.Path(sys.argv[1]).resolve(), [ADDRESS], partitions=16, options=options) as cluster:
            case(cluster.nodes[0])
            peaks.append(cluster.nodes[0].peak_mib())
        print(f"{case.__name__}: {peaks[-1]} MiB at a budget of {BUDGET_MIB} MiB", flush=True)
    return 0 if max(peaks) <= BUDGET_RATIO_MAX * BUDGET_MIB else 1


if __name__ == "__main__":
    sys.exit(main())
