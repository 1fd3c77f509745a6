import assert from "node:assert/strict";
import { test } from "node:test";
import type { TableRow } from "../../src/api/types";
import { shortenKeys, TICK_WIDTH, ticks } from "../../src/views/tree/axis";
import { type Box, type Layout, layOut } from "../../src/views/tree/layout";
import { MEMTABLES, tableRuns } from "../../src/views/tree/model";
import { moves, plan } from "../../src/views/tree/motion";
import { boxAfterKey, boxAt } from "../../src/views/tree/navigation";
import { EVERYTHING, pan, reveal, zoom } from "../../src/views/tree/viewport";
import { largeTree } from "../support/large-tree";

type Spec = [number: number, level: number, from: string, to: string, bytes?: number];

function layoutOf(...specs: Spec[]): Layout {
  const rows = specs.map(([id, level, from, to, bytes = 100]): TableRow => [
    id,
    level,
    bytes,
    1,
    0,
    from,
    to,
    "table",
  ]);
  return layOut([], tableRuns(rows), []);
}

function box(layout: Layout, id: number): Box {
  const found = layout.boxes.get(id);
  assert(found);
  return found;
}

function assertWidths(layout: Layout, expected: Record<number, number>): void {
  for (const [id, width] of Object.entries(expected)) {
    const { left, right } = box(layout, Number(id));
    assert(Math.abs(right - left - width) < 0.03, `table ${id} is ${right - left} wide`);
  }
}

test("widths follow the stored bytes, however long the common prefixes are", () => {
  const [a, z] = ["a".repeat(200), "z".repeat(200)];
  const layout = layoutOf(
    [1, 6, `${a}1`, `${a}2`, 100],
    [2, 6, `${a}3`, `${z}1`, 300],
    [3, 6, `${z}2`, `${z}2`, 600],
  );
  assertWidths(layout, { 1: 0.1, 2: 0.3, 3: 0.6 });
});

test("tables stay apart even if their keys differ only beyond the 256 bytes that are sent", () => {
  const key = "k".repeat(256);
  assertWidths(layoutOf([9, 0, key, key, 1], [1, 6, key, key], [2, 6, key, key]), {
    9: 1,
    1: 0.5,
    2: 0.5,
  });
});

test("tables of random keys each span nearly the whole axis", () => {
  const layout = layoutOf(
    [3, 0, "cart:00013", "user:99864"],
    [2, 0, "cart:00085", "user:99913"],
    [1, 6, "cart:00001", "user:99999", 5000],
  );
  assertWidths(layout, { 1: 1, 2: 0.97, 3: 0.97 });
});

test("a large table across two long prefixes does not squeeze the tables below it", () => {
  const [a, z] = ["a".repeat(50), "z".repeat(50)];
  const layout = layoutOf(
    [3, 0, `${a}1`, `${z}9`],
    [1, 6, `${a}1`, `${a}9`],
    [2, 6, `${z}1`, `${z}9`],
  );
  assertWidths(layout, { 1: 0.5, 2: 0.5 });
});

test("a single key fills the diagram, and an empty tree has rows but no boxes", () => {
  assertWidths(layoutOf([1, 0, "k", "k"]), { 1: 1 });
  const empty = layoutOf();
  assert.deepEqual(
    empty.rows.map(({ level }) => level),
    [MEMTABLES, 0],
  );
  assert.deepEqual(ticks(empty, EVERYTHING, 800), []);
});

test("the position of a key is within exactly the tables whose range contains it", () => {
  const layout = layoutOf([1, 0, "c", "m"], [2, 6, "b", "c"], [3, 6, "e", "x"]);
  for (const key of ["a", "b", "bb", "c", "d", "e", "m", "n", "x", "y"]) {
    const position = layout.scale.position(key);
    for (const { left, right, run } of layout.boxes.values()) {
      assert.equal(left < position && position < right, run.from <= key && key <= run.to, key);
    }
  }
});

test("level 0 stacks a table above the older tables that it overlaps", () => {
  const { lanes } = layoutOf([3, 0, "b", "y"], [2, 0, "x", "z"], [1, 0, "a", "c"]);
  assert.deepEqual(
    lanes.map((lane) => lane.map(({ run }) => run.id)),
    [[3], [1, 2]],
  );
});

test("the labels of the axis differ and do not overlap, at any zoom", () => {
  const layout = layOut([], tableRuns(largeTree().tables), []);
  for (const view of [EVERYTHING, zoom(EVERYTHING, 300)]) {
    const found = ticks(layout, view, 1000);
    assert(found.length >= 4);
    assert.equal(new Set(found.map(({ label }) => label)).size, found.length);
    const starts = found.map(({ x, last }) => (last ? x - TICK_WIDTH : x));
    starts.slice(1).forEach((x, i) => assert(x - (starts[i] ?? 0) >= TICK_WIDTH - 1e-6));
  }
});

test("a shortened key keeps the part that differs, and whole escape sequences", () => {
  const long = (middle: string) => `tenant:${"0".repeat(30)}${middle}${"x".repeat(30)}`;
  assert.deepEqual(shortenKeys([long("a"), long("b"), "short", String.raw`\xff`.repeat(9)]), [
    "tenant…0axxxxxxxxxx…",
    "tenant…0bxxxxxxxxxx…",
    "short",
    String.raw`\xff\xff\xff\xff…`,
  ]);
});

test("the pointer and the arrow keys select the nearest table", () => {
  const layout = layoutOf([9, 0, "x", "y"], [1, 6, "a", "f"], [2, 6, "g", "z"]);
  const top = box(layout, 9);
  assert.equal(boxAt(layout, top.left + 0.01, top.top + 1, 0), top);
  assert.equal(boxAt(layout, 0.01, top.top + 1, 0.01), undefined);
  assert.equal(boxAfterKey(layout, top, "ArrowDown"), box(layout, 2));
  assert.equal(boxAfterKey(layout, top, "ArrowUp"), top);
  assert.equal(boxAfterKey(layout, box(layout, 2), "Home"), box(layout, 1));
  assert.equal(boxAfterKey(layout, top, "Tab"), undefined);
});

test("a flush descends from the memtables, and a compaction into its output level", () => {
  const before = layoutOf([1, 0, "a", "z"], [2, 6, "a", "z"]);
  const after = layoutOf([4, 0, "a", "z"], [3, 6, "a", "z"]);
  const rowAt = (top: number) => after.rows.filter((row) => row.top <= top).at(-1)?.level;
  assert.deepEqual(
    plan(before, after).map((s) => [s.box.run.id, s.change, rowAt(s.from.top), rowAt(s.to.top)]),
    [
      [1, "leaves", 0, 6],
      [2, "leaves", 6, 6],
      [4, "arrives", MEMTABLES, 0],
      [3, "arrives", 0, 6],
    ],
  );
  assert(moves(plan(before, after)) && !moves(plan(after, after)));
});

test("zooming keeps its anchor in place, and the view never leaves the axis", () => {
  const view = zoom(EVERYTHING, 4, 0.5);
  assert.deepEqual(view, { start: 0.375, size: 0.25 });
  assert.deepEqual(pan(view, 100), { start: 0.75, size: 0.25 });
  assert.deepEqual(zoom(view, 0.01), EVERYTHING);
  assert.equal(reveal(view, 0.4, 0.9), view);
  assert.deepEqual(reveal(view, 0, 0.01), { start: 0, size: 0.25 });
});
