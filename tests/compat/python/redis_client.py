"""Frameworks over PyPI's redis: redis_client.py redis|django|flask|limits|limits-sliding HOST PORT PREFIX."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable

from steps import equal, expect, run


def plain(host: str, port: int, prefix: str) -> None:
    import redis

    client = redis.Redis(host=host, port=port, protocol=3, decode_responses=True)
    name = f"{prefix}-plain"

    def value() -> None:
        client.set(name, "hello")
        equal(client.mget(name, f"{prefix}-missing"), ["hello", None])
        equal(client.set(name, "again", nx=True), None)
        equal(client.delete(name), 1)

    def expiry() -> None:
        client.set(name, "soon gone", px=300)
        expect(0 < client.pttl(name) <= 300, "no expiry")
        time.sleep(0.4)
        equal(client.get(name), None)

    def count() -> None:
        for _ in range(5):
            client.incr(f"{prefix}-count")
        equal(client.get(f"{prefix}-count"), "5")

    def multi() -> None:
        with client.pipeline() as pipeline:
            equal(pipeline.incr(f"{prefix}-hits").expire(f"{prefix}-hits", 60).execute(), [1, True])

    def keys() -> None:
        names = {f"{prefix}-key-{number}" for number in range(50)}
        client.mset(dict.fromkeys(names, "x"))
        equal(set(client.scan_iter(f"{prefix}-key-*")), names)

    def fields() -> None:
        client.hset(f"{prefix}-hash", mapping={"name": "ann", "visits": 1})
        equal(client.hincrby(f"{prefix}-hash", "visits", 2), 3)
        equal(client.hgetall(f"{prefix}-hash"), {"name": "ann", "visits": "3"})
        client.sadd(f"{prefix}-set", "a", "b")
        equal(client.smembers(f"{prefix}-set"), {"a", "b"})

    def script() -> None:
        with client.lock(f"{prefix}-lock", timeout=5) as lock:
            equal(client.lock(f"{prefix}-lock").acquire(blocking=False), False)
            lock.extend(5)
        equal(client.exists(f"{prefix}-lock"), 0)

    steps = [("value", value), ("expiry", expiry), ("count", count), ("multi", multi), ("keys", keys), ("hash", fields), ("script", script)]
    run(steps)


def django(host: str, port: int, prefix: str) -> None:
    from django.conf import settings

    location = f"redis://{host}:{port}/1"
    settings.configure(
        CACHES={"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": location, "KEY_PREFIX": prefix}},
        SESSION_ENGINE="django.contrib.sessions.backends.cache",
    )
    from django.contrib.sessions.backends.cache import SessionStore
    from django.core.cache import cache

    def value() -> None:
        cache.set("a", {"x": 1}, 30)
        equal(cache.get("a"), {"x": 1})
        cache.set_many({"c": 1, "d": 2}, 10)
        equal(cache.get_many(["c", "d"]), {"c": 1, "d": 2})
        cache.delete_many(["c", "d"])
        equal(cache.get_or_set("c", 5, 10), 5)

    def expiry() -> None:
        expect(cache.touch("a", 1), "cannot renew")
        time.sleep(1.1)
        equal(cache.has_key("a"), False)
        session = SessionStore()
        session["user"] = 1
        session.create()
        session.cycle_key()
        equal(SessionStore(session.session_key)["user"], 1)
        session.flush()

    def count() -> None:
        expect(cache.add("n", 1, 10), "not new")
        equal(cache.add("n", 7, 10), False)
        equal(cache.incr("n", 4), 5)

    run([("value", value), ("expiry", expiry), ("count", count)])


def flask(host: str, port: int, prefix: str) -> None:
    from flask_caching.backends.rediscache import RedisCache

    cache = RedisCache(host, port, key_prefix=f"{prefix}-flask-")

    def value() -> None:
        cache.set("a", {"x": 1}, 5)
        equal(cache.get("a"), {"x": 1})
        cache.set_many({"b": 1, "c": 2})
        equal(cache.get_many("b", "c"), [1, 2])
        equal(cache.delete("a"), True)

    def expiry() -> None:
        cache.set("a", 1, 1)
        time.sleep(1.1)
        equal(cache.has("a"), False)

    def keys() -> None:
        cache.clear()
        equal(cache.get("b"), None)

    run([("value", value), ("expiry", expiry), ("keys", keys)])


def limits(host: str, port: int, prefix: str, sliding: bool = False) -> None:
    from limits import parse, storage, strategies

    strategy = strategies.SlidingWindowCounterRateLimiter if sliding else strategies.FixedWindowRateLimiter
    limiter = strategy(storage.storage_from_string(f"redis://{host}:{port}"))

    def script() -> None:
        equal([limiter.hit(parse("3/hour"), prefix) for _ in range(4)], [True, True, True, False])

    run([("script", script)])


def sliding_limits(host: str, port: int, prefix: str) -> None:
    limits(host, port, prefix, sliding=True)


LIBRARIES: dict[str, Callable[[str, int, str], None]] = {
    "redis": plain,
    "django": django,
    "flask": flask,
    "limits": limits,
    "limits-sliding": sliding_limits,
}
LIBRARIES[sys.argv[1]](sys.argv[2], int(sys.argv[3]), sys.argv[4])
