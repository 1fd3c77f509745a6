import type { Overview } from "../../api/types";
import { type Fact, Facts, Headline, PageHeader } from "../../components/layout";
import { Message } from "../../components/message";
import { Loaded, Notice } from "../../components/states";
import type { Query } from "../../hooks/use-query";
import { bytes, compact, duration, integer, percent, sentence } from "../../lib/format";
import { useSession } from "../../shell/session";
import { Charts } from "./charts";
import { SlowLog } from "./slow-log";
import type { Timeline } from "./timeline";

function figures({ engine, disk, counters, connections, uptime_ms }: Overview): Fact[] {
  const shared: Fact[] = [
    ["Stored entries", engine ? compact(engine.entries) : "–"],
    ["Size of the tables", bytes(disk.table_bytes)],
    ["Tables", engine ? integer(engine.tables) : "–"],
  ];
  if (!counters) return [...shared, ["Sequence number", engine ? integer(engine.last_seqno) : "–"]];
  const lookups = counters.cache_hits + counters.cache_misses;
  return [
    ...shared,
    ["Cache hit rate", lookups > 0 ? percent(counters.cache_hits / lookups) : "–"],
    ["Connections", integer(connections ?? 0)],
    ["Uptime", duration(Math.round(uptime_ms / 1000) * 1e6)],
  ];
}

function Health({ overview }: { overview: Overview }) {
  const { verdict, problems, engine } = overview;
  const others = problems.filter(({ summary }) => summary !== verdict.summary);
  return (
    <Headline level={verdict.level} text={verdict.summary}>
      {verdict.remedy !== null && (
        <p>
          <Message text={verdict.remedy} />
        </p>
      )}
      {verdict.level === "ok" && engine?.last_seqno === 0 && (
        <p>The database is empty. The charts start to move when a client writes to it.</p>
      )}
      {others.length > 0 && (
        <ul>
          {others.map(({ summary, remedy }) => (
            <li key={summary}>
              {summary} <Message text={remedy ?? ""} />
            </li>
          ))}
        </ul>
      )}
    </Headline>
  );
}

export function OverviewView({ timeline }: { timeline: Query<Timeline> }) {
  const directoryMode = useSession().mode === "directory";
  return (
    <>
      <PageHeader title="Overview" />
      <Loaded query={timeline}>
        {(data) => (
          <>
            <Health overview={data.latest} />
            <Facts kind="stats" facts={figures(data.latest)} />
            <Charts timeline={data} />
            {directoryMode ? (
              <Notice tone="info" title="This page reads the files of a directory">
                {data.latest.writer === null
                  ? "No process has the database open."
                  : sentence(`The database is open in ${data.latest.writer}`)}{" "}
                Latency, memory, write stalls and the slow log are available only from beachd.
              </Notice>
            ) : (
              <SlowLog />
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
