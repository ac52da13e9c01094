"""The commands of dynamoctl that move and compare tables, as processes."""

from __future__ import annotations

import json
import os
import pathlib
import subprocess
import tempfile
from collections.abc import Callable, Mapping

from harness.dynamodb_client import DYNAMODB_PORT, Json, TableClient
from harness.nodes import HTTP_PORT, wait_until

FIXED_KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}


def url_of(address: str, table: str = "") -> str:
    return f"dynamodb://{address}:{DYNAMODB_PORT}/{table}"


def end_stream(client: TableClient, table: str) -> None:
    client.call("UpdateTable", TableName=table, StreamSpecification={"StreamEnabled": False})


class Command:
    """Starts at once, at the store's node with this address. `credentials`: variables for those of the other server."""

    def __init__(self, binaries: pathlib.Path, store: str, *arguments: str, credentials: Mapping[str, str] = FIXED_KEYS) -> None:
        self._command: list[str | pathlib.Path] = [binaries / "dynamoctl", "--http", f"{store}:{HTTP_PORT}", "-o", "json", *arguments]
        self._environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        self._environment |= {**credentials, "AWS_EC2_METADATA_DISABLED": "true"}
        self._start()

    def _start(self) -> None:
        self._out, self._err = tempfile.TemporaryFile(), tempfile.TemporaryFile()  # noqa: SIM115 - they live as long as the command
        self.process = subprocess.Popen(self._command, stdout=self._out, stderr=self._err, env=self._environment)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def restart(self) -> None:
        """Kills it if it is running."""
        self.kill()
        self._start()

    def lines(self) -> list[Json]:
        return [json.loads(line) for line in os.pread(self._out.fileno(), 1 << 26, 0).split(b"\n")[:-1]]

    def errors(self) -> str:
        return os.pread(self._err.fileno(), 1 << 26, 0).decode()

    def await_line(self, wanted: Callable[[Json], bool]) -> Json:
        """Waits for a new one."""
        old = len(self.lines())

        def has_come() -> bool:
            assert self.process.poll() is None, self.errors()
            return any(map(wanted, self.lines()[old:]))

        wait_until(has_come, minutes=30)
        return next(filter(wanted, self.lines()[old:]))

    def await_current(self) -> Json:
        return self.await_line(lambda line: line["phase"] == "following" and line["lagSeconds"] <= 1 and not line["building"])

    def wait(self) -> int:
        """Returns the exit code."""
        return self.process.wait(timeout=1800)

    def differences(self) -> list[tuple[str, Json]]:
        """Of compare, once it has ended."""
        self.wait()
        return [(line["difference"], line["of"]) for line in self.lines() if "difference" in line]
