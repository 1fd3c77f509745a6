// Turns the replies of the routes `overview` and `samples` into the samples that the charts draw.
import type { Overview, Reading } from "../../api/types";

const WINDOW_MS = 10 * 60_000;
// A longer pause means that the tab was hidden or the server was unreachable.
const GAP_MS = 15_000;
// A rate over a shorter time would be noise.
const RATE_SPAN_MIN_MS = 500;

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
  connections?: number;
  blocked?: number;
}

export interface Timeline<Latest extends Reading = Overview> {
  latest: Latest;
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

function gauges({ now_ms, memory, disk, engine, connections, blocked }: Reading): Sample {
  return {
    timeMs: now_ms,
    engineMemory: memory
      ? memory.memtable_bytes + memory.index_bytes + memory.cache_bytes
      : undefined,
    memoryBudget: memory?.budget_bytes,
    tableBytes: disk.table_bytes,
    debtBytes: engine?.compaction_debt_bytes,
    connections: connections ?? undefined,
    blocked,
  };
}

function rates(before: Reading, after: Reading): Partial<Sample> {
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

/** Returns whether two readings come from the same process, without a long pause between them. */
export function follows(before: Reading, after: Reading): boolean {
  const elapsed = after.uptime_ms - before.uptime_ms;
  return elapsed > 0 && elapsed < GAP_MS;
}

/** Returns the timeline with one more reply, and without the samples that have become too old. */
export function extend<Latest extends Reading>(
  timeline: Timeline<Reading> | undefined,
  latest: Latest,
): Timeline<Latest> {
  const now = latest.now_ms;
  // The second condition keeps the times in order if the server's clock was set back.
  const kept = (timeline?.samples ?? []).filter(
    (s) => s.timeMs > now - WINDOW_MS && s.timeMs < now,
  );
  const last = kept.at(-1);
  if (!timeline || !last) return { latest, samples: [gauges(latest)] };

  if (follows(timeline.latest, latest) && now - last.timeMs < GAP_MS) {
    return { latest, samples: [...kept, { ...gauges(latest), ...rates(timeline.latest, latest) }] };
  }
  return { latest, samples: [...kept, { timeMs: (last.timeMs + now) / 2 }, gauges(latest)] };
}

/** Works like extend, but first adds the recorded readings that the timeline has missed. */
export function catchUp(
  timeline: Timeline | undefined,
  recorded: Reading[],
  latest: Overview,
): Timeline {
  const after = timeline ? timeline.latest.now_ms + RATE_SPAN_MIN_MS : 0;
  let filled: Timeline<Reading> | undefined = timeline;
  for (const reading of recorded) {
    if (reading.now_ms > after && reading.uptime_ms < latest.uptime_ms - RATE_SPAN_MIN_MS)
      filled = extend(filled, reading);
  }
  return extend(filled, latest);
}
