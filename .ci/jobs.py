"""The two queues of .ci/release: one in the foreground, and one at idle priority that uses the remaining processor time."""

from __future__ import annotations

import dataclasses
import enum
import os
import subprocess
import sys
import time
from pathlib import Path

CORES = len(os.sched_getaffinity(0))
GUARD = Path(__file__).resolve().with_name("guard.py")
POLL_SECONDS = 0.02


@dataclasses.dataclass(frozen=True)
class Job:
    layer: str
    name: str
    command: list[str]
    log: Path
    seconds_max: int
    cores: int  # A foreground job that takes all cores runs alone.
    background: bool


class Outcome(enum.Enum):
    PASSED = "passed"
    FAILED = "FAILED"
    TIMED_OUT = "TIMED OUT"


@dataclasses.dataclass(frozen=True)
class Result:
    job: Job
    outcome: Outcome
    seconds: float

    @property
    def passed(self) -> bool:
        return self.outcome is Outcome.PASSED


class Running:
    """A job under its guard. The guard holds `lock` until all processes of the job have ended."""

    def __init__(self, job: Job, lock: int) -> None:
        self.job = job
        self._began = time.monotonic()
        self._seconds_left = float(job.seconds_max)
        command = job.command
        if job.background:
            command = ["tests/lib/idle", "prlimit", f"--cpu={job.seconds_max}", *command]
        job.log.parent.mkdir(exist_ok=True)
        with job.log.open("wb") as log:
            self._guard = subprocess.Popen([sys.executable, GUARD, *command], stdin=subprocess.PIPE, stdout=log, stderr=log,
                                           pass_fds=[lock], start_new_session=True)

    def charge(self, seconds: float) -> None:
        self._seconds_left -= seconds
        if self._seconds_left < 0:
            self.stop()

    def stop(self) -> None:
        assert self._guard.stdin
        self._guard.stdin.close()

    def wait(self) -> None:
        self._guard.wait()

    def result(self) -> Result | None:
        if self._guard.poll() is None:
            return None
        seconds = time.monotonic() - self._began
        if self._seconds_left < 0:
            return Result(self.job, Outcome.TIMED_OUT, seconds)
        if self._guard.returncode != 0:
            return Result(self.job, Outcome.FAILED, seconds)
        return Result(self.job, Outcome.PASSED, seconds)


class Schedule:
    """Starts the jobs of each queue in the order in which they were added. As a context manager, it ends those that still run.

    A background job can get no processor time for long. Its limit therefore applies to the processor time of each of its
    processes, and to the real time in which the foreground is empty.
    """

    def __init__(self, lock: int) -> None:
        self._lock = lock
        self._waiting: list[Job] = []
        self._running: list[Running] = []
        self._charged_until = time.monotonic()

    def __enter__(self) -> Schedule:
        return self

    def __exit__(self, *_: object) -> None:
        for running in self._running:
            running.stop()
        for running in self._running:
            running.wait()

    def add(self, job: Job) -> None:
        self._waiting.append(job)

    def has_jobs(self) -> bool:
        return bool(self._waiting or self._running)

    def next_result(self, seconds: float) -> Result | None:
        """Returns None if no job ends within that time."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self._charge()
            self._start(background=False)
            self._start(background=True)
            for running in self._running:
                if result := running.result():
                    running.stop()
                    self._running.remove(running)
                    return result
            time.sleep(POLL_SECONDS)
        return None

    def _cores_used(self, background: bool) -> int:
        return sum(running.job.cores for running in self._running if running.job.background == background)

    def _has_room(self, job: Job) -> bool:
        used = self._cores_used(job.background)
        if job.background:
            return used < CORES  # Rather too many processes than an idle core.
        return used == 0 or used + job.cores <= CORES

    def _start(self, background: bool) -> None:
        for job in [job for job in self._waiting if job.background == background]:
            if not self._has_room(job):
                return
            self._waiting.remove(job)
            self._running.append(Running(job, self._lock))

    def _charge(self) -> None:
        now = time.monotonic()
        foreground_is_empty = self._cores_used(background=False) == 0
        for running in self._running:
            if foreground_is_empty or not running.job.background:
                running.charge(now - self._charged_until)
        self._charged_until = now
