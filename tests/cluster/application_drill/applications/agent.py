"""A LangGraph agent that keeps its checkpoints in Redis, and its memories in a vector store there.

A hash takes the place of the embedding model.

python agent.py serve
"""

import hashlib
import operator
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Annotated, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.store.redis import RedisStore
from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel

HOST = "127.0.0.1"
PASSWORD = os.environ["PASSWORD"]
SENTINELS = [(HOST, int(port)) for port in os.environ["SENTINEL_PORTS"].split()]
DIMENSIONS = 64
MEMORIES = ("memories",)


class Conversation(TypedDict):
    number: int
    steps: Annotated[list[str], operator.add]


def embed(texts):
    return [[byte - 128.0 for byte in hashlib.shake_128(text.encode()).digest(DIMENSIONS)] for text in texts]


def recall(state):
    store.search(MEMORIES, query=f"question {state['number']}", limit=3)
    return {"steps": ["recall"]}


def remember(state):
    number = state["number"]
    store.put(MEMORIES, str(number), {"text": f"question {number}", "answer": f"result {number}"})
    return {"steps": ["remember"]}


if SENTINELS:
    sentinel = Sentinel(SENTINELS, sentinel_kwargs={"retry": Retry(NoBackoff(), 0)})
    client = sentinel.master_for("mymaster", password=PASSWORD)
else:
    client = Redis(HOST, int(os.environ["REDIS_PORT"]), password=PASSWORD)
saver = RedisSaver(redis_client=client)
saver.setup()
store = RedisStore(client, index={"dims": DIMENSIONS, "embed": embed, "fields": ["text"]})
store.setup()
graph = StateGraph(Conversation).add_sequence([recall, remember]).add_edge(START, "recall")
agent = graph.compile(checkpointer=saver, store=store)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        agent.invoke({"number": int(self.path[1:]), "steps": []}, self.thread())
        self.reply("")

    def do_GET(self):
        steps = agent.get_state(self.thread()).values.get("steps")
        checkpoints = len(list(agent.get_state_history(self.thread())))
        nearest = store.search(MEMORIES, query=f"question {self.path[1:]}", limit=1)
        if steps != ["recall", "remember"] or checkpoints != 4:
            self.reply(f"The thread has the steps {steps} in {checkpoints} checkpoints.")
        else:
            self.reply(",".join(item.value["answer"] for item in nearest))

    def thread(self):
        return {"configurable": {"thread_id": f"thread{self.path[1:]}"}}

    def reply(self, text):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingHTTPServer((HOST, int(os.environ["HTTP_PORT"])), Handler).serve_forever()
