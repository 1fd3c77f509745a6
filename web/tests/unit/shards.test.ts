import assert from "node:assert/strict";
import { test } from "node:test";
import type { Shard, ShardReplica, Sharding } from "../../src/api/types";
import { BY_KEY, byDatabase, mergePages } from "../../src/lib/merge";
import { availableOn, changesOf, readableOn, slotOf } from "../../src/views/shards/model";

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

void test("a node shows its own shards first, and the others once the cluster is upgraded", () => {
  const available = (version: number) =>
    availableOn(SHARDING, "b", version).map(({ number }) => number);
  assert.deepEqual(available(4), [3, 4]);
  assert.deepEqual(available(3), [3]);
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

void test("a key has the slot that CLUSTER KEYSLOT reports", () => {
  assert.deepEqual(["123456789", "foo", "a{foo}{b}", ""].map(slotOf), [12739, 12182, 12182, 0]);
  assert.notEqual(slotOf("{}{foo}"), slotOf("foo"));
  assert.equal(slotOf("é"), slotOf(String.raw`\xc3\xa9`));
});

void test("merged pages list each key once and in order, however early a shard stops", () => {
  const keys = ["", String.raw`\x00`, "a", "b", "c", "d", "é", String.raw`\xff`];
  const shards = [[0, 1, 2, 7], [2, 3, 5], [4, 6], []].map((own) =>
    keys.filter((_, index) => own.includes(index)),
  );
  for (const limit of [1, 2, 3, 9]) {
    for (const size of [1, 2, 9]) {
      const listed: string[] = [];
      for (let cursor: string | null = ""; cursor !== null;) {
        const first: number = keys.indexOf(cursor);
        const pages = shards.map((own) => {
          const rest = own.filter((key) => keys.indexOf(key) >= first);
          return { items: rest.slice(0, size).map((key) => ({ key })), next: rest[size] ?? null };
        });
        const page = mergePages(pages, limit, BY_KEY);
        assert(page.items.length <= limit);
        listed.push(...page.items.map(({ key }) => key));
        cursor = page.next;
      }
      assert.deepEqual(listed, keys);
    }
  }
});

void test("database 10 comes after database 2", () => {
  const pages = [10, 2].map((db) => ({ items: [{ db }], next: null }));
  const order = byDatabase<{ db: number }>(() => "jobs");
  assert.deepEqual(mergePages(pages, 1, order), { items: [{ db: 2 }], next: "10:jobs" });
});
