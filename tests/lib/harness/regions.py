"""Sites of three real nodes, each in its own network namespace, 100 ms apart.

This process is in the router's namespace, and reaches all nodes without delay. Between sites the router passes only one address and
port of each, and spreads its connections over the nodes.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import math
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterable, Sequence
from typing import Any

from harness.nodes import ADMIN_PORT, WITH_REDIS, Cluster, Node, wait_until
from harness.redis_server import Client

__all__ = ["PLAIN_PORT", "Client", "Cluster", "Node", "Regions", "ask", "enter_namespaces", "wait_until"]

ONE_WAY_MS = 50
SITE_PORT, PLAIN_PORT = 8100, 8101  # The second one is for measurements of the link itself.


def enter_namespaces() -> None:
    """Starts this program again where no process, link or rule outlives it."""
    if os.getpid() != 1:
        command = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv]
        command = command if os.geteuid() == 0 else ["sudo", *command]
        os.execvp(command[0], command)


def shell(script: str) -> str:
    return subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


def ask(node: Node, path: str) -> Any:
    with urllib.request.urlopen(f"http://{node.address}:{ADMIN_PORT}{path}", timeout=20) as answer:
        return json.load(answer)


class Regions(contextlib.ExitStack):
    """The interface toward a site has the site's name."""

    def __init__(self, binaries: pathlib.Path, partitions: int, options: Sequence[str]) -> None:
        super().__init__()
        self.sites: dict[str, Cluster] = {}
        self.hosts: dict[str, str] = {}
        self._binaries, self._partitions, self._options = binaries, partitions, [*WITH_REDIS, "--shards", "1", *options]
        self._certificates = self.enter_context(tempfile.TemporaryDirectory(prefix="dynamo-sites-"))
        shell("""mount -t tmpfs run /run; ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_forward
                 iptables -N cuts; iptables -A FORWARD -j cuts; iptables -P FORWARD DROP
                 iptables -A FORWARD -m conntrack --ctstate DNAT -j NFQUEUE --queue-num 0""")
        self.callback(subprocess.Popen([binaries / "chaos-packets", str(ONE_WAY_MS), "0", "steady"]).kill)

    def _connect(self, name: str) -> list[str]:
        number = len(self.hosts) + 1
        host = self.hosts[name] = f"192.0.2.{number}"
        router, addresses = f"10.{number}.0.254", [f"10.{number}.0.{node}" for node in (1, 2, 3)]
        shell(f"""ip netns add {name}; ip link add name {name} type veth peer name eth0 netns {name}
                  ip addr add {router}/24 dev {name}; ip link set dev {name} up; ip -n {name} link set lo up; ip -n {name} link set eth0 up""")
        for place, address in enumerate(addresses):
            share = f"-m statistic --mode random --probability {1 / (3 - place)}"
            shell(f"""ip -n {name} addr add {address}/24 dev eth0
                      iptables -t nat -A PREROUTING -d {host} -p tcp --dport {SITE_PORT}:{PLAIN_PORT} {share} -j DNAT --to {address}""")
        shell(f"ip -n {name} route add default via {router}")
        return addresses

    def add(self, name: str) -> Cluster:
        """The new site and all others add each other."""
        options = [*self._options, "--tls-site-folder", f"{self._certificates}/{name}"]
        cluster = Cluster(self._binaries, self._connect(name), self._partitions, options)
        cluster.ctl("site", "certificates", name, "--folder", self._certificates).check_returncode()
        for node in cluster.nodes:
            node.prefix = ["nsenter", f"--net=/run/netns/{name}"]
        for other, there in self.sites.items():
            there.administer("site", "add", name, f"{self.hosts[name]}:{SITE_PORT}")
            cluster.ring_options = ["--like", f"{self.hosts[other]}:{SITE_PORT}"]
        self.enter_context(cluster)
        for other in self.sites:
            cluster.administer("site", "add", other, f"{self.hosts[other]}:{SITE_PORT}")
        self.sites[name] = cluster
        return cluster

    def share(self, *types: str) -> None:
        for cluster in self.sites.values():
            for name in types:
                cluster.administer("type", "share", name, "--sites", ",".join(self.sites))

    def catch_up(self) -> None:
        for cluster in self.sites.values():
            cluster.administer("site", "status", "--wait")

    def cut(self, links: Iterable[Sequence[str]]) -> None:
        """Drops the packets from the first site of each pair to the second, and no others."""
        shell("iptables -F cuts" + "".join(f"; iptables -A cuts -i {source} -o {target} -j DROP" for source, target in links))

    def disturb(self, draw: random.Random, seconds: float) -> list[str]:
        """Cuts links, and kills, stops or pauses one node at a time. Returns the faults."""
        end, faults = time.monotonic() + seconds, list[str]()
        while (left := end - time.monotonic()) > 0:
            links = draw.sample(list(itertools.permutations(self.sites, 2)), draw.choice((0, 0, 1, 2)))
            node = draw.choice(draw.choice(list(self.sites.values())).nodes)
            how = draw.choice((None, None, signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP))
            faults += ["cut"] * len(links) + ([how.name] if how else [])
            self.cut(links)
            if how:
                os.kill(node.pid, how)
            time.sleep(min(left, draw.uniform(1, min(20, seconds / 3))))
            if how == signal.SIGSTOP:
                os.kill(node.pid, signal.SIGCONT)
            elif how:
                node.kill()
                node.start()
            wait_until(node.is_ready)
        self.cut([])
        return faults

    def lose(self, site: str) -> float:
        """The other sites remove it. Returns the monotonic time that its last lag has named."""
        self.cut((site, other) for other in self.sites)
        time.sleep(2)  # The length of the fault.
        nodes, asked = self.sites.pop(site).nodes, time.monotonic()
        lag = min((other["lagMs"] / 1000 for other in ask(nodes[0], "/sites")["sites"] if other.get("lagMs") is not None), default=math.inf)
        for node in nodes:
            node.kill()
        for cluster in self.sites.values():
            cluster.administer("site", "remove", site)
        print(f"site {site} is lost with a lag of {lag:.1f} s", flush=True)
        return float(asked - lag)

    def link_bytes(self) -> int:
        """Of the IP packets between sites, in both directions."""
        return int(shell("iptables -nvxL FORWARD 2").split()[1])
