import { useState } from "preact/hooks";
import { get, loadEach } from "../../api/client";
import type { Hottest } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card, DataTable, Meter } from "../../components/layout";
import { Empty, Loaded } from "../../components/states";
import { useQuery } from "../../hooks/use-query";
import { count } from "../../lib/format";
import { SEARCH_PAUSE_MS } from "../../lib/matches";
import type { Coverage } from "../shards/shard-scope";
import { addPage, hottestOf, RANKED_KEYS, usesOf } from "./hottest";
import { linkTo, type Place } from "./place";
import { patternParameters } from "./search";
import { Subject } from "./usage-view";
import { TypeBadge } from "./value-type";

const isComplete = (parts: Hottest[]) => parts.every(({ next }) => next === null);

function Ranking({ parts, place }: { parts: Hottest[]; place: Place }) {
  const keys = hottestOf(parts);
  const examined = parts.reduce((sum, part) => sum + part.examined, 0);
  const most = usesOf(keys[0]?.frequency ?? 0);
  return (
    <>
      <p class="muted small" role="status">
        Examined {count(examined, "key")}. {!isComplete(parts) && "Ranking…"}
      </p>
      {keys.length === 0 && isComplete(parts) && (
        <Empty icon="key" title="No uses have been counted yet">
          The server is counting. Rank the keys again in a moment.
        </Empty>
      )}
      {keys.length > 0 && (
        <DataTable label="Keys by frequency">
          <thead>
            <tr>
              <th>Key</th>
              <th>Type</th>
              <th class="number">Frequency</th>
              <th>Estimated uses</th>
            </tr>
          </thead>
          <tbody>
            {keys.map(({ key, type, frequency }) => (
              <tr>
                <td class="text">
                  <a href={linkTo(place, { key })}>
                    <EscapedText text={key} />
                  </a>
                </td>
                <td>
                  <TypeBadge type={type} />
                </td>
                <td class="number">{frequency}</td>
                <td class="share">
                  <Meter fraction={usesOf(frequency) / most} label="Uses" />
                </td>
              </tr>
            ))}
          </tbody>
        </DataTable>
      )}
      <p class="muted small">
        The frequency is that of OBJECT FREQ. It reaches 10 after about 100 reads and writes, 20
        after 1,000, and 50 after 10,000. It falls by one each minute.
      </p>
    </>
  );
}

/** Shows the most used keys of the current list. The server counts only once a user asks it to. */
export function HottestView({ place, coverage }: { place: Place; coverage: Coverage }) {
  const { db, prefix, pattern, type } = place;
  // Each press of the button begins a new round, which also asks the server to count.
  const [round, setRound] = useState(0);
  const start = round > 0 ? 1 : undefined;
  const filter = { db, prefix, type, start, limit: RANKED_KEYS, ...patternParameters(pattern) };
  const query = useQuery<Hottest[]>(
    String(round),
    (previous) =>
      loadEach(coverage.shards, async (shard, index) => {
        const part = previous && !isComplete(previous) ? previous[index] : undefined;
        if (part?.next === null) return part;
        return addPage(part, await get("hottest", { ...filter, shard, cursor: part?.next }));
      }),
    (parts) => (isComplete(parts) ? null : SEARCH_PAUSE_MS),
  );
  const counting = query.data?.find((part) => part.counting !== "on")?.counting ?? "on";
  return (
    <Card
      title="Hottest keys"
      subtitle={<Subject place={place} coverage={coverage} />}
      actions={
        <>
          {query.data && counting !== "unavailable" && (
            <button class="button" onClick={() => setRound(round + 1)}>
              {counting === "on" ? "Rank again" : "Start counting"}
            </button>
          )}
          <a href={linkTo(place, { show: undefined })}>Sizes</a>
        </>
      }
    >
      <Loaded query={query}>
        {(parts) =>
          counting === "on" ? (
            <Ranking parts={parts} place={place} />
          ) : (
            <Empty icon="key" title="The server does not count the uses of these keys">
              {counting === "off"
                ? "Counting takes a sixteenth of the option memory, and continues until all nodes have stopped. It evicts nothing."
                : "Under an LRM policy, the server notes only writes. Choose another maxmemory-policy."}
            </Empty>
          )
        }
      </Loaded>
    </Card>
  );
}
