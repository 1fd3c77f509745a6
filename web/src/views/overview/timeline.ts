// Turns successive replies of the route `overview` into the samples that the charts draw.
import type { Overview } from "../../api/types";

const WINDOW_MS = 10 * 60_000;
// A longer pause means that the tab was hidden or the server was unreachable.
const GAP_MS = 15_000;

/** Holds the values at one time. A missing value leaves a gap in its chart. */
export interface Sample {
  timeMs: number;
  commands?: number;
  reads?: number;
  writes?: number;
  entriesWritten?: number;
  readP50?: number;
  readP99?: number;
  writeP50?: number;
  writeP99?: number;
  stalled?: number;
  engineMemory?: number;
  memoryBudget?: number;
  tableBytes?: number;
  debtBytes?: number;
}

export interface Timeline {
  latest: Overview;
  samples: Sample[];
}

/**
 * Estimates a quantile of a histogram by interpolating within its bucket. `counts` has one more
 * element than `bounds`. Returns undefined if the histogram is empty.
 */
export function quantile(bounds: number[], counts: number[], fraction: number): number | undefined {
  let remaining = fraction * counts.reduce((sum, count) => sum + count, 0);
  for (const [index, count] of counts.entries()) {
    if (count > 0 && remaining <= count) {
      const lower = bounds[index - 1] ?? 0;
      return lower + ((bounds[index] ?? lower) - lower) * (remaining / count);
    }
    remaining -= count;
  }
  return undefined;
}

function gauges({ now_ms, memory, disk, engine }: Overview): Sample {
  return {
    timeMs: now_ms,
    engineMemory: memory
      ? memory.memtable_bytes + memory.index_bytes + memory.cache_bytes
      : undefined,
    memoryBudget: memory?.budget_bytes,
    tableBytes: disk.table_bytes,
    debtBytes: engine?.compaction_debt_bytes,
  };
}

function rates(before: Overview, after: Overview): Partial<Sample> {
  const seconds = (after.uptime_ms - before.uptime_ms) / 1000;
  // The engine's counters restart when a snapshot replaces the database of a cluster node.
  const rate = (from?: number, to?: number) =>
    from === undefined || to === undefined || to < from ? undefined : (to - from) / seconds;
  const latency = (kind: string, fraction: number) => {
    const earlier = before.latency?.counts[kind] ?? [];
    const counts = after.latency?.counts[kind]?.map((count, i) => count - (earlier[i] ?? 0));
    return quantile(after.latency?.bounds_micros ?? [], counts ?? [], fraction);
  };
  const stallMicros = rate(before.counters?.stall_micros, after.counters?.stall_micros);
  return {
    commands: rate(before.counters?.commands, after.counters?.commands),
    reads: rate(before.counters?.reads, after.counters?.reads),
    writes: rate(before.counters?.writes, after.counters?.writes),
    entriesWritten: rate(before.engine?.last_seqno, after.engine?.last_seqno),
    readP50: latency("read", 0.5),
    readP99: latency("read", 0.99),
    writeP50: latency("write", 0.5),
    writeP99: latency("write", 0.99),
    stalled: stallMicros === undefined ? undefined : Math.min(stallMicros / 1e6, 1),
  };
}

/** Returns the timeline with one more reply, and without the samples that have become too old. */
export function extend(timeline: Timeline | undefined, latest: Overview): Timeline {
  const now = latest.now_ms;
  // The second condition keeps the times in order if the server's clock was set back.
  const kept = (timeline?.samples ?? []).filter(
    (s) => s.timeMs > now - WINDOW_MS && s.timeMs < now,
  );
  const last = kept.at(-1);
  if (!timeline || !last) return { latest, samples: [gauges(latest)] };

  const elapsed = latest.uptime_ms - timeline.latest.uptime_ms;
  if (elapsed > 0 && elapsed < GAP_MS && now - last.timeMs < GAP_MS) {
    return { latest, samples: [...kept, { ...gauges(latest), ...rates(timeline.latest, latest) }] };
  }
  return { latest, samples: [...kept, { timeMs: (last.timeMs + now) / 2 }, gauges(latest)] };
}
