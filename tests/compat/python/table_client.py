"""The AWS CLI, and PyPI's libraries for DynamoDB: table_client.py LIBRARY ENDPOINT TABLE."""

from __future__ import annotations

import decimal
import json
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from steps import equal, run

LIBRARY, ENDPOINT, TABLE = sys.argv[1:]
Steps = list[Callable[[], None]]


def definition(**types: str) -> dict[str, Any]:
    return {"TableName": TABLE, "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{"AttributeName": name, "KeyType": kind} for name, kind in zip(types, ("HASH", "RANGE"), strict=False)],
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()]}  # fmt: skip


def fails_its_condition(call: Callable[[], object]) -> None:
    try:
        call()
    except Exception as error:  # Each library has its own class.
        if "ConditionalCheckFailed" not in str(error):
            raise
    else:
        raise AssertionError("a false condition was accepted")


def awscli() -> Steps:
    written = {"id": {"S": "é"}, "n": {"N": "1"}}

    def aws(command: str, **request: Any) -> Any:
        arguments = ["--endpoint-url", ENDPOINT, "--output", "json", "--cli-input-json", json.dumps({"TableName": TABLE} | request)]
        return json.loads(subprocess.check_output(["aws", "dynamodb", command, *arguments]) or "{}")

    def table() -> None:
        equal(aws("create-table", **definition(id="S"))["TableDescription"]["TableStatus"], "ACTIVE")

    def item() -> None:
        aws("put-item", Item=written)

    def query() -> None:
        equal(aws("query", KeyConditionExpression="id = :i", ExpressionAttributeValues={":i": written["id"]})["Items"], [written])

    return [table, item, query]


def sdk() -> Steps:
    import boto3
    from boto3.dynamodb.conditions import Attr, Key

    service = boto3.resource("dynamodb", endpoint_url=ENDPOINT)
    orders, key = service.Table(TABLE), {"customer": "ann", "placed": 0}

    def table() -> None:
        service.create_table(**definition(customer="S", placed="N")).wait_until_exists()

    def item() -> None:
        written = key | {"price": decimal.Decimal("1." + "3" * 37), "tags": {"é", "b"}, "more": [b"\0\xff", None, {"paid": True}]}
        orders.put_item(Item=written)
        equal(orders.get_item(Key=key)["Item"], written)

    def condition() -> None:
        fails_its_condition(lambda: orders.put_item(Item=key, ConditionExpression=Attr("customer").not_exists()))
        check = {"TableName": TABLE, "Key": key, "ConditionExpression": "attribute_not_exists(tags)"}
        fails_its_condition(lambda: service.meta.client.transact_write_items(TransactItems=[{"ConditionCheck": check}]))
        orders.delete_item(Key=key, ConditionExpression=Attr("tags").contains("é"))

    def batch() -> None:
        with orders.batch_writer() as writer:
            for placed in range(60):
                writer.put_item(Item=key | {"placed": placed})

    def query() -> None:
        wanted = Key("customer").eq("ann") & Key("placed").between(5, 24)
        pages = service.meta.client.get_paginator("query").paginate(TableName=TABLE, KeyConditionExpression=wanted, Limit=7)
        equal([each["placed"] for page in pages for each in page["Items"]], list(range(5, 25)))
        orders.delete()
        orders.wait_until_not_exists()

    return [table, item, condition, batch, query]


def pynamodb() -> Steps:
    from pynamodb import attributes, connection, indexes, models, transactions

    class ByPrice(indexes.LocalSecondaryIndex):
        class Meta:
            projection = indexes.AllProjection()

        customer, price = attributes.UnicodeAttribute(hash_key=True), attributes.NumberAttribute(range_key=True)

    class Order(models.Model):
        class Meta:
            table_name, host, billing_mode, max_retry_attempts = TABLE, ENDPOINT, "PAY_PER_REQUEST", 0

        customer, placed = attributes.UnicodeAttribute(hash_key=True), attributes.NumberAttribute(range_key=True)
        price, version, expires = attributes.NumberAttribute(), attributes.VersionAttribute(), attributes.TTLAttribute(null=True)
        by_price = ByPrice()

    def table() -> None:
        Order.create_table(wait=True)

    def item() -> None:
        Order("bob", 1, price=5).save()
        Order.get("bob", 1).update([Order.price.add(2)])
        equal(Order.get("bob", 1).price, 7)

    def condition() -> None:
        first, second = Order.get("bob", 1), Order.get("bob", 1)
        with transactions.TransactWrite(connection=connection.Connection(host=ENDPOINT, max_retry_attempts=0)) as transaction:
            transaction.save(first)
            transaction.save(Order("eve", 1, price=1))
        fails_its_condition(second.save)

    def batch() -> None:
        with Order.batch_write() as writer:
            for placed in range(30):
                writer.save(Order("ann", placed, price=-placed))
        equal(len(list(Order.batch_get([("ann", placed) for placed in range(40)]))), 30)

    def query() -> None:
        equal([order.placed for order in Order.by_price.query("ann", Order.price > -4, page_size=3)], [3, 2, 1, 0])

    return [table, item, condition, batch, query]


def celery() -> Steps:
    from celery import Celery

    app = Celery(broker="memory://", backend=f"dynamodb://@us-east-1/{TABLE}?ttl_seconds=600")
    app.conf.update(dynamodb_endpoint_url=ENDPOINT, task_always_eager=True, task_store_eager_result=True)

    @app.task
    def add(first: int, second: int) -> int:
        return first + second

    def item() -> None:
        task = add.delay(2, 3).id
        equal(app.backend.get_task_meta(task, cache=False)["result"], 5)
        app.backend.forget(task)
        equal(app.backend.get_task_meta(task, cache=False)["status"], "PENDING")

    return [item]


def powertools() -> Steps:
    import boto3
    from aws_lambda_powertools.utilities.idempotency import DynamoDBPersistenceLayer, idempotent_function

    client, paid = boto3.client("dynamodb", endpoint_url=ENDPOINT), []

    @idempotent_function(data_keyword_argument="order", persistence_store=DynamoDBPersistenceLayer(TABLE, boto3_client=client))
    def pay(order: str) -> int:
        paid.append(order)
        return len(paid)

    def table() -> None:
        client.create_table(**definition(id="S"))

    def condition() -> None:
        equal([pay(order=order) for order in "abab"], [1, 2, 1, 2])

    return [table, condition]


LIBRARIES = {"awscli": awscli, "boto3": sdk, "pynamodb": pynamodb, "celery": celery, "aws-lambda-powertools": powertools}
run([(step.__name__, step) for step in LIBRARIES[LIBRARY]()])
