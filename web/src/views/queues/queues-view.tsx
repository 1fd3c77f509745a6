import { useRef } from "preact/hooks";
import { getEach } from "../../api/client";
import type { Queues } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card, Facts, PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, Notice } from "../../components/states";
import { usePagedQuery } from "../../hooks/use-pages";
import { count, elapsed, integer } from "../../lib/format";
import { useSession } from "../../shell/session";
import { type Coverage, MissingShards, useCoverage } from "../shards/shard-scope";
import { mergeQueues } from "./merge";
import { QueueTable } from "./queue-table";

const POLL_MS = 3000;
const PAGE_SIZE = 50;

function Notices({ reply }: { reply: Queues }) {
  const { sharded } = useSession();
  const leader =
    reply.leader === null ? "This node knows no leader." : `The leader is ${reply.leader}.`;
  return (
    <>
      {reply.state === "off" && (
        <Notice tone="info" title="Receipts are off">
          A job is lost if a failure keeps the reply of a pop from its worker. To get such jobs
          back, run <code>CONFIG SET job-queues ""</code>. Your jobs must then be safe to run twice.
        </Notice>
      )}
      {!reply.leads && (
        <Notice
          tone="info"
          title={`This node does not lead ${sharded ? "every shard" : "the cluster"}`}
        >
          The lengths and the open receipts come from its own copy, which may lag. Only the leader
          knows the waiting workers, and returns jobs. {!sharded && leader}
        </Notice>
      )}
      {reply.receipts_damaged > 0 && (
        <Notice tone="error" title={`${count(reply.receipts_damaged, "receipt")} cannot be read`}>
          The jobs of a damaged receipt cannot return. The server's log names the record.
        </Notice>
      )}
    </>
  );
}

function QueueList({ reply }: { reply: Queues }) {
  const { queues, next } = reply;
  return (
    <>
      {queues.length > 0 && <QueueTable reply={reply} />}
      {queues.length === 0 && next === null && (
        <Empty icon="inbox" title="No queues">
          A queue appears once a worker waits on it or takes a job from it. It appears earlier if it
          has a library's usual name, or if job-queues selects it.
        </Empty>
      )}
      {next !== null && queues.length < PAGE_SIZE && (
        <p class="muted small">The search has stopped early. Choose Next to continue it.</p>
      )}
      {!reply.receipts_complete && (
        <p class="muted small">
          There are too many open or recently deleted receipts to read them all, so an empty queue
          with old receipts may be missing.
        </p>
      )}
    </>
  );
}

function Counters({ counters }: Pick<Queues, "counters">) {
  const { mode, sharded } = useSession();
  const scope = `The totals since this node started${sharded ? ", for all its shards" : ""}.`;
  const roles = "A node writes, confirms and returns receipts only while it leads.";
  return (
    <Card title="Receipts of this node" subtitle={mode === "cluster" ? `${scope} ${roles}` : scope}>
      <Facts
        facts={[
          ["Held by its clients now", integer(counters.open)],
          ["Written", integer(counters.written)],
          ["Confirmed", integer(counters.confirmed)],
          ["Returned", integer(counters.returned)],
          ["Omitted", integer(counters.omitted)],
          ["Confirmed too late", integer(counters.late)],
          ["Failed returns", integer(counters.failed_returns)],
        ]}
      />
    </Card>
  );
}

function Options({ job_queues, hold_ms, trust_close }: NonNullable<Queues["options"]>) {
  return (
    <Card title="Options">
      <Facts
        facts={[
          ["job-queues", <EscapedText text={job_queues} />],
          ["job-queues-hold", elapsed(hold_ms)],
          ["job-queues-trust-close", trust_close ? "yes" : "no (strict mode)"],
        ]}
      />
    </Card>
  );
}

function LiveQueues({ coverage: { shards, local } }: { coverage: Coverage }) {
  const { reads_all } = useSession();
  const query = usePagedQuery(
    JSON.stringify(shards),
    async (cursor) =>
      mergeQueues(await getEach(shards, "queues", { cursor, limit: PAGE_SIZE }), PAGE_SIZE),
    { interval: () => POLL_MS },
  );
  // The other cards stay while another page loads.
  const latest = useRef<Queues>();
  if (query.data || query.error) latest.current = query.data;
  const scope = `all databases${reads_all ? "" : " that you may read"}`;
  const counter =
    local.length < shards.length
      ? "this node, or the leader of a shard that it lacks,"
      : "this node";
  return (
    <>
      {latest.current && <Notices reply={latest.current} />}
      <Card
        title="Queue list"
        subtitle={`The queues of ${scope}. “Returned here” counts the receipts that ${counter} has returned since it started.`}
      >
        <Loaded query={query}>{(reply) => <QueueList reply={reply} />}</Loaded>
        <Pager paging={query.paging} />
      </Card>
      {latest.current && local.length > 0 && <Counters counters={latest.current.counters} />}
      {latest.current?.options && <Options {...latest.current.options} />}
    </>
  );
}

export function QueuesView() {
  const coverage = useCoverage();
  return (
    <>
      <PageHeader
        title="Queues"
        subtitle="A receipt keeps a popped job until its worker has it. Otherwise the job returns to its queue."
      />
      <MissingShards coverage={coverage} subject="queues" />
      {useSession().mode === "directory" ? (
        <Empty icon="inbox" title="A directory has no workers">
          Open the inspector of a running beachd to see its job queues.
        </Empty>
      ) : (
        coverage.shards.length > 0 && <LiveQueues coverage={coverage} />
      )}
    </>
  );
}
