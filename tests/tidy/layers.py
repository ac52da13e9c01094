"""The layers of the code and what each may include (see the diagram in ARCHITECTURE.md)."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator

from tree import SourceFile, Tree, Violation

_BASE = ("common/base",)
_CORE = ("node/core",) + _BASE
_PROTOCOL = ("node/protocol",) + _CORE
_ENV = ("node/env",) + _PROTOCOL

_ADAPTER_USES = ("common/aws", "common/http", "common/s3", "common/kube", "common/tls") + _ENV
_API_USES = ("common/admin", "common/aws", "common/tls", "common/users") + _ENV
_CONFIG_USES = ("node/adapter", "node/api", "node/service", "common") + _ENV

FILES_MAX = 40  # In one folder of the product.


def _rows(parent: str, below: tuple[str, ...], *rows: str) -> dict[str, tuple[str, ...]]:
    """Layers for the directories of `parent`, from the lowest row. Directories in one row must not include each other."""
    layers: dict[str, tuple[str, ...]] = {}
    for row in rows:
        directories = tuple(f"{parent}/{name}" for name in row.split())
        layers.update({directory: (directory,) + below for directory in directories})
        below = directories + below
    return layers


# Directory -> directories it may include from. A file belongs to the longest matching directory.
MAY_INCLUDE: dict[str, tuple[str, ...]] = {
    "common/base": _BASE,
    "common/admin": ("common/admin", "common/http") + _BASE,
    "common/asio": (),
    "common/aws": ("common/aws", "common/http") + _BASE,
    "common/cli": ("common/cli",),
    "common/http": ("common/http",) + _BASE,
    "common/kube": ("common/kube", "common/http", "common/tls") + _BASE,
    "common/s3": ("common/s3", "common/aws", "common/http") + _BASE,
    "common/status": ("common/status", "common/admin") + _BASE,
    "common/tls": ("common/tls",) + _BASE,
    "common/users": ("common/users", "common/tls", "common/yaml") + _BASE,
    "common/yaml": ("common/yaml",) + _BASE,
    "node/core": _CORE,
    **_rows("node/core", _BASE, "background fairness ring version", "antientropy crdt redis", "transfer values", "topology",
            "listing membership paxos reap replication", "consistent sites", "table/item", "table/expression", "table", "table/partiql"),
    "node/protocol": _PROTOCOL,
    "node/env": _ENV,
    "node/service": ("node/service",) + _ENV,  # node_service.cc connects the directories.
    **_rows("node/service", _ENV, "background membership", "topology", "base", "records", "journal", "replica",
            "antientropy handoff listing quorum", "consistent", "reap", "sites values/forward", "values/crdt values/object values/table",
            "values/redis", "values", "backup global transfer", "recovery shard", "admin exports"),
    "node/adapter": _ADAPTER_USES,
    **_rows("node/adapter", _ADAPTER_USES, "loop", "backup host tcp", "rocksdb"),
    "node/api": ("node/api/net",) + _API_USES,
    **_rows("node/api", ("node/api/api_env.h",) + _API_USES, "audit net", "auth http usage", "dynamodb redis riak", "admin"),
    "node/config": ("node/config", "node/version.h") + _CONFIG_USES,
    "node/resources": ("node/resources", "node/config", "node/api_servers.h") + _CONFIG_USES,
    "node": ("node", "common"),  # main.cc and node.cc connect everything.
    # The operator's decisions need no network; its actions need both clients.
    "operator/certificates": ("operator/certificates", "common/tls") + _BASE,
    "operator/cluster": ("operator/cluster", "operator/certificates", "common/kube", "common/admin", "common/users") + _BASE,
    "operator": ("operator", "common"),
    "tools": ("tools", "node/core", "common"),
    "tests": (),  # Tests may include everything.
}

# Libraries that only some layers may use: (include prefix, layers, reason).
_ABOVE_PROTOCOL = ("node/env", "node/service", "node/adapter", "node/api", "node/config", "node/resources", "node", "tools", "tests")
LIBRARY_LAYERS: tuple[tuple[str, tuple[str, ...], str], ...] = (
    ("boost/asio", ("common/admin", "common/asio", "common/s3", "common/status", "operator") + _ABOVE_PROTOCOL,
     "core and protocol have no I/O; Asio may be used from node/env upwards"),
    ("boost/beast/http", ("node/api", "common/status", "tests"), "Beast is for the servers of HTTP; clients use common/http"),
    ("boost/beast", ("node/api", "common/status", "tools", "tests"), "HTTP belongs to node/api and to the pages of common/status"),
    ("cctz/", ("common/base", "operator/cluster"), "common/base/rfc3339.h parses times; only schedules have time zones"),
    ("cjose/", ("common/users",), "common/users/token_issuer.h checks tokens"),
    ("curl/", ("common/http",), "common/http wraps libcurl"),
    ("httplib.h", ("operator", "tests"), "cpp-httplib blocks a thread per connection: only for the check of the operator's own pages"),
    ("pugixml", ("common/s3",), "only the answers of AWS are XML"),
    ("rocksdb/", ("node/adapter", "tests"), "storage is a port: only node/adapter uses RocksDB"),
)

_INCLUDE = re.compile(r'^\s*#\s*include\s*(?P<quote>[<"])(?P<path>[^>"]+)[>"]')


def layer_of(path: str) -> str | None:
    directories = [directory for directory in MAY_INCLUDE if path.startswith(directory + "/")]
    return max(directories, key=len, default=None)


def _is_within(path: str, places: tuple[str, ...]) -> bool:
    return (path + "/").startswith(tuple(place + "/" for place in places))


def includes(file: SourceFile) -> Iterator[tuple[int, str, bool]]:
    """(line, path, quoted) of each include."""
    for number, line in enumerate(file.code_lines, start=1):
        if match := _INCLUDE.match(line):
            yield number, match["path"], match["quote"] == '"'


def check(tree: Tree) -> Iterator[Violation]:
    folders = Counter(file.directory for file in tree.files.values() if _is_within(file.path, ("node", "operator", "tools")))
    for folder, files in folders.items():
        if files > FILES_MAX:
            yield Violation(folder, 1, "folder", f"{files} files, and the limit is {FILES_MAX}; divide the folder by subject")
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
    if layer == "tests" or _is_within(path, MAY_INCLUDE[layer]):
        return None
    allowed = ", ".join(MAY_INCLUDE[layer])
    return f'{layer} must not include "{path}": it may include only {allowed}'


def _top_layer(layer: str) -> str:
    """node/api for node/api/net."""
    return "/".join(layer.split("/")[:2]) if layer.startswith("node/") else layer


def _why_not_library(layer: str, path: str) -> str | None:
    for prefix, allowed, why in LIBRARY_LAYERS:
        if path.startswith(prefix) and _top_layer(layer) not in allowed:
            return f"{layer} must not include <{path}>: {why}"
    return None
