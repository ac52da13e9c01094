"""A cluster of real nodes on the loopback interface, as a context manager."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import TypeVar

HTTP_PORT, PB_PORT, REDIS_PORT, PEER_PORT, ADMIN_PORT = 8098, 8087, 6379, 8099, 8091
# On all nodes before a client starts, so that each listing must have them.
READY = ["siblings/compat/ready {é}", "default/compat/ready {é}"]
WITH_REDIS = ("--redis-port", str(REDIS_PORT))
ADMIN_TOKEN = "the-token-of-all-test-clusters"
# The options of the bucket type "redis". Without any, the first Redis command creates it.
ORDINARY, CONSISTENT = ("--policy", "siblings", "--durability", "interval"), ("--policy", "consistent")
AnyCluster = TypeVar("AnyCluster", bound="Cluster")


def wait_until(done: Callable[[], bool], every: float = 0.05, minutes: int = 10) -> None:
    deadline = time.monotonic() + 60 * minutes
    while not done():
        if time.monotonic() > deadline:
            raise RuntimeError(f"it takes longer than {minutes} minutes")
        time.sleep(every)


class Node:
    """`binaries`, `options`, `name` and `data_directory` may be changed for the next start."""

    def __init__(self, binaries: pathlib.Path, directory: pathlib.Path, address: str, options: Sequence[str]) -> None:
        self.binaries, self.address, self.options = binaries, address, list(options)
        self.name = f"node-{address}"
        self.data_directory = directory / address
        self._directory = directory
        self.prefix: list[str] = []  # A command that becomes the node, such as nsenter.
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        command = [*self.prefix, str(self.binaries / "dynamo-node"), "--data-dir", str(self.data_directory)]
        command += ["--name", self.name, "--listen-address", self.address, *self.options]
        # Other addresses than loopback are those of the test's own namespaces. Earlier releases know no such option.
        environment = None if self.address.startswith("127.") else {**os.environ, "DYNAMO_INSECURE": "true"}
        with open(self.log_file, "ab") as log:
            self._process = subprocess.Popen(command, stdout=log, stderr=log, env=environment)

    def kill(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self._process is not None:
            self._process.send_signal(how)
            self._process.wait()
            self._process = None

    @property
    def log_file(self) -> pathlib.Path:
        return self._directory / f"{self.address}.log"

    def metric(self, name: str) -> float:
        """The sum over all labels, unless `name` has them."""
        with urllib.request.urlopen(f"http://{self.address}:{ADMIN_PORT}/metrics", timeout=60) as answer:
            lines = answer.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith((name + " ", name + "{")))

    def peak_mib(self) -> int:
        """The most resident memory since the start."""
        return self._status_mib("VmHWM")

    def resident_mib(self) -> int:
        return self._status_mib("VmRSS")

    def _status_mib(self, field: str) -> int:
        return int(re.findall(rf"{field}:\s*(\d+)", pathlib.Path(f"/proc/{self.pid}/status").read_text())[0]) // 1024

    def table_bytes(self) -> int:
        total = 0
        for table in (*self.data_directory.rglob("*.sst"), *self.data_directory.rglob("*.blob")):
            with contextlib.suppress(FileNotFoundError):  # A compaction has deleted it.
                total += table.stat().st_size
        return total

    def is_ready(self) -> bool:
        self.check_alive()
        try:
            urllib.request.urlopen(f"http://{self.address}:{ADMIN_PORT}/readyz", timeout=60).close()
        except OSError:
            return False
        return True

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def check_alive(self) -> None:
        if self._process is not None and self._process.poll() is not None:
            last_lines = self.log_file.read_text(errors="replace").splitlines()[-3:]
            raise RuntimeError("\n".join([f"the node at {self.address} exited with code {self._process.returncode}", *last_lines]))


class Cluster:
    """`with Cluster(...) as cluster` starts the nodes, and stops and removes them at the end."""

    def __init__(
        self,
        binaries: pathlib.Path,
        addresses: list[str],
        partitions: int = 256,
        options: Sequence[str] = WITH_REDIS,
        redis_type: Sequence[str] = ORDINARY,
    ) -> None:
        self._redis_type = redis_type
        self._binaries = binaries
        self._token_option: list[str] = []
        self.ring_options = ["--partitions", str(partitions)]
        self._options = ["--seeds", ",".join(f"{seed}:{PEER_PORT}" for seed in addresses), *options]
        self._directory = pathlib.Path(tempfile.mkdtemp(prefix="dynamo-compat-"))
        self.nodes = [Node(binaries, self._directory, address, self._options) for address in addresses]

    def add_node(self, address: str, binaries: pathlib.Path | None = None, before_start: Callable[[Node], None] | None = None) -> Node:
        """Starts a node that is no member yet, and waits until the first node knows it."""
        node = Node(binaries or self._binaries, self._directory, address, self._options)
        if before_start is not None:
            before_start(node)
        node.start()
        self.nodes.append(node)
        wait_until(lambda: address in self.administer("members"))
        return node

    def restart(self, nodes: list[Node]) -> None:
        """Lets them drain first, and waits until they are ready again."""
        for node in nodes:
            node.kill(signal.SIGTERM)
        for node in nodes:
            node.start()
        wait_until(lambda: all(node.is_ready() for node in nodes))

    def use_admin_token(self) -> None:
        """The nodes demand ADMIN_TOKEN after their next start, and `ctl` sends it."""
        (token := self._directory / "admin-token").write_text(ADMIN_TOKEN)
        self._token_option = ["--admin-token-file", str(token)]
        for node in self.nodes:
            node.options += self._token_option

    def processor_seconds(self) -> float:
        """Of all nodes, since their starts."""
        fields = [pathlib.Path(f"/proc/{node.pid}/stat").read_text().rpartition(") ")[2].split() for node in self.nodes]
        return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")

    def ctl(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self._binaries / "dynamoctl", *arguments, *self._token_option], capture_output=True, text=True)

    def administer(self, *arguments: str) -> str:
        """Runs a command of dynamoctl at the first node, and returns what it printed."""
        done = self.ctl(*arguments, "--admin", f"{self.nodes[0].address}:{ADMIN_PORT}")
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(arguments)}: {done.stderr}")
        return done.stdout

    def __enter__(self: AnyCluster) -> AnyCluster:
        try:
            self._form()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def _form(self) -> None:
        for node in self.nodes:
            node.start()
        first = self.nodes[0]
        members = ",".join(f"{node.address}:{PEER_PORT}" for node in self.nodes)
        create = ["cluster", "create", "--members", members, *self.ring_options]
        self._until([*create, "--admin", f"{first.address}:{ADMIN_PORT}"])
        for name, *options in (
            ("counters", "--datatype", "counter"),
            ("sets", "--datatype", "set"),
            ("redis", *self._redis_type),
        ):
            if options:
                self._until(["type", "create", name, *options, "--admin", f"{first.address}:{ADMIN_PORT}"])
        for node in self.nodes:
            for key in READY:
                self._until(["put", key, "yes", "--http", f"{node.address}:{HTTP_PORT}", "--w", "all"])

    def __exit__(self, kind: type | None, *_: object) -> None:
        for node in self.nodes:
            node.kill()
        if kind is None:
            shutil.rmtree(self._directory)
        else:
            print(f"data and logs of the nodes: {self._directory}")

    def _until(self, command: list[str], seconds: float = 30) -> None:
        """Repeats a command until it succeeds, since the nodes are still starting."""
        deadline = time.monotonic() + seconds
        while True:
            done = self.ctl(*command)
            if done.returncode == 0:
                return
            for node in self.nodes:
                node.check_alive()
            if time.monotonic() > deadline:
                raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")
            time.sleep(0.05)
