"""The unchanged client libraries: how each is installed, and how its story is run."""

from __future__ import annotations

import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable

from harness.nodes import HTTP_PORT, PB_PORT, REDIS_PORT

ROOT = pathlib.Path(__file__).resolve().parents[3]
COMPAT = ROOT / "tests" / "compat"
PYTHON = COMPAT / "python"
CONSTRAINTS = PYTHON / "constraints.txt"


class NotInstalled(Exception):
    """A client could not be installed; the message says what failed."""


def shell(*command: str | pathlib.Path, cwd: pathlib.Path | None = None) -> None:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True)
    if done.returncode != 0:
        tail = "\n".join((done.stdout + done.stderr).strip().splitlines()[-15:])
        raise NotInstalled(f"{' '.join(map(str, command))}\n{tail}")


def once(cache: pathlib.Path, name: str, inputs: list[pathlib.Path], make: Callable[[pathlib.Path], None]) -> pathlib.Path:
    """A folder of the cache named by the content it is made from, made if it is missing."""
    digest = hashlib.sha256()
    for path in [pathlib.Path(__file__), CONSTRAINTS, ROOT / ".python-version", *inputs]:
        digest.update(path.read_bytes())
    folder = cache / f"compat-{name}-{digest.hexdigest()[:16]}"
    if not (folder / "complete").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        make(folder)
        (folder / "complete").touch()
    return folder


def require(*tools: str) -> None:
    """Throws NotInstalled unless PATH has these tools in the versions that ./packages names."""
    shell(ROOT / "packages", "require", *tools)


def pip_install(folder: pathlib.Path, *arguments: str) -> None:
    """Installs into `folder`/venv, which the first call makes. CONSTRAINTS has the versions."""
    if not (folder / "venv").exists():
        require("python3")
        shell("python3", "-m", "venv", folder / "venv")
    shell(folder / "venv" / "bin" / "pip", "install", "--quiet", "--constraint", CONSTRAINTS, *arguments)


def make_riak_venv(folder: pathlib.Path) -> None:
    # riak 2.7.0 imports distutils and cgi, which Python no longer has.
    pip_install(folder, "setuptools", "wheel", "legacy-cgi")
    pip_install(folder, "--no-build-isolation", "riak")


def make_openriak_venv(folder: pathlib.Path) -> None:
    pip_install(folder, "openriak")


def make_node_modules(folder: pathlib.Path, inputs: list[pathlib.Path]) -> None:
    require("node")
    for path in inputs:
        shutil.copy(path, folder / path.name)
    shell("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--silent", cwd=folder)


def make_redis_venv(folder: pathlib.Path) -> None:
    pip_install(folder, "redis", "django", "flask-caching", "limits")


def make_java(folder: pathlib.Path, sources: str = "java") -> None:
    require("java", "mvn")
    shutil.copytree(COMPAT / sources, folder, dirs_exist_ok=True)
    shell("mvn", "-q", "-B", "package", cwd=folder)


def make_rust(folder: pathlib.Path) -> None:
    require("cargo")
    shutil.copytree(COMPAT / "rust", folder, dirs_exist_ok=True)
    shell("cargo", "build", "--locked", "--quiet", cwd=folder)


def make_go(folder: pathlib.Path, sources: str = "go-redis") -> None:
    require("go")
    shutil.copytree(COMPAT / sources, folder, dirs_exist_ok=True)
    modules = folder.parent / "go"
    shell("env", f"GOMODCACHE={modules}/mod", f"GOCACHE={modules}/build", "GOFLAGS=-modcacherw", "CGO_ENABLED=0",
          "go", "build", "-o", "client", ".", cwd=folder)  # fmt: skip


Command = Callable[[pathlib.Path, str, str], list[str | pathlib.Path]]  # (folder, host, key prefix)


# The steps that a client runs.
OBJECTS = ("put", "get", "siblings", "resolve", "delete", "list")
WITH_DATA_TYPES = (*OBJECTS, "counter", "set")
# Those of Redis clients; a framework has some of them.
REDIS = ("value", "expiry", "count", "multi", "keys", "hash", "script")


@dataclasses.dataclass(frozen=True)
class Client:
    name: str
    folder: str  # Clients of one folder share an installation.
    inputs: list[pathlib.Path]
    make: Callable[[pathlib.Path], None]
    command: Command
    steps: tuple[str, ...] = OBJECTS


def cache_directory() -> pathlib.Path:
    base = os.environ.get("XDG_CACHE_HOME") or str(pathlib.Path.home() / ".cache")
    directory = pathlib.Path(base) / "dynamo"
    directory.mkdir(parents=True, exist_ok=True)
    return directory


def install_all(clients: list[Client]) -> dict[str, pathlib.Path]:
    cache = cache_directory()
    directories = {}
    with open(cache / "compat.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        for client in clients:
            started = time.monotonic()
            directories[client.name] = once(cache, client.folder, client.inputs, client.make)
            print(f"{client.name}: installed in {time.monotonic() - started:.0f} s", flush=True)
    return directories


def riak_python(protocol: str) -> Command:
    return lambda folder, host, prefix: [
        *(folder / "venv" / "bin" / "python", PYTHON / "riak_client.py", protocol, host),
        *(str(HTTP_PORT), str(PB_PORT), prefix),
    ]


def node_script(script: str) -> Command:
    return lambda folder, host, prefix: ["node", folder / script, host, str(PB_PORT), prefix]


NODE_INPUTS = [COMPAT / "node" / name for name in ("package.json", "package-lock.json", "steps.cjs", "basho.js", "no_riak.js")]
REDIS_NODE_INPUTS = [*(COMPAT / "node-redis" / name for name in ("package.json", "package-lock.json", "client.js", "cluster.js")),
                     COMPAT / "node" / "steps.cjs"]


def redis_python(library: str, *steps: str) -> Client:
    return Client(
        f"PyPI {library}, Redis", "redis-python", [], make_redis_venv,
        lambda folder, host, prefix: [folder / "venv" / "bin" / "python", PYTHON / "redis_client.py", library, host,
                                      str(REDIS_PORT), prefix],
        steps or REDIS,
    )  # fmt: skip


def redis_node(library: str, *steps: str) -> Client:
    return Client(
        f"npm {library}, Redis", "redis-node", REDIS_NODE_INPUTS,
        lambda folder: make_node_modules(folder, REDIS_NODE_INPUTS),
        lambda folder, host, prefix: ["node", folder / "client.js", library, host, str(REDIS_PORT), prefix],
        steps or REDIS,
    )  # fmt: skip


def redis_java(library: str, *steps: str) -> Client:
    return Client(
        f"Maven {library}, Redis", "redis-java", REDIS_JAVA_INPUTS, lambda folder: make_java(folder, "java-redis"),
        lambda folder, host, prefix: ["java", "-cp", f"{folder}/target/classes:{folder}/target/dependency/*",
                                      "RedisCompat", library, host, str(REDIS_PORT), prefix],
        steps,
    )  # fmt: skip


REDIS_JAVA_INPUTS = [COMPAT / "java-redis" / "pom.xml", *sorted((COMPAT / "java-redis" / "src").rglob("*.java"))]
JAVA_INPUTS = [COMPAT / "java" / "pom.xml", COMPAT / "java" / "src" / "main" / "java" / "Compat.java"]
GO_INPUTS = [COMPAT / "go-redis" / name for name in ("go.mod", "go.sum", "main.go", "cluster.go")]
RUST_INPUTS = [COMPAT / "rust" / "Cargo.toml", COMPAT / "rust" / "Cargo.lock", COMPAT / "rust" / "src" / "main.rs"]

CLIENTS = [
    Client("PyPI riak 2.7.0, HTTP", "riak", [], make_riak_venv, riak_python("http"), WITH_DATA_TYPES),
    Client("PyPI riak 2.7.0, PB", "riak", [], make_riak_venv, riak_python("pbc"), WITH_DATA_TYPES),
    Client("PyPI openriak 0.1.4, HTTP", "openriak", [], make_openriak_venv,
           lambda folder, host, prefix: [folder / "venv" / "bin" / "python", PYTHON / "openriak_client.py", host, str(HTTP_PORT), prefix]),
    Client("npm basho-riak-client 2.4.0, PB", "node", NODE_INPUTS,
           lambda folder: make_node_modules(folder, NODE_INPUTS), node_script("basho.js"),
           WITH_DATA_TYPES),
    Client("npm no-riak 1.6.11, PB", "node", NODE_INPUTS,
           lambda folder: make_node_modules(folder, NODE_INPUTS), node_script("no_riak.js")),
    Client("Maven riak-client 2.1.1, PB", "java", JAVA_INPUTS, make_java,
           lambda folder, host, prefix: ["java", "-cp", f"{folder}/target/classes:{folder}/target/dependency/*",
                                         "Compat", host, str(PB_PORT), prefix],
           WITH_DATA_TYPES),
    Client("crate riak 0.3.4, PB", "rust", RUST_INPUTS, make_rust,
           lambda folder, host, prefix: [folder / "target" / "debug" / "dynamo-compat", host, str(PB_PORT), prefix]),
    redis_python("redis"),
    redis_python("django", "value", "expiry", "count"),
    redis_python("flask", "value", "expiry", "keys"),
    redis_python("limits", "script"),
    redis_node("redis", "value", "expiry", "count", "multi", "keys", "hash"),
    redis_node("ioredis", "value", "count", "multi"),
    redis_node("connect-redis", "value", "expiry", "keys"),
    redis_node("keyv", "value", "expiry", "keys"),
    redis_node("rate-limiter-flexible", "script"),
    redis_java("jedis", "value", "count", "multi", "hash"),
    redis_java("spring-cache", "value"),
    redis_java("spring-session", "hash"),
    Client("Go go-redis, Redis", "redis-go", GO_INPUTS, make_go,
           lambda folder, host, prefix: [folder / "client", host, str(REDIS_PORT), prefix], REDIS),
]

# Those that run on a consistent bucket type. The sliding window is a script over two keys.
CONSISTENT_CLIENTS = [*(client for client in CLIENTS if client.name.endswith(", Redis")), redis_python("limits-sliding", "script")]

# Those of redis_cluster.py. They share the installations above.
CLUSTER_CLIENTS = [
    Client("redis-py", "redis-python", [], make_redis_venv,
           lambda folder, host, prefix: [folder / "venv" / "bin" / "python", PYTHON / "redis_cluster_client.py", host,
                                         str(REDIS_PORT), prefix]),
    Client("ioredis", "redis-node", REDIS_NODE_INPUTS, lambda folder: make_node_modules(folder, REDIS_NODE_INPUTS),
           lambda folder, host, prefix: ["node", folder / "cluster.js", host, str(REDIS_PORT), prefix]),
    Client("go-redis", "redis-go", GO_INPUTS, make_go,
           lambda folder, host, prefix: [folder / "client", "cluster", host, str(REDIS_PORT), prefix]),
    Client("Lettuce", "redis-java", REDIS_JAVA_INPUTS, lambda folder: make_java(folder, "java-redis"),
           lambda folder, host, prefix: ["java", "-cp", f"{folder}/target/classes:{folder}/target/dependency/*",
                                         "ClusterCompat", host, str(REDIS_PORT), prefix]),
]
