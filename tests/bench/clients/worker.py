# SPDX-License-Identifier: Apache-2.0
"""worker.py python|asyncio TREE ADDRESSES: a worker of compare.py."""
import asyncio
import itertools
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

LIBRARY, TREE, ADDRESSES = sys.argv[1:]
KEYS = [f"user:{number:011}" for number in range(1000)]
VALUE, BATCH = b"v" * 100, 100
Calls = dict[tuple[str, bool], Callable[[Any], Any]]  # by name, and whether they take a batch


def redis_calls() -> Calls:
    import hiredis
    import redis.asyncio

    def pipeline(method: str, keys: list[str], *value: bytes) -> Any:
        line = db.pipeline(transaction=False)
        add = getattr(line, method)
        for key in keys:
            add(key, *value)
        return line.execute()

    module = redis.asyncio if LIBRARY == "asyncio" else redis
    db = module.Redis.from_url(f"redis://{ADDRESSES}", max_connections=1000)
    print(f"redis-py {redis.__version__} with its hiredis {hiredis.__version__}", flush=True)
    return {("get", False): db.get, ("put", False): lambda key: db.set(key, VALUE),
            ("get", True): lambda keys: pipeline("get", keys),
            ("put", True): lambda keys: pipeline("set", keys, VALUE)}


def quorate_calls() -> Calls:
    sys.path.insert(0, f"{TREE}/client/python")
    import quorate

    kind = quorate.AsyncClient if LIBRARY == "asyncio" else quorate.Client
    db = kind(ADDRESSES, timeout=20).bucket("b")
    print(quorate.__version__, flush=True)
    return {("get", False): db.get, ("put", False): lambda key: db.put(key, VALUE),
            ("get", True): db.get_many,
            ("put", True): lambda keys: db.put_many(dict.fromkeys(keys, VALUE))}


def run(name: str, callers: int, seconds: float) -> int:
    """Returns the number of keys."""
    def arguments() -> Iterator[Any]:
        while time.monotonic() < end:
            at = next(numbers) % len(KEYS)
            yield KEYS[at] if callers else KEYS[at:at + BATCH]

    def check(result: Any) -> None:
        for one in () if name == "put" else (result,) if callers else result:
            assert (one if TREE == "redis" else one.value) == VALUE

    def work(_: int = 0) -> None:
        for argument in arguments():
            check(call(argument))

    async def work_async() -> None:
        for argument in arguments():
            check(await call(argument))

    async def gather() -> None:
        await asyncio.gather(*(work_async() for _ in range(callers or 1)))

    call, numbers = calls[name, not callers], itertools.count(0, 1 if callers else BATCH)
    end = time.monotonic() + seconds
    if LIBRARY == "asyncio":
        loop.run_until_complete(gather())
    elif callers > 1:
        list(threads.map(work, range(callers)))
    else:
        work()
    return next(numbers)


calls = redis_calls() if TREE == "redis" else quorate_calls()
loop, threads = asyncio.new_event_loop(), ThreadPoolExecutor(1024)
for line in sys.stdin:
    words, before = line.split(), time.process_time()
    count = run(words[0], int(words[1]), float(words[2]))
    print(count, round((time.process_time() - before) * 1e6), flush=True)
