#!/usr/bin/env python3
"""The settings in docs/reference/settings.md and in the definition of DynamoCluster, made from the help text of dynamo-node.

usage: tests/manual/settings.py DYNAMO-NODE           prints the table
       tests/manual/settings.py DYNAMO-NODE --check   fails if one of the files has other settings
       tests/manual/settings.py DYNAMO-NODE --write   puts them into the files
"""

from __future__ import annotations

import pathlib
import re
import subprocess
import sys
import textwrap
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs" / "reference" / "settings.md"
DEFINITION = ROOT / "charts" / "dynamo-operator" / "crd" / "dynamoclusters.yaml"
INDENT, RULE_INDENT = " " * 20, " " * 24
CONFIG, FIELDS = "\n                config:\n", "settings.py writes them.\n"
TOPIC = re.compile(r"^(?P<topic>[A-Z][^:]*):$")
SETTING = re.compile(r"^  --(?P<name>\S+) [^\s=]+(?:=(?P<default>\S+))?(?:\s+(?P<help>\S.*))?$")

# What a node takes for a value of the kind, or a bit more. Kubernetes replaces $(NAME). The operator reads sizes and durations.
PATTERNS = {"NUMBER": "^[0-9]|[$][(]", "LEVEL": "^(?i:debug|info|warn|warning|error)$|[$][(]",
            "MODE": "^(?i:off|no|false|optional|required)$|[$][(]", "true|false": "^(?i:true|false)$|[$][(]"}
PATTERNS_OF_SETTINGS = {"backup-s3-endpoint": "^$|^(?i:https?)://|[$][(]", "backup-s3-encryption": "^($|AES256$|aws:kms$|arn:)|[$][(]",
                        "dynamodb-allowed-origins": "^$|^[*]$|://|[$][(]"}
SCALARS = ("NUMBER", "BYTES", "MS", "LEVEL", "TEXT")


class Section(NamedTuple):
    """The generated text of a file, which stands between two marks."""

    file: pathlib.Path
    begin: str
    end: str
    wanted: str


def table_of(help_text: str) -> str:
    rows = ["| setting | default | meaning |", "| --- | --- | --- |"]
    for line in help_text[help_text.index("\n\n\n"):].splitlines():
        if topic := TOPIC.match(line):
            rows.append(f"| **{topic['topic']}** | | |")
        elif setting := SETTING.match(line):
            default = f" `{setting['default']}`" if setting["default"] else ""
            rows.append(f"| `{setting['name']}` |{default} | {setting['help'] or ''} |")
        elif line.startswith(" " * 20):  # The description of a long option is on the next line.
            rows[-1] = rows[-1].removesuffix(" |") + f"{line.strip()} |"
    return "\n".join(rows) + "\n"


def kinds_of(help_text: str) -> dict[str, str]:
    """By the name of the setting."""
    return dict(re.findall(r"^  --(\S+) (NUMBER|BYTES|MS|LEVEL|TEXT|LIST|MODE|true\|false)(?:=| |$)", help_text, re.M))


def decided_settings() -> list[str]:
    """Those that the definition declares by hand, with a rule of their own."""
    return re.findall(rf"^{INDENT}([\w-]+): {{.*x-kubernetes-validations", DEFINITION.read_text().partition(CONFIG)[2].partition(FIELDS)[0], re.M)


def field_of(name: str, kind: str) -> str:
    """A schema has no type for what may be a Boolean or a text."""
    schema = "x-kubernetes-int-or-string: true" if kind in SCALARS else "x-kubernetes-preserve-unknown-fields: true"
    pattern = PATTERNS_OF_SETTINGS.get(name) or PATTERNS.get(kind)
    if pattern:
        schema += f', pattern: "{pattern}"'
    return f"{INDENT}{name}: {{{schema}, description: See docs/reference/settings.md.}}\n"


def fields_of(help_text: str) -> str:
    decided = decided_settings()
    return "".join(field_of(name, kind) for name, kind in kinds_of(help_text).items() if name not in decided)


def names_of(help_text: str) -> str:
    """For the rule that counts the declared settings."""
    names = ", ".join(f"'{name}'" for name in sorted({*decided_settings(), *kinds_of(help_text)}))
    return textwrap.fill(names, 170, initial_indent=RULE_INDENT, subsequent_indent=RULE_INDENT, break_on_hyphens=False) + "\n"


def check_or_write(action: str, command: str, *sections: Section) -> int:
    """Returns the exit code. `command` is the one that makes the sections."""
    for file, begin, end, wanted in sections:
        before, _, rest = file.read_text().partition(begin)
        present, _, after = rest.partition(end)
        if action == "--write":
            file.write_text(before + begin + wanted + end + after)
        elif present != wanted:
            print(f"{file.name} differs from the code. To update it: {command} --write", file=sys.stderr)
            return 1
    return 0


def main(program: str, action: str = "") -> int:
    help_text = subprocess.run([program, "--help-all"], check=True, capture_output=True, text=True).stdout
    if action not in ("--check", "--write"):
        print(table_of(help_text), end="")
        return 0
    return check_or_write(action, f"{__file__} {program}",
                          Section(PAGE, "<!-- settings -->\n", "<!-- end of settings -->\n", table_of(help_text)),
                          Section(DEFINITION, FIELDS, f"{INDENT}# End of the settings.\n", fields_of(help_text)),
                          Section(DEFINITION, "size(c) - [\n", f"{RULE_INDENT}].filter(", names_of(help_text)))


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 3:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
