#!/usr/bin/env python3
"""Makes a node read large values: many strings for listings and when they expire together, and sets; and many pages of names.

usage: tests/compat/redis_memory.py BINARIES

Ends with 1 if the node grows by more than its memory budget meanwhile.
"""

from __future__ import annotations

import contextlib
import http.client
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.nodes import HTTP_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

ADDRESS = "127.0.17.20"
BUDGET_MIB, CLIENTS = 256, 50


def growth_until(node: Node, done: Callable[[], bool]) -> int:
    """In MiB. The peak since the start would include the writes before, whose memory depends on the speed of compactions."""
    resident = [node.resident_mib()]

    def look() -> bool:
        resident.append(node.resident_mib())
        return done()

    wait_until(look, every=0.02)
    return max(resident) - resident[0]


def list_at_once(node: Node) -> int:
    client, size = Client(ADDRESS), 10 << 20
    # More values would start a compaction, whose memory is not that of the listing.
    for number in range(12):
        if (reply := client.call(b"SETRANGE", b"string-%d" % number, b"%d" % (size - 1), b"x")) != size:
            raise SystemExit(f"SETRANGE: {reply!r}")
    with ThreadPoolExecutor(CLIENTS) as pool:
        calls = [pool.submit(Client(ADDRESS).call, b"RANDOMKEY") for _ in range(CLIENTS)]
        growth = growth_until(node, lambda: all(call.done() for call in calls))
    # A slow machine may not serve all of them in time.
    if not any(call.exception() is None and call.result().startswith(b"string-") for call in calls):
        raise SystemExit(f"RANDOMKEY: {calls[0].result()!r}")
    return growth


def list_large_strings_after_small_ones(node: Node) -> int:
    client = Client(ADDRESS)
    client.call(b"MSET", *(word for number in range(128) for word in (b"key%d" % number, b"1")))
    for name in client.call(b"KEYS", b"*")[95:127]:
        client.call(b"SETRANGE", name, b"9999999", b"x")
    node.kill(signal.SIGTERM)
    node.start()
    wait_until(node.is_ready)
    before = node.peak_mib()
    if (keys := Client(ADDRESS).call(b"DBSIZE")) != 128:
        raise SystemExit(f"DBSIZE: {keys!r}")
    return node.peak_mib() - before


def read_more_values_than_a_reply_takes(node: Node) -> int:
    """The absent keys let the node read many of the others at a time."""
    names = [b"string-%d" % number for number in range(32)]
    for name in names:
        Client(ADDRESS).call(b"SETRANGE", name, b"9999999", b"x")
    node.kill(signal.SIGTERM)
    node.start()
    wait_until(node.is_ready)
    before = node.peak_mib()
    reply = Client(ADDRESS).call(b"MGET", *(b"absent-%d" % number for number in range(18)), *names)
    if b"the reply would exceed" not in reply:
        raise SystemExit(f"MGET: {reply!r:.200}")
    return node.peak_mib() - before


def return_long_results_of_scripts(node: Node) -> int:
    script = b"local s, t = string.rep('x', 100000), {} for i = 1, 100 do t[i] = s end return t"
    before = node.peak_mib()
    with ThreadPoolExecutor(CLIENTS) as pool:
        calls = [pool.submit(Client(ADDRESS).call, b"EVAL_RO", script, b"1", b"key") for _ in range(CLIENTS)]
    if not any(isinstance(call.result(), list) for call in calls):
        raise SystemExit(f"EVAL_RO: {calls[0].result()!r}")
    return node.peak_mib() - before


def count_keys_at_once(node: Node) -> int:
    client, words = Client(ADDRESS), [word for number in range(1200) for word in (b"key%d" % number, b"1")]
    for database in range(16):
        client.run([[b"SELECT", b"%d" % database], [b"MSET", *words]])
    clients = [Client(ADDRESS) for _ in range(4 * CLIENTS)]
    with ThreadPoolExecutor(len(clients)) as pool:
        calls = [pool.submit(one.call, b"INFO", b"keyspace") for one in clients]
        growth = growth_until(node, lambda: all(call.done() for call in calls))
    if not all(b"db15:keys=" in call.result() for call in calls):
        raise SystemExit(f"INFO: {calls[-1].result()!r}")
    return growth


def expire_together(node: Node) -> int:
    client = Client(ADDRESS)
    at, value = int(client.call(b"TIME")[0]) + 15, bytes(6_000_000)
    names = [b"string-%d" % number for number in range(96)]
    # A key that comes too late is deleted instead, and its tombstone stays for an hour.
    expiring = sum(client.run([[b"SET", name, value, b"EXAT", b"%d" % at], [b"EXISTS", name]])[1] == 1 for name in names)
    return growth_until(node, lambda: node.metric("dynamo_tombstones_reaped_total") >= expiring)


def expire_long_names_together(node: Node) -> int:
    client = Client(ADDRESS)
    at, names = int(client.call(b"TIME")[0]) + 10, [b"%4000d" % number for number in range(16_000)]
    expiring = 0
    for first in range(0, len(names), 100):
        some = names[first : first + 100]
        expiring += client.run([*([b"SET", name, b"v", b"EXAT", b"%d" % at] for name in some), [b"EXISTS", *some]])[-1]
    return growth_until(node, lambda: node.metric("dynamo_tombstones_reaped_total") >= expiring)


def read_a_large_set_again_and_again(node: Node) -> int:
    client, count = Client(ADDRESS), 250_000
    for first in range(0, count, 10_000):
        client.call(b"SADD", b"set", *(b"%d" % number for number in range(first, first + 10_000)))
    with ThreadPoolExecutor(1) as pool:
        sizes = pool.submit(lambda: {len(client.call(b"SMEMBERS", b"set")) for _ in range(10)})
        growth = growth_until(node, sizes.done)
    if sizes.result() != {count}:
        raise SystemExit(f"SMEMBERS: {sizes.result()} members")
    return growth


def restart_with_long_members_that_begin_alike(node: Node) -> int:
    client, empty = Client(ADDRESS), node.resident_mib()
    for first in range(0, 20_000, 20):
        client.call(b"SADD", b"set-%d" % (first % 400), *(b"x" * 10_000 + b"%d" % number for number in range(first, first + 20)))
    node.kill(signal.SIGTERM)
    node.start()
    wait_until(node.is_ready)
    if (members := Client(ADDRESS).call(b"SCARD", b"set-0")) != 1000:
        raise SystemExit(f"SCARD: {members!r}")
    return node.resident_mib() - empty


def delete_hashes_with_a_long_field(node: Node) -> int:
    client, names = Client(ADDRESS), [b"hash-%d" % number for number in range(48)]
    for name in names:
        client.call(b"HSET", name, b"field", bytes(10_000_000))
    node.kill(signal.SIGTERM)
    node.start()
    wait_until(lambda: node.is_ready() and node.metric("dynamo_storage_compaction_pending_bytes") == 0)
    with ThreadPoolExecutor(1) as pool:
        deleted = pool.submit(Client(ADDRESS).call, b"DEL", *names)
        growth = growth_until(node, deleted.done)
    if deleted.result() != len(names):
        raise SystemExit(f"DEL: {deleted.result()!r}")
    return growth


def back_up_large_hashes_of_one_partition(cluster: Cluster) -> int:
    client, chance = Client(ADDRESS), random.Random(1)
    for number in range(400):
        client.call(b"HSET", b"{tag}%d" % number, b"field", chance.randbytes(1 << 20))
    with tempfile.TemporaryDirectory(prefix="dynamo-backup-") as folder, ThreadPoolExecutor(1) as pool:
        backup = pool.submit(cluster.administer, "backup", "create", pathlib.Path(folder).as_uri())
        growth = growth_until(cluster.nodes[0], backup.done)
        backup.result()
    return growth


def read_a_large_hash_at_its_last_owner(cluster: Cluster) -> int:
    """The fallbacks have nothing, so each read fails before the owner has read its own copy."""
    for first in range(0, 80_000, 1000):
        Client(ADDRESS).call(b"HSET", b"hash", *(word for number in range(first, first + 1000) for word in (b"%d" % number, b"v" * 90)))
    located = cluster.administer("locate", "redis/0/hash")
    last, *others = sorted((node for node in cluster.nodes if node.address in located), key=lambda node: located.index(node.address))[:3]
    for node in others:
        node.kill()
    wait_until(lambda: last.metric("dynamo_membership_nodes_up") == len(cluster.nodes) - len(others))

    def read(client: Client) -> None:
        for _ in range(300):
            client.call(b"HGET", b"hash", b"1")

    with ThreadPoolExecutor(4) as pool:
        calls = [pool.submit(read, Client(last.address)) for _ in range(4)]
        return growth_until(last, lambda: all(call.done() for call in calls))


def read_beside_a_paused_owner(cluster: Cluster) -> int:
    client, node, paused = Client(ADDRESS), cluster.nodes[0], cluster.nodes[2]
    names = [b"string-%d" % number for number in range(40)]
    client.run([[b"SETRANGE", name, b"1999999", b"x"] for name in names])
    os.kill(paused.pid, signal.SIGSTOP)
    with ThreadPoolExecutor(1) as pool:
        counts = pool.submit(client.run, [[b"EXISTS", *names]] * 10)
        growth = growth_until(node, counts.done)
    if counts.result() != [len(names)] * 10:
        raise SystemExit(f"EXISTS: {counts.result()!r}")
    return growth


def read_large_objects_at_once(cluster: Cluster) -> int:
    """Over HTTP, at a node that owns only some of the objects."""
    node, size, keys = cluster.nodes[0], 5_000_000, 10

    def call(method: str, number: int, body: bytes | None = None) -> int:
        with contextlib.closing(http.client.HTTPConnection(node.address, HTTP_PORT)) as connection:
            connection.request(method, f"/buckets/b/keys/{number % keys}", body, {"Content-Type": "text/plain"})
            return len(connection.getresponse().read())

    for number in range(keys):
        call("PUT", number, bytes(size))
    with ThreadPoolExecutor(3 * CLIENTS) as pool:
        calls = [pool.submit(call, "GET", number) for number in range(3 * CLIENTS)]
        growth = growth_until(node, lambda: all(one.done() for one in calls))
    # The memory for responses may run out if the clients are slow.
    if not any(one.result() == size for one in calls):
        raise SystemExit("GET: no read has returned its object")
    return growth


def pipe_over_tls(binaries: pathlib.Path) -> None:
    """redis-cli reads its replies, so the node takes in its commands no faster than they run."""
    with tempfile.TemporaryDirectory(prefix="dynamo-tls-") as folder:
        openssl = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=node"]
        openssl += ["-addext", f"subjectAltName=IP:{ADDRESS}", "-keyout", f"{folder}/tls.key", "-out", f"{folder}/tls.crt"]
        subprocess.run(openssl, check=True, capture_output=True)
        options = [*WITH_REDIS, "--tls-client", "optional", "--tls-client-folder", folder]
        with Cluster(binaries, [ADDRESS], options=[*options, "--memory-budget-bytes", "64Mi", "--object-bytes-max", "1Mi"]):
            pipe = ["redis-cli", "-h", ADDRESS, "--tls", "--cacert", f"{folder}/tls.crt", "--pipe"]
            subprocess.run(pipe, input=b"PING\r\n" * 4_000_000, check=True)


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    options = [*WITH_REDIS, "--shards", "1", "--memory-budget-bytes", f"{BUDGET_MIB}Mi", "--request-timeout-ms", "60000"]
    binaries, growths = pathlib.Path(sys.argv[1]).resolve(), {}
    cases = (list_at_once, list_large_strings_after_small_ones, return_long_results_of_scripts, count_keys_at_once, expire_together)
    more = (expire_long_names_together, read_a_large_set_again_and_again, restart_with_long_members_that_begin_alike)
    for case in (*cases, *more, read_more_values_than_a_reply_takes, delete_hashes_with_a_long_field):
        with Cluster(binaries, [ADDRESS], partitions=16, options=options) as cluster:
            growths[case.__name__] = case(cluster.nodes[0])
    with Cluster(binaries, [ADDRESS, "127.0.17.21", "127.0.17.22"], partitions=16, options=options) as cluster:
        growths[read_beside_a_paused_owner.__name__] = read_beside_a_paused_owner(cluster)
    # The first case kills nodes, so each has a cluster of its own.
    for of_five in (read_a_large_hash_at_its_last_owner, read_large_objects_at_once):
        with Cluster(binaries, [f"127.0.17.{number}" for number in range(20, 25)], partitions=16, options=options) as cluster:
            growths[of_five.__name__] = of_five(cluster)
    with Cluster(binaries, [ADDRESS], partitions=16, options=options) as cluster:
        growths[back_up_large_hashes_of_one_partition.__name__] = back_up_large_hashes_of_one_partition(cluster)
    pipe_over_tls(binaries)
    for name, growth in growths.items():
        print(f"{name}: the node grows by {growth} MiB; its budget is {BUDGET_MIB} MiB")
    return 0 if max(growths.values()) <= BUDGET_MIB else 1


if __name__ == "__main__":
    sys.exit(main())
