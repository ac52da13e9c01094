"""An S3 service for tests: PyPI moto, which checks signatures."""

from __future__ import annotations

import contextlib
import dataclasses
import fcntl
import os
import pathlib
import subprocess
from collections.abc import Iterator

from harness.clients import PYTHON, once, pip_install


@dataclasses.dataclass
class S3Service:
    """Has the bucket "backups", which the user with these keys may use."""

    url: str
    access_key_id: str
    secret_access_key: str


def make_venv(folder: pathlib.Path) -> None:
    pip_install(folder, "moto[server]")


def install() -> pathlib.Path:
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "dynamo"
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "s3.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return once(cache, "s3", [pathlib.Path(__file__)], make_venv)


@contextlib.contextmanager
def serve_s3(address: str = "127.0.0.1", run_in: tuple[str | pathlib.Path, ...] = ()) -> Iterator[S3Service]:
    """Serves S3 on a free port of `address`. `run_in`: a command that runs another, for example in a network namespace.

    Throws NotInstalled."""
    command = [*run_in, install() / "venv" / "bin" / "python", PYTHON / "s3_server.py", address]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
        assert server.stdin and server.stdout
        yield S3Service(*server.stdout.readline().split())
        server.stdin.close()
