"""The layers of the code and what each may include (see the diagram in ARCHITECTURE.md)."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

_BASE = ("common/base",)
_CORE = ("node/core",) + _BASE
_PROTOCOL = ("node/protocol",) + _CORE
_ENV = ("node/env",) + _PROTOCOL

# The directories of node/service, from the lowest layer; directories in the same row must not include each other.
_SERVICE_ROWS = (
    ("background", "membership"),
    ("consensus",),
    ("base",),
    ("replica",),
    ("antientropy", "coordinator", "handoff", "listing", "reap"),
    ("backup", "expiry", "transfer"),
    ("shard",),
    ("admin",),
)


def _service_folders() -> dict[str, tuple[str, ...]]:
    layers: dict[str, tuple[str, ...]] = {}
    below = _ENV
    for row in _SERVICE_ROWS:
        directories = tuple(f"node/service/{name}" for name in row)
        layers.update({directory: (directory,) + below for directory in directories})
        below = directories + below
    return layers


# Directory -> directories it may include from. A file belongs to the longest matching directory.
MAY_INCLUDE: dict[str, tuple[str, ...]] = {
    "common/base": _BASE,
    "common/admin": ("common/admin", "common/http") + _BASE,
    "common/asio": (),
    "common/cli": ("common/cli",),
    "common/http": ("common/http",) + _BASE,
    "common/kube": ("common/kube", "common/http", "common/tls") + _BASE,
    "common/tls": ("common/tls",) + _BASE,
    "common/users": ("common/users", "common/tls", "common/yaml") + _BASE,
    "common/yaml": ("common/yaml",) + _BASE,
    "node/core": _CORE,
    "node/protocol": _PROTOCOL,
    "node/env": _ENV,
    "node/service": ("node/service",) + _ENV,  # node_service.cc connects the directories.
    **_service_folders(),
    "node/adapter": ("node/adapter", "common/http", "common/kube", "common/tls") + _ENV,
    "node/api": ("node/api", "common/admin", "common/tls", "common/users") + _ENV,
    "node": ("node", "common"),  # main.cc, node.cc and config.cc connect everything.
    # The operator's decisions need no network; its actions need both clients.
    "operator/certificates": ("operator/certificates", "common/tls") + _BASE,
    "operator/cluster": ("operator/cluster", "operator/certificates", "common/kube", "common/admin", "common/users") + _BASE,
    "operator": ("operator", "common"),
    "tools": ("tools", "node/core", "common"),
    "tests": (),  # Tests may include everything.
}

# Libraries that only some layers may use: (include prefix, layers, reason).
_ABOVE_PROTOCOL = ("node/env", "node/service", "node/adapter", "node/api", "node", "tools", "tests")
LIBRARY_LAYERS: tuple[tuple[str, tuple[str, ...], str], ...] = (
    ("boost/asio", ("common/admin", "common/asio", "operator") + _ABOVE_PROTOCOL,
     "core and protocol have no I/O; Asio may be used from node/env upwards"),
    ("boost/beast", ("common/admin", "node/api", "operator", "tests"), "HTTP belongs to node/api and to the operator's own pages"),
    ("curl/", ("common/http",), "common/http wraps libcurl"),
    ("httplib.h", ("operator", "tests"), "cpp-httplib blocks a thread per connection: only for the check of the operator's own pages"),
    ("rocksdb/", ("node/adapter", "tests"), "storage is a port: only node/adapter uses RocksDB"),
)

_INCLUDE = re.compile(r'^\s*#\s*include\s*(?P<quote>[<"])(?P<path>[^>"]+)[>"]')


def layer_of(path: str) -> str | None:
    directories = [directory for directory in MAY_INCLUDE if path.startswith(directory + "/")]
    return max(directories, key=len, default=None)


def includes(file: SourceFile) -> Iterator[tuple[int, str, bool]]:
    """(line, path, quoted) of each include."""
    for number, line in enumerate(file.code_lines, start=1):
        if match := _INCLUDE.match(line):
            yield number, match["path"], match["quote"] == '"'


def check(tree: Tree) -> Iterator[Violation]:
    for file in tree.cpp:
        layer = layer_of(file.path)
        if layer is None:
            yield Violation(file.path, 1, "layer", "tests/tidy/layers.py defines no layer for this directory")
            continue
        for line, path, quoted in includes(file):
            why = _why_not_project(tree, layer, path) if quoted else _why_not_library(layer, path)
            if why:
                yield Violation(file.path, line, "include", why)


def _why_not_project(tree: Tree, layer: str, path: str) -> str | None:
    generated_from = re.sub(r"\.pb\.h$", ".proto", path)
    if path not in tree.files and generated_from not in tree.files:
        return f'"{path}" is not a file of this tree; includes of project files are written from the root'
    if layer == "tests" or path.startswith(tuple(directory + "/" for directory in MAY_INCLUDE[layer])):
        return None
    allowed = ", ".join(MAY_INCLUDE[layer])
    return f'{layer} must not include "{path}": it may include only {allowed}'


def _why_not_library(layer: str, path: str) -> str | None:
    for prefix, allowed, why in LIBRARY_LAYERS:
        if path.startswith(prefix) and layer not in allowed:
            return f"{layer} must not include <{path}>: {why}"
    return None
