"""An application with a client of each API, in its pod: bound_app.py load|stranger HOST...

    load HOST              reads /binding once, and runs until /tmp/stop exists; then prints its counts as JSON
    stranger HOST POD_IP   prints what serves a caller without any Secret
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import pathlib
import socket
import ssl
import sys
import time

import bound_clients
from bound_clients import Binding

ADMIN_PORT, PEER_PORT = 8091, 8099


class Trusting(Binding):
    def secured(self, plain: socket.socket) -> socket.socket:
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        return context.wrap_socket(plain)


def run_load(host: str) -> None:
    binding, stop = Binding.read(pathlib.Path("/binding"), host), pathlib.Path("/tmp/stop")
    with contextlib.suppress(bound_clients.Refused):  # An earlier pod has created it.
        bound_clients.create_table(binding)
    with bound_clients.load(lambda: binding, pause_s=0.2) as counts:
        print("running", flush=True)
        while not stop.exists():
            time.sleep(0.2)
    print(json.dumps(dataclasses.asdict(counts)))


def peer_port_demands_a_certificate(pod: str) -> bool:
    try:
        with Trusting(pod).connect(PEER_PORT, uses_tls=True) as connected:
            connected.recv(1)
    except ssl.SSLError as error:
        return "CERTIFICATE_REQUIRED" in str(error)
    except OSError:
        return False
    return False


def probe(host: str, pod: str) -> None:
    """The ports that are not switched on do not count."""
    served = set()
    for binding in (Binding(host), Trusting(host, uses_tls=True, tables_use_tls=True)):
        for api, use in bound_clients.CLIENTS.items():
            with contextlib.suppress(bound_clients.Refused, OSError):
                use(binding, "stranger")
                served.add(api)
    if bound_clients.ask_http(socket.create_connection((pod, ADMIN_PORT)), "GET", "/members", None, {})[0] != 401:
        served.add("admin")
    if not peer_port_demands_a_certificate(pod):
        served.add("peer")
    print(json.dumps(sorted(served)))


if __name__ == "__main__":
    if sys.argv[1] == "load":
        run_load(sys.argv[2])
    else:
        probe(*sys.argv[2:])
