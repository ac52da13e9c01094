"""Access to the test cluster: commands and waits with timeouts, and diagnosis after a failure."""

from __future__ import annotations

import atexit
import functools
import http.client
import json
import pathlib
import socket
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Callable

HERE = pathlib.Path(__file__).resolve().parent
# API paths of the kinds that are not at api/v1/namespaces/NAMESPACE/KIND.
KINDS = {"dyn": "apis/dynamo.internal/v1alpha1/namespaces/{}/dynamoclusters", "statefulsets": "apis/apps/v1/namespaces/{}/statefulsets",
         "pvc": "api/v1/namespaces/{}/persistentvolumeclaims", "pv": "api/v1/persistentvolumes", "nodes": "api/v1/nodes",
         **{kind: f"apis/dynamo.internal/v1alpha1/namespaces/{{}}/{kind}" for kind in ("dynamobackups", "dynamorestores")}}


class Failed(Exception):
    """A failed step. The message has the expected and the actual state."""


def run(*command: str | pathlib.Path, stdin: str | None = None, seconds: float = 120) -> str:
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=seconds)
    except subprocess.TimeoutExpired as late:
        raise Failed(f"{' '.join(map(str, command))}: timed out after {seconds} s") from late
    if done.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))}: {(done.stdout + done.stderr).strip()[-2000:]}")
    return done.stdout


class _Connection(http.client.HTTPConnection):
    """An HTTP connection to a Unix socket."""

    def __init__(self, path: str) -> None:
        super().__init__("localhost", timeout=30)
        self._path = path

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


@functools.cache
def api_socket() -> str:
    """A socket that kubectl proxy connects to the API server until this program ends. Requests take milliseconds of
    CPU time, kubectl takes hundreds."""
    directory = tempfile.TemporaryDirectory()
    path = f"{directory.name}/api"
    proxy = subprocess.Popen([HERE / "cluster", "shell", "kubectl", "proxy", f"--unix-socket={path}"], stdout=subprocess.PIPE, text=True)
    atexit.register(directory.cleanup)
    atexit.register(proxy.terminate)
    if not proxy.stdout.readline():
        raise Failed(f"kubectl proxy ended unexpectedly: {proxy.wait()}")
    return path


class Kubernetes:
    """kubectl in one namespace. `binaries` is the directory of the tested programs."""

    def __init__(self, namespace: str, binaries: pathlib.Path) -> None:
        self.namespace = namespace
        self.binaries = binaries.resolve()

    def shell(self, *command: str, stdin: str | None = None, seconds: float = 120) -> str:
        """Runs a command in the cluster's network."""
        return run(HERE / "cluster", "shell", *command, stdin=stdin, seconds=seconds)

    def kubectl(self, *arguments: str, stdin: str | None = None, seconds: float = 120) -> str:
        return self.shell("kubectl", "--namespace", self.namespace, *arguments, stdin=stdin, seconds=seconds)

    def wait_until_node_is_ready(self, kube_node: str) -> None:
        """Deletes a node, also if its Node object was deleted and created again."""
        self.shell("kubectl", "wait", "--for=create", f"node/{kube_node}", "--timeout=60s")
        self.shell("kubectl", "wait", "--for=condition=Ready", f"node/{kube_node}", "--timeout=90s")

    def get(self, kind: str, name: str = "", *, labels: str = "", fields: str = "") -> dict:
        """The object of that name. Without a name, the list of all objects that match both selectors."""
        path = KINDS.get(kind, f"api/v1/namespaces/{{}}/{kind}").format(self.namespace)
        query = urllib.parse.urlencode({"labelSelector": labels, "fieldSelector": fields})
        connection = _Connection(api_socket())
        try:
            connection.request("GET", f"/{path}/{name}" if name else f"/{path}?{query}")
            answer = connection.getresponse()
            said = answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"get {kind} {name}: {error}") from error
        finally:
            connection.close()
        if answer.status != http.client.OK:
            raise Failed(f"get {kind} {name}: {said}")
        return json.loads(said)

    def apply(self, text: str) -> None:
        self.kubectl("apply", "--filename", "-", stdin=text)

    def exec(self, pod: str, *command: str, seconds: float = 120) -> str:
        return self.kubectl("exec", pod, "--", *command, seconds=seconds)

    def ctl(self, pod: str, *arguments: str) -> str:
        """Runs dynamoctl in the pod of a node, against that node."""
        return self.exec(pod, "dynamoctl", *arguments)

    def start(self, *arguments: str) -> subprocess.Popen:
        """Runs kubectl in the background."""
        return subprocess.Popen([HERE / "cluster", "shell", "kubectl", "--namespace", self.namespace, *arguments],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def watch(self, *arguments: str) -> Watch:
        """Runs `kubectl get --watch` until it is stopped."""
        return Watch(self.start(*arguments, "--watch"))

    def explain(self) -> None:
        """Prints the state that helps to diagnose a failure."""
        for arguments in (["get", "all,pvc,dyn", "--output", "wide"], ["get", "events", "--sort-by", ".lastTimestamp"],
                          ["describe", "pods"], ["logs", "--selector", "app", "--tail", "30", "--prefix"],
                          ["logs", "--selector", "app.kubernetes.io/name", "--tail", "30", "--prefix"]):
            try:
                print(f"--- kubectl {' '.join(arguments)}\n{self.kubectl(*arguments)[-6000:]}")
            except Failed as failed:
                print(failed)


class Watch:
    """A running `kubectl get --watch`."""

    def __init__(self, process: subprocess.Popen) -> None:
        self._process = process

    def stop(self) -> str:
        """Stops the command and returns its output."""
        self._process.terminate()
        return self._process.communicate(timeout=10)[0]


def wait_for(what: str, seconds: float, condition: Callable[[], object]) -> float:
    """Waits until `condition` is true and returns the seconds that it took. Exceptions count as false. The interval
    grows with the waiting time."""
    started, last = time.monotonic(), ""
    while time.monotonic() - started < seconds:
        try:
            if condition():
                return time.monotonic() - started
            last = ""
        except (Failed, KeyError, IndexError, ValueError) as error:
            last = f": {error}"
        time.sleep(min(1.0, 0.2 + (time.monotonic() - started) / 50))
    raise Failed(f"timed out after {seconds:.0f} s waiting for {what}{last}")
