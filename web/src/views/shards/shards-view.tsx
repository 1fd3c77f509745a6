import type { Cluster, Shard, ShardedNode, Sharding } from "../../api/types";
import {
  Badge,
  Card,
  DataTable,
  Facts,
  Headline,
  Meter,
  PageHeader,
} from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useReply } from "../../hooks/use-query";
import { bytes, compact, count, integer, label } from "../../lib/format";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";
import { memberName } from "../cluster/member-card";
import { Problems } from "../cluster/problems";
import { changesOf, leaves, readableOn, SLOTS, slotsOf } from "./model";

const POLL_MS = 1000;
const STATE_TONES: Record<string, string> = {
  ok: "ok",
  "no-leader": "error",
  degraded: "warning",
};
const REPLICA_TONES: Record<string, string> = {
  live: "info",
  snapshot: "violet",
  learner: "violet",
};

interface Props {
  status: Cluster["status"];
  sharding: Sharding;
  nameOf: (node: string) => string;
}

function Health({ status, sharding }: Props) {
  const leaderless = sharding.shards.filter((shard) => shard.state === "no-leader").length;
  const [level, text] =
    leaderless > 0
      ? ["error", `This node hears no leader of ${count(leaderless, "shard")}.`]
      : status.healthy
        ? ["ok", "All shards are healthy."]
        : ["warning", "All shards have a leader, but the cluster needs attention."];
  return (
    <Headline level={level} text={text}>
      <Problems status={status} />
    </Headline>
  );
}

/** Draws the slots of one node's replicas on a bar that stands for all slots. */
function SlotBar({ node, shards }: { node: ShardedNode; shards: Shard[] }) {
  const summary = `Holds ${count(node.replicas, "shard")}, and leads ${node.leaderships}`;
  return (
    <div class="slot-bar" role="img" aria-label={summary}>
      {shards.map((shard) => {
        const replica = shard.replicas.find((candidate) => candidate.node === node.id);
        if (!replica) return null;
        const leads = shard.leader === node.id;
        return (
          <span
            key={shard.number}
            class={leads ? "leads tone-sand" : `tone-${REPLICA_TONES[replica.state] ?? "error"}`}
            title={`Shard ${shard.number}, slots ${slotsOf(shard)}: ${leads ? "leader" : replica.state}`}
            style={{
              left: `${(100 * shard.first_slot) / SLOTS}%`,
              width: `${(100 * (shard.last_slot - shard.first_slot + 1)) / SLOTS}%`,
            }}
          >
            {shards.length <= 16 && shard.number}
          </span>
        );
      })}
    </div>
  );
}

function Nodes({ status, sharding, nameOf }: Props) {
  const nodes = [...sharding.nodes].sort((a, b) => nameOf(a.id).localeCompare(nameOf(b.id)));
  const legend = (
    <>
      <Badge tone="sand">Leader</Badge>
      <Badge tone="info">Follower</Badge>
      <Badge tone="violet">Arriving</Badge>
      <Badge tone="error">Unavailable</Badge>
    </>
  );
  return (
    <Card title="Nodes" subtitle="The slots that each node holds and leads" actions={legend}>
      <DataTable label="Nodes">
        <thead>
          <tr>
            <th class="tight">Node</th>
            <th>Slots 0 to {SLOTS - 1}</th>
            <th class="number">Size</th>
            <th class="number">Free</th>
            <th class="number">Commands/s</th>
          </tr>
        </thead>
        <tbody>
          {nodes.map((node) => (
            <tr key={node.id}>
              <td class="tight">
                {nameOf(node.id)} {node.zone && <Badge>{node.zone}</Badge>}{" "}
                {node.draining && <Badge tone="warning">Draining</Badge>}{" "}
                {!node.live && <Badge tone="error">Silent</Badge>}{" "}
                {node.id === status.node && <span class="muted small">This node</span>}
              </td>
              <td>
                <SlotBar node={node} shards={leaves(sharding)} />
              </td>
              <td class="number">{bytes(node.bytes)}</td>
              <td class="number">{node.live ? bytes(node.free_bytes) : "–"}</td>
              <td class="number">{compact(node.commands_per_second)}</td>
            </tr>
          ))}
        </tbody>
      </DataTable>
    </Card>
  );
}

function Changes({ sharding, nameOf }: Props) {
  const [page, paging] = useSlice(changesOf(sharding, nameOf), 8);
  if (page.length === 0) return null;
  return (
    <Card title="Splits and moves" subtitle="Clients keep working during these changes">
      <ol class="rows">
        {page.map(({ kind, text, fraction }) => (
          <li class="row plain">
            <span class="row-kind">
              <Badge tone="violet">{kind}</Badge>
            </span>
            <span class="row-text">
              {text}
              {fraction !== undefined && <Meter label="Snapshot" fraction={fraction} />}
            </span>
          </li>
        ))}
      </ol>
      <Pager paging={paging} />
    </Card>
  );
}

function Shards({ status, sharding, nameOf }: Props) {
  const [page, paging] = useSlice(leaves(sharding), 32);
  const local = readableOn(sharding, status.node);
  return (
    <Card title="Shards" subtitle="A link opens the LSM tree of a shard that this node holds">
      <DataTable label="Shards">
        <thead>
          <tr>
            <th>Shard</th>
            <th>Slots</th>
            <th>Whole databases</th>
            <th>State</th>
            <th>Leader</th>
            <th class="number">Size</th>
            <th class="number">Keys</th>
            <th class="number">Commands/s</th>
          </tr>
        </thead>
        <tbody>
          {page.map((shard) => (
            <tr key={shard.number}>
              <td>
                {local.includes(shard) ? (
                  <a href={href("tree", { shard: shard.number })}>{shard.number}</a>
                ) : (
                  shard.number
                )}
              </td>
              <td>{slotsOf(shard)}</td>
              <td>{shard.whole_databases.join(", ") || "–"}</td>
              <td>
                <Badge tone={STATE_TONES[shard.state] ?? "violet"}>{label(shard.state)}</Badge>
              </td>
              <td>{shard.leader === null ? "–" : nameOf(shard.leader)}</td>
              <td class="number">{bytes(shard.bytes)}</td>
              <td class="number">{compact(shard.keys)}</td>
              <td class="number">{compact(shard.commands_per_second)}</td>
            </tr>
          ))}
        </tbody>
      </DataTable>
      <Pager paging={paging} />
    </Card>
  );
}

function NotSharded() {
  return (
    <Empty icon="slots" title="This database is not sharded">
      Sharding spreads the data of a cluster over its nodes. To turn it on, run{" "}
      <code>beach cluster shard</code>.
    </Empty>
  );
}

function Status({ status }: Cluster) {
  const { sharding, members } = status;
  if (!sharding) return <NotSharded />;
  const names = new Map(members.map((member) => [member.id, memberName(member)]));
  const props = { status, sharding, nameOf: (node: string) => names.get(node) ?? node };
  const shards = leaves(sharding);
  const balance = sharding.balanced ? "Balanced" : "Working";
  return (
    <>
      <Health {...props} />
      <Facts
        kind="stats"
        facts={[
          ["Shards", integer(shards.length)],
          ["Hashed databases", sharding.hashed_databases.join(", ")],
          ["Size of one copy", bytes(shards.reduce((sum, shard) => sum + shard.bytes, 0))],
          ["Estimated keys", compact(shards.reduce((sum, shard) => sum + shard.keys, 0))],
          ["Balancer", sharding.balancer ? balance : "Off"],
        ]}
      />
      <Nodes {...props} />
      <Changes {...props} />
      <Shards {...props} />
    </>
  );
}

function LiveStatus() {
  const query = useReply("cluster", {}, POLL_MS);
  return <Loaded query={query}>{(cluster) => <Status {...cluster} />}</Loaded>;
}

export function ShardsView() {
  return (
    <>
      <PageHeader title="Shards" />
      {useSession().mode === "cluster" ? <LiveStatus /> : <NotSharded />}
    </>
  );
}
