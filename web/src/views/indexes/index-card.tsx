import type { IndexField, SearchIndex } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Badge, DataTable, Facts, Meter } from "../../components/layout";
import { bytes, count, integer, percent } from "../../lib/format";
import { href } from "../../lib/route";
import { Failures } from "./failures";

function Coverage({ index: { db, on, prefixes, aliases } }: { index: SearchIndex }) {
  return (
    <p class="muted small">
      {on === "json" ? "JSON documents" : "Hashes"} in database {db} under{" "}
      {prefixes.map((prefix, position) => (
        <>
          {position > 0 && ", "}
          <a href={href("keys", { db, prefix: prefix || undefined })}>
            {prefix === "" ? "any prefix" : <EscapedText text={prefix} />}
          </a>
        </>
      ))}
      {aliases.map((alias, position) => (
        <>
          {position > 0 ? ", " : " · also named "}
          <EscapedText text={alias} />
        </>
      ))}
    </p>
  );
}

function Backfill({ keys_seen, fraction }: NonNullable<SearchIndex["backfill"]>) {
  return (
    <div class="progress">
      <p>
        The backfill has passed {count(keys_seen, "key")}, which is about {percent(fraction)} of
        all. Queries wait for it.
      </p>
      <Meter fraction={fraction} label="Progress of the backfill" />
    </div>
  );
}

function Fields({ fields }: { fields: IndexField[] }) {
  return (
    <details>
      <summary>{count(fields.length, "field")}</summary>
      <DataTable label="Fields">
        <thead>
          <tr>
            <th>Name</th>
            <th>Source</th>
            <th>Type</th>
            <th>Options</th>
          </tr>
        </thead>
        <tbody>
          {fields.map(({ name, identifier, type, options }) => (
            <tr key={name}>
              <td class="text">
                <EscapedText text={name} />
              </td>
              <td class="text">
                <EscapedText text={identifier} />
              </td>
              <td class="tight">{type}</td>
              <td>{options.join(" · ")}</td>
            </tr>
          ))}
        </tbody>
      </DataTable>
    </details>
  );
}

export function IndexCard({ index }: { index: SearchIndex }) {
  const { db, name, backfill } = index;
  return (
    <section class="card" aria-label={`Index ${name} in database ${db}`}>
      <div class="card-header">
        <div>
          <h2>
            <EscapedText text={name} />
          </h2>
          <Coverage index={index} />
        </div>
        {backfill ? <Badge tone="sand">Backfilling</Badge> : <Badge tone="ok">Ready</Badge>}
      </div>
      {backfill && <Backfill {...backfill} />}
      <Facts
        facts={[
          ["Documents", integer(index.documents)],
          ["Postings", integer(index.postings)],
          ["Estimated size", bytes(index.bytes)],
          ["Indexing failures", integer(index.failures)],
          ["ID in raw keys", index.id],
        ]}
      />
      {index.failures > 0 && <Failures index={index} />}
      <Fields fields={index.fields} />
    </section>
  );
}
