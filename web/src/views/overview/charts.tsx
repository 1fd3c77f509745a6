import type { Overview } from "../../api/types";
import { Chart, type Series } from "../../components/chart";
import { Card } from "../../components/layout";
import { bytes, compact, count, duration, percent } from "../../lib/format";
import type { Sample, Timeline } from "./timeline";

const MIB = 2 ** 20;

function memoryNote(memory: NonNullable<Overview["memory"]>): string {
  return (
    `Block cache ${bytes(memory.cache_bytes)}, memtables ${bytes(memory.memtable_bytes)}, ` +
    `indexes and filters ${bytes(memory.index_bytes)}. Clients use another ` +
    `${bytes(memory.client_bytes)} of ${bytes(memory.client_budget_bytes)}.`
  );
}

function stallNote({ counters, stall_reason }: Overview): string {
  if (!counters || counters.stalls === 0) return "No write has stalled since the server started.";
  const cause = stall_reason ? ` Latest cause: ${stall_reason}.` : "";
  return `${count(counters.stalls, "stall")} took ${duration(counters.stall_micros)} in total.${cause}`;
}

export function Charts({ timeline }: { timeline: Timeline }) {
  const { latest, samples } = timeline;
  const { counters, memory, disk, engine } = latest;
  const timesMs = samples.map((sample) => sample.timeMs);
  const line = (name: string, field: keyof Sample, color: string, dashed = false): Series => ({
    name,
    color,
    dashed,
    values: samples.map((sample) => sample[field] ?? null),
  });
  const chart = (
    title: string,
    subtitle: string,
    series: Series[],
    axis: { format: (value: number) => string; top: number; binary?: boolean },
    note?: string,
  ) => (
    <Card title={title} subtitle={subtitle}>
      <Chart label={title.toLowerCase()} timesMs={timesMs} series={series} {...axis} />
      {note && <p class="muted small">{note}</p>}
    </Card>
  );
  const size = { format: bytes, top: MIB, binary: true };
  const perSecond = { format: compact, top: 10 };

  return (
    <div class="chart-grid">
      {counters
        ? chart(
            "Throughput",
            "Commands per second",
            [
              line("Reads", "reads", "info"),
              line("Writes", "writes", "sand"),
              line("All", "commands", "muted", true),
            ],
            perSecond,
            `${bytes(counters.bytes_received)} received and ${bytes(counters.bytes_sent)} sent ` +
              "since the server started.",
          )
        : chart(
            "Throughput",
            "Entries written per second",
            [line("Writes", "entriesWritten", "sand")],
            perSecond,
            "The rate follows from the sequence numbers in the files.",
          )}
      {counters &&
        chart(
          "Latency",
          "Median and 99th percentile",
          [
            line("Read p50", "readP50", "info", true),
            line("Read p99", "readP99", "info"),
            line("Write p50", "writeP50", "sand", true),
            line("Write p99", "writeP99", "sand"),
          ],
          { format: duration, top: 100 },
          `${count(counters.slow_requests, "slow request")} since the server started.`,
        )}
      {memory &&
        chart(
          "Memory",
          "The storage engine against its budget",
          [line("Used", "engineMemory", "violet"), line("Budget", "memoryBudget", "muted", true)],
          size,
          memoryNote(memory),
        )}
      {chart(
        "Disk space",
        engine ? `Size of ${count(engine.tables, "table")}` : "Size of all tables",
        [line("Tables", "tableBytes", "info")],
        size,
        disk.free_bytes === null
          ? "The free space on the disk is unknown."
          : `The disk has ${bytes(disk.free_bytes)} of free space.`,
      )}
      {counters &&
        chart(
          "Write stalls",
          "Share of the time that writes had to wait",
          [line("Stalled", "stalled", "error")],
          { format: percent, top: 0.1 },
          stallNote(latest),
        )}
      {engine &&
        chart(
          "Compaction debt",
          "Data that is waiting for compaction",
          [line("Debt", "debtBytes", "sand")],
          size,
          "If the debt keeps growing, writes will stall.",
        )}
    </div>
  );
}
