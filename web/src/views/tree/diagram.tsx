import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { IconButton, SearchField } from "../../components/controls";
import { KeyRange } from "../../components/escaped-text";
import { useWidth } from "../../hooks/use-width";
import { toBytes } from "../../lib/escaped";
import { bytes, compact, count, entries, levelName } from "../../lib/format";
import { href } from "../../lib/route";
import { navigate, replaceRoute } from "../../shell/browser";
import { ticks } from "./axis";
import { type Box, layOut } from "./layout";
import { MEMTABLES, memtableRuns, type Run, runName } from "./model";
import { boxAfterKey, boxAt } from "./navigation";
import { RowLabel } from "./row-label";
import { useGestures } from "./use-gestures";
import { usePainter } from "./use-painter";
import type { LiveTree } from "./use-tree";
import { EVERYTHING, reveal, zoom } from "./viewport";

const TOLERANCE_PIXELS = 4;

function RunDetails({ run }: { run: Run }) {
  const isTable = run.level !== MEMTABLES;
  const facts = [
    isTable && levelName(run.level),
    isTable && run.kind !== "table" && run.kind,
    bytes(run.bytes),
    entries(run.entries),
    run.tombstones > 0 && count(run.tombstones, "tombstone"),
  ];
  return (
    <>
      <span class="one-line">
        {isTable ? (
          <a href={href("table", { number: run.id })}>{runName(run)}</a>
        ) : (
          <strong>{runName(run)}</strong>
        )}{" "}
        · {facts.filter(Boolean).join(" · ")}
      </span>
      <span class="one-line">
        <KeyRange from={run.smallest} to={run.largest} />
      </span>
    </>
  );
}

function open(box: Box | undefined): void {
  if (box && box.run.level !== MEMTABLES) navigate(href("table", { number: box.run.id }));
}

export function Diagram({ tree, wanted }: { tree: LiveTree; wanted: string }) {
  const surface = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useWidth(surface);
  const [view, changeView] = useState(EVERYTHING);
  const [hoveredId, setHoveredId] = useState<number>();
  const [selectedId, setSelectedId] = useState<number>();

  const memtables = memtableRuns(tree.memtables);
  const outputLevels = tree.jobs.map((job) => job.output_level).filter((level) => level > 0);
  const shape = JSON.stringify([memtables.map(({ id, from, to }) => [id, from, to]), outputLevels]);
  const layout = useMemo(() => layOut(memtables, tree.tables, outputLevels), [tree.tables, shape]);
  // A growing memtable changes its figures but not its place, so it needs no new layout.
  for (const run of memtables) {
    const box = layout.boxes.get(run.id);
    if (box) box.run = run;
  }

  const hovered = hoveredId === undefined ? undefined : layout.boxes.get(hoveredId);
  const selected = selectedId === undefined ? undefined : layout.boxes.get(selectedId);
  const shown = hovered ?? selected;
  const marker = wanted === "" ? undefined : layout.scale.position(toBytes(wanted));
  const crossed = (box: Box) => marker !== undefined && box.left < marker && marker < box.right;
  const matches = useMemo(() => [...layout.boxes.values()].filter(crossed), [layout, marker]);
  const highlighted = shown ? [shown, ...matches] : matches;
  usePainter(canvas, { layout, view, width, jobs: tree.jobs, highlighted, marker });
  useLayoutEffect(() => {
    if (marker !== undefined) changeView((current) => reveal(current, marker, marker));
  }, [wanted]);

  const find = ([x, y]: [number, number]) =>
    boxAt(layout, view.start + (x / width) * view.size, y, (TOLERANCE_PIXELS / width) * view.size);
  const gestures = useGestures({
    width,
    changeView,
    hover: (point) => setHoveredId(point ? find(point)?.run.id : undefined),
    click: (point, touch) => {
      const box = find(point);
      // A touch screen cannot hover, so the first tap only shows the details.
      if (!touch || box === selected) open(box);
      setSelectedId(box?.run.id);
    },
  });
  const anchor = selected ? (selected.left + selected.right) / 2 : marker;
  const zoomBy = (factor: number) => changeView((current) => zoom(current, factor, anchor));

  function onKeyDown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const next = boxAfterKey(layout, selected, event.key);
    if (next) {
      setSelectedId(next.run.id);
      setHoveredId(undefined);
      changeView((current) => reveal(current, next.left, next.right));
    } else if (event.key === "Enter") open(selected);
    else if (event.key === "+" || event.key === "=") zoomBy(2);
    else if (event.key === "-") zoomBy(0.5);
    else if (event.key === "0") changeView(EVERYTHING);
    else if (event.key === "Escape") setSelectedId(undefined);
    else return;
    event.preventDefault();
  }

  return (
    <section class="card" aria-label="Diagram">
      <div class="toolbar">
        <SearchField
          label="Locate a key"
          value={wanted}
          edit={(key) => replaceRoute(href("tree", { key: key || undefined }))}
        />
        <div class="actions">
          {view.size < 1 && <span class="muted small">{compact(1 / view.size)}×</span>}
          <IconButton icon="minus" label="Zoom out" onClick={() => zoomBy(0.5)} />
          <IconButton icon="plus" label="Zoom in" onClick={() => zoomBy(2)} />
          <IconButton icon="fit" label="Show all keys" onClick={() => changeView(EVERYTHING)} />
        </div>
      </div>
      <div class="diagram">
        <div
          ref={surface}
          class={hovered && hovered.run.level !== MEMTABLES ? "surface clickable" : "surface"}
          style={{ height: layout.height }}
          role="application"
          aria-label="Key ranges of the memtables and tables"
          aria-describedby="diagram-status"
          tabIndex={0}
          onKeyDown={onKeyDown}
          {...gestures}
        >
          <canvas ref={canvas} />
        </div>
        <ul class="row-labels" aria-label="Levels">
          {layout.rows.map((row) => (
            <RowLabel key={row.level} row={row} state={tree} />
          ))}
        </ul>
        <div class="axis" aria-hidden="true">
          {(width > 0 ? ticks(layout, view, width) : []).map(({ x, key, label, last }) => (
            <span class={last ? "last" : ""} style={last ? {} : { left: x }} title={key}>
              {label}
            </span>
          ))}
        </div>
      </div>
      <div class="diagram-footer">
        <p id="diagram-status" role="status">
          {shown ? (
            <RunDetails run={shown.run} />
          ) : marker !== undefined ? (
            `The key is within ${count(matches.length, "key range")}.`
          ) : (
            <span class="muted">
              Choose a table with the pointer or the arrow keys. To zoom, pinch or use Ctrl + wheel.
            </span>
          )}
        </p>
        <ul class="key-legend" aria-label="Colours">
          <li class="memtable">In memory</li>
          <li class="table">Table</li>
          <li class="other">Ingested or value table</li>
          <li class="tombstones">Share of tombstones</li>
        </ul>
      </div>
    </section>
  );
}
