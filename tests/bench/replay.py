"""Sends prepared requests through several connections, each of which has one request under way."""

from __future__ import annotations

import contextlib
import select
import socket
import statistics
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

Endpoint = tuple[str, int]
TIMEOUT_SECONDS = 60


@dataclass(frozen=True)
class Wire:
    size_of: Callable[[bytes], int]  # Of the response that begins with these bytes; 0: it is unknown so far.
    has_succeeded: Callable[[bytes], bool]


def _size_of_http(begun: bytes) -> int:
    head_end = begun.find(b"\r\n\r\n")
    if head_end < 0:
        return 0
    length = begun[:head_end].lower().partition(b"content-length:")[2].partition(b"\r")[0]
    return head_end + 4 + int(length)


def _is_whole_answer(response: bytes) -> bool:
    return response.startswith(b"HTTP/1.1 200") and b'"UnprocessedKeys":{"' not in response and b'"UnprocessedItems":{"' not in response


DYNAMODB = Wire(_size_of_http, _is_whole_answer)


@dataclass
class _Connection:
    socket: socket.socket
    request: bytes = b""
    sent_at: float = 0
    received: bytes = b""


def replay(wire: Wire, endpoints: Sequence[Endpoint], requests: Sequence[bytes], connections: int) -> float:
    """Returns the median latency in seconds. A request that meets overload is repeated, as by an SDK. Other failures raise RuntimeError."""
    waiting, latencies, repeated = iter(requests), list[float](), 0

    def send_next(connection: _Connection) -> None:
        if (request := next(waiting, None)) is not None:
            connection.request, connection.sent_at = request, time.perf_counter()
            connection.socket.sendall(request)

    with contextlib.ExitStack() as stack:
        poll, opened = stack.enter_context(select.epoll()), {}
        for number in range(connections):
            one = stack.enter_context(socket.create_connection(endpoints[number % len(endpoints)]))
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            poll.register(one, select.EPOLLIN)
            opened[one.fileno()] = _Connection(one)
        for connection in opened.values():
            send_next(connection)
        while len(latencies) < len(requests):
            if not (events := poll.poll(TIMEOUT_SECONDS)):
                raise RuntimeError(f"no response within {TIMEOUT_SECONDS} s")
            for descriptor, _ in events:
                connection = opened[descriptor]
                if not (more := connection.socket.recv(1 << 17)):
                    raise RuntimeError("the server has closed a connection")
                connection.received += more
                if wire.size_of(connection.received) != len(connection.received):
                    continue
                response, connection.received = connection.received, b""
                if wire.has_succeeded(response):
                    latencies.append(time.perf_counter() - connection.sent_at)
                    send_next(connection)
                elif b"overload" in response and repeated < len(requests):
                    repeated += 1
                    connection.socket.sendall(connection.request)
                else:
                    raise RuntimeError(f"a request has failed: {response[:1000]!r}")
    if repeated:
        print(f"warning: {endpoints[0][0]} and its peers have refused {repeated} of {len(requests)} requests as overload", file=sys.stderr)
    return statistics.median(latencies)
