"""Writes ten orders a second to the table orders, and reads earlier ones back. It is the load for the drills.

`app.py check TABLE` counts the orders in a restored copy of the table, and then deletes the copy.
"""

from __future__ import annotations

import collections
import itertools
import os
import pathlib
import random
import sys
import time
import uuid

import boto3
from botocore.client import BaseClient
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

TABLE = "orders"
PAUSE_SECONDS, ORDERS_OF_A_REPORT = 0.1, 20
# With the SDK's timeouts of a minute, a request would wait that long for a node that has lost its power.
PATIENCE = Config(connect_timeout=1, read_timeout=6, retries={"mode": "standard", "max_attempts": 8})


def await_access(client: BaseClient) -> None:
    """The nodes learn of a new user up to a minute after the operator has written its keys."""
    while True:
        try:
            client.list_tables()
            return
        except (BotoCoreError, ClientError) as error:
            print(f"waiting for the store: {error}", flush=True)
            time.sleep(2)


def create_table(client: BaseClient) -> None:
    try:
        client.create_table(
            TableName=TABLE,
            BillingMode="PAY_PER_REQUEST",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        )
    except client.exceptions.ResourceInUseException:
        pass
    client.get_waiter("table_exists").wait(TableName=TABLE, WaiterConfig={"Delay": 1, "MaxAttempts": 600})


def keep_ordering(client: BaseClient) -> None:
    till, written, failed, missing = uuid.uuid4().hex[:8], 0, 0, 0
    for attempt in itertools.count(1):
        try:
            client.put_item(TableName=TABLE, Item={"id": {"S": f"{till}/{written}"}, "article": {"S": "milk"}})
            written += 1
            earlier = {"id": {"S": f"{till}/{random.randrange(written)}"}}
            missing += "Item" not in client.get_item(TableName=TABLE, Key=earlier, ConsistentRead=True)
        except (BotoCoreError, ClientError) as error:
            failed += 1
            print(error, flush=True)
        if attempt % ORDERS_OF_A_REPORT == 0:
            print(f"{written} orders written, {failed} requests failed, {missing} orders missing", flush=True)
            pathlib.Path("/tmp/ready").touch()
        time.sleep(PAUSE_SECONDS)


def check(client: BaseClient, copy: str) -> int:
    """The application numbers its orders, so a table as it was at one time has no gaps."""
    numbers: dict[str, set[int]] = collections.defaultdict(set)
    for page in client.get_paginator("scan").paginate(TableName=copy):
        for item in page["Items"]:
            till, _, number = item["id"]["S"].partition("/")
            numbers[till].add(int(number))
    missing = sum(max(found) + 1 - len(found) for found in numbers.values())
    print(f"{copy} has {sum(map(len, numbers.values()))} orders, and {missing} are missing among them")
    client.delete_table(TableName=copy)
    return 0 if numbers and not missing else 1


def main() -> int:
    client = boto3.client("dynamodb", endpoint_url=os.environ["AWS_ENDPOINT_URL_DYNAMODB"], config=PATIENCE)
    if len(sys.argv) == 3 and sys.argv[1] == "check" and sys.argv[2] != TABLE:
        return check(client, sys.argv[2])
    if len(sys.argv) > 1:
        sys.exit(__doc__)
    await_access(client)
    create_table(client)
    keep_ordering(client)
    return 0


if __name__ == "__main__":
    sys.exit(main())
