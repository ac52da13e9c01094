#!/usr/bin/env python3
"""Lets the DynamoDB Streams Kinesis Adapter read a stream to its end while its shards split and a node is killed.

usage: tests/compat/dynamodb_kinesis.py BINARIES
"""

from __future__ import annotations

import pathlib
import subprocess
import sys

from harness.clients import install_all
from harness.dynamodb_client import WITH_DYNAMODB, TableClient, with_stream
from harness.dynamodb_libraries import KINESIS_ADAPTER
from harness.nodes import Cluster, wait_until
from harness.triggers import set_shards

ADDRESSES = [f"127.0.73.{number}" for number in range(1, 4)]
GENERATIONS, ITEMS, WRITES = (1, 2, 4), 20, 600
SHARDS = sum(GENERATIONS)


def main() -> None:
    folder = install_all([KINESIS_ADAPTER])[KINESIS_ADAPTER.name]
    with Cluster(pathlib.Path(sys.argv[1]).resolve(), ADDRESSES, 8, WITH_DYNAMODB) as cluster:
        node = TableClient(ADDRESSES[1])
        arn = node.call("CreateTable", **with_stream("events", GENERATIONS[0], id="N"))["TableDescription"]["LatestStreamArn"]

        def write(numbers: range) -> None:
            for number in numbers:
                TableClient(ADDRESSES[1]).call("PutItem", TableName="events", Item={"id": {"N": str(number % ITEMS)}, "n": {"N": str(number)}})

        def split_into(shards: int) -> None:
            set_shards(node.call, "events", shards)
            wait_until(lambda: len(node.stream("events")["Shards"]) == 2 * shards - 1)

        write(range(WRITES // 3))
        split_into(GENERATIONS[1])
        write(range(WRITES // 3, WRITES // 2))
        with subprocess.Popen(["timeout", "300", *KINESIS_ADAPTER.command(folder, ADDRESSES[0], arn)], stdout=subprocess.PIPE, text=True) as reader:
            try:
                assert reader.stdout is not None
                lines = [next(reader.stdout)]
                cluster.nodes[2].kill()
                write(range(WRITES // 2, WRITES - ITEMS))
                # The adapter learns of this split from the end of shards that it reads.
                while len(lines) < WRITES - ITEMS + GENERATIONS[0]:
                    lines.append(next(reader.stdout))
                split_into(GENERATIONS[2])
                write(range(WRITES - ITEMS, WRITES))
                TableClient(ADDRESSES[1]).call("UpdateTable", TableName="events", StreamSpecification={"StreamEnabled": False})
                while lines.count("end\n") < SHARDS:
                    lines.append(next(reader.stdout))
            finally:
                reader.terminate()
    for item in range(ITEMS):
        found = [int(line.split()[1]) for line in lines if line.startswith(f"{item} ")]
        assert found == list(range(item, WRITES, ITEMS)), (item, found)
    assert len(lines) == WRITES + SHARDS, lines
    print(f"the adapter has read {WRITES} records once and in order, and the ends of {SHARDS} shards of {len(GENERATIONS)} generations")


if __name__ == "__main__":
    main()
