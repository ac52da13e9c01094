#!/usr/bin/env python3
"""Lets 64 clients add to 10 carts in the bucket type default until the standard input ends, and then looks for each addition.

usage: tests/chaos/run BINARIES --linearizable tests/chaos/carts.py

A client reads a cart, merges its siblings, and writes it with the context of the read. One further client only overwrites a key of its
own, and must never see a sibling.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import email
import http.client
import itertools
import random
import sys
import threading
import time

from harness.nodes import HTTP_PORT, wait_until

CLIENTS, CARTS = 64, 10
THINK_SECONDS_MAX = 1.0
OVERWRITTEN = "/buckets/settings/keys/one"
FAILURES = (OSError, http.client.HTTPException)


@dataclasses.dataclass
class Read:
    values: list[str]
    context: str


class Client:
    """Sends each request to a random node."""

    def __init__(self, nodes: list[str], seed: str) -> None:
        self._nodes = nodes
        self.random = random.Random(seed)

    def _send(self, method: str, path: str, headers: dict[str, str], body: str | None = None) -> tuple[http.client.HTTPResponse, bytes]:
        with contextlib.closing(http.client.HTTPConnection(self.random.choice(self._nodes), HTTP_PORT, timeout=10)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response, response.read()

    def read(self, path: str) -> Read | None:
        try:
            response, body = self._send("GET", path, {"Accept": "multipart/mixed, */*"})
        except FAILURES:
            return None
        context = response.getheader("X-Riak-Vclock", "")
        if response.status == http.HTTPStatus.NOT_FOUND:
            return Read([], context)
        if response.status == http.HTTPStatus.OK:
            return Read([body.decode()], context)
        if response.status != http.HTTPStatus.MULTIPLE_CHOICES:
            return None
        message = email.message_from_string(f"Content-Type: {response.getheader('Content-Type')}\n\n{body.decode()}")
        return Read([str(part.get_payload()) for part in message.walk() if not part.is_multipart()], context)

    def write(self, path: str, value: str, context: str | None = None) -> bool:
        headers = {"Content-Type": "text/plain"} | ({} if context is None else {"X-Riak-Vclock": context})
        try:
            response, _ = self._send("PUT", path, headers, value)
        except FAILURES:
            return False
        return response.status == http.HTTPStatus.NO_CONTENT


def path_of(cart: int) -> str:
    return f"/buckets/carts/keys/{cart}"


def items_in(read: Read) -> set[str]:
    return {item for value in read.values for item in value.split()}


def keep_adding(client: Client, name: int, ended: threading.Event) -> list[tuple[int, str]]:
    """Returns the acknowledged additions, each with its cart."""
    added = []
    for number in itertools.count():
        if ended.wait(client.random.uniform(0, THINK_SECONDS_MAX)):
            break
        cart, item = client.random.randrange(CARTS), f"{name}.{number}"
        read = client.read(path_of(cart))
        if read is not None and client.write(path_of(cart), " ".join(items_in(read) | {item}), read.context):
            added.append((cart, item))
    return added


def keep_overwriting(client: Client, ended: threading.Event) -> int:
    """Returns the number of reads."""
    reads = 0
    while not ended.wait(0.02):
        client.write(OVERWRITTEN, str(time.monotonic()))
        read = client.read(OVERWRITTEN)
        assert read is None or len(read.values) <= 1, f"a client that only overwrites has read {read}"
        reads += read is not None
    return reads


def missing_of(added: list[tuple[int, str]], client: Client) -> list[tuple[int, str]]:
    reads = [client.read(f"{path_of(cart)}?r=all") for cart in range(CARTS)]
    found = [set() if read is None else items_in(read) for read in reads]
    return [(cart, item) for cart, item in added if item not in found[cart]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("-folder", "-seed", "-nodes"):
        parser.add_argument(name, required=True)
    arguments = parser.parse_args()
    *clients, other = (Client(arguments.nodes.split(","), f"{arguments.seed} {number}") for number in range(CLIENTS + 1))
    ended = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(CLIENTS + 1) as pool:
        adding = [pool.submit(keep_adding, client, name, ended) for name, client in enumerate(clients)]
        overwriting = pool.submit(keep_overwriting, other, ended)
        sys.stdin.read()
        ended.set()
    added = [addition for each in adding for addition in each.result()]
    reads = overwriting.result()
    assert added and reads, "no request has succeeded"
    # Hints may still be on their way.
    with contextlib.suppress(RuntimeError):
        wait_until(lambda: not missing_of(added, other), every=1, minutes=1)
    missing = missing_of(added, other)
    print(f"carts: {len(added)} additions, {len(missing)} missing; {reads} reads of an overwritten key without a sibling")
    assert not missing, missing[:10]


if __name__ == "__main__":
    main()
