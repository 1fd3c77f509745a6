import type { Tree } from "../../api/types";
import { Meter } from "../../components/layout";
import { bytes, count, entries, levelName } from "../../lib/format";
import { LABEL_HEIGHT, type Row } from "./layout";
import { MEMTABLES } from "./model";

type State = Pick<Tree, "memtables" | "levels">;

interface Description {
  name: string;
  contents: string;
  /** Says how close the row is to its next flush or compaction. */
  fill?: { fraction: number; text: string };
}

function describeMemtables({ memtables }: State): Description {
  const active = memtables.find((memtable) => memtable.active);
  const total = memtables.reduce((sum, memtable) => sum + memtable.entries, 0);
  const full = memtables.filter((memtable) => !memtable.active).length;
  const description = {
    name: "Memtables",
    contents: total === 0 ? "empty" : entries(total) + (full > 0 ? `, ${full} to flush` : ""),
  };
  if (!active || active.bytes_max === 0 || total === 0) return description;
  const text = `${bytes(active.bytes)} of ${bytes(active.bytes_max)}`;
  return { ...description, fill: { fraction: active.bytes / active.bytes_max, text } };
}

function describeLevel({ levels }: State, number: number): Description {
  const name = levelName(number);
  const level = levels.find((candidate) => candidate.level === number);
  if (!level || level.tables === 0) return { name, contents: number < 0 ? "" : "empty" };
  const contents = `${count(level.tables, "table")}, ${bytes(level.bytes)}`;
  if (level.score === 0) return { name, contents };
  const target = level.target_bytes > 0 ? `target ${bytes(level.target_bytes)}, ` : "";
  const text = `${target}score ${level.score.toFixed(2)}`;
  return { name, contents, fill: { fraction: level.score, text } };
}

export function RowLabel({ row, state }: { row: Row; state: State }) {
  const { name, contents, fill } =
    row.level === MEMTABLES ? describeMemtables(state) : describeLevel(state, row.level);
  return (
    <li style={{ top: row.top - LABEL_HEIGHT, height: LABEL_HEIGHT }}>
      <strong>{name}</strong> <span>{contents}</span>
      {fill && (
        <span class="fill">
          <span>{fill.text}</span>
          <Meter
            label={`${name}: ${fill.text}`}
            fraction={fill.fraction}
            tone={fill.fraction >= 1 ? "warning" : "neutral"}
          />
        </span>
      )}
    </li>
  );
}
