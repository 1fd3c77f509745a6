import assert from "node:assert/strict";
import { test } from "node:test";
import type { Shard, ShardReplica, Sharding } from "../../src/api/types";
import { changesOf, readableOn } from "../../src/views/shards/model";

function replica(node: string, state = "live", snapshot_bytes = 0): ShardReplica {
  return { node, voter: state === "live", state, snapshot_bytes_done: 1024, snapshot_bytes };
}

function shard(number: number, state: string, replicas: ShardReplica[]): Shard {
  const figures = { first_slot: 0, last_slot: 0, bytes: 0, keys: 0, commands_per_second: 0 };
  return { number, state, replicas, leader: null, whole_databases: [], ...figures };
}

const SHARDING: Sharding = {
  hashed_databases: [0],
  balancer: true,
  balanced: false,
  nodes: [],
  shards: [
    shard(2, "sealed", [replica("a")]),
    shard(4, "purging", [replica("a")]),
    shard(3, "moving", [replica("b"), replica("a", "snapshot", 4096)]),
  ],
};

void test("a node shows neither a sealed shard nor one that is still arriving", () => {
  assert.deepEqual(
    readableOn(SHARDING, "a").map(({ number }) => number),
    [4],
  );
});

void test("each split, purge and copy is listed with its progress", () => {
  assert.deepEqual(
    changesOf(SHARDING, (node) => node).map(({ shard, kind, fraction }) => [shard, kind, fraction]),
    [
      [2, "Split", undefined],
      [4, "Purge", undefined],
      [3, "Copy", 0.25],
    ],
  );
});
