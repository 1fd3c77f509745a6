import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { useStore } from "../hooks/use-store";
import { useWidth } from "../hooks/use-width";
import { clock } from "../lib/format";
import { theme, themeColor } from "../shell/theme";

const HEIGHT = 150;
const AXIS_WIDTH = 56;
const SPAN_MIN_SECONDS = 30;
const FONT = "11px Inter, system-ui, sans-serif";
const POWERS_OF_TWO = Array.from({ length: 56 }, (_, exponent) => 2 ** exponent);

export interface Series {
  name: string;
  /** The name of a colour in styles/theme.css. */
  color: string;
  /** One value for each time. Null leaves a gap. */
  values: (number | null)[];
  dashed?: boolean;
}

interface Props {
  label: string;
  timesMs: number[];
  series: Series[];
  format: (value: number) => string;
  /** The vertical axis reaches at least this value, so that noise does not look dramatic. */
  top: number;
  /** Puts the grid lines at powers of two, for sizes in bytes. */
  binary?: boolean;
}

/** Returns the indexes of the values that no line touches, so that they get a dot instead. */
function isolatedPoints(plot: uPlot, series: number): number[] {
  const values = Array.from<number | null | undefined>(plot.data[series] ?? []);
  const has = (index: number) => typeof values[index] === "number";
  return [...values.keys()].filter((index) => has(index) && !has(index - 1) && !has(index + 1));
}

function optionsOf(props: Props, width: number, onCursor: (index: number | null) => void) {
  const axis = { stroke: themeColor("muted"), font: FONT, ticks: { show: false } };
  return {
    width,
    height: HEIGHT,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? null)] },
    scales: {
      x: {
        range: (plot) => {
          const times = plot.data[0];
          const last = times[times.length - 1] ?? 0;
          return [Math.min(times[0] ?? 0, last - SPAN_MIN_SECONDS), last];
        },
      },
      y: { range: (_plot, _min, max) => [0, Math.max(max * 1.1, props.top)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 64,
        grid: { show: false },
        // A label that is too close to the right edge would be cut off.
        values: (plot, ticks) =>
          ticks.map((seconds) =>
            plot.valToPos(seconds, "x") > width - AXIS_WIDTH - 28 ? null : clock(seconds * 1000),
          ),
      },
      {
        ...axis,
        size: AXIS_WIDTH,
        space: 28,
        grid: { stroke: themeColor("line"), width: 1 },
        ...(props.binary ? { incrs: POWERS_OF_TWO } : {}),
        values: (_plot, ticks) => ticks.map(props.format),
      },
    ],
    series: [
      {},
      ...props.series.map(({ color, dashed }) => ({
        stroke: themeColor(color),
        width: dashed ? 1.25 : 1.75,
        points: { show: false, size: 4, fill: themeColor(color), filter: isolatedPoints },
        ...(dashed ? { dash: [4, 4] } : { fill: `${themeColor(color)}1c` }),
      })),
    ],
  } satisfies uPlot.Options;
}

/** Draws values over time. The legend shows the latest values, or those under the pointer. */
export function Chart(props: Props) {
  const { timesMs, series, format } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>();
  const [cursor, setCursor] = useState<number | null>(null);
  const width = useWidth(box);
  const colors = useStore(theme);
  const names = series.map(({ name }) => name).join();
  const data: uPlot.AlignedData = [timesMs.map((ms) => ms / 1000), ...series.map((s) => s.values)];

  useLayoutEffect(() => {
    if (!box.current || width === 0) return undefined;
    const created = new uPlot(optionsOf(props, width, setCursor), data, box.current);
    plot.current = created;
    return () => {
      plot.current = undefined;
      created.destroy();
    };
  }, [width, colors, names]);
  useLayoutEffect(() => plot.current?.setData(data), [timesMs.at(-1)]);

  const index = cursor ?? timesMs.length - 1;
  return (
    <div class="chart">
      <dl class="legend">
        {series.map(({ name, color, values, dashed }) => {
          const value = values[index] ?? null;
          return (
            <div key={name}>
              <dt>
                <span
                  class={dashed ? "swatch dashed" : "swatch"}
                  style={{ color: `var(--${color})` }}
                />
                {name}
              </dt>
              <dd>{value === null ? "–" : format(value)}</dd>
            </div>
          );
        })}
      </dl>
      <div class="plot" ref={box} role="img" aria-label={`Chart of ${props.label}`} />
    </div>
  );
}
