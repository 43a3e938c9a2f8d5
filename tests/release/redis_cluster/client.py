# SPDX-License-Identifier: Apache-2.0
"""The cluster client of redis-py, for driver.py."""
import sys

from redis.cluster import ClusterNode, RedisCluster

nodes = [ClusterNode("127.0.0.1", int(address.split(":")[1])) for address in sys.argv[2:]]
db = RedisCluster(startup_nodes=nodes, decode_responses=True,
                  read_from_replicas=sys.argv[1] == "replicas")
verbs = {
    "set": lambda key: db.set(key, "v"),
    "get": db.get,
    "list": lambda pattern: len(list(db.scan_iter(pattern, 100))),
    "flush": lambda _: db.flushdb(),
}
for line in sys.stdin:
    verb, key = line.split()
    try:
        print(verbs[verb](key), flush=True)
    except Exception as error:
        print("error", type(error).__name__, error, flush=True)
