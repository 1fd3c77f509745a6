import { useRef, useState } from "preact/hooks";
import type { Value } from "../../api/types";
import { Choice } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import { useStore } from "../../hooks/use-store";
import { hexDump, toBytes, toText } from "../../lib/escaped";
import { bytes, expiry, sentence } from "../../lib/format";
import { indentJson } from "../../lib/json";
import { narrow, replaceRoute } from "../../shell/browser";
import { BloomView } from "./bloom-view";
import { DocumentTree } from "./document-tree";
import { linkTo, type Place } from "./place";
import { StreamGroups } from "./stream-groups";
import { endsOf, TypeBadge, valueSize, valueType } from "./value-type";

function StringValue({ escaped }: { escaped: string }) {
  const [choice, setChoice] = useState("");
  const columns = useStore(narrow) ? 8 : 16;
  const text = toText(escaped);
  const json = text === null ? null : indentJson(text);
  const formats = [json !== null && "JSON", text !== null && "Text", "Hex", "Escaped"].filter(
    (format) => typeof format === "string",
  );
  const format = formats.includes(choice) ? choice : (formats[0] ?? "");
  return (
    <>
      <Choice
        label="Format"
        current={format}
        choose={setChoice}
        options={formats.map((id) => [id, id])}
      />
      <pre
        class={format === "Hex" ? "value unwrapped" : "value"}
        role="group"
        aria-label="Value"
        tabIndex={0}
      >
        {format === "JSON" && json}
        {format === "Text" && text}
        {format === "Hex" && hexDump(toBytes(escaped), columns)}
        {format === "Escaped" && <EscapedText text={escaped} />}
      </pre>
    </>
  );
}

function Collection({ value }: { value: Value }) {
  const { type, rows = [], cut = [] } = value;
  const ttls = new Map(value.field_ttls);
  const cell = (row: number, column: number) => {
    const size = cut.find(([r, c]) => r === row && c === column)?.[2];
    const expiresAt = column === 1 ? ttls.get(row) : undefined;
    return (
      <>
        <EscapedText text={rows[row]?.[column] ?? ""} />
        {size !== undefined && <span class="muted"> … ({bytes(size)} in total)</span>}
        {expiresAt !== undefined && <div class="muted small">Expires at {expiry(expiresAt)}</div>}
      </>
    );
  };
  const pairs = (row: number, length: number) =>
    Array.from({ length: (length - 1) >> 1 }, (_, pair) => (
      <div>
        <strong>{cell(row, 2 * pair + 1)}</strong> {cell(row, 2 * pair + 2)}
      </div>
    ));
  return (
    <DataTable label="Elements">
      <thead>
        <tr>
          {valueType(type).columns.map((title) => (
            <th key={title}>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((cells, row) => (
          <tr>
            {type === "stream" ? (
              <>
                <td class="tight">{cell(row, 0)}</td>
                <td class="text">{pairs(row, cells.length)}</td>
              </>
            ) : (
              cells.map((_, column) => (
                <td class={type === "list" && column === 0 ? "tight" : "text"}>
                  {cell(row, column)}
                </td>
              ))
            )}
          </tr>
        ))}
      </tbody>
    </DataTable>
  );
}

function Summary({ value, place }: { value: Value; place: Place }) {
  const [start, end] = endsOf(value.type);
  return (
    <>
      <p class="actions">
        <TypeBadge type={value.type} />
        <span>{valueSize(value.type, value.size)}</span>
        <span class="muted">
          {value.expires_at_ms === null ? "No TTL" : `Expires at ${expiry(value.expires_at_ms)}`}
        </span>
      </p>
      {value.description !== undefined && <p>{sentence(value.description)}</p>}
      {value.type === "stream" && (
        <>
          <StreamGroups place={place} />
          <h3>Entries</h3>
        </>
      )}
      {value.rows !== undefined && value.size > 1 && (
        <Choice
          label="Order"
          current={place.reverse ? "end" : "start"}
          choose={(id) => replaceRoute(linkTo(place, { reverse: id === "end" }))}
          options={[
            ["start", start],
            ["end", end],
          ]}
        />
      )}
    </>
  );
}

function Contents({ value, db }: { value: Value; db: string }) {
  if (value.type === "ReJSON-RL") return <DocumentTree db={db} name={value.key} />;
  if (value.bloom) return <BloomView filter={value.bloom} />;
  if (value.value === undefined) return <Collection value={value} />;
  return <StringValue escaped={value.value} />;
}

export function ValueView({ place, name }: { place: Place; name: string }) {
  const query = usePages("value", { db: place.db, key: name, reverse: place.reverse ? 1 : 0 });
  // The summary stays while another page loads, so that its controls keep the keyboard focus.
  const latest = useRef<Value>();
  latest.current = query.data ?? latest.current;
  if (query.error?.status === 404) {
    return (
      <Empty icon="search" title="This key does not exist">
        If it was deleted or has expired, the tabs History and Versions may still show its past.
      </Empty>
    );
  }
  return (
    <>
      {latest.current && <Summary value={latest.current} place={place} />}
      <Loaded query={query}>{(value) => <Contents value={value} db={place.db} />}</Loaded>
      <Pager paging={query.paging} />
    </>
  );
}
