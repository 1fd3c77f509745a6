import assert from "node:assert/strict";
import { test } from "node:test";
import type { Hottest } from "../../src/api/types";
import { addPage, hottestOf, RANKED_KEYS } from "../../src/views/keys/hottest";

function page(frequencies: number[], next: string | null): Hottest {
  const items = frequencies.map((frequency) => ({ key: `k${frequency}`, type: "hash", frequency }));
  return { counting: "on", items, next, stopped: null, examined: 100 };
}

void test("the ranking keeps the hottest keys of all pages and shards", () => {
  const shard = addPage(
    page([30, ...Array<number>(RANKED_KEYS - 1).fill(6)], "m"),
    page([40], null),
  );
  assert.deepEqual([shard.examined, shard.next], [200, null]);
  const ranking = hottestOf([page([35], null), shard]).map(({ frequency }) => frequency);
  assert.deepEqual(ranking, [40, 35, 30, ...Array<number>(RANKED_KEYS - 3).fill(6)]);
});
