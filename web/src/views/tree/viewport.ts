// Describes the visible part of the key axis, which runs from 0 to 1.

const SIZE_MIN = 1e-6;

export interface Viewport {
  start: number;
  size: number;
}

export const EVERYTHING: Viewport = { start: 0, size: 1 };

function clamped(start: number, size: number): Viewport {
  return { start: Math.min(Math.max(start, 0), 1 - size), size };
}

/** Magnifies by `factor`, and keeps the position `anchor` at the same place on the screen. */
export function zoom(
  view: Viewport,
  factor: number,
  anchor = view.start + view.size / 2,
): Viewport {
  const size = Math.min(Math.max(view.size / factor, SIZE_MIN), 1);
  return clamped(anchor - ((anchor - view.start) / view.size) * size, size);
}

/** Moves to the right by a multiple of the visible width. */
export function pan(view: Viewport, widths: number): Viewport {
  return clamped(view.start + widths * view.size, view.size);
}

/** Centres the range if no part of it is visible. */
export function reveal(view: Viewport, left: number, right: number): Viewport {
  const margin = view.size * 0.02;
  if (right >= view.start + margin && left <= view.start + view.size - margin) return view;
  return clamped((left + right - view.size) / 2, view.size);
}
