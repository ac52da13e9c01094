"""A proxy in front of the S3 service of a test, which fails as that test tells it to."""

from __future__ import annotations

import collections
import contextlib
import enum
import http.client
import http.server
import os
import threading
import urllib.parse
from collections.abc import Callable, Iterator

from harness.s3_service import serve_s3


class Fate(enum.Enum):
    SERVED = enum.auto()
    REFUSED = enum.auto()  # With the status 503.
    DROPPED = enum.auto()  # The connection ends before the request is served.
    UNANSWERED = enum.auto()  # The connection ends after the request is served.


class FailingProxy(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, address: str, service_url: str) -> None:
        super().__init__((address, 0), _Handler)
        self.service = urllib.parse.urlsplit(service_url).netloc
        self.fate: Callable[[], Fate] = lambda: Fate.SERVED
        self.fates: collections.Counter[str] = collections.Counter()
        self.flowing = threading.Event()
        self.flowing.set()

    @contextlib.contextmanager
    def hanging(self) -> Iterator[None]:
        """Requests wait meanwhile, and are then served even if their clients have given up."""
        self.flowing.clear()
        try:
            yield
        finally:
            self.flowing.set()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True
    server: FailingProxy

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # The client was killed, or has given up.
            super().handle()

    def log_message(self, *_: object) -> None:
        """The default prints each request."""

    def _relay(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        self.server.flowing.wait()
        fate = self.server.fate() if len(body) == length else Fate.DROPPED
        self.server.fates[fate.name.lower()] += 1
        self.close_connection |= fate in (Fate.DROPPED, Fate.UNANSWERED)
        if fate is Fate.REFUSED:
            self._answer(503, [], b"<Error><Code>SlowDown</Code></Error>")
        elif fate is not Fate.DROPPED:
            with contextlib.closing(http.client.HTTPConnection(self.server.service)) as service:
                service.request(self.command, self.path, body or None, dict(self.headers))  # The signature covers the client's Host.
                response = service.getresponse()
                content = response.read()
            if fate is Fate.SERVED:
                self._answer(response.status, response.getheaders(), content)

    do_GET = do_PUT = do_POST = do_DELETE = _relay

    def _answer(self, status: int, headers: list[tuple[str, str]], content: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("connection", "content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


@contextlib.contextmanager
def failing_s3(address: str = "127.0.0.1") -> Iterator[FailingProxy]:
    """Nodes that this process starts from now on find the bucket "backups" behind the proxy, by their environment."""
    with serve_s3() as service, FailingProxy(address, service.url) as proxy:
        os.environ |= {
            "AWS_ENDPOINT_URL_S3": f"http://{address}:{proxy.server_port}",
            "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": service.access_key_id,
            "AWS_SECRET_ACCESS_KEY": service.secret_access_key,
            "AWS_EC2_METADATA_DISABLED": "true",
            "no_proxy": "*",
        }
        os.environ.pop("AWS_SESSION_TOKEN", None)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
