"""An issuer of tokens like that of Kubernetes, and the requests that exchange them. It needs only the program openssl."""

from __future__ import annotations

import base64
import json
import pathlib
import re
import socket
import ssl
import subprocess
import time
import urllib.parse
from typing import Any

from harness.bound_clients import DYNAMODB_PORT, ask_http

ISSUER, AUDIENCE = "https://kubernetes.default.svc", "demo.store.svc"
ROLE_PREFIX = "arn:aws:iam::000000000000:role/"


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*arguments: str | pathlib.Path, stdin: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=stdin, capture_output=True, check=True).stdout


class Issuer:
    def __init__(self, key_file: pathlib.Path) -> None:
        self._key_file = key_file
        openssl("genrsa", "-out", key_file, "2048")

    def section(self, **more: object) -> dict[str, object]:
        """The value of token_issuer in a users file."""
        modulus = openssl("rsa", "-in", self._key_file, "-noout", "-modulus").decode().strip().partition("=")[2]
        key = {"use": "sig", "kty": "RSA", "kid": "first", "alg": "RS256", "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}
        return {"issuer": ISSUER, "audience": AUDIENCE, "keys": [key], **more}

    def token(self, account: str = "shop:app", algorithm: str = "RS256", **over: Any) -> str:
        """A claim whose value is None is left out."""
        now = int(time.time())
        claims = {"iss": ISSUER, "aud": [AUDIENCE], "sub": f"system:serviceaccount:{account}", "nbf": now, "exp": now + 3600,
                  "kubernetes.io": {"pod": {"name": "app-0"}}, **over}  # fmt: skip
        parts = ({"alg": algorithm, "kid": "first"}, {name: value for name, value in claims.items() if value is not None})
        signed = ".".join(base64url(json.dumps(part).encode()) for part in parts)
        return f"{signed}.{base64url(openssl('dgst', '-sha256', '-sign', self._key_file, stdin=signed.encode()))}"


def log_in(host: str, token: str, user: str = "shop", authority: pathlib.Path | None = None, **more: str) -> dict[str, str]:
    """The texts of the answer's elements by their names. Without an authority, the request is plaintext."""
    form = {"Action": "AssumeRoleWithWebIdentity", "RoleArn": ROLE_PREFIX + user, "RoleSessionName": "test", "WebIdentityToken": token, **more}
    connected = socket.create_connection((host, DYNAMODB_PORT), timeout=20)
    if authority is not None:
        connected = ssl.create_default_context(cafile=authority).wrap_socket(connected, server_hostname="localhost")
    _, answer = ask_http(connected, "POST", "/", urllib.parse.urlencode(form).encode(), {"Content-Type": "application/x-www-form-urlencoded"})
    return dict(re.findall(r"<(\w+)>([^<]*)</", answer.decode()))


def login_files(credentials: dict[str, str]) -> dict[str, str]:
    """For a Binding."""
    return {"AWS_ACCESS_KEY_ID": credentials["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": credentials["SecretAccessKey"],
            "AWS_SESSION_TOKEN": credentials["SessionToken"]}  # fmt: skip
