import assert from "node:assert/strict";
import { test } from "node:test";
import type { Replies, Tally } from "../../src/api/types";
import { amount, expiry, utc } from "../../src/lib/format";
import { type Matches, searchOn } from "../../src/lib/matches";
import { parseRoute } from "../../src/lib/route";
import { costsSince, type Recent, remember, sortCosts } from "../../src/views/commands/costs";
import { linkTo, type Place, placeOf } from "../../src/views/keys/place";
import {
  anywhere,
  keyOf,
  parseSearch,
  patternParameters,
  textOf,
} from "../../src/views/keys/search";
import { addUsage, combineUsages, totalOf, type Usage } from "../../src/views/keys/usage";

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
      { name: "keys", calls: 1, micros: 900, failed: 0, rejected: 0, internal: false },
      { name: "get", calls: gets, micros: gets * 10, failed: 2, rejected: 0, internal: false },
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

test("the usages of shards add up, and a prefix that a shard has yet to reach continues", () => {
  const complete = addUsage(undefined, usagePage(["0", "5", "5"], 0, 3));
  const begun = addUsage(undefined, usagePage(["0", "0", "5"], 0, 2));
  const usage = combineUsages([complete, begun]);
  assert.deepEqual(usage.prefixes, [
    { ...tally(3), prefix: "0", continues: false },
    { ...tally(2), prefix: "5", continues: true },
  ]);
  assert.deepEqual(totalOf(usage), tally(6, false));
});

test("a search ends with a full page, at the last key, or after ten requests", async () => {
  const run = async (found: number, next: string | null) => {
    const step = { items: Array.from({ length: found }, () => "key"), next, examined: 100 };
    let matches: Matches<string> | undefined;
    do matches = await searchOn(matches, undefined, 50, () => Promise.resolve(step));
    while (matches.searching);
    return [matches.items.length, matches.examined];
  };
  assert.deepEqual(await run(25, "k"), [50, 200]);
  assert.deepEqual(await run(1, null), [1, 100]);
  assert.deepEqual(await run(0, "k"), [0, 1000]);
});

test("prefixes, patterns and keys have the same spelling", () => {
  const raw = String.raw;
  for (const [text, key, glob] of [
    [raw`a\\b`, raw`a\\b`, raw`a\\\\b*`],
    [raw`a\b`, raw`a\\b`, raw`a\\\\b*`],
    [raw`a\[\*\x2a`, raw`a[*\x2a`, raw`a\\[\\*\\\x2a*`],
  ] as const) {
    assert.equal(keyOf(text), key);
    assert.deepEqual(parseSearch(text), { prefix: key, pattern: "" });
    assert.deepEqual(parseSearch(textOf(parseSearch(text))), parseSearch(text));
    assert.deepEqual(patternParameters(`${text}*`), { pattern: glob });
  }
  assert.deepEqual(patternParameters("*a?"), { pattern: "*a?" });
  assert.deepEqual(patternParameters("a[1]"), { pattern: "a[1]*", or_pattern: raw`a\\[1]*` });
  const widened = ["", "a", "a*", raw`*a\*`, "*a*"].map((text) => anywhere(parseSearch(text)));
  assert.deepEqual(
    widened.map((search) => search?.pattern),
    [undefined, "*a*", "*a*", raw`*a\**`, undefined],
  );
});

test("a link keeps the page only while it shows the same list", () => {
  const place = { ...placeOf({}, "0"), pages: ["a", '"b",'] };
  const pagesAfter = (change: Partial<Place>) =>
    placeOf(parseRoute(linkTo(place, change)).parameters, "0").pages;
  assert.deepEqual(pagesAfter({ key: "c" }), place.pages);
  assert.deepEqual(pagesAfter({ type: "hash" }), []);
  assert.deepEqual(placeOf({ pages: "[cut" }, "0").pages, []);
});

test("a link to another key keeps the search and the order, but not the consumer group", () => {
  const place: Place = {
    db: "0",
    prefix: "",
    delimiter: ":",
    pattern: "s*",
    type: "stream",
    pages: [],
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
    { name: "get", calls: 3, micros: 30, failed: 0, rejected: 0, internal: false },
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

test("an expiry has its zone and the remaining time", () => {
  const ms = 1_767_323_045_000;
  assert.equal(expiry(ms, ms - 89_500), "2026-01-02T03:04:05Z, in 1 min 30 s");
  assert.equal(expiry(ms, ms), "2026-01-02T03:04:05Z, which has passed");
});
