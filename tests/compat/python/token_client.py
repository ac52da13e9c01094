"""Writes and reads an item until it fails, with nothing but the environment for a configuration."""

import itertools
import time

import boto3

orders = boto3.resource("dynamodb").Table("orders")
for number in itertools.count():
    orders.put_item(Item={"id": "python", "number": number})
    assert orders.get_item(Key={"id": "python"}, ConsistentRead=True)["Item"]["number"] == number
    print("ok", flush=True)
    time.sleep(0.05)
