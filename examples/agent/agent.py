#!/usr/bin/env python3
"""Runs a LangGraph agent that keeps its checkpoints in a BeachDB cluster.

The agent surveys one tide pool in each step. A pause takes the place of a language model.
docs/guides/agents.md starts the cluster, and explains the settings.
"""

import argparse
import operator
import time
from typing import Annotated, Any, TypedDict

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import END, START, StateGraph
from redis import Redis
from redis.backoff import ConstantBackoff, NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel, SentinelManagedConnection


class Survey(TypedDict):
    pools: int
    surveyed: Annotated[list[int], operator.add]


class LeaderConnection(SentinelManagedConnection):
    """Asks for the leader before it repeats a command. redis-py would retry the dead node's address."""

    def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        self.connect()
        super().send_packed_command(command, check_health)


def connect(addresses: str) -> Redis:
    """Returns a client that finds the leader through the Sentinel ports, also after a failover."""
    sentinels = [(host, int(port)) for host, port in (address.rsplit(":", 1) for address in addresses.split(","))]
    sentinel = Sentinel(sentinels, sentinel_kwargs={"socket_timeout": 1, "retry": Retry(NoBackoff(), 0)})
    retry = Retry(ConstantBackoff(0.25), 20)
    client: Redis = sentinel.master_for("mymaster", connection_class=LeaderConnection, retry=retry, socket_timeout=10)
    return client


def build_graph(pause_seconds: float) -> StateGraph[Survey]:
    def survey(state: Survey) -> dict[str, list[int]]:
        pool = len(state["surveyed"]) + 1
        print(f"Surveying pool {pool} of {state['pools']}.", flush=True)
        time.sleep(pause_seconds)
        return {"surveyed": [pool]}

    def choose_next(state: Survey) -> str:
        return "survey" if len(state["surveyed"]) < state["pools"] else END

    graph = StateGraph(Survey)
    graph.add_node("survey", survey)
    graph.add_edge(START, "survey")
    graph.add_conditional_edges("survey", choose_next)
    return graph


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sentinels", help="the Sentinel addresses of the nodes, as HOST:PORT,HOST:PORT")
    parser.add_argument("--thread", default="survey-1", help="the run to start or to resume")
    parser.add_argument("--pools", type=int, default=20, help="the number of steps of a new run")
    parser.add_argument("--pause", type=float, default=1, help="the seconds that a step takes")
    options = parser.parse_args()

    client = connect(options.sentinels)
    saver = RedisSaver(redis_client=client)
    saver.setup()
    agent = build_graph(options.pause).compile(checkpointer=saver)
    thread: RunnableConfig = {"configurable": {"thread_id": options.thread}}
    print(f"The leader is process {client.info('server')['process_id']}.", flush=True)

    # Without an input, LangGraph resumes the thread from its latest checkpoint.
    is_new = saver.get_tuple(thread) is None
    start = Survey(pools=options.pools, surveyed=[]) if is_new else None
    result = agent.invoke(start, thread, durability="sync")

    checkpoints = sum(1 for _ in agent.get_state_history(thread))
    print(f"Done: {len(result['surveyed'])} pools, and {checkpoints} checkpoints.")
    print(f"The leader is process {client.info('server')['process_id']}.")


if __name__ == "__main__":
    main()
