"""Checks the alerts and dashboards of the chart: syntax, tests, runbooks, and that all their metrics exist."""

from __future__ import annotations

import json
import pathlib
import re
import shutil
import tempfile

from kubernetes import HERE, Failed, run

ROOT = HERE.parent.parent
DIRECTORY = ROOT / "charts" / "dynamo-operator" / "monitoring"
PAGE = ROOT / "docs" / "monitoring.md"
# Chart values that enable all of monitoring.
ON = ["--set", "monitoring.podMonitors=true,monitoring.rules=true,monitoring.dashboards=true,monitoring.labels.team=test"]
METRIC = re.compile(r"\b(?:dynamo|workqueue|controller_runtime|rest_client|leader_election)_\w+")
ONLY_OF_SITES = {"dynamo_site_lag_seconds", "dynamo_table_stale_replicas"}
PREFIX_OF_TRIGGERS = "dynamo_operator_trigger_"


def check_alerts() -> str:
    """Checks the alert rules with promtool. Each alert needs a test in which it fires, and a row in the page."""
    with tempfile.TemporaryDirectory() as directory:
        rules = [shutil.copy(path, directory) for path in sorted(DIRECTORY.glob("alerts-*.yaml"))]
        tests = [shutil.copy(path, directory) for path in sorted((HERE / "prometheus").glob("*.test.yaml"))]
        run(ROOT / "tests" / "lib" / "debian_program", "prometheus", "promtool", "check", "rules", *rules)
        run(ROOT / "tests" / "lib" / "debian_program", "prometheus", "promtool", "test", "rules", *tests)
        tested = set(re.findall(r"alertname: (\w+)\n *exp_alerts:\n *- exp_labels", "".join(map(text_of, tests))))
        alerts = set(re.findall(r"- alert: (\w+)", "".join(map(text_of, rules))))
    documented = set(re.findall(r"^\| `(Dynamo\w+)` \|", PAGE.read_text(), re.M))
    if not alerts or alerts != tested or alerts != documented:
        raise Failed(f"alerts {sorted(alerts)}, tested {sorted(tested)}, documented {sorted(documented)}")
    return f"{len(alerts)} alerts, each with a test and a remedy"


def text_of(path: str) -> str:
    return pathlib.Path(path).read_text()


def metrics_of(part: str) -> set[str]:
    """The metrics that the alerts and dashboards of `part` (nodes or operator) use."""
    dashboard = json.loads((DIRECTORY / f"dashboard-{part}.json").read_text())
    asked = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    asked += re.findall(r"label_values\((\w+)", json.dumps(dashboard))
    asked += re.findall(r"expr: (?:\|\n)?((?:.|\n)*?)\n +(?:for|labels):", (DIRECTORY / f"alerts-{part}.yaml").read_text())
    return set(METRIC.findall("\n".join(asked)))


def metrics_of_triggers() -> set[str]:
    """The operator exports these only while a trigger runs."""
    return {name for name in metrics_of("operator") if name.startswith(PREFIX_OF_TRIGGERS)}


def check_metrics(part: str, exported: str, of_site: bool = False) -> int:
    """Checks that /metrics, given in `exported`, has all used metrics but those of triggers. Returns their number."""
    known = set(re.findall(r"^# TYPE (\w+)", exported, re.M))
    histograms = re.findall(r"^# TYPE (\w+) histogram", exported, re.M)
    known |= {f"{name}_{series}" for name in histograms for series in ("bucket", "count", "sum")}
    asked = metrics_of(part) - metrics_of_triggers() - (set() if of_site else ONLY_OF_SITES)
    if not asked or asked - known:
        raise Failed(f"alerts or dashboards use missing metrics: {sorted(asked - known)}")
    return len(asked)
