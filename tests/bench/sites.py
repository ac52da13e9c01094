#!/usr/bin/env python3
"""Measures two sites of three nodes, 100 ms apart, beside plain TCP on the same link.

BINARIES has dynamo-node, dynamoctl, dynamo-bench and chaos-packets. Needs root or sudo.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import dataclasses
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import moving
import stores
from harness.regions import PLAIN_PORT, Regions, enter_namespaces
from harness.site_values import Key

BUDGET_MIB, RATE, PLAIN_MIB = 256, 500, 128
CUT = [("eu", "us"), ("us", "eu")]
SINK = f"""import socket
server = socket.create_server(("", {PLAIN_PORT}))
print(flush=True)
connection = server.accept()[0]
while connection.recv(1 << 20): pass"""
SOURCE = f"""import socket, sys, time
began, connection, connected = time.time(), socket.create_connection((sys.argv[1], {PLAIN_PORT})), time.time()
connection.sendall(bytes({PLAIN_MIB} << 20)), connection.shutdown(socket.SHUT_WR), connection.recv(1)
print(f"plain TCP: round trip {{1000 * (connected - began):.0f}} ms, one connection {{{PLAIN_MIB} / (time.time() - connected):.1f}} MiB/s")"""


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


class Bench:
    def __init__(self, regions: Regions, binaries: pathlib.Path, objects: int) -> None:
        self.regions, self.eu, self.us = regions, regions.add("eu"), regions.add("us")
        self.shared = dataclasses.replace(stores.store_of(binaries, self.eu.nodes, keys=objects), bucket_type="lww")
        self.eu.administer("type", "create", "local", "--policy", "lww")

    def settle(self) -> None:
        self.regions.catch_up()
        moving.wait_until_idle(self.eu.nodes)

    def sent(self, what: str) -> float:
        return sum(node.metric(f"dynamo_site_sent_{what}_total") for node in self.eu.nodes + self.us.nodes)

    def write(self, seconds: int, rate: int, bucket_type: str = "lww") -> dict:
        store = dataclasses.replace(self.shared, bucket_type=bucket_type)
        outcome = store.run(0, "--no-load", "--bucket=writes", "--warm-up=0", f"--seconds={seconds}", f"--rate={rate}")
        if outcome["errors"]:
            raise RuntimeError(f"{outcome['errors']} writes have failed")
        return outcome["writes"]

    def plain_tcp(self) -> None:
        with subprocess.Popen(["ip", "netns", "exec", "us", sys.executable, "-c", SINK], stdout=subprocess.PIPE) as sink:
            sink.stdout.readline()
            subprocess.run(["ip", "netns", "exec", "eu", sys.executable, "-c", SOURCE, self.regions.hosts["us"]], check=True)

    def seed(self) -> None:
        self.shared.fill()
        moving.wait_until_idle(self.eu.nodes)

        def share() -> float:
            self.regions.share("lww", "sets", "counters")
            self.eu.administer("site", "status", "--wait")
            return self.shared.keys * moving.OBJECT_BYTES

        moving.measure("seeding", self.eu.nodes + self.us.nodes, share)

    def latency(self) -> None:
        """Both types are written at once, and so under the same load of the processors."""
        for state, links in (("up", []), ("down", CUT)):
            self.regions.cut(links)
            with concurrent.futures.ThreadPoolExecutor() as threads:
                rounds = [list(threads.map(lambda name: self.write(4, RATE, name)["p99_us"], ("lww", "local"))) for _ in range(5)]
            print(f"p99 of writes, link {state}: {statistics.median(a / b for a, b in rounds):.2f} times that of an unshared type")
        self.regions.cut([])

    def visibility(self) -> None:
        delays = []
        for number in range(200):
            key = Key("counters", str(number))
            key.add(self.eu.nodes[number % 3], 0)
            delays.append(seconds_of(lambda key=key: moving.wait_until(lambda: bool(key.read(self.us.nodes[0])), every=0.002)))
        print(f"visible at the other site: median {1000 * statistics.median(delays):.0f} ms, p99 {1000 * sorted(delays)[-3]:.0f} ms")

    def traffic(self) -> None:
        def add_elements() -> int:
            for number in range(2000):
                Key("sets", "large").add(self.eu.nodes[0], number)
            return 2000

        for what, work in (("a write of 1 KiB", lambda: self.write(5, 8 * RATE)["count"]), ("an addition to a set", add_elements)):
            packets, requests, count = self.regions.link_bytes(), self.sent("bytes"), work()
            self.regions.catch_up()
            packets, requests = self.regions.link_bytes() - packets, self.sent("bytes") - requests
            print(f"bytes for {what}: {requests / count:.0f} in requests, {packets / count:.0f} in the IP packets of both directions")

    def drain(self) -> None:
        self.write(2, RATE)
        print(f"drain: {seconds_of(lambda: self.eu.administer('site', 'drain')):.2f} s")
        self.eu.administer("site", "resume")

    def outage(self) -> None:
        self.regions.cut(CUT)
        changed, before = self.shared.keys // 10, self.sent("objects")
        dataclasses.replace(self.shared, keys=changed).run(0, "--seconds=20")
        peak, overflows = max(node.peak_mib() for node in self.eu.nodes), self.eu.nodes[0].metric("dynamo_site_queue_overflows_total")
        print(f"link down under full load: at most {peak} of {BUDGET_MIB} MiB; {overflows:.0f} overflows at the first node")
        self.regions.cut([])
        print(f"healed after {seconds_of(self.regions.catch_up):.1f} s; {self.sent('objects') - before:.0f} objects sent for {changed} changed keys")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", type=pathlib.Path)
    parser.add_argument("--objects", type=int, default=1_000_000)
    arguments = parser.parse_args()
    enter_namespaces()
    sys.stdout.reconfigure(line_buffering=True)
    with Regions(arguments.binaries.resolve(), 256, [f"--memory-budget-bytes={BUDGET_MIB << 20}"]) as regions:
        bench = Bench(regions, arguments.binaries.resolve(), arguments.objects)
        bench.plain_tcp()
        for step in (bench.seed, bench.latency, bench.visibility, bench.traffic, bench.drain, bench.outage):
            step()
            bench.settle()


if __name__ == "__main__":
    main()
