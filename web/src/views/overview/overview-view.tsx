import type { Overview, Session } from "../../api/types";
import { type Fact, Facts, Headline, PageHeader } from "../../components/layout";
import { Message } from "../../components/message";
import { Loaded, Notice } from "../../components/states";
import { useKeyCounts } from "../../hooks/use-key-counts";
import type { Query } from "../../hooks/use-query";
import { amount, bytes, compact, duration, integer, percent, sentence } from "../../lib/format";
import { isNewDatabase } from "../../lib/new-database";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";
import { ArchiveCard } from "./archive-card";
import { Charts } from "./charts";
import { SlowLog } from "./slow-log";
import type { Timeline } from "./timeline";

const KEY_COUNT_MS = 30_000;

function KeyCount() {
  const databases = useKeyCounts([undefined], KEY_COUNT_MS).data;
  if (!databases) return <>–</>;
  const keys = databases.reduce((sum, database) => sum + database.keys, 0);
  const exact = databases.every((database) => database.exact);
  return <>{amount(keys, exact)}</>;
}

function figures(overview: Overview, session: Session): Fact[] {
  const { engine, disk, counters, connections, uptime_ms } = overview;
  const shared: Fact[] = [
    [
      session.reads_all ? "Keys" : "Keys that you may read",
      session.sharded ? <a href={href("shards")}>By shard</a> : <KeyCount />,
    ],
    ["Stored entries", engine ? compact(engine.entries) : "–"],
    ["Size of the tables", bytes(disk.table_bytes)],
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
  const session = useSession();
  const { verdict, problems, engine } = overview;
  const others = problems.filter(({ summary }) => summary !== verdict.summary);
  return (
    <Headline level={verdict.level} text={verdict.summary}>
      {verdict.remedy !== null && (
        <p>
          <Message text={verdict.remedy} />
        </p>
      )}
      {verdict.level === "ok" && engine && isNewDatabase(session, engine.last_seqno) && (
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
  const session = useSession();
  const { mode } = session;
  return (
    <>
      <PageHeader title="Overview" />
      <Loaded query={timeline}>
        {(data) => (
          <>
            <Health overview={data.latest} />
            <Facts kind="stats" facts={figures(data.latest, session)} />
            <Charts timeline={data} />
            {mode === "directory" ? (
              <Notice tone="info" title="This page reads the files of a directory">
                {data.latest.writer === null
                  ? "No process has the database open."
                  : sentence(`The database is open in ${data.latest.writer}`)}{" "}
                Latency, memory, write stalls and the slow log are available only from beachd.
              </Notice>
            ) : (
              <>
                <ArchiveCard overview={data.latest} />
                <SlowLog />
              </>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}
