"""Debian's Redis and stand-ins as context managers, and a client for it and for the nodes."""

from __future__ import annotations

import contextlib
import socket
import socketserver
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, BinaryIO

from harness.nodes import REDIS_PORT

Command = list[bytes]


def encode(command: Command) -> bytes:
    return b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in command)


class Client:
    """Sends commands and reads replies, without a library in between."""

    def __init__(self, address: str) -> None:
        self._socket = socket.create_connection((address, REDIS_PORT), timeout=60)
        self._replies = self._socket.makefile("rb")

    def run(self, commands: list[Command]) -> list[Any]:
        self._socket.sendall(b"".join(map(encode, commands)))
        return [self._reply() for _ in commands]

    def call(self, *words: bytes) -> Any:
        return self.run([list(words)])[0]

    def _reply(self) -> Any:
        line = self._replies.readline()
        if not line:
            raise ConnectionResetError("the server has closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind in b"*%~":
            return None if rest == b"-1" else [self._reply() for _ in range(int(rest) * (2 if kind == b"%" else 1))]
        if kind == b"$":
            return None if rest == b"-1" else self._replies.read(int(rest) + 2)[:-2]
        if kind == b"=":
            return self._replies.read(int(rest) + 2)[len(b"txt:") : -2]
        if kind == b":":
            return int(rest)
        if kind == b"_":
            return None
        return line[:-2]  # A status or an error.


def _message(stream: BinaryIO) -> bytes:
    """The next reply, as it was sent."""
    line = stream.readline()
    if line[:1] == b"*":
        return line + b"".join(_message(stream) for _ in range(int(line[1:])))
    return line + stream.read(int(line[1:]) + 2) if line[:1] == b"$" and line[1:2] != b"-" else line


@contextlib.contextmanager
def serve_stand_in(address: str, behind: str, answer: Callable[[Command], bytes | None], port: int = REDIS_PORT) -> Iterator[None]:
    """Passes commands on to the server `behind`, except those for which `answer` has a reply; an empty one ends the connection."""

    class Connection(socketserver.StreamRequestHandler):
        disable_nagle_algorithm = True

        def handle(self) -> None:
            with contextlib.suppress(ConnectionError), socket.create_connection((behind, REDIS_PORT)) as server:
                replies = server.makefile("rb")
                while line := self.rfile.readline():
                    command = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
                    reply = answer(command)
                    if reply == b"":
                        return
                    if reply is None:
                        server.sendall(encode(command))
                    self.wfile.write(_message(replies) if reply is None else reply + b"\r\n")

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        request_queue_size = 128

    with Server((address, port), Connection) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        try:
            yield
        finally:
            server.shutdown()


@contextlib.contextmanager
def serve_redis(address: str, *options: str) -> Iterator[None]:
    with tempfile.TemporaryDirectory(prefix="dynamo-redis-") as folder:
        command = ["redis-server", "--bind", address, "--port", str(REDIS_PORT), "--dir", folder, "--save", "", *options]
        server = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        try:
            while server.poll() is None:
                with contextlib.suppress(ConnectionRefusedError):
                    Client(address)
                    break
                time.sleep(0.02)
            yield
        finally:
            server.kill()
            server.wait()
