import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { get, loadEach } from "../../api/client";
import type { Tally } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card, DataTable, Facts, Meter } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Loaded } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useQuery } from "../../hooks/use-query";
import { amount, bytes, integer } from "../../lib/format";
import { useSession } from "../../shell/session";
import type { Coverage } from "../shards/shard-scope";
import { HOTTEST, linkTo, type Place } from "./place";
import { patternParameters } from "./search";
import { addUsage, combineUsages, totalOf, type Usage } from "./usage";
import { valueType } from "./value-type";

// The pause leaves time for the server's other requests, which share one thread with the count.
const COUNT_PAUSE_MS = 200;
const ACTIONS = {
  estimate: "Count all keys",
  counting: "Stop counting",
  stopped: "Continue counting",
};

interface Props {
  place: Place;
  coverage: Coverage;
}

type Row = Tally & { title: ComponentChildren; continues?: boolean };

function sizeOf(tally: Tally): string {
  return tally.bytes_exact ? bytes(tally.bytes) : `about ${bytes(tally.bytes)}`;
}

function rowsOf(usage: Usage, place: Place): Row[] {
  const rows: Row[] = usage.prefixes.map((item) => ({
    ...item,
    title: (
      <a href={linkTo(place, { prefix: item.prefix })}>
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
            : "The figures marked with “about” are estimated from a sample of the keys and from the statistics of the tables."}
        </p>
      )}
    </>
  );
}

export function Subject({ place: { prefix, pattern, type }, coverage }: Props) {
  const isPartial = coverage.missing.length > 0;
  if (prefix === "" && pattern === "" && type === "" && !isPartial)
    return <>The whole database. Choose a key in the list to see its value.</>;
  return (
    <>
      {isPartial ? "The available" : "The"} {type !== "" && `${valueType(type).title} `}keys
      {prefix !== "" && (
        <>
          {" "}
          that begin with <EscapedText text={prefix} />
        </>
      )}
      {pattern !== "" && (
        <>
          {prefix === "" ? " that" : " and"} match <EscapedText text={pattern} />
        </>
      )}
    </>
  );
}

/** Shows the number and the size of the keys of the current list, and of each group in it. */
export function UsageView({ place, coverage }: Props) {
  const { db, prefix, delimiter, pattern, type } = place;
  const [mode, setMode] = useState<keyof typeof ACTIONS>("estimate");
  const sample = mode === "estimate" ? undefined : 0;
  const filter = { db, prefix, delimiter, type, sample, ...patternParameters(pattern) };
  const query = useQuery<Usage & { parts: Usage[] }>(
    mode === "estimate" ? "estimate" : "count",
    async (previous) => {
      const parts = await loadEach(coverage.shards, async (shard, index) => {
        const part = previous?.next === null ? undefined : previous?.parts[index];
        if (part?.next === null) return part;
        return addUsage(part, await get("usage", { ...filter, shard, cursor: part?.next }));
      });
      return { ...combineUsages(parts), parts };
    },
    mode === "counting" ? ({ next }) => (next === null ? null : COUNT_PAUSE_MS) : undefined,
  );
  const hasFrequencies = useSession().mode !== "directory" && db !== "raw";
  const toggle = () => {
    setMode(mode === "counting" ? "stopped" : "counting");
    if (mode === "stopped") query.refresh();
  };
  const unfinished = query.data ? !totalOf(query.data).keys_exact : mode !== "estimate";
  return (
    <Card
      title="Sizes"
      subtitle={<Subject place={place} coverage={coverage} />}
      actions={
        <>
          {unfinished && (
            <button class="button" onClick={toggle}>
              {ACTIONS[mode]}
            </button>
          )}
          {hasFrequencies && <a href={linkTo(place, { show: HOTTEST })}>Hottest keys</a>}
        </>
      }
    >
      <Loaded query={query}>{(usage) => <Breakdown usage={usage} place={place} />}</Loaded>
    </Card>
  );
}
