import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { get } from "../../api/client";
import type { Tally } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card, DataTable, Facts, Meter } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Loaded } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useQuery } from "../../hooks/use-query";
import { amount, bytes, integer } from "../../lib/format";
import { linkTo, type Place } from "./place";
import { addUsage, totalOf, type Usage } from "./usage";

// The pause leaves time for the server's other requests, which share one thread with the count.
const COUNT_PAUSE_MS = 200;
const ACTIONS = {
  estimate: "Count all keys",
  counting: "Stop counting",
  stopped: "Continue counting",
};

type Row = Tally & { title: ComponentChildren; continues?: boolean };

function sizeOf(tally: Tally): string {
  return tally.bytes_exact ? bytes(tally.bytes) : `about ${bytes(tally.bytes)}`;
}

function rowsOf(usage: Usage, place: Place): Row[] {
  const rows: Row[] = usage.prefixes.map((item) => ({
    ...item,
    title: (
      <a href={linkTo(place, { prefix: item.prefix, pattern: "" })}>
        <EscapedText text={item.prefix} />
      </a>
    ),
  }));
  rows.push({ ...usage.ungrouped, title: "Keys in no group" });
  rows.push({ ...usage.smaller, title: "Smaller groups" });
  if (usage.rest) rows.push({ ...usage.rest, title: "Not counted yet" });
  return rows.filter((row) => row.keys > 0).sort((a, b) => b.bytes - a.bytes);
}

function Breakdown({ usage, place }: { usage: Usage; place: Place }) {
  const total = totalOf(usage);
  const [rows, paging] = useSlice(rowsOf(usage, place), 20);
  return (
    <>
      <Facts
        kind="stats"
        facts={[
          ["Keys", amount(total.keys, total.keys_exact)],
          ["Size before compression", sizeOf(total)],
        ]}
      />
      {rows.length > 0 && (
        <DataTable label="Sizes by prefix">
          <thead>
            <tr>
              <th>Prefix</th>
              <th class="number">Keys</th>
              <th class="number">Size</th>
              <th>Share of the size</th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr>
                <td class="text">{row.title}</td>
                <td class="number">
                  {row.continues ? `over ${integer(row.keys)}` : amount(row.keys, row.keys_exact)}
                </td>
                <td class="number">{row.continues ? `over ${bytes(row.bytes)}` : sizeOf(row)}</td>
                <td class="share">
                  <Meter fraction={row.bytes / Math.max(total.bytes, 1)} label="Share" />
                </td>
              </tr>
            ))}
          </tbody>
        </DataTable>
      )}
      <Pager paging={paging} />
      {!total.bytes_exact && (
        <p class="muted small">
          {total.keys_exact
            ? "The size of a large collection is estimated from its first elements."
            : "The figures marked with “about” are estimated from the first keys and from the statistics of the tables."}
        </p>
      )}
    </>
  );
}

/** Shows the number and the size of the keys under the current prefix, and of each group in it. */
export function UsageView({ place }: { place: Place }) {
  const { db, prefix, delimiter } = place;
  const [mode, setMode] = useState<keyof typeof ACTIONS>("estimate");
  const query = useQuery<Usage>(
    mode === "estimate" ? "estimate" : "count",
    async (previous) => {
      const cursor = previous?.next ?? undefined;
      const sample = mode === "estimate" ? undefined : 0;
      const page = await get("usage", { db, prefix, delimiter, sample, cursor });
      return addUsage(cursor === undefined ? undefined : previous, page);
    },
    mode === "counting" ? ({ next }) => (next === null ? null : COUNT_PAUSE_MS) : undefined,
  );
  const toggle = () => {
    setMode(mode === "counting" ? "stopped" : "counting");
    if (mode === "stopped") query.refresh();
  };
  const unfinished = query.data ? !totalOf(query.data).keys_exact : mode !== "estimate";
  return (
    <Card
      title="Sizes"
      subtitle={
        prefix === "" ? (
          "The whole database. Choose a key in the list to see its value."
        ) : (
          <>
            The keys that begin with <EscapedText text={prefix} />
          </>
        )
      }
      actions={
        unfinished && (
          <button class="button" onClick={toggle}>
            {ACTIONS[mode]}
          </button>
        )
      }
    >
      <Loaded query={query}>{(usage) => <Breakdown usage={usage} place={place} />}</Loaded>
    </Card>
  );
}
