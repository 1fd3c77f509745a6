import type { Election } from "../../api/types";

export interface LeaderChange extends Election {
  kind: "elected" | "failover" | "lost";
  /** The latest earlier leader that this node has seen. */
  previous: string | null;
  /** The time for which this node knew no leader before the change. */
  leaderlessMs: number | null;
}

/** Classifies the changes of the leader, and returns them newest first. */
export function leaderChanges(elections: Election[]): LeaderChange[] {
  const changes: LeaderChange[] = [];
  let previous: string | null = null;
  let lostAt: number | null = null;
  for (const election of elections) {
    if (election.leader === null) {
      lostAt ??= election.time_ms;
      changes.push({ ...election, kind: "lost", previous, leaderlessMs: null });
      continue;
    }
    const kind = previous !== null && previous !== election.leader ? "failover" : "elected";
    const leaderlessMs = lostAt === null ? null : Math.max(0, election.time_ms - lostAt);
    changes.push({ ...election, kind, previous, leaderlessMs });
    previous = election.leader;
    lostAt = null;
  }
  return changes.reverse();
}
