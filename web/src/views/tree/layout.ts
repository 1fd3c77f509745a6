// Places the memtables and tables in the diagram. Horizontal positions run from 0 to 1, and
// vertical positions are in CSS pixels.
import { KeyScale } from "./key-scale";
import { MEMTABLES, VALUE_TABLES, type Run } from "./model";

/** The height of the label above each row. */
export const LABEL_HEIGHT = 34;
const ROW_HEIGHT = 40;
// Level 0 has a fixed height, so that the diagram does not jump at every flush.
const LEVEL_0_HEIGHT = 96;
const LANE_HEIGHT_MAX = 40;
const LANES_MAX = 38;

export interface Rectangle {
  left: number;
  right: number;
  top: number;
  height: number;
}

export interface Box extends Rectangle {
  run: Run;
}

export interface Row {
  level: number;
  top: number;
  height: number;
}

export interface Layout {
  scale: KeyScale;
  rows: Row[];
  /** Lists the lanes from top to bottom, and the boxes of each lane from left to right. */
  lanes: Box[][];
  boxes: Map<number, Box>;
  /** Maps the keys of the scale to their escaped text. */
  labels: Map<string, string>;
  height: number;
}

/** Stacks boxes so that each one is above the older boxes that it overlaps. */
function stack(newestFirst: Box[]): Box[][] {
  const sorted = newestFirst.every((box, i) => (newestFirst[i - 1]?.right ?? 0) <= box.left);
  if (sorted) return newestFirst.length > 0 ? [newestFirst] : [];
  const lanes: Box[][] = [];
  for (const box of [...newestFirst].reverse()) {
    const overlaps = (other: Box) => other.left < box.right && box.left < other.right;
    let lane = lanes.length;
    while (lane > 0 && !lanes[lane - 1]?.some(overlaps)) lane--;
    (lanes[Math.min(lane, LANES_MAX - 1)] ??= []).push(box);
  }
  return lanes.reverse().map((lane) => lane.sort((a, b) => a.left - b.left));
}

/** Orders the rows as a read visits them, which puts the value tables last. */
function rank(level: number): number {
  return level === VALUE_TABLES ? Number.MAX_SAFE_INTEGER : level;
}

/** Lays out the runs. `levels` names further levels that get a row even if they are empty. */
export function layOut(memtables: Run[], tables: Run[], levels: number[]): Layout {
  // A memtable counts as one average table. Its real size would shift the scale at every poll.
  const average = tables.reduce((sum, { bytes }) => sum + bytes, 0) / Math.max(tables.length, 1);
  const scale = new KeyScale([...memtables.map((run) => ({ ...run, bytes: average })), ...tables]);
  const layout: Layout = {
    scale,
    rows: [],
    lanes: [],
    boxes: new Map(),
    labels: new Map(),
    height: 0,
  };

  const byLevel = new Map([MEMTABLES, 0, ...levels].map((level) => [level, [] as Box[]]));
  for (const run of [...memtables, ...tables]) {
    const [left, right] = scale.extent(run);
    const box = { run, left, right, top: 0, height: 0 };
    if (!byLevel.has(run.level)) byLevel.set(run.level, []);
    byLevel.get(run.level)?.push(box);
    layout.boxes.set(run.id, box);
    layout.labels.set(run.from, run.smallest).set(run.to, run.largest);
  }

  for (const [level, boxes] of [...byLevel].sort(([a], [b]) => rank(a) - rank(b))) {
    const height = level === 0 ? LEVEL_0_HEIGHT : ROW_HEIGHT;
    const row = { level, top: layout.height + LABEL_HEIGHT, height };
    const lanes = stack(boxes);
    const pitch = Math.min(height / lanes.length, level === 0 ? height / 3 : LANE_HEIGHT_MAX);
    const gap = pitch === height ? 0 : Math.min(pitch / 4, 2);
    lanes.forEach((lane, index) => {
      const top = row.top + height - (lanes.length - index) * pitch + gap;
      for (const box of lane) [box.top, box.height] = [top, pitch - gap];
    });
    layout.rows.push(row);
    layout.lanes.push(...lanes);
    layout.height = row.top + height + 4;
  }
  return layout;
}
