import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Choice } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Loaded } from "../../components/states";
import { type PagedQuery, usePages } from "../../hooks/use-pages";
import { elapsed, integer } from "../../lib/format";
import { linkTo, type Place } from "./place";

const POLL_MS = 5000;
const ROWS = 20;

/** Shows one page of a table whose first column is a name, and whose other columns are figures. */
function Part<T extends { total: number }>(props: {
  title: string;
  none: string;
  columns: string[];
  query: PagedQuery<T>;
  rows: (reply: T) => ComponentChildren[][];
  children?: ComponentChildren;
}) {
  const { title, none, columns, query } = props;
  return (
    <section class="stream-part" aria-label={title}>
      <h3>
        {title} {query.data && <span class="muted">{integer(query.data.total)}</span>}
      </h3>
      {props.children}
      <Loaded query={query}>
        {(reply) =>
          reply.total === 0 ? (
            <p class="muted small">{none}</p>
          ) : (
            <DataTable label={title}>
              <thead>
                <tr>
                  {columns.map((column, index) => (
                    <th class={index === 0 ? undefined : "number"}>{column}</th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {props.rows(reply).map((cells) => (
                  <tr>
                    {cells.map((cell, index) => (
                      <td class={index === 0 ? "text" : "number"}>{cell}</td>
                    ))}
                  </tr>
                ))}
              </tbody>
            </DataTable>
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </section>
  );
}

function GroupDetails({ place: { db, key, group } }: { place: Place }) {
  const [reverse, setReverse] = useState<"0" | "1">("0");
  const consumers = usePages("consumers", { db, key, group, limit: ROWS }, POLL_MS);
  const pending = usePages("pending", { db, key, group, reverse, limit: ROWS }, POLL_MS);
  return (
    <>
      <Part
        title="Consumers"
        none="This group has no consumers."
        columns={["Consumer", "Pending", "Since the last attempt", "Since the last delivery"]}
        query={consumers}
        rows={(reply) =>
          reply.consumers.map((consumer) => [
            <EscapedText text={consumer.name} />,
            integer(consumer.pending),
            elapsed(consumer.idle_ms),
            consumer.inactive_ms === null ? "–" : elapsed(consumer.inactive_ms),
          ])
        }
      />
      <Part
        title="Pending entries"
        none="All entries that this group has delivered are acknowledged."
        columns={["Consumer", "ID", "Since the delivery", "Deliveries"]}
        query={pending}
        rows={(reply) =>
          reply.entries.map((entry) => [
            <EscapedText text={entry.consumer} />,
            <span class="mono">{entry.id}</span>,
            entry.released ? "released" : elapsed(entry.idle_ms),
            integer(entry.deliveries),
          ])
        }
      >
        <Choice<"0" | "1">
          label="Order of the pending entries"
          current={reverse}
          choose={setReverse}
          options={[
            ["0", "Oldest first"],
            ["1", "Newest first"],
          ]}
        />
      </Part>
    </>
  );
}

/** Lists the consumer groups of a stream, and the consumers and pending entries of the open one. */
export function StreamGroups({ place }: { place: Place }) {
  const query = usePages("groups", { db: place.db, key: place.key, limit: ROWS }, POLL_MS);
  return (
    <>
      <Part
        title="Consumer groups"
        none="This stream has no consumer groups."
        columns={["Group", "Consumers", "Pending", "Lag", "Last delivered"]}
        query={query}
        rows={(reply) =>
          reply.groups.map(({ name, consumers, pending, lag, last_delivered_id }) => [
            <a
              href={linkTo(place, { group: name === place.group ? undefined : name })}
              aria-current={name === place.group ? "true" : undefined}
            >
              <EscapedText text={name} />
            </a>,
            integer(consumers),
            integer(pending),
            lag === null ? "unknown" : integer(lag),
            <span class="mono">{last_delivered_id}</span>,
          ])
        }
      />
      {place.group !== undefined && <GroupDetails place={place} />}
    </>
  );
}
