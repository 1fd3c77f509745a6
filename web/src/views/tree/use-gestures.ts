import type { TargetedMouseEvent, TargetedPointerEvent, TargetedWheelEvent } from "preact";
import { useRef } from "preact/hooks";
import { pan, type Viewport, zoom } from "./viewport";

// A pointer that moves less than this many pixels clicks instead of dragging.
const DRAG_PIXELS = 5;

type Pointer = TargetedPointerEvent<HTMLElement>;

interface Options {
  width: number;
  changeView: (change: (view: Viewport) => Viewport) => void;
  /** Gets the position of the pointer in CSS pixels, or null if it has left. */
  hover: (point: [x: number, y: number] | null) => void;
  click: (point: [x: number, y: number], touch: boolean) => void;
}

function pointOf(event: TargetedMouseEvent<HTMLElement>): [number, number] {
  const { left, top } = event.currentTarget.getBoundingClientRect();
  return [event.clientX - left, event.clientY - top];
}

/** Returns the event handlers for hovering, clicking, dragging, pinching and the wheel. */
export function useGestures({ width, changeView, hover, click }: Options) {
  const { current: state } = useRef({ pointers: new Map<number, number>(), dragged: false });
  const zoomAt = (x: number, factor: number) =>
    changeView((view) => zoom(view, factor, view.start + (x / width) * view.size));

  return {
    onPointerDown: (event: Pointer) => {
      if (event.button !== 0) return;
      state.pointers.set(event.pointerId, pointOf(event)[0]);
      state.dragged = state.pointers.size > 1;
      event.currentTarget.setPointerCapture(event.pointerId);
    },
    onPointerMove: (event: Pointer) => {
      const [x, y] = pointOf(event);
      const before = state.pointers.get(event.pointerId);
      if (before === undefined) {
        hover([x, y]);
        return;
      }
      if (!state.dragged && Math.abs(x - before) < DRAG_PIXELS) return;
      state.dragged = true;
      state.pointers.set(event.pointerId, x);
      hover(null);
      const other = [...state.pointers].find(([id]) => id !== event.pointerId)?.[1];
      if (other === undefined) changeView((view) => pan(view, (before - x) / width));
      else
        zoomAt(other, Math.max(Math.abs(x - other), 20) / Math.max(Math.abs(before - other), 20));
    },
    onPointerUp: (event: Pointer) => {
      if (state.pointers.delete(event.pointerId) && !state.dragged) {
        click(pointOf(event), event.pointerType === "touch");
      }
    },
    onPointerCancel: (event: Pointer) => state.pointers.delete(event.pointerId),
    onPointerLeave: () => hover(null),
    // The plain wheel keeps scrolling the page. Browsers report a touchpad's pinch with ctrlKey.
    onWheel: (event: TargetedWheelEvent<HTMLElement>) => {
      if (event.ctrlKey || event.metaKey) {
        event.preventDefault();
        zoomAt(pointOf(event)[0], Math.exp(Math.min(Math.max(-event.deltaY / 100, -0.5), 0.5)));
      } else if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
        event.preventDefault();
        changeView((view) => pan(view, event.deltaX / width));
      }
    },
  };
}
