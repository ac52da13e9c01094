"""dynamoctl trigger as a process, and a receiver for its events."""

from __future__ import annotations

import contextlib
import http.server
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile
import threading
import urllib.error
import urllib.request
from collections.abc import Callable

from harness.dynamodb_client import Json
from harness.nodes import HTTP_PORT, wait_until

RECEIVER_PORT, METRICS_PORT = 8080, 9090
# Gets the headers and the body of a request, and returns the status and the body of the answer.
Handler = Callable[[dict[str, str], Json], tuple[int, Json | None]]


class Receiver:
    """Serves JSON at an address until `stop`, which also cuts the open connections. It may start again."""

    def __init__(self, address: str, handle: Handler) -> None:
        self.url, self.handle = f"http://{address}:{RECEIVER_PORT}/", handle
        self._address = address
        self._connections: set[socket.socket] = set()
        self._server: http.server.ThreadingHTTPServer | None = None

    def start(self) -> None:
        receiver = self

        class Exchange(http.server.BaseHTTPRequestHandler):
            protocol_version, wbufsize, disable_nagle_algorithm = "HTTP/1.1", -1, True

            def handle(self) -> None:
                receiver._connections.add(self.connection)
                with contextlib.suppress(OSError, ValueError):  # One side was stopped within a request.
                    super().handle()
                receiver._connections.discard(self.connection)

            def do_POST(self) -> None:
                request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status, answer = receiver.handle({name.lower(): value for name, value in self.headers.items()}, request)
                body = b"" if answer is None else json.dumps(answer).encode()
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 512

            def handle_error(self, *_: object) -> None:
                pass

        self._server = Server((self._address, RECEIVER_PORT), Exchange)
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self) -> None:
        if self._server is None:
            return
        self._server.shutdown()
        self._server.socket.close()
        self._server = None
        for connection in self._connections.copy():
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)


class Trigger:
    """Runs against the node at `address`, where it also serves its metrics."""

    def __init__(self, binaries: pathlib.Path, address: str, table: str, *options: str) -> None:
        self.options = list(options)
        self._address = address
        self._command: list[str | pathlib.Path] = [binaries / "dynamoctl", "--http", f"{address}:{HTTP_PORT}", "trigger", table, "--name", "test"]
        self._environment = {**os.environ, "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"}
        self._log = tempfile.TemporaryFile("a+")  # noqa: SIM115 - it lives as long as the trigger
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        metrics = ["--metrics-address", self._address, "--metrics-port", str(METRICS_PORT)]
        self._process = subprocess.Popen([*self._command, *self.options, *metrics], stderr=self._log, env=self._environment)

    def start_and_await(self) -> None:
        self.start()
        wait_until(lambda: self.page("readyz") == "ok\n", minutes=1)

    def stop(self, how: signal.Signals = signal.SIGKILL) -> int:
        """Returns the exit code."""
        process, self._process = self._process, None
        if process is None:
            return 0
        process.send_signal(how)
        return process.wait()

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    def log(self) -> str:
        self._log.seek(0)
        return self._log.read()

    def page(self, name: str) -> str:
        """Empty while the port is closed."""
        assert self._process is not None and self._process.poll() is None, self.log()
        try:
            with urllib.request.urlopen(f"http://{self._address}:{METRICS_PORT}/{name}", timeout=10) as answer:
                return str(answer.read().decode())
        except urllib.error.HTTPError as refusal:
            return refusal.read().decode()
        except OSError:
            return ""

    def metric(self, name: str, label: str = "") -> float:
        lines = self.page("metrics").splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(f"dynamo_trigger_{name}{{") and label in line)

    def run(self, *options: str) -> subprocess.CompletedProcess[str]:
        """A command that ends, with these options alone."""
        return subprocess.run([*self._command, *options], capture_output=True, text=True, env=self._environment, timeout=120)

    def failed_records(self) -> list[Json]:
        listed = self.run("--list-failed")
        assert listed.returncode == 0, listed.stderr
        return [json.loads(line)["record"] for line in listed.stdout.splitlines()]


def set_shards(call: Callable[..., Json], table: str, shards: int) -> None:
    """`call`: that of a TableClient."""
    arn = call("DescribeTable", TableName=table)["Table"]["TableArn"]
    call("TagResource", ResourceArn=arn, Tags=[{"Key": "dynamo:stream-shards", "Value": str(shards)}])
