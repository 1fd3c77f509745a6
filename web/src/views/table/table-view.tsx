import { useState } from "preact/hooks";
import type { Table } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { EventList } from "../../components/event-list";
import { Icon } from "../../components/icon";
import { Card, type Fact, Facts, PageHeader } from "../../components/layout";
import { Empty, Loaded, NeedsRight, Notice } from "../../components/states";
import { useReply } from "../../hooks/use-query";
import { bytes, fileNumber, integer, label, levelName, sentence } from "../../lib/format";
import { href, type Route } from "../../lib/route";
import { useSession } from "../../shell/session";
import { FileMap } from "./file-map";

const MAIN_PROPERTIES = ["entries", "tombstones", "data_blocks", "compression"];
const KEY_PROPERTIES = ["smallest_key", "largest_key"];

type Props = Pick<Route, "parameters">;

function propertyFacts(table: Table, names: string[]): Fact[] {
  return names.map((name) => {
    const value = table.properties?.[name];
    if (value === undefined) return [label(name), undefined];
    if (typeof value === "number") {
      return [label(name), /bytes$|size$/.test(name) ? bytes(value) : integer(value)];
    }
    return [label(name), name.endsWith("_key") ? <EscapedText text={value} /> : value];
  });
}

/** Replaces a long list of input tables with their number. The event below lists them all. */
function shorten(origin: string): string {
  return origin.replace(/\d+\.sst( \d+\.sst){3,}/, (list) => `${list.split(" ").length} tables`);
}

function Origin({ table }: { table: Table }) {
  const [open, setOpen] = useState(false);
  const others = Object.keys(table.properties ?? {}).filter(
    (name) => !MAIN_PROPERTIES.includes(name) && !KEY_PROPERTIES.includes(name),
  );
  return (
    <Card
      title={table.alive ? "Why this table exists" : "What happened to this table"}
      actions={
        others.length > 0 && (
          <button class="button" aria-expanded={open} onClick={() => setOpen(!open)}>
            {open ? "Fewer properties" : "All properties"}
          </button>
        )
      }
    >
      {table.origin !== null && (
        <p>
          {sentence(`It was ${table.events.length > 0 ? shorten(table.origin) : table.origin}`)}
        </p>
      )}
      {table.events.length > 0 ? (
        <EventList events={table.events.map((event, id) => ({ id, event }))} />
      ) : (
        <p class="muted">The event log no longer mentions this table.</p>
      )}
      {table.alive && (
        <Facts facts={propertyFacts(table, [...KEY_PROPERTIES, ...(open ? others : [])])} />
      )}
    </Card>
  );
}

function Details({ table, parameters }: Props & { table: Table }) {
  const { admin } = useSession();
  if (!table.alive) {
    return (
      <>
        <Notice tone="info" title="This table no longer exists">
          A compaction has replaced it. Open the last event to find the tables that have its data.
        </Notice>
        <Origin table={table} />
      </>
    );
  }
  const facts: Fact[] = [
    ["Place", levelName(table.level ?? -1)],
    ["Size", bytes(table.bytes ?? 0)],
    ...propertyFacts(table, MAIN_PROPERTIES),
  ];
  return (
    <>
      {table.problems.map(({ where, offset, message }) => (
        <Notice tone="error" title={`Damaged: ${where} at offset ${integer(offset)}`}>
          {sentence(message)}
        </Notice>
      ))}
      <Facts kind="stats" facts={facts} />
      <Origin table={table} />
      {admin ? (
        <FileMap key={table.number} table={table} parameters={parameters} />
      ) : (
        <Card title="Blocks">
          <NeedsRight right="admin" subject="the blocks and bytes of a table" />
        </Card>
      )}
    </>
  );
}

function LoadedTable({ parameters }: Props) {
  const query = useReply("table", { number: parameters.number });
  if (query.error?.status === 404) {
    return (
      <Empty icon="layers" title="This table does not exist">
        The database has no such table, and its event log does not mention one.
      </Empty>
    );
  }
  return (
    <Loaded query={query}>{(table) => <Details table={table} parameters={parameters} />}</Loaded>
  );
}

export function TableView({ parameters }: Props) {
  const number = Number(parameters.number);
  return (
    <>
      <PageHeader title={Number.isInteger(number) ? `Table ${fileNumber(number)}` : "Table"}>
        <a class="back" href={href("tree")}>
          <Icon name="left" />
          LSM tree
        </a>
      </PageHeader>
      {useSession().reads_all ? (
        <LoadedTable parameters={parameters} />
      ) : (
        <NeedsRight right="reads_all" subject="a table" />
      )}
    </>
  );
}
