import { Fragment } from "preact";
import { useState } from "preact/hooks";
import type { EngineEvent } from "../api/types";
import type { NumberedEvent } from "../hooks/use-events";
import { bytes, count, duration, fileNumber, integer, label, moment } from "../lib/format";
import { Badge, type Fact, Facts } from "./layout";
import { TableLink } from "./table-link";

const FILES_MAX = 40;

const TONES: Record<string, string> = {
  flush: "sand",
  compaction: "info",
  move: "info",
  ingest: "violet",
  stall: "warning",
  read_only: "error",
  failure: "error",
  repair: "ok",
};

const FIELD_NAMES: Record<string, string> = {
  micros: "Duration",
  shadowed: "Old versions dropped",
  time: "Time (UTC)",
};

export function EventBadge({ kind }: { kind: string }) {
  return <Badge tone={TONES[kind]}>{label(kind)}</Badge>;
}

function Files({ numbers, wal }: { numbers: number[]; wal: boolean }) {
  return (
    <>
      {numbers.slice(0, FILES_MAX).map((number) => (
        <Fragment key={number}>
          {wal ? (
            <span class="mono">{fileNumber(number)}.wal</span>
          ) : (
            <TableLink number={number} />
          )}{" "}
        </Fragment>
      ))}
      {numbers.length > FILES_MAX && `and ${integer(numbers.length - FILES_MAX)} more`}
    </>
  );
}

/** Lists every field of an event, including the fields that this page does not know. */
function factsOf(event: EngineEvent): Fact[] {
  const readsWal = event.event === "flush" || event.event === "recovery";
  const format = (name: string, value: unknown) => {
    if (name === "inputs") return <Files numbers={event.inputs ?? []} wal={readsWal} />;
    if (name === "outputs")
      return <Files numbers={event.outputs ?? []} wal={event.event === "log"} />;
    if (typeof value === "string") return value;
    if (typeof value !== "number") return JSON.stringify(value);
    if (name.includes("bytes")) return bytes(value);
    return name.includes("micros") ? duration(value) : integer(value);
  };
  return Object.entries(event)
    .filter(([name]) => !["event", "summary", "explanation"].includes(name))
    .map(([name, value]) => [FIELD_NAMES[name] ?? label(name), format(name, value)]);
}

/** Describes a job without listing its files. For other events, it returns the server's summary. */
function headline(event: EngineEvent): string {
  const { inputs = [], outputs = [], input_level: from, output_level: to } = event;
  const size = event.bytes_written === undefined ? "" : ` (${bytes(event.bytes_written)})`;
  if (event.event === "log") return `New write-ahead log ${event.summary}`;
  if (event.event === "flush") return `Memtable → level ${to ?? 0}${size}`;
  if (from === undefined || to === undefined) return event.summary;
  const tables = count(inputs.length, "table");
  if (event.event === "move") return `Level ${from} → level ${to}: ${tables} moved unchanged`;
  if (event.event !== "compaction") return event.summary;
  return `Level ${from} → level ${to}: ${tables} became ${outputs.length}${size}`;
}

function EventItem({ event }: { event: EngineEvent }) {
  const [open, setOpen] = useState(false);
  return (
    <details class="row" onToggle={(toggle) => setOpen(toggle.currentTarget.open)}>
      <summary>
        <time dateTime={event.time}>{moment(Date.parse(event.time))}</time>
        <span class="row-kind">
          <EventBadge kind={event.event} />
        </span>
        <span class="row-text">
          {headline(event)}
          {event.explanation && <span class="muted small">{event.explanation}</span>}
        </span>
        <span class="row-end">{event.micros !== undefined && duration(event.micros)}</span>
      </summary>
      {open && <Facts facts={factsOf(event)} />}
    </details>
  );
}

export function EventList({ events }: { events: NumberedEvent[] }) {
  return (
    <div class="rows">
      {events.map(({ id, event }) => (
        <EventItem key={id} event={event} />
      ))}
    </div>
  );
}
