import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeySummary, Replies, Tally } from "../../src/api/types";
import { amount, utc } from "../../src/lib/format";
import { parseRoute } from "../../src/lib/route";
import { costsSince, type Recent, remember, sortCosts } from "../../src/views/commands/costs";
import { linkTo, type Place } from "../../src/views/keys/place";
import { addMatches, type Matches, patternOf, searchesOn } from "../../src/views/keys/search";
import { addUsage, totalOf, type Usage } from "../../src/views/keys/usage";

function tally(keys: number, exact = true): Tally {
  return { keys, bytes: keys * 10, keys_exact: exact, bytes_exact: exact };
}

/** Returns the page of the route `usage` that covers `size` keys from the index `first` on. */
function usagePage(prefixOfKey: string[], first: number, size: number): Replies["usage"] {
  const keys = prefixOfKey.slice(first, first + size);
  const left = prefixOfKey.length - first - keys.length;
  const tallyOf = (prefix: string) => tally(keys.filter((other) => other === prefix).length);
  return {
    next: left > 0 ? String(first + size) : null,
    stopped: left > 0 ? "examine" : null,
    examined: keys.length,
    items: [...new Set(keys)]
      .filter((prefix) => prefix !== "")
      .map((prefix) => ({
        ...tallyOf(prefix),
        prefix,
        continues: prefixOfKey[first + size] === prefix,
      })),
    ungrouped: tallyOf(""),
    rest: left > 0 ? tally(left, false) : null,
  };
}

function totals(uptimeSeconds: number, gets: number): Replies["commands"] {
  return {
    uptime_ms: uptimeSeconds * 1000,
    commands: [
      { name: "keys", calls: 1, micros: 900, failed: 0, rejected: 0 },
      { name: "get", calls: gets, micros: gets * 10, failed: 2, rejected: 0 },
    ],
  };
}

test("pages of any size add up to the same totals and the same largest prefixes", () => {
  const keys = Object.entries({ a: 3, b: 1, "": 2, c: 7, d: 2, e: 5 }).flatMap(([prefix, count]) =>
    Array.from({ length: count }, () => prefix),
  );
  for (let size = 1; size <= keys.length; size++) {
    let usage: Usage | undefined;
    for (let first = 0; first < keys.length; first += size) {
      usage = addUsage(usage, usagePage(keys, first, size), 2);
      assert.deepEqual(totalOf(usage), tally(keys.length, usage.next === null));
      assert(usage.prefixes.length <= 3);
    }
    assert.deepEqual(usage?.prefixes, [
      { ...tally(7), prefix: "c", continues: false },
      { ...tally(5), prefix: "e", continues: false },
    ]);
  }
});

test("a search ends with a full page, at the last key, or after ten requests", () => {
  const run = (found: number, next: string | null) => {
    const items = Array.from({ length: found }, () => ({}) as KeySummary);
    let matches: Matches | undefined;
    do matches = addMatches(matches, { items, next, stopped: null, examined: 100 });
    while (searchesOn(matches));
    return [matches.items.length, matches.examined];
  };
  assert.deepEqual(run(25, "k"), [50, 200]);
  assert.deepEqual(run(1, null), [1, 100]);
  assert.deepEqual(run(0, "k"), [0, 1000]);
});

test("a text without a wildcard is searched anywhere in a key", () => {
  assert.deepEqual(["", "job", "job:*", "a?", "[ab]"].map(patternOf), [
    "*",
    "*job*",
    "job:*",
    "a?",
    "[ab]",
  ]);
});

test("a link to another key keeps the search and the order, but not the consumer group", () => {
  const place: Place = {
    db: "0",
    prefix: "",
    delimiter: ":",
    pattern: "s*",
    type: "stream",
    key: "s1",
    show: undefined,
    reverse: true,
    group: "",
  };
  const kept = { db: "0", pattern: "s*", type: "stream", reverse: "1" };
  assert.deepEqual(parseRoute(linkTo(place, {})).parameters, { ...kept, key: "s1", group: "" });
  assert.deepEqual(parseRoute(linkTo(place, { key: "s2" })).parameters, { ...kept, key: "s2" });
});

test("recent costs cover at most a minute, and nothing from before a restart", () => {
  const after = (...replies: Replies["commands"][]) =>
    replies.reduce<Recent | undefined>(remember, undefined)?.earlier;
  assert.deepEqual(after(totals(10, 1), totals(50, 2), totals(100, 5)), [totals(50, 2)]);
  assert.deepEqual(after(totals(10, 1), totals(50, 2), totals(20, 5)), []);
  assert.deepEqual(costsSince(totals(50, 2), totals(100, 5)), [
    { name: "get", calls: 3, micros: 30, failed: 0, rejected: 0 },
  ]);
});

test("commands are sorted by the chosen cost", () => {
  const costs = costsSince(undefined, totals(1, 100));
  const firstBy = (order: string) => sortCosts(costs, order)[0]?.name;
  assert.deepEqual(["", "average", "calls", "errors"].map(firstBy), ["get", "keys", "get", "get"]);
});

test("an estimate says so, and a time for a restore has whole seconds", () => {
  assert.deepEqual([amount(12_345, true), amount(12_345, false)], ["12,345", "about 12.3k"]);
  assert.equal(utc(1_767_323_045_999), "2026-01-02T03:04:05Z");
});
