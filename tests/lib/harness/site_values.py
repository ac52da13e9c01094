"""Each kind of value as a set of numbers: siblings, elements, fields, or the bits of a sum. A call that fails raises OSError."""

from __future__ import annotations

import dataclasses
import http.client
import json
import re
from typing import Any

from harness.regions import Client, Node, ask

KINDS = ("siblings", "counters", "sets", "hash", "sum")
NUMBERS_MAX = 60


def bits_of(total: int) -> set[int]:
    return {bit for bit in range(64) if total >> bit & 1}


@dataclasses.dataclass(frozen=True)
class Key:
    kind: str
    name: str

    @property
    def _of_redis(self) -> bool:
        return self.kind in ("hash", "sum")

    def _redis(self, node: Node, command: str, *words: object) -> Any:
        reply = Client(node.address).call(*(str(word).encode() for word in (command, self.name, *words)))
        if isinstance(reply, bytes) and reply.startswith(b"-"):
            raise OSError(reply)
        return reply

    def _http(self, node: Node, method: str, body: object = None) -> str:
        path = f"/types/{self.kind}/buckets/0/{'keys' if self.kind == 'siblings' or method == 'DELETE' else 'datatypes'}/{self.name}"
        connection = http.client.HTTPConnection(node.address, 8098, timeout=30)
        try:
            headers = {"Content-Type": "application/json", "Accept": "multipart/mixed, application/json"}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        except http.client.HTTPException as error:
            raise OSError(error) from error
        finally:
            connection.close()
        if answer.status >= 400 and (answer.status != 404 or body is not None):
            raise OSError(text)
        return "" if answer.status == 404 else text

    def add(self, node: Node, number: int) -> None:
        if self.kind == "hash":
            self._redis(node, "hset", number, "")
        elif self.kind == "sum":
            self._redis(node, "incrby", 1 << number)
        else:
            self._http(node, "POST", {"increment": 1 << number} if self.kind == "counters" else {"add": f"<{number}>"})

    def read(self, node: Node) -> set[int]:
        if self._of_redis:
            return set(map(int, self._redis(node, "hkeys"))) if self.kind == "hash" else bits_of(int(self._redis(node, "get") or 0))
        text = self._http(node, "GET")
        return bits_of(json.loads(text)["value"]) if text and self.kind == "counters" else set(map(int, re.findall(r"<(\d+)>", text)))

    def delete(self, node: Node) -> None:
        if self._of_redis:
            self._redis(node, "del")
        else:
            self._http(node, "DELETE")

    def digests(self, node: Node) -> list[str]:
        """Of the copies at the node's site, also of tombstones."""
        holders = ask(node, f"/locate?type={'redis' if self._of_redis else self.kind}&bucket=0&key={self.name}")["holders"]
        return [holder["digest"] for holder in holders if holder["hasObject"]]
