"""The unchanged client libraries: how each is installed, and how its story is run."""

from __future__ import annotations

import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Callable

from harness.nodes import HTTP_PORT, PB_PORT, REDIS_PORT

COMPAT = pathlib.Path(__file__).resolve().parents[2] / "compat"
PYTHON = COMPAT / "python"
CONSTRAINTS = PYTHON / "constraints.txt"
DEBIAN_ROOT = COMPAT.parent / "lib" / "debian_root"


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
    for path in [pathlib.Path(__file__), CONSTRAINTS, *inputs]:
        digest.update(path.read_bytes())
    folder = cache / f"compat-{name}-{digest.hexdigest()[:16]}"
    if not (folder / "complete").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        make(folder)
        (folder / "complete").touch()
    return folder


def pip_install(folder: pathlib.Path, *arguments: str) -> None:
    shell(folder / "venv" / "bin" / "pip", "install", "--quiet", "--constraint", CONSTRAINTS, *arguments)


def make_riak_venv(folder: pathlib.Path) -> None:
    shell(sys.executable, "-m", "venv", folder / "venv")
    # riak 2.7.0 is built the old way, which newer setuptools no longer know.
    pip_install(folder, "setuptools<70", "wheel")
    pip_install(folder, "--no-build-isolation", "riak==2.7.0")


def newer_python() -> str | None:
    """A Python of at least 3.12 on this machine; a command may be there and not work."""
    for command in [*(f"python3.{minor}" for minor in range(16, 11, -1)), "python3"]:
        probe = "import sys, venv; sys.exit(sys.version_info < (3, 12))"
        if shutil.which(command) and subprocess.run([command, "-c", probe], capture_output=True).returncode == 0:
            return command
    return None


def make_openriak_venv(folder: pathlib.Path) -> None:
    if python := newer_python():
        shell(python, "-m", "venv", folder / "venv")
        pip_install(folder, "openriak==0.1.4")
        return
    root = folder / "root"
    shell(DEBIAN_ROOT, "13", root)
    share_way_to_pypi(root)
    shell("chroot", root, "apt-get", "update", "--quiet")
    shell("chroot", root, "apt-get", "install", "--yes", "--no-install-recommends", "python3-venv")
    shell("chroot", root, "python3", "-m", "venv", "/venv")
    shutil.copy(CONSTRAINTS, root)
    shell("chroot", root, "/venv/bin/pip", "install", "--quiet", "--constraint", f"/{CONSTRAINTS.name}", "openriak==0.1.4")
    (root / "driver").mkdir()


def share_way_to_pypi(root: pathlib.Path) -> None:
    """pip in the root reaches packages as this machine's does: same settings, same authorities."""
    for config in (pathlib.Path("/etc/pip.conf"), pathlib.Path.home() / ".config" / "pip" / "pip.conf"):
        if config.exists():
            shutil.copy(config, root / "etc" / "pip.conf")
    authorities = pathlib.Path("/etc/ssl/certs/ca-certificates.crt")
    if authorities.exists():
        shutil.copy(authorities, root / "etc" / "ssl" / "certs" / authorities.name)


def openriak_command(folder: pathlib.Path) -> list[str | pathlib.Path]:
    root = folder / "root"
    if not root.exists():
        return [folder / "venv" / "bin" / "python", PYTHON / "openriak_client.py"]
    for script in ("openriak_client.py", "steps.py"):
        shutil.copy(PYTHON / script, root / "driver" / script)
    return ["chroot", root, "/venv/bin/python", "/driver/openriak_client.py"]


def make_node_modules(folder: pathlib.Path, inputs: list[pathlib.Path]) -> None:
    for path in inputs:
        shutil.copy(path, folder / path.name)
    shell("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--silent", cwd=folder)


def make_redis_venv(folder: pathlib.Path) -> None:
    shell(sys.executable, "-m", "venv", folder / "venv")
    packages = ("redis==5.2.1", "django==4.2.17", "flask-caching==2.3.0", "limits==4.2")
    pip_install(folder, *packages)


def make_java(folder: pathlib.Path, sources: str = "java") -> None:
    shutil.copytree(COMPAT / sources, folder, dirs_exist_ok=True)
    shell("mvn", "-q", "-B", "package", cwd=folder)


def make_rust(folder: pathlib.Path) -> None:
    shutil.copytree(COMPAT / "rust", folder, dirs_exist_ok=True)
    shell("cargo", "build", "--locked", "--quiet", cwd=folder)


def make_go(folder: pathlib.Path, sources: str = "go-redis") -> None:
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
    Client("PyPI openriak 0.1.4, HTTP", "openriak", [DEBIAN_ROOT], make_openriak_venv,
           lambda folder, host, prefix: [*openriak_command(folder), host, str(HTTP_PORT), prefix]),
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
    Client("Go go-redis 9.7.3, Redis", "redis-go", GO_INPUTS, make_go,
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
