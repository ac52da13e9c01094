"""The AWS CLI, and OpenTofu with AWS's provider, which micromamba installs from conda-forge into the cache directory."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Sequence
from typing import Any

from harness.clients import Client, NotInstalled, install_all, shell
from harness.dynamodb_libraries import SECRET

TOFU, PROVIDER = "1.11.5", "6.46.0"
REGION = "us-west-2"
PREAMBLE = """
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
provider "aws" {
  skip_metadata_api_check = true
  endpoints {
    dynamodb = "%(endpoint)s"
    kms      = "%(endpoint)s"
    sts      = "%(endpoint)s"
  }
}
"""


def make_tofu(folder: pathlib.Path) -> None:
    if not shutil.which("micromamba"):
        raise NotInstalled("OpenTofu comes from conda-forge: put micromamba into PATH")
    shell("micromamba", "create", "--yes", "--prefix", folder / "env", "--override-channels", "--channel", "conda-forge",
          f"opentofu={TOFU}", f"terraform-provider-aws={PROVIDER}")  # fmt: skip


def run_tool(command: Sequence[str | pathlib.Path], endpoint: str, home: str) -> str:
    """The tool signs as the user "app", and gets none of the caller's settings for AWS."""
    environment = {name: value for name, value in os.environ.items() if not name.upper().startswith(("AWS_", "TF_")) and "PROXY" not in name.upper()}
    environment |= {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": "app", "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_DEFAULT_REGION": REGION,
                    "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
                    "TF_CLI_CONFIG_FILE": os.devnull, "CHECKPOINT_DISABLE": "1"}  # fmt: skip
    done = subprocess.run(command, cwd=home, env=environment, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def aws_dynamodb(words: Sequence[str], endpoint: str, home: str) -> Any:
    return json.loads(run_tool(["aws", "--endpoint-url", endpoint, "--output", "json", "dynamodb", *words], endpoint, home))


def apply_definitions(resources: str, endpoint: str, home: str) -> None:
    """Fails unless the next plan is empty. `home` keeps the state for a later call."""
    client = Client("conda-forge opentofu", f"opentofu-{TOFU}-{PROVIDER}", [], make_tofu, lambda *_: [])
    installed = install_all([client])[client.name] / "env"
    (pathlib.Path(home) / "main.tf").write_text(PREAMBLE % {"endpoint": endpoint} + resources)
    for command in (("init", f"-plugin-dir={installed / 'plugins'}"), ("apply", "-auto-approve"), ("plan", "-detailed-exitcode")):
        run_tool([installed / "bin" / "tofu", *command, "-no-color", "-input=false"], endpoint, home)
