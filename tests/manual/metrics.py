#!/usr/bin/env python3
"""The metrics in docs/reference/metrics.md, made from the places in the source that register them.

usage: tests/manual/metrics.py           prints the table
       tests/manual/metrics.py --check   fails if the page has other metrics
       tests/manual/metrics.py --write   puts them into the page

A started program would not do, because it exports many metrics only once it has sites, tables, TLS or failures.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

from settings import ROOT, Section, check_or_write

PAGE = ROOT / "docs" / "reference" / "metrics.md"
SERIES = "node/api/usage/series.cc"
OF_THE_OPERATOR, OF_TRIGGERS = ("operator/", "common/kube/"), "tools/dynamoctl/triggers/"
NOT_METRICS = {"dynamo_node_id"}  # A field of Riak's /stats.

STRING = r'"(?:[^"\\\n]|\\.)*"'
TEXT = rf"(?:{STRING}\s*)+|(?:admin::)?k[A-Z]\w*"  # Literals that the compiler joins, or a constant.
CONSTANT = re.compile(rf"constexpr char (k\w+)\[\] =\s*((?:{STRING}\s*)+);")
# `set` is how the reconcilers of schedules and triggers register their gauges.
REGISTRATION = re.compile(rf'(?:[.>](counter|gauge|histogram)|\bset(?=\("dynamo_))\(\s*({TEXT}),\s*({TEXT})[,)]')
# A metric whose series come and go is written as text.
EXPOSITION = re.compile(r'"# HELP (dynamo_\w+) (.*)\\n"\s*"# TYPE \1 (\w+)')


class Metric(NamedTuple):
    name: str
    kind: str
    help: str


def text_of(literals: str) -> str:
    return "".join(literal[1:-1] for literal in re.findall(STRING, literals)).replace('\\"', '"')


def registered_in(source: str, constants: dict[str, str]) -> Iterator[Metric]:
    for kind, name, help_text in REGISTRATION.findall(source):
        yield Metric(text_of(constants.get(name.removeprefix("admin::"), name)), kind or "gauge", text_of(constants.get(help_text, help_text)))
    for name, help_text, kind in EXPOSITION.findall(source):
        yield Metric(name, kind, help_text)


def series_in(source: str) -> Iterator[Metric]:
    """The metrics by table, bucket type and user, whose names and texts are put together from parts."""
    (labels,) = re.findall(r"kLabels = \{(.*)\};", source)
    families = [Metric(f"{name}_total", "counter", text) for name, text in re.findall(r'\{"(\w+)", "(.*)", FieldOfTally', source)]
    families += [Metric(name, kind.lower(), text) for name, text, kind in re.findall(r'add_family\("(\w+)", "(.*)", \S+::(\w+),', source)]
    if {family.kind for family in families} != {"counter", "histogram"}:
        sys.exit(f"{__file__} no longer understands {SERIES}")
    for label in re.findall(r"\w+", labels):
        for family in families:
            yield Metric(f"dynamo_{label}_{family.name}", family.kind, f"{family.help}, by {label}")


def table_of(sources: dict[str, str]) -> str:
    constants = {name: text for source in sources.values() for name, text in CONSTANT.findall(source)}
    nodes = {metric.name: metric for metric in series_in(sources[SERIES])}
    operator: dict[str, Metric] = {}
    triggers: dict[str, Metric] = {}
    for path, source in sources.items():
        program = operator if path.startswith(OF_THE_OPERATOR) else triggers if path.startswith(OF_TRIGGERS) else nodes
        for metric in registered_in(source, constants):
            program[metric.name] = metric
    mentioned = {name for source in sources.values() for name in re.findall(r'"(dynamo_\w*[a-z])"', source)}
    if missed := mentioned - nodes.keys() - operator.keys() - triggers.keys() - NOT_METRICS:
        sys.exit(f"{__file__} finds no registration of {sorted(missed)}")
    rows = ["| metric | type | meaning |", "| --- | --- | --- |"]
    for title, metrics in (("Nodes", nodes), ("Operator", operator), ("Triggers", triggers)):
        rows.append(f"| **{title}** | | |")
        rows += [f"| `{metric.name}` | {metric.kind} | {metric.help.removesuffix('.')} |" for metric in sorted(metrics.values())]
    return "\n".join(rows) + "\n"


def main(action: str = "") -> int:
    tops = ("common", "node", "operator", OF_TRIGGERS)
    paths = sorted(path for top in tops for path in (ROOT / top).rglob("*") if path.suffix in (".cc", ".h"))
    table = table_of({str(path.relative_to(ROOT)): path.read_text() for path in paths})
    if action not in ("--check", "--write"):
        print(table, end="")
        return 0
    return check_or_write(action, __file__, Section(PAGE, "<!-- metrics -->\n", "<!-- end of metrics -->\n", table))


if __name__ == "__main__":
    if len(sys.argv) > 2:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
