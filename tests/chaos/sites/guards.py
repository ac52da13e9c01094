#!/usr/bin/env python3
"""What the tools and Redis clients may do at a site that is unseeded or drained.

usage: tests/chaos/sites/guards.py BINARIES
"""

from __future__ import annotations

import pathlib
import subprocess
import sys
import tempfile
import unittest

from harness.regions import Client, Cluster, Regions, ask, enter_namespaces


def run(site: Cluster, *command: str) -> subprocess.CompletedProcess[str]:
    address = site.nodes[0].address
    return site.ctl(*command, "--admin", f"{address}:8091", "--http", f"{address}:8098")


class Guards(unittest.TestCase):
    def test_an_unseeded_and_a_drained_site(self) -> None:
        with Regions(BINARIES, 8, ()) as regions, tempfile.TemporaryDirectory() as folder:
            eu, us = regions.add("eu"), regions.add("us")

            def refused(why: str, *command: str) -> None:
                done = run(us, *command)
                self.assertEqual(done.returncode, 1, command)
                self.assertIn(why, done.stderr, command)

            refused("shares no bucket type", "site", "drain")
            self.assertFalse(ask(us.nodes[0], "/sites")["drained"])

            Client(eu.nodes[0].address).call(b"SET", b"key", b"value")
            run(eu, "export", f"{folder}/all").check_returncode()
            us.administer("type", "share", "redis", "--sites", "eu,us")
            writes = (("import", f"{folder}/all"), ("delete", "--type", "redis", "--bucket", "0", "--yes"))
            reads = (("export", "--type", "redis"), ("count", "--type", "redis"))
            for command in writes + reads:
                refused("site status --wait", *command)
            backup = ("backup", "create", f"file://{folder}")
            incomplete = run(us, *backup)
            self.assertEqual(incomplete.returncode, 3)
            self.assertIn("redis may lack the other sites' data", incomplete.stdout + incomplete.stderr)

            regions.share("redis")
            regions.catch_up()
            self.assertIn("at no other site", run(us, "site", "drain").stderr)
            for command in writes:
                refused("is drained", *command)
            for command in (*reads, backup):
                done = run(us, *command)
                self.assertEqual(done.returncode, 0, done.stderr)
            client = Client(us.nodes[0].address)
            self.assertIn("CLUSTERDOWN", str(client.call(b"FLUSHDB")))
            self.assertEqual(client.call(b"EVALSHA", client.call(b"SCRIPT", b"LOAD", b"return 7"), b"0"), 7)


if __name__ == "__main__":
    enter_namespaces()
    BINARIES = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(warnings="ignore")
