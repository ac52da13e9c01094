#!/usr/bin/env python3
"""Checks that a consistent bucket type refuses an HTTP write only if its condition is false, also beside other writes.

usage: tests/compat/consistent_conditions.py BINARIES
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import pathlib
import sys

from harness.nodes import CONSISTENT, HTTP_PORT, Cluster, wait_until

ADDRESSES = [f"127.0.68.{number}" for number in range(1, 4)]
SEAT, REDIS_KEY = "/types/seats/buckets/hall/keys/1", "/redis/0/keys/key"
WRITERS = 12
TRUE_CONDITIONS = ({"If-Unmodified-Since": "Fri, 01 Jan 2100 00:00:00 GMT"}, {"If-None-Match": '"other"'})

Request = tuple[str, str, dict[str, str]]  # The method, the path and the headers.


def send(client: int, request: Request) -> http.client.HTTPResponse:
    method, path, headers = request
    with contextlib.closing(http.client.HTTPConnection(ADDRESSES[client % len(ADDRESSES)], HTTP_PORT, timeout=60)) as node:
        node.request(method, path, b"value" if method == "PUT" else None, {"Content-Type": "text/plain", **headers})
        response = node.getresponse()
        response.read()
        return response


def has_winners(winners: int, requests: list[Request]) -> bool:
    """Sends the requests at the same time."""
    with concurrent.futures.ThreadPoolExecutor(len(requests)) as clients:
        statuses = sorted(response.status for response in clients.map(send, range(len(requests)), requests))
    holds = statuses == [204] * winners + [412] * (len(requests) - winners)
    print("ok" if holds else f"FAILED: {winners} should win, but the answers are {statuses}", *requests[-1])
    return holds


def main() -> int:
    outcomes = []
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES, 8, redis_type=CONSISTENT) as cluster:
        cluster.administer("type", "create", "seats", *CONSISTENT)
        wait_until(lambda: all(send(node, ("PUT", SEAT, {})).status == 204 for node in range(len(ADDRESSES))))
        for method in ("PUT", "DELETE"):
            for condition in TRUE_CONDITIONS:
                outcomes.append(has_winners(2 * WRITERS, [("PUT", SEAT, {}), (method, SEAT, condition)] * WRITERS))
            send(0, ("PUT", REDIS_KEY, {}))
            context = send(0, ("GET", REDIS_KEY, {})).headers["X-Riak-Vclock"]
            outcomes.append(has_winners(1, [(method, REDIS_KEY, {"X-Riak-If-Not-Modified": context})] * WRITERS))
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
