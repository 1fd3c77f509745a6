// Finds the box that the pointer or an arrow key selects.
import type { Box, Layout } from "./layout";

function distance(box: Box, position: number): number {
  return Math.max(box.left - position, position - box.right, 0);
}

function nearest(lane: Box[] | undefined, position: number): Box | undefined {
  let best = lane?.[0];
  for (const box of lane ?? []) {
    if (best && distance(box, position) < distance(best, position)) best = box;
  }
  return best;
}

/** Returns the box at a point. The point may miss it horizontally by `tolerance`. */
export function boxAt(layout: Layout, x: number, y: number, tolerance: number): Box | undefined {
  const lane = layout.lanes.find(
    ([box]) => box && y >= box.top - 1 && y <= box.top + box.height + 1,
  );
  const box = nearest(lane, x);
  return box && distance(box, x) <= tolerance ? box : undefined;
}

/** Returns the box that a key selects next, or undefined if that key does not navigate. */
export function boxAfterKey(
  layout: Layout,
  current: Box | undefined,
  key: string,
): Box | undefined {
  const laneIndex = current ? layout.lanes.findIndex((lane) => lane.includes(current)) : -1;
  const lane = layout.lanes[laneIndex];
  if (!current || !lane) return key.startsWith("Arrow") ? layout.lanes[0]?.[0] : undefined;

  if (key === "ArrowUp" || key === "ArrowDown") {
    const other = layout.lanes[laneIndex + (key === "ArrowUp" ? -1 : 1)];
    return nearest(other, (current.left + current.right) / 2) ?? current;
  }
  const page = Math.ceil(lane.length / 20);
  const steps: Record<string, number> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    PageUp: -page,
    PageDown: page,
    Home: -lane.length,
    End: lane.length,
  };
  const step = steps[key];
  if (step === undefined) return undefined;
  return lane[Math.min(Math.max(lane.indexOf(current) + step, 0), lane.length - 1)];
}
