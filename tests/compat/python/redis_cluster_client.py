"""The cluster client of redis-py: redis_cluster_client.py HOST PORT PREFIX. It runs the steps of ../redis_cluster.py."""

from __future__ import annotations

import sys

import redis
from redis.cluster import LoadBalancingStrategy
from steps import expect

host, port, prefix = sys.argv[1:]
client = redis.RedisCluster(host=host, port=int(port), decode_responses=True)
KEYS = [f"{prefix}-{number}" for number in range(50)]


def write(value: str) -> None:
    for key in KEYS:
        client.set(key, value)
        expect(client.eval("return redis.call('GET', KEYS[1])", 1, key) == value, key)
    expect(client.mget_nonatomic(KEYS) == [value] * len(KEYS), "the values of a pipeline")


def everywhere(_: str) -> None:
    expect(set(client.scan_iter(f"{prefix}-*")) == set(KEYS), "the keys of a scan")
    expect(client.evalsha(client.script_load("return 1"), 1, KEYS[0]) == 1, "a loaded script")
    expect(client.cluster_keyslot(KEYS[0]) == client.keyslot(KEYS[0]), "the slot")
    expect(len(client.cluster_shards()) == len(client.cluster_nodes()), "a shard for each node")
    node = client.get_node_from_key(KEYS[0])
    with redis.RedisCluster(host=node.host, port=node.port, load_balancing_strategy=LoadBalancingStrategy.ROUND_ROBIN) as reader:
        expect(all(reader.get(key) for key in KEYS), "reads at replicas")


STEPS = {"write": write, "everywhere": everywhere, "refresh": lambda _: client.nodes_manager.initialize()}
for line in sys.stdin:
    step, argument = line.split()
    try:
        STEPS[step](argument)
        print("ok", flush=True)
    except AssertionError as error:
        print(f"WRONG {error}", flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        print(f"FAIL {error!r}", flush=True)
