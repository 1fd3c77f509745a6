import type { TableRow, Tree } from "../../src/api/types";

export const LONG_PREFIX = "tenant:4f6b1c1e-93a7-4c55-b0de-6a1f0c2d7e88:orders:2026:";

/** Returns a tree of 5,000 tables whose keys all begin with LONG_PREFIX. */
export function largeTree(): Tree & { tables: TableRow[] } {
  const key = (share: number) =>
    LONG_PREFIX + String(Math.floor(share * 99_999_999)).padStart(8, "0");
  const bytes = 32 << 20;
  const tables: TableRow[] = [];
  const levels = [
    [0, 4],
    [4, 46],
    [5, 450],
    [6, 4500],
  ].map(([level = 0, count = 0]) => {
    for (let index = 0; index < count; index++) {
      const [from, to] = level === 0 ? [0, 1] : [index / count, (index + 0.999) / count];
      tables.push([tables.length + 1, level, bytes, 2000, 0, key(from), key(to), "table"]);
    }
    return { level, tables: count, bytes: count * bytes, target_bytes: 0, score: 0 };
  });
  return { version: "large", memtables: [], levels, tables, jobs: [] };
}
