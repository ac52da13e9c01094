#!/usr/bin/env python3
"""Runs the commands of the manual as a reader types them, page by page, and compares their output with the page.

usage: tests/manual/commands.py BUILD-DIRECTORY [PAGE...]

All blocks marked as `sh` of a page run in one shell, in a copy of the tree with `bin` of the build directory in PATH.
A `text` block after them is their expected output; `...` in it matches anything. A comment before a block says more:

    <!-- not run: REASON -->
    <!-- on ADDRESS ZONE, ADDRESS ZONE, ... -->    on each of these servers, with $ADDRESS and $ZONE

Each page has a network, processes and /var/lib of its own, and nothing that it starts survives it. Needs root, or
user namespaces.
"""

from __future__ import annotations

import dataclasses
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
SECONDS_EACH = 600
# These pages start their own nodes. All others tell the reader to run ./quickstart first.
WITH_OWN_NODES = ("README.md", "docs/installation.md", "docs/local.md", "docs/security.md", "docs/sites.md")
# tests/kubernetes runs the commands of these pages.
ON_KUBERNETES = ("docs/kubernetes.md", "docs/reference/kubernetes.md", "docs/monitoring.md", "docs/production.md")
BLOCK = re.compile(
    r"(?:^<!-- (?P<comment>.*?) -->\n+)?^```sh\n(?P<commands>.*?)^```\n(?:\n*^```text\n(?P<output>.*?)^```\n)?",
    re.MULTILINE | re.DOTALL,
)


@dataclasses.dataclass(frozen=True)
class Block:
    commands: str
    output: str | None

    def matches(self, output: str) -> bool:
        if self.output is None:
            return True
        pattern = re.escape(self.output.strip()).replace(re.escape("..."), ".*")
        return re.fullmatch(pattern, output.replace("\r", "").strip(), re.DOTALL) is not None


def on_servers(servers: str, commands: str) -> str:
    """Starts the commands on each server, and waits until its node listens."""
    script = ""
    for server in servers.split(","):
        address, zone = server.split()
        own_disk = "mount -t tmpfs tmpfs /var/lib\n" + commands
        script += f"ip address add {address}/32 dev lo\n"
        script += f"ADDRESS={address} ZONE={zone} unshare --mount bash -ec {shlex.quote(own_disk)} &\n"
        script += f"until (exec 3<>/dev/tcp/{address}/8091) 2>/dev/null; do sleep 0.1; done\n"
    return script


def blocks_of(page: str) -> list[Block]:
    blocks = []
    for found in BLOCK.finditer((ROOT / page).read_text()):
        comment, commands = found["comment"] or "", found["commands"]
        if comment.startswith("not run: "):
            continue
        if comment.startswith("on "):
            commands = on_servers(comment.removeprefix("on "), commands)
        blocks.append(Block(commands, found["output"]))
    return blocks


def pages_with_commands() -> list[str]:
    paths = [ROOT / "README.md", *sorted(ROOT.glob("docs/*.md")), *sorted(ROOT.glob("docs/reference/*.md"))]
    pages = [str(path.relative_to(ROOT)) for path in paths]
    return [page for page in pages if page not in ON_KUBERNETES and blocks_of(page)]


def link_tree(directory: pathlib.Path, build: pathlib.Path) -> None:
    for path in ROOT.iterdir():
        if path.name not in ("quickstart", "quickstart-data", "build"):
            (directory / path.name).symlink_to(path)
    # It works in the directory that it is in.
    (directory / "quickstart").write_bytes((ROOT / "quickstart").read_bytes())
    (directory / "quickstart").chmod(0o755)
    (directory / "build").mkdir()
    (directory / "build" / "release").symlink_to(build)


def follow(page: str, blocks: list[Block], build: pathlib.Path) -> str:
    """Returns what went wrong, or nothing."""
    with tempfile.TemporaryDirectory(prefix="dynamo-manual-") as scratch:
        tree, log = pathlib.Path(scratch) / "tree", pathlib.Path(scratch) / "log"
        tree.mkdir()
        link_tree(tree, build)
        before = "true" if page in WITH_OWN_NODES else "./quickstart"
        script = f"ip link set lo up\ncd {tree}\n{before} >&2\n"
        for number, block in enumerate(blocks):
            script += f"exec >{scratch}/{number}\n{block.commands}"
        as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
        namespaces = ["unshare", *as_root, "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        with log.open("wb") as errors:
            done = subprocess.run([*namespaces, "bash", "-ec", script], stderr=errors, stdout=errors, timeout=SECONDS_EACH,
                                  env={**os.environ, "PATH": f"{build / 'bin'}:{os.environ['PATH']}"})
        outputs = [path.read_text(errors="replace") for number in range(len(blocks)) if (path := pathlib.Path(scratch) / str(number)).exists()]
        for block, output in zip(blocks, outputs, strict=False):
            if not block.matches(output):
                return f"{block.commands}printed\n{output}\nand not\n{block.output}"
        if done.returncode != 0:
            return f"{blocks[len(outputs) - 1].commands if outputs else before}failed:\n{log.read_text(errors='replace')[-5000:]}"
    return ""


def main(build: str, *pages: str) -> int:
    failed = 0
    for page in pages or pages_with_commands():
        blocks = blocks_of(page)
        wrong = follow(page, blocks, pathlib.Path(build).resolve()) if blocks else "no commands found"
        print(f"{page}: {wrong or f'ok, blocks: {len(blocks)}'}", flush=True)
        failed += wrong != ""
    return 1 if failed else 0


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
