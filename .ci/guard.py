"""Runs a command in a session of its own, and ends its process group when the standard input ends: guard.py COMMAND...

The input also ends when the parent is killed, so no test survives .ci/release. The exit code is 0 if that of the command is.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable

# For a test to remove its cluster and its files.
GRACE_SECONDS = 20


def signal_group(group: int, number: int) -> bool:
    """Returns whether the group has a process that takes signals from this one."""
    try:
        os.killpg(group, number)
    except (ProcessLookupError, PermissionError):
        return False
    return True


def interrupt(child: subprocess.Popen[bytes]) -> None:
    # Not SIGTERM, on which Python leaves out the `finally` blocks.
    signal_group(child.pid, signal.SIGINT)
    deadline = time.monotonic() + GRACE_SECONDS
    while time.monotonic() < deadline:
        child.poll()  # A zombie counts as a member of its group.
        if not signal_group(child.pid, 0):
            return
        time.sleep(0.05)


def await_first(*waits: Callable[[], object]) -> None:
    ended = threading.Event()

    def run(wait: Callable[[], object]) -> None:
        wait()
        ended.set()

    for wait in waits:
        threading.Thread(target=run, args=(wait,), daemon=True).start()
    ended.wait()


def main(command: list[str]) -> int:
    child = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)
    await_first(child.wait, lambda: os.read(sys.stdin.fileno(), 1))
    code = child.poll()
    if code is None:
        interrupt(child)
    signal_group(child.pid, signal.SIGKILL)
    return 0 if code == 0 else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
