#!/usr/bin/env python3
"""tools/kubectl-dynamo with a kubectl that notes its arguments."""

from __future__ import annotations

import base64
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest

PLUGIN = pathlib.Path(__file__).resolve().parents[2] / "tools" / "kubectl-dynamo"
KUBECTL = f"""#!{sys.executable}
import base64, json, os, sys
arguments = sys.argv[1:]
with open("calls", "a") as calls:
    print(json.dumps(arguments), file=calls)
if os.environ["DENIED"] in arguments:
    sys.exit("Forbidden")
elif "app.kubernetes.io/name=dynamo-operator" in arguments:
    print("dynamo-system operator-0" if "--all-namespaces" in arguments else "")
elif "pods" in arguments and "name" in arguments:
    print("pod/demo-default-0\\npod/demo-default-1")
elif "pods" in arguments:
    print(os.environ["PODS"])
elif "dyn" in arguments and "name" in arguments:
    print("dynamocluster.dynamo.internal/demo\\ndynamocluster.dynamo.internal/shop")
elif arguments[:2] == ["get", "secret"]:
    print(base64.b64encode(arguments[-1].rpartition(".")[2].rstrip("}}").encode()).decode(), end="")
elif "--stdin" in arguments:
    print("read " + sys.stdin.read())
elif "dmeo" in arguments:
    sys.exit("dynamoclusters dmeo not found")
elif "--previous" in arguments:
    sys.exit("previous terminated container not found")
else:
    print("answer to " + " ".join(arguments))
"""


class Plugin(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        (self.directory / "kubectl").write_text(KUBECTL)
        (self.directory / "kubectl").chmod(0o755)
        (self.directory / "kubectl_complete-dynamo").symlink_to(PLUGIN)

    def run_plugin(self, *arguments, program=PLUGIN, pods="False demo-default-0\nTrue demo-default-1", typed="", denied="-*-"):
        environment = {**os.environ, "PATH": f"{self.directory}:{os.environ['PATH']}", "PODS": pods, "DENIED": denied}
        return subprocess.run([program, *arguments], cwd=self.directory, env=environment, input=typed, capture_output=True,
                              text=True, timeout=60)

    def calls(self, *arguments, **options):
        """The arguments of each kubectl that the plugin runs; it must succeed."""
        done = self.run_plugin(*arguments, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return [json.loads(line) for line in (self.directory / "calls").read_text().splitlines()]

    def assert_refused(self, words, *arguments, **options):
        done = self.run_plugin(*arguments, **options)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(words, done.stderr)

    def test_asks_a_node_that_is_ready(self):
        for command, asked in (("ring", ["ring"]), ("status", ["status"]), ("backup", ["backup", "create", "s3://b/demo", "--full"])):
            with self.subTest(command):
                last = self.calls(command, "demo", *asked[2:])[-1]
                self.assertEqual(last, ["exec", "demo-default-1", "--container", "node", "--", "dynamoctl", *asked])

    def test_sends_the_resources_to_the_doctor(self):
        said = self.run_plugin("doctor", "demo", "--output", "json", denied="podmonitors.monitoring.coreos.com")
        self.assertEqual(said.returncode, 0, said.stderr)
        self.assertIn("read answer to get dyn demo --output json", said.stdout)
        self.assertIn("get dynamobackupschedules", said.stdout)
        self.assert_refused("Forbidden", "doctor", "demo", denied="dynamobackupschedules")

    def test_forwards_the_port_of_the_console(self):
        self.assertEqual(self.calls("console", "demo")[-1], ["port-forward", "--address", "127.0.0.1", "demo-default-1", "8091:8091"])
        self.assertEqual(self.calls("console", "demo", "9000")[-1][-1], "9000:8091")
        self.assertIn("http://127.0.0.1:9000/console", self.run_plugin("console", "demo", "9000").stdout)
        self.assert_refused("not a valid port", "console", "demo", "nine")

    def test_signs_in_to_the_console_if_it_may_read_the_secrets(self):
        token, login = (base64.b64encode(text).decode() for text in (b"token", b"username:password"))
        self.assertIn(f"/console#sign-in={token},{login}\n", self.run_plugin("console", "demo").stdout)
        self.assertIn("/console\n", self.run_plugin("console", "demo", denied="secret").stdout)

    def test_has_no_log_of_a_cluster_that_does_not_exist(self):
        self.assert_refused("dmeo not found", "logs", "dmeo")

    def test_takes_names_and_namespaces_as_kubectl_does(self):
        self.assertEqual(self.calls("wake", "dyn/demo", "-nshop")[-1][:4], ["-nshop", "patch", "dyn", "demo"])
        self.assertEqual(self.calls("status", "-A")[-1], ["get", "dyn", "--all-namespaces", "--output", "wide"])
        self.assert_refused("is not a valid cluster name", "wake", "--all")

    def test_asks_another_node_if_none_is_ready(self):
        self.assertIn("demo-default-0", self.calls("ring", "demo", pods="False demo-default-0")[-1])
        self.assertIn("demo-default-1", self.calls("ring", "demo", pods="True demo-default-1\nUnknown demo-default-2")[-1])

    def test_has_the_status_of_a_cluster_without_pods(self):
        self.assertFalse([call for call in self.calls("status", "demo", pods="") if "exec" in call])
        self.assert_refused("demo has no running pod", "ring", "demo", pods="")

    def test_changes_one_field(self):
        for command, field, value in (("hibernate", "hibernated", True), ("wake", "hibernated", False)):
            call = self.calls(command, "demo")[-1]
            self.assertEqual(call[:4], ["patch", "dyn", "demo", "--type=merge"])
            self.assertEqual(json.loads(call[-1]), {"spec": {field: value}})
        self.assertRegex(json.loads(self.calls("restart", "demo")[-1][-1])["spec"]["restartToken"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$")

    def test_passes_options_of_kubectl_wherever_they_stand(self):
        for arguments in (("-n", "shop", "wake", "demo"), ("wake", "-n", "shop", "demo"), ("wake", "demo", "-n", "shop")):
            self.assertEqual(self.calls(*arguments)[-1][:4], ["-n", "shop", "patch", "dyn"])
        self.assertEqual(self.calls("--context=test", "status")[-1], ["--context=test", "get", "dyn", "--output", "wide"])

    def test_passes_other_arguments_on(self):
        self.assertEqual(self.calls("ctl", "demo", "put", "a/b/c", "two words", "--help")[-1][-5:],
                         ["dynamoctl", "put", "a/b/c", "two words", "--help"])
        self.assertEqual(self.calls("ctl", "demo", "--", "get", "-n")[-1][-3:], ["dynamoctl", "get", "-n"])
        logs = self.calls("logs", "demo", "--follow")[-1]
        self.assertEqual((logs[0], logs[-2]), ("logs", "--follow"))
        self.assertNotIn("--container", self.calls("logs", "demo", "--all-containers")[-1])
        self.assertIn("--tail=-1", self.calls("logs", "demo", "--since=1h")[-1])

    def test_names_what_fails_and_goes_on(self) -> None:
        logs = self.run_plugin("logs", "demo", denied="pod/demo-default-0")
        self.assertEqual((logs.returncode, logs.stderr), (1, "Forbidden\nkubectl dynamo: not all logs could be read\n"))
        self.assertIn("pod/demo-default-1", logs.stdout)
        self.assert_refused("Forbidden", "status", "demo", denied="pods")
        self.assert_refused("hold an error: operator.log\n", "report", "demo", denied="--all-namespaces")
        report = self.run_plugin("report", "demo", denied="exec")
        self.assertEqual(report.returncode, 3)
        self.assertIn("members.txt ring.txt demo-default-0.status.txt demo-default-1.status.txt\n", report.stderr)
        self.assertTrue((self.directory / report.stdout.strip()).exists())

    def test_passes_standard_input_to_the_commands_that_read_it(self) -> None:
        for arguments in (["put", "a/b/c", "-"], ["import", "-"], ["import", "/dev/stdin"], ["hash-password"],
                          ["--password-file=/dev/stdin", "get", "a/b/c"]):
            with self.subTest(arguments):
                self.assertEqual(self.run_plugin("ctl", "demo", *arguments, typed="milk").stdout, "read milk\n")
        self.assertNotIn("--stdin", self.calls("ctl", "demo", "put", "a/b/c", "value")[-1])

    def test_report_has_what_failed_and_no_secret(self):
        calls = self.calls("report", "demo")
        self.assertFalse([call for call in calls if "secret" in " ".join(call).lower()])
        (archive,) = self.directory.glob("dynamo-report-demo-*.tar.gz")
        with tarfile.open(archive) as files:
            texts = {name.partition("/")[2]: files.extractfile(name).read().decode() for name in files.getnames() if "/" in name}
        self.assertIn("get dyn demo --output yaml", texts["cluster.yaml"])
        self.assertIn("logs --namespace dynamo-system", texts["operator.log"])
        self.assertIn("logs pod/demo-default-0", texts["demo-default-0.log"])
        self.assertIn("dynamoctl status", texts["demo-default-1.status.txt"])
        self.assertIn("container not found\nfailed: 1", texts["demo-default-1.previous.log"])

    def test_refuses_what_is_incomplete_or_unknown(self):
        self.assert_refused("unknown command 'rings'; available commands: status doctor ring", "rings", "demo")
        self.assert_refused("no cluster given; available clusters: demo shop", "ring")
        self.assert_refused("dmeo not found", "report", "dmeo")
        self.assert_refused("no backup URL given", "backup", "demo")
        self.assert_refused("unexpected argument 'now' for restart", "restart", "demo", "now")
        self.assert_refused("--context needs a value", "status", "--context")
        self.assert_refused("status [CLUSTER")
        self.assertIn("status [CLUSTER | -A]", self.run_plugin("--help").stdout)
        self.assertFalse([call for call in self.calls("status") if "patch" in call])

    def test_completes_commands_and_clusters(self):
        complete = self.directory / "kubectl_complete-dynamo"
        self.assertIn("hibernate\n", self.run_plugin("", program=complete).stdout)
        self.assertEqual(self.run_plugin("ring", "", program=complete).stdout, "demo\nshop\n:4\n")


if __name__ == "__main__":
    unittest.main()
