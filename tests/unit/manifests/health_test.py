"""Runs the health checks for Argo CD in Lua 5.1, whose language Argo CD's interpreter has."""

from __future__ import annotations

import ctypes
import ctypes.util
import json
import pathlib
import re
import textwrap
import unittest

CHART = pathlib.Path(__file__).resolve().parents[3] / "charts" / "dynamo-operator"
PATCH = (CHART / "argocd-health.yaml").read_text()
SCRIPT = textwrap.dedent("".join(re.findall(r"^(?:    .*)?\n", PATCH, re.M)))
KINDS = sorted(re.findall(r"names: {kind: (\w+)", "".join(path.read_text() for path in CHART.glob("crd/dynamo*.yaml"))))


def literal(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {literal(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "{" + ", ".join(map(literal, value)) + "}"
    return json.dumps(value)


def evaluate(resource: dict[str, object]) -> str:
    """Returns "STATUS: MESSAGE". The script has the base library alone: Argo CD opens few others unless it is told to."""
    lua = ctypes.CDLL(ctypes.util.find_library("lua5.1"))
    lua.luaL_newstate.restype = ctypes.c_void_p
    lua.lua_tolstring.restype = ctypes.c_char_p
    state = ctypes.c_void_p(lua.luaL_newstate())
    program = f"obj = {literal(resource)} local health = (function() {SCRIPT} end)() return health.status .. ': ' .. health.message"
    try:
        failed = lua.lua_cpcall(state, lua.luaopen_base, None) or lua.luaL_loadstring(state, program.encode()) or lua.lua_pcall(state, 0, 1, 0)
        said: str = lua.lua_tolstring(state, -1, None).decode()
    finally:
        lua.lua_close(state)
    if failed:
        raise AssertionError(said)
    return said


def health(kind: str, *conditions: str, observed: int = 2) -> str:
    """Each condition is "TYPE STATUS REASON", and has its type as the message."""
    listed = [{"type": name, "status": status, "reason": reason, "message": name} for name, status, reason in map(str.split, conditions)]
    return evaluate({"kind": kind, "metadata": {"generation": 2}, "status": {"observedGeneration": observed, "conditions": listed}})


class HealthTest(unittest.TestCase):
    def test_every_kind_has_the_check(self) -> None:
        self.assertEqual(len(KINDS), 8)
        self.assertEqual(sorted(re.findall(r"^  resource\.customizations\.health\.dynamo\.internal_(\w+): [&*]health", PATCH, re.M)), KINDS)

    def test_only_a_current_ready_is_healthy(self) -> None:
        for kind in KINDS:
            self.assertEqual(health(kind, "Ready True Ready"), "Healthy: Ready")
            self.assertEqual(health(kind, "Ready True Ready", observed=1), "Progressing: Waiting for the operator")
            self.assertEqual(health(kind, "Ready Unknown Pending"), "Progressing: Ready")
            self.assertEqual(health(kind), "Progressing: ")
            self.assertEqual(evaluate({"kind": kind, "metadata": {"generation": 1}}), "Progressing: Waiting for the operator")

    def test_what_needs_a_person_is_degraded(self) -> None:
        self.assertEqual(health("DynamoCluster", "Ready False Progressing", "Degraded True SpecInvalid"), "Degraded: Degraded")
        for kind in ("DynamoBackup", "DynamoRestore"):
            self.assertEqual(health(kind, "Ready False Incomplete", "Stalled True Incomplete"), "Degraded: Stalled")
        for kind, reason in (("DynamoBackupSchedule", "BackupFailed"), ("DynamoUser", "GrantInvalid"), ("DynamoBucketType", "TypeDiffers")):
            self.assertEqual(health(kind, f"Ready False {reason}"), "Degraded: Ready")

    def test_a_fault_of_an_earlier_spec_does_not_count(self) -> None:
        status = {"observedGeneration": 3, "conditions": [{"type": "Degraded", "status": "True", "observedGeneration": 2}]}
        self.assertEqual(evaluate({"kind": "DynamoCluster", "metadata": {"generation": 3}, "status": status}), "Progressing: ")

    def test_what_runs_or_waits_for_its_cluster_is_progressing(self) -> None:
        self.assertEqual(health("DynamoCluster", "Ready False Progressing", "Degraded False AsExpected"), "Progressing: Ready")
        self.assertEqual(health("DynamoBackup", "Ready False Running", "Stalled False Running"), "Progressing: Ready")
        self.assertEqual(health("DynamoBucketType", "Ready False ClusterUnavailable"), "Progressing: Ready")
        self.assertEqual(health("DynamoUser", "Ready False NodesPending"), "Progressing: Ready")

    def test_what_is_stopped_on_purpose_is_suspended(self) -> None:
        for condition in ("Paused True Paused", "Hibernated True Hibernated"):
            self.assertEqual(health("DynamoCluster", "Ready False Progressing", condition), "Suspended: Ready")
        self.assertEqual(health("DynamoBackupSchedule", "Ready True Suspended"), "Suspended: Ready")
        self.assertEqual(health("DynamoBackup", "Ready Unknown NotChecked"), "Suspended: Ready")
        for kind in ("DynamoRestore", "DynamoBucketType"):
            self.assertEqual(health(kind, "Ready False ClusterPaused"), "Suspended: Ready")
        self.assertEqual(health("DynamoUser", "Ready False Hibernated"), "Suspended: Ready")


if __name__ == "__main__":
    unittest.main()
