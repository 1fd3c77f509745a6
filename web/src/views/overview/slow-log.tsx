import { get } from "../../api/client";
import type { Replies, SlowRequest } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, NeedsRight } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useQuery } from "../../hooks/use-query";
import { duration, moment } from "../../lib/format";
import { useSession } from "../../shell/session";

const POLL_MS = 5000;
const ENTRIES_MAX = 128;
// A complete reload now and then shows that the log was reset or the server has restarted.
const POLLS_PER_RELOAD = 12;

type Log = Replies["slowlog"] & { polls: number };

async function load(previous: Log | undefined): Promise<Log> {
  const polls = (previous?.polls ?? 0) + 1;
  const known = polls % POLLS_PER_RELOAD === 0 ? [] : (previous?.entries ?? []);
  const reply = await get("slowlog", { after: known[0]?.id });
  return { ...reply, polls, entries: [...reply.entries, ...known].slice(0, ENTRIES_MAX) };
}

function Entries({ entries }: { entries: SlowRequest[] }) {
  const [page, paging] = useSlice(entries, 8);
  if (entries.length === 0) return <Empty icon="clock" title="No slow requests" />;
  return (
    <>
      <div class="rows">
        {page.map((entry) => (
          <details class="row" key={entry.id}>
            <summary>
              <time>{moment(entry.time_ms)}</time>
              <span class="row-text">
                <span class="one-line">
                  <EscapedText text={entry.args.join(" ")} />
                </span>
                <span class="muted small one-line">{entry.explanation.split("\n")[0]}</span>
              </span>
              <strong class="row-end">{duration(entry.micros)}</strong>
            </summary>
            <pre>{entry.explanation || "The server recorded no explanation."}</pre>
            <p class="muted small">
              Client {entry.client} {entry.client_name && `(${entry.client_name})`}
            </p>
          </details>
        ))}
      </div>
      <Pager paging={paging} />
    </>
  );
}

function AdminSlowLog() {
  const log = useQuery("slowlog", load, () => POLL_MS);
  const threshold = log.data?.threshold_micros ?? 0;
  return (
    <Card
      title="Slow log"
      subtitle={threshold > 0 && `Requests that took longer than ${duration(threshold)}, and why`}
    >
      <Loaded query={log}>{({ entries }) => <Entries entries={entries} />}</Loaded>
    </Card>
  );
}

export function SlowLog() {
  if (useSession().admin) return <AdminSlowLog />;
  return (
    <Card title="Slow log">
      <NeedsRight right="admin" subject="the slow log" />
    </Card>
  );
}
