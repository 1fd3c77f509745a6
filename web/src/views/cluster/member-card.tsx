import type { Cluster, Member } from "../../api/types";
import { Badge, Facts, Meter } from "../../components/layout";
import { bytes, duration, entries, integer, label, sentence } from "../../lib/format";

const STATE_TONES: Record<string, string> = {
  live: "ok",
  snapshot: "info",
  silent: "error",
  diverged: "error",
};

export function memberName(member: Member): string {
  return member.client_address || member.id;
}

export function MemberCard({ member, status }: { member: Member; status: Cluster["status"] }) {
  const { report } = member;
  const voterRole = member.live && status.leader !== null ? "Follower" : "Voter";
  const role = member.leader ? "Leader" : member.voter ? voterRole : "Learner";
  return (
    <section
      class={`card member ${member.live ? (member.leader ? "leader" : "") : "down"}`}
      aria-label={`Member ${memberName(member)}`}
    >
      <div class="actions">
        <Badge tone={member.leader ? "sand" : "neutral"}>{role}</Badge>
        <Badge tone={STATE_TONES[member.state] ?? "warning"}>{label(member.state)}</Badge>
        {member.id === status.node && <span class="muted small">This node</span>}
      </div>
      <h2>{memberName(member)}</h2>
      <Facts
        facts={[
          ["Lag", member.lag === 0 ? "None" : entries(member.lag)],
          ["Applied index", integer(member.applied_index)],
          ["Peer address", member.peer_address],
          ["ID", <span class="mono">{member.id}</span>],
        ]}
      />
      {report && report.snapshot_bytes > 0 && (
        <div class="progress">
          <span class="small">
            Receiving a snapshot: {bytes(report.snapshot_bytes_done)} of{" "}
            {bytes(report.snapshot_bytes)}
          </span>
          <Meter label="Snapshot" fraction={report.snapshot_bytes_done / report.snapshot_bytes} />
        </div>
      )}
      {!member.live && (
        <p class="problem small">
          Silent for {duration(member.silent_ms * 1000)}.{" "}
          {member.link_error && sentence(member.link_error)}
        </p>
      )}
    </section>
  );
}
