// Computes the cost of each command in a period from the totals of the route `commands`.
import type { CommandCost, Replies } from "../../api/types";

const WINDOW_MS = 60_000;

type Totals = Replies["commands"];

/** Holds the latest reply, and the earlier replies of the last minute, oldest first. */
export interface Recent {
  earlier: Totals[];
  latest: Totals;
}

export function remember(recent: Recent | undefined, latest: Totals): Recent {
  // A smaller uptime means that the server has restarted.
  if (!recent || latest.uptime_ms < recent.latest.uptime_ms) return { earlier: [], latest };
  const earlier = [...recent.earlier, recent.latest].filter(
    (reply) => reply.uptime_ms >= latest.uptime_ms - WINDOW_MS,
  );
  return { earlier, latest };
}

/** Returns the costs of the commands that have run since `before`, or since the server's start. */
export function costsSince(before: Totals | undefined, after: Totals): CommandCost[] {
  const old = new Map(before?.commands.map((cost) => [cost.name, cost] as const));
  return after.commands
    .map((cost) => {
      const growth = (field: Exclude<keyof CommandCost, "name" | "internal">) =>
        Math.max(cost[field] - (old.get(cost.name)?.[field] ?? 0), 0);
      return {
        ...cost,
        calls: growth("calls"),
        micros: growth("micros"),
        failed: growth("failed"),
        rejected: growth("rejected"),
      };
    })
    .filter(({ calls, micros, rejected }) => calls + micros + rejected > 0);
}

function measure({ calls, micros, failed, rejected }: CommandCost, order: string): number {
  if (order === "average") return calls > 0 ? micros / calls : 0;
  if (order === "calls") return calls;
  return order === "errors" ? failed + rejected : micros;
}

/** Sorts in descending order of "average", "calls" or "errors", and otherwise of the total time. */
export function sortCosts(costs: CommandCost[], order: string): CommandCost[] {
  return [...costs].sort((a, b) => measure(b, order) - measure(a, order) || b.micros - a.micros);
}
