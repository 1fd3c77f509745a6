"""The redis-py client of cluster_clients_test.sh: redis_py.py sentinel|replicas|cluster ADDRESSES."""

import os
import sys
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

mode = sys.argv[1]
addresses = [(host, int(port)) for host, port in (address.split(":") for address in sys.argv[2].split(","))]
if mode != "cluster":
    # By default, redis-py retries a dead Sentinel for about ten seconds before it asks the next one.
    sentinel = redis.Sentinel(addresses, sentinel_kwargs={"retry": Retry(NoBackoff(), 0)})
    client = sentinel.slave_for("mymaster") if mode == "replicas" else sentinel.master_for("mymaster")
else:
    client = redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode(*address) for address in addresses])
if mode == "replicas" and client.info()["raft_role"] != "follower":
    sys.exit("the client does not use a follower")

keys, errors, after_kill, longest_gap, last = [], 0, 0, 0, time.monotonic()
while after_kill < 200:
    killed = os.path.exists("killed")
    key = f"redis-py:{len(keys) + errors}"
    try:
        client.set(key, key)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
        errors, after_kill = errors + 1, 0
        print(repr(error), flush=True)
    else:
        keys.append(key)
        after_kill += killed
        longest_gap, last = max(longest_gap, time.monotonic() - last), time.monotonic()
        if len(keys) == 20:
            print("writing", flush=True)
    time.sleep(0.01)

for key in keys:
    if client.get(key) != key.encode():
        sys.exit(f"the acknowledged key {key} is lost")
print(f"verified {len(keys)} keys; {errors} errors; longest gap {longest_gap * 1000:.0f} ms")
