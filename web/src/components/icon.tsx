// Each icon is one stroked path on a grid of 24 by 24 units.
const circle = (x: number, y: number, r: number) =>
  `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const PATHS = {
  alert: "M12 4 21.5 20H2.5ZM12 10v4M12 17v.1",
  bars: "M4 6h16M4 12h10M4 18h5",
  check: "M5 12.5l4.5 4.5L19 7.5",
  clock: `${circle(12, 12, 8.5)}M12 7.5V12l3 2`,
  exit: "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
  fit: "M4 6v12M20 6v12M8 12h8M10 9.5 7.5 12l2.5 2.5M14 9.5l2.5 2.5-2.5 2.5",
  folder: "M3.5 6h6l2 2.5h9V19h-17Z",
  inbox: "M3.5 13 6 5h12l2.5 8v6h-17ZM3.5 13H9l1 2.5h4l1-2.5h5.5",
  info: `${circle(12, 12, 8.5)}M12 11v5M12 8v.1`,
  key: `${circle(7.5, 12, 4)}M11.5 12H21v4M17 12v3`,
  layers: "M9.5 5h5M6.5 12h11M3 19h18",
  left: "M14.5 6l-6 6 6 6",
  list: "M9 6h11M9 12h11M9 18h11M4 6h.5M4 12h.5M4 18h.5",
  lock: "M5.5 11h13v9h-13ZM8.5 11V7.5a3.5 3.5 0 0 1 7 0V11",
  minus: "M6 12h12",
  moon: "M19.5 14.5A8 8 0 1 1 9.5 4.5a7.2 7.2 0 0 0 10 10Z",
  nodes: `${circle(12, 6, 2.7)}${circle(5.5, 18, 2.7)}${circle(18.5, 18, 2.7)}M10.5 8.5 7 15.5M13.5 8.5l3.5 7M8.5 18h7`,
  plug: "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0ZM12 17v4",
  plus: "M6 12h12M12 6v12",
  pulse: "M3 12h4l3-7 4 14 3-7h4",
  refresh: "M19 14a7.3 7.3 0 1 1-.6-5.5M19.5 4v5h-5",
  right: "M9.5 6l6 6-6 6",
  search: `${circle(10.5, 10.5, 6.5)}M15.5 15.5 20 20`,
  slots: "M3.5 5h17v5h-17ZM12 5v5M3.5 14h17v5h-17ZM8 14v5M16 14v5",
  sun: `${circle(12, 12, 3.5)}M12 3v2M12 19v2M3 12h2M19 12h2M5.6 5.6 7 7M17 17l1.4 1.4M5.6 18.4 7 17M17 7l1.4-1.4`,
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
