// Plans the animation from one layout to the next. Most jobs start and finish between two polls, so
// the plan is derived from the tables that appeared and disappeared.
import type { Box, Layout, Rectangle } from "./layout";
import { MEMTABLES } from "./model";

export interface Sprite {
  box: Box;
  change: "stays" | "arrives" | "leaves";
  from: Rectangle;
  to: Rectangle;
}

function levelsMissingFrom(layout: Layout, other: Layout): number[] {
  const levels = new Set<number>();
  for (const { run } of layout.boxes.values()) {
    if (run.level !== MEMTABLES && !other.boxes.has(run.id)) levels.add(run.level);
  }
  return [...levels].sort((a, b) => a - b);
}

/** Returns the box moved to the row of `level`, or unchanged if there is no such row. */
function inRow(box: Box, layout: Layout, level: number | undefined): Rectangle {
  const row = layout.rows.find((candidate) => candidate.level === level);
  return row ? { left: box.left, right: box.right, top: row.top, height: row.height } : box;
}

/**
 * Returns one sprite for each box of either layout. A new table comes from the nearest level above
 * it that lost tables, or else from the memtables. A removed table sinks to the nearest level
 * below it that gained tables, unless its own level did.
 */
export function plan(before: Layout, after: Layout): Sprite[] {
  const shrunk = levelsMissingFrom(before, after);
  const grown = levelsMissingFrom(after, before);
  const sprites: Sprite[] = [];
  for (const box of before.boxes.values()) {
    const { id, level } = box.run;
    if (level === MEMTABLES || after.boxes.has(id)) continue;
    const target = grown.find((other) => other > 0 && other >= level);
    sprites.push({ box, change: "leaves", from: box, to: inRow(box, after, target) });
  }
  for (const box of after.boxes.values()) {
    const { id, level } = box.run;
    const old = before.boxes.get(id);
    if (old || level === MEMTABLES) {
      sprites.push({ box, change: "stays", from: old ?? box, to: box });
      continue;
    }
    const above = shrunk.filter((other) => other < level).at(-1);
    const source = above ?? (level > 0 && shrunk.includes(level) ? level : MEMTABLES);
    sprites.push({ box, change: "arrives", from: inRow(box, before, source), to: box });
  }
  return sprites;
}

/** Returns true if playing the sprites would show any movement. */
export function moves(sprites: Sprite[]): boolean {
  return sprites.some(
    ({ change, from, to }) =>
      change !== "stays" ||
      from.top !== to.top ||
      Math.abs(from.left - to.left) + Math.abs(from.right - to.right) > 1e-3,
  );
}
