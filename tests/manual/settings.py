#!/usr/bin/env python3
"""The table of settings in docs/configuration.md, made from the help text of dynamo-node.

usage: tests/manual/settings.py DYNAMO-NODE           prints the table
       tests/manual/settings.py DYNAMO-NODE --check   fails if the page has another one
       tests/manual/settings.py DYNAMO-NODE --write   puts it into the page
"""

from __future__ import annotations

import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "configuration.md"
BEGIN, END = "<!-- settings -->\n", "<!-- end of settings -->\n"
TOPIC = re.compile(r"^(?P<topic>[A-Z][^:]*):$")
SETTING = re.compile(r"^  --(?P<name>\S+) [^\s=]+(?:=(?P<default>\S+))?(?:\s+(?P<help>\S.*))?$")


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


def main(program: str, action: str = "") -> int:
    table = table_of(subprocess.run([program, "--help-all"], check=True, capture_output=True, text=True).stdout)
    before, _, rest = PAGE.read_text().partition(BEGIN)
    present, _, after = rest.partition(END)
    if action == "--write":
        PAGE.write_text(before + BEGIN + table + END + after)
    elif action != "--check":
        print(table, end="")
    elif present != table:
        print(f"docs/configuration.md differs from the program's settings. To update it: {__file__} {program} --write", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    if not 2 <= len(sys.argv) <= 3:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
