"""Other servers of the DynamoDB API, which the tests and benchmarks run as programs."""

from __future__ import annotations

import contextlib
import pathlib
import shutil
import socket
import subprocess
from collections.abc import Iterator

from harness.clients import cache_directory, once, shell
from harness.dynamodb_client import DYNAMODB_PORT
from harness.nodes import wait_until

THIS = [pathlib.Path(__file__)]


def dynoxide(optimized: bool = False) -> list[str]:
    """The command of the program on the PATH, or else of one that is built into the cache. Needs Rust 1.88."""

    def build(folder: pathlib.Path) -> None:
        shell("env", "CARGO_PROFILE_DEV_DEBUG=0", "cargo", "install", "dynoxide-rs@3.2.0", "--locked", "--root", folder,
              "--no-default-features", "--features", "native-sqlite,http-server,cli", *([] if optimized else ["--debug"]))  # fmt: skip

    name = "dynoxide-release" if optimized else "dynoxide"
    return [shutil.which("dynoxide") or str(once(cache_directory(), name, THIS, build) / "bin" / "dynoxide"), "serve"]


def dynalite() -> list[str]:
    def install(folder: pathlib.Path) -> None:
        shell("npm", "install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", "dynalite@4.0.0")

    program = once(cache_directory(), "dynalite", THIS, install) / "node_modules" / ".bin" / "dynalite"
    return [str(program), "--createTableMs", "0"]


@contextlib.contextmanager
def serving(command: list[str], host: str) -> Iterator[int]:
    """Runs the server at that address, and yields its process id."""
    process = subprocess.Popen([*command, "--host", host, "--port", str(DYNAMODB_PORT)], stdout=subprocess.DEVNULL)

    def listens() -> bool:
        assert process.poll() is None, f"{command[0]} has exited"
        with socket.socket() as probe:
            return probe.connect_ex((host, DYNAMODB_PORT)) == 0

    try:
        wait_until(listens)
        yield process.pid
    finally:
        process.kill()
        process.wait()
