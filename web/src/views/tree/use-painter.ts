import type { RefObject } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { lostSince } from "../../api/client";
import { useStore } from "../../hooks/use-store";
import { reducedMotion } from "../../shell/browser";
import { theme, themeColor } from "../../shell/theme";
import { moves, plan } from "./motion";
import { LEVEL_COLORS, paint, PALETTE, type Palette, type Scene } from "./paint";

const TRANSITION_MS = 800;

function readPalette(): Palette {
  const named = Object.fromEntries(PALETTE.map((name) => [name, themeColor(name)]));
  const levels = Array.from({ length: LEVEL_COLORS }, (_, level) => themeColor(`level-${level}`));
  return { ...named, levels } as Palette;
}

/** Draws the scene after each render, and keeps drawing for as long as something moves. */
export function usePainter(canvas: RefObject<HTMLCanvasElement>, scene: Scene): void {
  const { layout, width, jobs } = scene;
  const palette = useMemo(readPalette, [useStore(theme)]);
  const still = useStore(reducedMotion);
  const connected = useStore(lostSince) === null;
  const previous = useRef(layout);
  const transition = useMemo(() => {
    const sprites = plan(previous.current, layout);
    previous.current = layout;
    return { sprites, endMs: performance.now() + (moves(sprites) ? TRANSITION_MS : 0) };
  }, [layout]);

  useLayoutEffect(() => {
    const element = canvas.current;
    const context = element?.getContext("2d");
    if (!element || !context || width === 0) return undefined;
    let request = 0;
    const draw = () => {
      const pixelWidth = Math.round(width * devicePixelRatio);
      const pixelHeight = Math.round(layout.height * devicePixelRatio);
      if (element.width !== pixelWidth) element.width = pixelWidth;
      if (element.height !== pixelHeight) element.height = pixelHeight;
      context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);

      const now = performance.now();
      const progress = still ? 1 : Math.min(1 - (transition.endMs - now) / TRANSITION_MS, 1);
      const { sprites } = transition;
      paint(context, { ...scene, palette, sprites, progress, timeMs: still ? 0 : now });
      const flowing = jobs.length > 0 && connected && !still;
      if (progress < 1 || flowing) request = requestAnimationFrame(draw);
    };
    request = requestAnimationFrame(draw);
    return () => cancelAnimationFrame(request);
  });
}
