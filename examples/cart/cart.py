#!/usr/bin/env python3
"""The shopping cart of the Dynamo paper (section 4.4) over HTTP, with the Python standard library only.

usage: cart.py [--url URL] add CART ITEM...      add items to a cart
       cart.py [--url URL] remove CART ITEM...   remove items from a cart
       cart.py [--url URL] show CART             print the items of a cart
       cart.py [--url URL] party CART SHOPPERS ITEMS
                                                 SHOPPERS threads concurrently add ITEMS items each; fails if
                                                 any of them is missing afterwards

The default URL is $CART_URL, or the content of $SERVICE_BINDING_ROOT/*/uri (the mounted binding Secret), or
http://127.0.0.1:8098. The login and the certificate authority come from the same Secret.

A cart is a set, which the store merges: no addition is lost, and an item that is added concurrently with its
removal stays in the cart, as section 4.4 requires. The bucket type is created once:

    dynamoctl type create sets --datatype set
"""

from __future__ import annotations

import argparse
import base64
import glob
import json
import os
import sys
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

ATTEMPTS = 5  # A retry usually reaches another node if one is stopping. Additions and removals can be repeated.


class Store:
    """Stores carts in a bucket of the type "sets"."""

    def __init__(self, url: str, login: str = "") -> None:
        """`login`: NAME:PASSWORD; empty if the store has no users."""
        self.url = url.rstrip("/")
        self.login = login

    def items(self, cart: str) -> list[str]:
        return list(self._request(cart).get("value", []))

    def add(self, cart: str, items: list[str]) -> None:
        self._request(cart, {"add_all": items})

    def remove(self, cart: str, items: list[str]) -> None:
        """Removes what a read has shown; the context identifies it."""
        shown = self._request(cart)
        if shown:
            self._request(cart, {"remove_all": items, "context": shown["context"]})

    def _request(self, cart: str, change: dict[str, Any] | None = None) -> dict[str, Any]:
        """Reads the cart, or changes it. Returns the store's answer, which is empty if there is no cart."""
        request = urllib.request.Request(f"{self.url}/types/sets/buckets/carts/datatypes/{urllib.parse.quote(cart, safe='')}")
        if self.login:
            request.add_header("Authorization", "Basic " + base64.b64encode(self.login.encode()).decode())
        if change is not None:
            request.data = json.dumps(change).encode()
            request.add_header("Content-Type", "application/json")
        for attempt in range(1, ATTEMPTS + 1):
            try:
                with urllib.request.urlopen(request, timeout=10) as answer:
                    return dict(json.loads(answer.read() or "{}"))
            except urllib.error.HTTPError as error:
                if error.code == 404 and change is None:
                    return {}
                if error.code < 500 or attempt == ATTEMPTS:
                    raise SystemExit(f"{cart}: {error.code} {error.read().decode(errors='replace').strip()}") from error
            except OSError as error:
                if attempt == ATTEMPTS:
                    raise SystemExit(f"{cart}: {error}") from error
        raise AssertionError("unreachable")


def party(store: Store, cart: str, shoppers: int, items: int) -> int:
    expected = {f"{shopper}-{item}" for shopper in range(shoppers) for item in range(items)}
    with ThreadPoolExecutor(shoppers) as pool:
        list(pool.map(lambda item: store.add(cart, [item]), expected))
    missing = expected - set(store.items(cart))
    print(f"{len(expected)} concurrent additions by {shoppers} shoppers, {len(missing)} missing")
    return 1 if missing else 0


def bound_path(key: str) -> str:
    """The file of a key of the mounted binding Secret; empty if there is none."""
    found = glob.glob(os.path.join(os.environ.get("SERVICE_BINDING_ROOT", "/bindings"), "*", key))
    return found[0] if found else ""


def bound(key: str) -> str:
    if not bound_path(key):
        return ""
    with open(bound_path(key), encoding="utf-8") as file:
        return file.read()


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="The shopping cart of the Dynamo paper.")
    parser.add_argument("--url", default=os.environ.get("CART_URL") or bound("uri") or "http://127.0.0.1:8098")
    commands = parser.add_subparsers(dest="command", required=True)
    for command in ("add", "remove", "show", "party"):
        commands.add_parser(command).add_argument("cart")
    for command in ("add", "remove"):
        commands.choices[command].add_argument("items", nargs="+")
    for count in ("shoppers", "items"):
        commands.choices["party"].add_argument(count, type=int)
    given = parser.parse_args(arguments)
    if authority := bound_path("ca.crt"):
        os.environ.setdefault("SSL_CERT_FILE", authority)
    store = Store(given.url, f"{bound('username')}:{bound('password')}" if bound("username") else "")
    if given.command == "party":
        return party(store, given.cart, given.shoppers, given.items)
    if given.command == "add":
        store.add(given.cart, given.items)
    if given.command == "remove":
        store.remove(given.cart, given.items)
    print("\n".join(store.items(given.cart)))
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
