import { get } from "../../api/client";
import type { Cluster } from "../../api/types";
import { Chart } from "../../components/chart";
import { Badge, Card, Facts, Headline, PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useQuery } from "../../hooks/use-query";
import { bytes, compact, duration, integer, label, moment } from "../../lib/format";
import { useSession } from "../../shell/session";
import { type LeaderChange, leaderChanges } from "./elections";
import { MemberCard, memberName } from "./member-card";
import { Problems } from "./problems";

const POLL_MS = 1000;
const WINDOW_MS = 5 * 60_000;
const COLORS = ["info", "sand", "violet", "ok", "error"];
const CHANGES = {
  elected: { tone: "ok", title: "Elected" },
  failover: { tone: "warning", title: "Failover" },
  lost: { tone: "error", title: "Leader lost" },
};

interface History {
  cluster: Cluster;
  lags: { timeMs: number; byMember: Map<string, number> }[];
}

async function load(previous: History | undefined): Promise<History> {
  const cluster = await get("cluster");
  const timeMs = cluster.now_ms;
  const kept = previous?.lags.filter((s) => s.timeMs > timeMs - WINDOW_MS && s.timeMs < timeMs);
  const byMember = new Map(cluster.status.members.map(({ id, lag }) => [id, lag]));
  return { cluster, lags: [...(kept ?? []), { timeMs, byMember }] };
}

function nameOf({ status }: Cluster, id: string | null): string {
  const member = status.members.find((candidate) => candidate.id === id);
  return member ? memberName(member) : (id ?? "the leader");
}

function describe(cluster: Cluster, change: LeaderChange): string {
  const previous = nameOf(cluster, change.previous);
  if (change.kind === "lost") {
    const self = change.previous === cluster.status.node;
    return self ? "This node stepped down." : `This node no longer follows ${previous}.`;
  }
  const action = change.kind === "failover" ? `took over from ${previous}` : "became the leader";
  const time = change.leaderlessMs
    ? ` The election took ${duration(change.leaderlessMs * 1000)}.`
    : "";
  return `${nameOf(cluster, change.leader)} ${action}.${time}`;
}

function Health({ cluster }: { cluster: Cluster }) {
  const { leader, healthy, members } = cluster.status;
  const voters = members.filter((member) => member.voter);
  const live = voters.filter((member) => member.live).length;
  const reachable = `This node can reach ${live} of ${voters.length} voters, including itself.`;
  const [level, text] =
    leader === null
      ? ["error", "The cluster has no leader."]
      : healthy
        ? ["ok", "The cluster is healthy."]
        : ["warning", "The cluster has a leader, but needs attention."];
  return (
    <Headline level={level} text={text}>
      <p>
        {leader === null
          ? "This node cannot serve clients until a majority of the voters elects one."
          : `The leader is ${nameOf(cluster, leader)}.`}{" "}
        {voters.length > 0 && reachable}
      </p>
      <Problems status={cluster.status} />
    </Headline>
  );
}

function Elections({ cluster }: { cluster: Cluster }) {
  const [page, paging] = useSlice(leaderChanges(cluster.elections), 6);
  return (
    <Card title="Elections" subtitle="The changes of the leader that this node has seen">
      {page.length === 0 && <Empty icon="nodes" title="This node has not seen an election" />}
      <ol class="rows">
        {page.map((change) => (
          <li class="row plain">
            <time>{moment(change.time_ms)}</time>
            <span class="row-kind">
              <Badge tone={CHANGES[change.kind].tone}>{CHANGES[change.kind].title}</Badge>
            </span>
            <span class="row-text">{describe(cluster, change)}</span>
            <span class="row-end">Term {change.term}</span>
          </li>
        ))}
      </ol>
      <Pager paging={paging} />
    </Card>
  );
}

function Status({ cluster, lags }: History) {
  const { status } = cluster;
  const members = [...status.members].sort((a, b) => memberName(a).localeCompare(memberName(b)));
  return (
    <>
      <Health cluster={cluster} />
      <Facts
        kind="stats"
        facts={[
          ["This node", label(status.role)],
          ["Term", integer(status.term)],
          ["Commit index", integer(status.commit_index)],
          ["Raft log", bytes(status.log_bytes)],
          ["Snapshots sent", integer(status.counters.snapshots_sent)],
          ["Snapshots installed", integer(status.counters.snapshots_installed)],
        ]}
      />
      <div class="chart-grid">
        {members.map((member) => (
          <MemberCard key={member.id} member={member} status={status} />
        ))}
      </div>
      <div class="columns">
        <Elections cluster={cluster} />
        <Card
          title="Replication lag"
          subtitle="Committed log entries that a member has not applied"
        >
          <Chart
            label="replication lag"
            timesMs={lags.map(({ timeMs }) => timeMs)}
            format={compact}
            top={10}
            series={members.map((member, index) => ({
              name: memberName(member),
              color: COLORS[index % COLORS.length] ?? "muted",
              values: lags.map(({ byMember }) => byMember.get(member.id) ?? null),
            }))}
          />
        </Card>
      </div>
    </>
  );
}

function LiveStatus() {
  const query = useQuery("cluster", load, () => POLL_MS);
  return <Loaded query={query}>{(history) => <Status {...history} />}</Loaded>;
}

export function ClusterView() {
  const { mode } = useSession();
  return (
    <>
      <PageHeader title="Cluster" />
      {mode === "cluster" ? (
        <LiveStatus />
      ) : mode === "directory" ? (
        <Empty icon="nodes" title="A directory has no cluster status">
          To see the members and the leader, open the inspector of a running node.
        </Empty>
      ) : (
        <Empty icon="nodes" title="This server is not part of a cluster">
          A cluster replicates all data and fails over by itself. To start one, run beachd with{" "}
          <code>--cluster init</code>.
        </Empty>
      )}
    </>
  );
}
