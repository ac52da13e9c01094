"""The charts, the manifests, the operator's code and its documentation say the same."""

from __future__ import annotations

import json
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
DEFINITION = ("charts", "dynamo-operator", "crd", "dynamoclusters.yaml")


def text(*parts: str) -> str:
    return ROOT.joinpath(*parts).read_text()


class ManifestsTest(unittest.TestCase):
    def test_all_files_name_the_release_of_the_build(self) -> None:
        version = re.search(r"^project\(dynamo VERSION (\S+)", text("CMakeLists.txt"), re.M)
        for chart in ("dynamo-operator", "dynamo-cluster"):
            self.assertIn(f"\nversion: {version[1]}\nappVersion: {version[1]}\n", text("charts", chart, "Chart.yaml"))
        samples = ROOT / "manifests" / "samples"
        for sample in [*samples.glob("*.yaml"), *samples.glob("production/cluster*.yaml")]:
            self.assertIn(f"  version: {version[1]}\n", sample.read_text())
        self.assertIn(f'image.version="{version[1]}"', text("Dockerfile"))
        self.assertIn(f"--tag dynamo:{version[1]} ", text("README.md"))
        self.assertIn(f"\n| {version[1]} |", text("docs", "releases.md"))
        self.assertIn(f' version: {{type: string, minLength: 1, maxLength: 255, default: "{version[1]}",', text(*DEFINITION))
        self.assertIn(f"image: dynamo:{version[1]}\n", text("manifests", "operator", "deployment.yaml"))

    def test_the_production_values_are_the_production_sample(self) -> None:
        specs = [text("manifests", "samples", "production", name).split("\nspec:\n")[1] for name in ("cluster.yaml", "cluster-values.yaml")]
        self.assertEqual(*specs)

    def test_the_deployment_of_the_operator_is_written_once(self) -> None:
        base = text("charts", "dynamo-operator", "operator", "deployment.yaml")
        added = text("manifests", "operator", "deployment.yaml")
        self.assertIn('.Files.Get "operator/deployment.yaml"', text("charts", "dynamo-operator", "templates", "deployment.yaml"))
        self.assertIn("../../charts/dynamo-operator/operator", text("manifests", "operator", "kustomization.yaml"))
        for once in ("Probe:", "securityContext:", "command:", "ports:"):
            self.assertIn(once, base)
            self.assertNotIn(once, added)
        resources = re.findall(r"^ +((?:requests|limits): .+)$", added, re.M)
        self.assertEqual(resources, re.findall(r"^  ((?:requests|limits): .+)$", text("charts", "dynamo-operator", "values.yaml"), re.M))
        self.assertEqual(len(resources), 2)

    def test_the_charts_quote_what_yaml_may_take_for_no_text(self) -> None:
        """Names and namespaces such as 7129496 or no. Of expressions that stand alone, only numbers and words of a fixed
        list need no quotes."""
        plain = re.compile(r"quote|toYaml|nindent|ternary|\.Values\.replicas|\.pullPolicy|\.interval")
        values = [value for path in sorted(ROOT.glob("charts/*/templates/**/*")) if path.suffix in (".yaml", ".tpl")
                  for value in re.findall(r"(?:: |- ){{([^{}]+)}}$", path.read_text(), re.M)]
        self.assertGreater(len(values), 30)
        self.assertEqual([value for value in values if not plain.search(value)], [])

    def test_the_definition_refuses_what_the_operator_ignores_with_the_same_words(self) -> None:
        definition = text(*DEFINITION)
        ignored = re.findall(r'^    \{"(?:\w+\.)?([\w-]+)", "([^"]+)"', text("operator", "cluster", "spec", "offered.cc"), re.M)
        self.assertGreater(len(ignored), 20)
        for field, words in ignored:
            self.assertTrue(re.search(rf' {field}: \{{.*message: "{re.escape(words)}"', definition), field)

    def test_the_rules_against_unknown_fields_count_every_field(self) -> None:
        rule = r'^( +)  - \{rule: "size\(dyn\(self\)\) == (\d)(.*?)",.*\n(?:\1.*\n)*?\1properties:\n((?:\1 .*\n)+)'
        found = [each for path in ROOT.glob("charts/dynamo-operator/crd/dynamo*.yaml")
                 for each in re.findall(f"(?={rule})", path.read_text(), re.M)]
        self.assertEqual(len(found), 35)
        for indent, required, counted, properties in found:
            fields = re.findall(rf"^{indent}  (\w+):", properties, re.M)
            # CEL writes a reserved word as __namespace__.
            self.assertEqual(re.findall(r"has\(self\._*(\w+?)_*\)", counted), fields[int(required):])

    def test_the_definition_takes_no_longer_name_of_a_type_than_the_nodes(self) -> None:
        most = re.findall(r"kTypeNameBytesMax = (\d+);", text("node", "core", "topology", "type_change.cc"))[0]
        self.assertIn(f"typeName: {{type: string, minLength: 1, maxLength: {most},",
                      text("charts", "dynamo-operator", "crd", "dynamobuckettypes.yaml"))

    def test_the_values_of_the_chart_are_texts_where_kubernetes_wants_texts(self) -> None:
        values = json.loads(text("charts", "dynamo-operator", "values.schema.json"))["properties"]
        for texts in (values["podAnnotations"], values["nodeSelector"], values["serviceAccount"]["properties"]["annotations"]):
            self.assertEqual(texts["additionalProperties"], {"type": "string"})
        repository = re.compile(values["image"]["properties"]["repository"]["pattern"])
        for name, right in {"dynamo": True, "registry:5000/a/dynamo": True, "dynamo:0.1.0": False, "a/b@sha256": False, "": False}.items():
            self.assertEqual(bool(repository.search(name)), right, name)

    def test_every_reason_and_event_is_documented(self) -> None:
        pages = text("docs", "reference", "kubernetes.md") + text("docs", "reference", "metrics.md") + text("docs", "monitoring.md")
        known = set(re.findall(r"`(\w+)`", pages))
        code = "".join(path.read_text() for path in sorted((ROOT / "operator").rglob("*.cc")))
        reasons = set(re.findall(r'(?:Wait|Trouble)\{"(\w+)"', code)) | set(re.findall(r'return \{"(\w+)", error', code))
        reasons |= set(re.findall(r'Stuck\([^;]*?\{"(\w+)"', code))
        events = set(re.findall(r'Finish\{[^;]*?"(\w+)"', code)) | set(re.findall(r'To\(operation, Step::\w+, "(\w+)"', code))
        conditions = set(re.findall(r'set\("(\w+)"', code))
        metrics = set(re.findall(r'"(dynamo_operator_\w*[a-z])"', code))
        self.assertGreater(len(reasons), 15)
        self.assertGreater(len(events), 3)
        self.assertEqual(sorted((reasons | events | conditions | metrics) - known - {"Paused", "Overtaken"}), [])


if __name__ == "__main__":
    unittest.main()
