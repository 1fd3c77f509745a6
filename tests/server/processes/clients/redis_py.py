"""For clients_test.sh."""
import logging
import sys

import redis

logging.basicConfig(level=logging.INFO)
client = redis.Redis("127.0.0.1", int(sys.argv[1]), db=1, client_name="python")
assert client.info()["loading"] == 0 and client.client_getname() in ("python", b"python")
pipeline = client.pipeline(transaction=False)
for _ in range(100):
    pipeline.incr("n")
assert pipeline.execute() == list(range(1, 101))


def add_one(pipe):
    seen = int(pipe.get("n"))
    pipe.multi()
    pipe.set("n", seen + 1).set("brief", 1, px=20)


assert client.transaction(add_one, "n") == [True, True]
while client.get("brief"):
    pass
assert list(client.scan_iter()) == [b"n"]
print("restart", flush=True)
input()
assert client.incr("n") == 102
print("done")
