// Chooses the keys that label the horizontal axis.
import { characters } from "../../lib/escaped";
import type { Layout } from "./layout";
import type { Viewport } from "./viewport";

/** The width of a label in CSS pixels. */
export const TICK_WIDTH = 150;
const LABEL_CHARACTERS = 20;
const HEAD_CHARACTERS = 6;

export interface Tick {
  /** The distance from the left edge of the diagram in CSS pixels. */
  x: number;
  key: string;
  label: string;
  /** True if the label ends at `x` instead of starting there. */
  last: boolean;
}

function sharedLength(a: string[], b: string[]): number {
  const index = a.findIndex((character, i) => character !== b[i]);
  return index < 0 ? a.length : index;
}

function take(text: string[], width: number): string[] {
  let used = 0;
  return text.filter((character) => (used += character.length) <= width);
}

/** Shortens each key, but keeps the part in which it differs from its neighbours. */
export function shortenKeys(keys: string[]): string[] {
  const split = keys.map(characters);
  return split.map((key, index) => {
    if (key.join("").length <= LABEL_CHARACTERS) return key.join("");
    const neighbours = [split[index - 1] ?? [], split[index + 1] ?? []];
    const shared = Math.max(...neighbours.map((other) => sharedLength(key, other)));
    const whole = take(key, LABEL_CHARACTERS - 1);
    if (shared + 2 < whole.length) return `${whole.join("")}…`;

    const head = take(key, HEAD_CHARACTERS).join("");
    const width = LABEL_CHARACTERS - head.length - 2;
    const ending = take([...key].reverse(), width).length;
    const start = Math.min(Math.max(shared - 1, 0), key.length - ending);
    const tail = take(key.slice(start), width);
    return `${head}…${tail.join("")}${start + tail.length < key.length ? "…" : ""}`;
  });
}

export function ticks(layout: Layout, view: Viewport, width: number): Tick[] {
  const toX = (position: number) => ((position - view.start) / view.size) * width;
  const lastKey = view.start + view.size >= 1 - 1e-9 ? layout.scale.keyAfter(1 - 1e-12) : undefined;
  const limit = width - TICK_WIDTH * (lastKey ? 2 : 1);
  const found: { x: number; key: string; last: boolean }[] = [];
  for (let x = 0; x <= Math.max(limit, 0); x += TICK_WIDTH) {
    const next = layout.scale.keyAfter(view.start + (x / width) * view.size);
    if (!next || next.key === found.at(-1)?.key) break;
    x = Math.max(x, toX(next.position));
    if (x <= Math.max(limit, 0)) found.push({ x, key: next.key, last: false });
  }
  if (lastKey && lastKey.key !== found.at(-1)?.key) {
    found.push({ x: width, key: lastKey.key, last: true });
  }
  const keys = found.map(({ key }) => layout.labels.get(key) ?? "");
  const labels = shortenKeys(keys);
  return found.map((tick, i) => ({ ...tick, key: keys[i] ?? "", label: labels[i] ?? "" }));
}
