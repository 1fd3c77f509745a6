// Converts the tables and memtables of the route `tree` into one form.
import type { Memtable, TableRow } from "../../api/types";
import { toBytes } from "../../lib/escaped";
import { fileNumber } from "../../lib/format";

/** The level of the memtables. */
export const MEMTABLES = -2;
/** The level that the server reports for value tables, which belong to no level. */
export const VALUE_TABLES = -1;

// The server cuts longer keys to this many bytes.
const KEY_BYTES_MAX = 256;

/** Describes a table or a memtable. */
export interface Run {
  /** The file number of a table, or a negative number for a memtable. */
  id: number;
  level: number;
  kind: string;
  bytes: number;
  entries: number;
  tombstones: number;
  /** The first and the last key, as escaped text. */
  smallest: string;
  largest: string;
  /** The first and the last key, as strings of bytes that sort correctly. */
  from: string;
  to: string;
}

export function runName(run: Run): string {
  return run.level === MEMTABLES ? run.kind : `Table ${fileNumber(run.id)}`;
}

/**
 * Makes the cut keys of a sorted level distinct, so that tables with a very long common prefix do
 * not collapse into one point. It appends the share of the level that precedes each key.
 */
function separateCutKeys(runs: Run[]): void {
  const totals = new Map<number, number>();
  const seen = new Map<number, number>();
  for (const { level, bytes } of runs) totals.set(level, (totals.get(level) ?? 0) + bytes + 1);
  for (const run of runs) {
    const before = seen.get(run.level) ?? 0;
    const total = totals.get(run.level) ?? 1;
    seen.set(run.level, before + run.bytes + 1);
    const [start, end] = run.level > 0 ? [before / total, (before + run.bytes) / total] : [0, 1];
    if (run.from.length >= KEY_BYTES_MAX) run.from += start.toFixed(15);
    if (run.to.length >= KEY_BYTES_MAX) run.to += end.toFixed(15);
  }
}

export function tableRuns(rows: TableRow[]): Run[] {
  const runs = rows.map(([id, level, bytes, entries, tombstones, first, last, kind]) => {
    const [smallest, largest] = [first ?? "", last ?? ""];
    const [from, to] = [toBytes(smallest), toBytes(largest)];
    return { id, level, kind, bytes, entries, tombstones, smallest, largest, from, to };
  });
  separateCutKeys(runs);
  return runs;
}

/** Returns the memtables that hold any keys. */
export function memtableRuns(memtables: Memtable[]): Run[] {
  const runs = memtables.flatMap((memtable, index) => {
    const { largest_key: largest, bytes, entries } = memtable;
    if (largest === null) return [];
    const smallest = memtable.smallest_key ?? "";
    const kind = memtable.active ? "Active memtable" : "Full memtable";
    const keys = { smallest, largest, from: toBytes(smallest), to: toBytes(largest) };
    return [{ id: -1 - index, level: MEMTABLES, kind, bytes, entries, tombstones: 0, ...keys }];
  });
  separateCutKeys(runs);
  return runs;
}
