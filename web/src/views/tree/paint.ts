// Draws one frame of the diagram on a canvas.
import type { Job } from "../../api/types";
import { bytes, fileNumber } from "../../lib/format";
import type { Box, Layout, Rectangle } from "./layout";
import { MEMTABLES, type Run } from "./model";
import type { Sprite } from "./motion";
import type { Viewport } from "./viewport";

export const PALETTE = [
  "track",
  "text",
  "sand",
  "other-table",
  "error",
  "memtable",
  "on-table",
] as const;
export const LEVEL_COLORS = 7;

export type Palette = Record<(typeof PALETTE)[number], string> & { levels: string[] };

export interface Scene {
  layout: Layout;
  view: Viewport;
  width: number;
  jobs: Job[];
  /** The boxes that get an outline. */
  highlighted: Box[];
  /** The position of the key that the user searched for. */
  marker: number | undefined;
}

export interface Frame extends Scene {
  palette: Palette;
  sprites: Sprite[];
  /** The progress of the sprites, from 0 to 1. */
  progress: number;
  timeMs: number;
}

type Context = CanvasRenderingContext2D;

// Boxes below this width in pixels are drawn without gaps and corners.
const DETAIL_WIDTH = 5;
// A job with more inputs outlines only those that are drawn in detail.
const OUTLINES_MAX = 50;
const STRIPE_PITCH = 14;

const mix = (from: number, to: number, share: number) => from + (to - from) * share;

/** Converts a position to pixels. Positions far outside the canvas are moved to just beyond it. */
function toX({ view, width }: Scene, position: number): number {
  return Math.min(Math.max(((position - view.start) / view.size) * width, -8), width + 8);
}

function colorOf(palette: Palette, run: Run): string {
  if (run.level === MEMTABLES) return palette.memtable;
  if (run.kind !== "table" || run.level < 0) return palette["other-table"];
  return palette.levels[Math.min(run.level, LEVEL_COLORS - 1)] ?? palette["other-table"];
}

function trace(context: Context, x: number, y: number, width: number, height: number): void {
  context.beginPath();
  context.roundRect(x, y, width, height, Math.min(4, width / 3, height / 3));
}

function drawLabel(context: Context, run: Run, x: number, y: number, width: number): void {
  const name = run.level === MEMTABLES ? run.kind : fileNumber(run.id);
  const text = [`${name} · ${bytes(run.bytes)}`, name].find((t) => t.length * 6.6 + 14 < width);
  if (text) context.fillText(text, x + 8, y + 0.5);
}

function drawSprites(context: Context, frame: Frame): void {
  const { palette, progress, width: canvasWidth } = frame;
  const eased = 1 - (1 - progress) ** 3;
  // Thousands of tables may share a few pixels, so each column of a lane is painted only once.
  const painted = { top: NaN, left: 0, right: 0, columns: 0 };
  for (const { box, change, from, to } of frame.sprites) {
    const left = toX(frame, mix(from.left, to.left, eased));
    const right = toX(frame, mix(from.right, to.right, eased));
    if (right < 0 || left > canvasWidth || (change === "leaves" && progress >= 1)) continue;
    const top = mix(from.top, to.top, eased);
    const height = mix(from.height, to.height, eased);
    const alpha = change === "leaves" ? 1 - eased : change === "arrives" ? mix(0.3, 1, eased) : 1;

    if (right - left < DETAIL_WIDTH) {
      if (top === painted.top && left >= painted.left && right <= painted.right) continue;
      const x = Math.min(Math.floor(left), canvasWidth - 2);
      const width = Math.max(Math.ceil(right) - x, 2);
      Object.assign(painted, { top, left: x, right: x + width, columns: painted.columns + 1 });
      context.globalAlpha = alpha * (painted.columns % 2 ? 1 : 0.72);
      context.fillStyle = colorOf(palette, box.run);
      context.fillRect(x, top, width, height);
      continue;
    }
    const width = right - left - 1.5;
    context.globalAlpha = alpha;
    context.fillStyle = colorOf(palette, box.run);
    trace(context, left, top, width, height);
    context.fill();
    if (change === "arrives" && progress < 1) {
      context.globalAlpha = 0.85 * (1 - progress ** 2);
      context.fillStyle = palette.memtable;
      context.fill();
      context.globalAlpha = alpha;
    }
    if (box.run.tombstones > 0 && height >= 8) {
      const share = Math.min(box.run.tombstones / box.run.entries, 1);
      context.fillStyle = palette.error;
      context.fillRect(left + 1, top + height - 3, (width - 2) * share, 3);
    }
    if (height >= 13 && width > 50) {
      const x = Math.max(left, 0);
      context.fillStyle = palette["on-table"];
      drawLabel(context, box.run, x, top + height / 2, Math.min(right, canvasWidth) - x);
    }
  }
  context.globalAlpha = 1;
}

function outline(context: Context, scene: Scene, box: Rectangle): void {
  const left = toX(scene, box.left);
  const right = toX(scene, box.right);
  if (right < 0 || left > scene.width) return;
  trace(context, left + 0.5, box.top, Math.max(right - left - 2, 2), box.height);
  context.stroke();
}

function inputsOf(job: Job, layout: Layout): Box[] {
  if (job.kind !== "flush") return (job.inputs ?? []).flatMap((id) => layout.boxes.get(id) ?? []);
  return [...layout.boxes.values()].filter(({ run }) => run.level === MEMTABLES).slice(-1);
}

/** Draws a job as stripes that flow from its inputs to its output level, with a progress bar. */
function drawJob(context: Context, frame: Frame, job: Job): void {
  const inputs = inputsOf(job, frame.layout);
  const output = frame.layout.rows.find(({ level }) => level === job.output_level);
  if (inputs.length === 0 || !output) return;
  const left = toX(
    frame,
    inputs.reduce((min, box) => Math.min(min, box.left), 1),
  );
  const right = toX(
    frame,
    inputs.reduce((max, box) => Math.max(max, box.right), 0),
  );
  const width = Math.max(right - left, 4);
  const top = inputs.reduce((min, box) => Math.min(min, box.top), output.top);
  const bottom = output.top + output.height;

  context.fillStyle = frame.palette.memtable;
  context.globalAlpha = 0.17;
  context.fillRect(left, top, width, bottom - top);
  const shift = (frame.timeMs / 40) % STRIPE_PITCH;
  for (let y = top + shift; y < bottom - 4; y += STRIPE_PITCH) context.fillRect(left, y, width, 4);
  context.globalAlpha = 1;
  context.fillStyle = frame.palette.sand;
  context.fillRect(left, bottom + 2, width * job.progress, 2);
}

function outlineInputs(context: Context, frame: Frame, job: Job): void {
  const inputs = inputsOf(job, frame.layout);
  context.strokeStyle = frame.palette.sand;
  context.lineWidth = 1;
  for (const box of inputs) {
    const width = ((box.right - box.left) / frame.view.size) * frame.width;
    if (width >= DETAIL_WIDTH || inputs.length < OUTLINES_MAX) outline(context, frame, box);
  }
}

export function paint(context: Context, frame: Frame): void {
  const { layout, palette, width } = frame;
  context.clearRect(0, 0, width, layout.height);
  context.font = "500 11px Inter, system-ui, sans-serif";
  context.textBaseline = "middle";
  context.fillStyle = palette.track;
  for (const row of layout.rows) {
    trace(context, 0, row.top, width, row.height);
    context.fill();
  }
  for (const job of frame.jobs) drawJob(context, frame, job);
  drawSprites(context, frame);
  for (const job of frame.jobs) outlineInputs(context, frame, job);
  context.lineWidth = 2;
  context.strokeStyle = context.fillStyle = palette.text;
  for (const box of frame.highlighted) outline(context, frame, box);
  if (frame.marker !== undefined) {
    const x = Math.min(toX(frame, frame.marker), width + 2);
    for (const row of layout.rows) context.fillRect(x - 1, row.top - 3, 2, row.height + 6);
  }
}
