"""dynamo-node --local as a context manager."""

from __future__ import annotations

import pathlib
import signal
import subprocess
import urllib.parse

from harness.dynamodb_client import TableClient


class LocalNode:
    """Is ready when the constructor returns."""

    def __init__(self, binaries: pathlib.Path, *arguments: str | pathlib.Path, environment: dict[str, str] | None = None) -> None:
        self.process = subprocess.Popen([binaries / "dynamo-node", "--local", *arguments], stdout=subprocess.PIPE, text=True, env=environment)
        assert self.process.stdout is not None
        printed = [self.process.stdout.readline() for _ in range(2)]
        assert all(printed), f"the node has exited with {self.process.wait()}"
        self.tables, self.console = (urllib.parse.urlsplit(line.split()[-1]) for line in printed)

    def client(self) -> TableClient:
        assert self.tables.hostname is not None and self.tables.port is not None
        return TableClient(self.tables.hostname, port=self.tables.port)

    def stop(self, how: signal.Signals = signal.SIGTERM) -> int:
        """Returns the exit code."""
        self.process.send_signal(how)
        self.process.communicate()
        return self.process.returncode

    def __enter__(self) -> LocalNode:
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.returncode is None:
            self.stop()
