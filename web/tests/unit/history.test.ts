import assert from "node:assert/strict";
import { test } from "node:test";
import type { Counters, Overview } from "../../src/api/types";
import { leaderChanges } from "../../src/views/cluster/elections";
import { catchUp, extend, quantile, type Timeline } from "../../src/views/overview/timeline";

function reply(nowSeconds: number, uptimeSeconds: number, reads: number): Overview {
  return {
    now_ms: nowSeconds * 1000,
    uptime_ms: uptimeSeconds * 1000,
    verdict: { level: "ok", summary: "", remedy: null },
    problems: [],
    disk: { free_bytes: null, table_bytes: 7 },
    engine: null,
    writer: null,
    memory: null,
    counters: { reads } as Counters,
    latency: { bounds_micros: [8, 16], counts: { read: [1000, reads, 0] } },
  };
}

function samplesOf(...replies: Overview[]) {
  return replies.reduce<Timeline | undefined>(extend, undefined)?.samples ?? [];
}

test("a quantile is interpolated within its bucket", () => {
  assert.equal(quantile([8, 16], [0, 10, 0], 0.5), 12);
  assert.equal(quantile([8, 16], [1, 0, 9], 0.99), 16);
  assert.equal(quantile([8, 16], [0, 0, 0], 0.5), undefined);
});

test("rates and latencies cover only the time between two replies", () => {
  const [first, second] = samplesOf(reply(100, 10, 50), reply(102, 12, 250));
  assert.equal(first?.reads, undefined);
  assert.deepEqual([second?.reads, second?.readP50, second?.writeP50], [100, 12, undefined]);
});

test("a restart or a long pause leaves a gap instead of a wrong rate", () => {
  for (const later of [reply(102, 1, 900), reply(200, 110, 900)]) {
    const samples = samplesOf(reply(100, 10, 50), later);
    assert.deepEqual(
      samples.map(({ tableBytes, reads }) => [tableBytes, reads]),
      [
        [7, undefined],
        [undefined, undefined],
        [7, undefined],
      ],
    );
  }
});

test("samples are dropped when they are old, or when the clock is set back", () => {
  assert.equal(samplesOf(reply(100, 10, 0), reply(800, 710, 0)).length, 1);
  assert.equal(samplesOf(reply(100, 10, 0), reply(50, 12, 0)).length, 1);
});

test("the server's samples fill the time before the page opened, and while it was hidden", () => {
  const recorded = [0, 4, 8, 12, 16, 20].map((s) => reply(100 + s, 10 + s, s * 5));
  const readsOf = ({ samples }: Timeline) => samples.map(({ reads }) => reads);
  assert.deepEqual(readsOf(catchUp(undefined, recorded, reply(110, 20, 50))), [undefined, 5, 5, 5]);

  const opened = extend(undefined, reply(102, 12, 10));
  const shown = catchUp(opened, recorded, reply(120.25, 30.25, 101.25));
  assert.deepEqual(readsOf(shown), [undefined, 5, 5, 5, 5, 5]);
  assert.equal(shown.latest.uptime_ms, 30_250);
});

test("only a change to another leader is a failover", () => {
  const leaders = ["a", null, "a", null, "b", "c"];
  const changes = leaderChanges(
    leaders.map((leader, i) => ({ leader, term: i, time_ms: i * 100 })),
  );
  assert.deepEqual(
    changes.map(({ kind, previous, leaderlessMs }) => [kind, previous, leaderlessMs]),
    [
      ["failover", "b", null],
      ["failover", "a", 100],
      ["lost", "a", null],
      ["elected", "a", 100],
      ["lost", "a", null],
      ["elected", null, null],
    ],
  );
});
