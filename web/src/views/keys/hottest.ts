// Combines the pages of the route `hottest`, which each rank a part of one shard's keys.
import type { HotKey, Hottest } from "../../api/types";

export const RANKED_KEYS = 20;

/** Adds a page to the earlier pages of its shard. */
export function addPage(earlier: Hottest | undefined, page: Hottest): Hottest {
  if (!earlier) return page;
  return { ...page, examined: earlier.examined + page.examined, items: hottestOf([earlier, page]) };
}

export function hottestOf(parts: Hottest[]): HotKey[] {
  return parts
    .flatMap(({ items }) => items)
    .sort((a, b) => b.frequency - a.frequency)
    .slice(0, RANKED_KEYS);
}

/** Returns about how many uses raise the counter of a new key to `frequency`, as in Redis. */
export function usesOf(frequency: number): number {
  const steps = Math.max(frequency - 5, 0);
  return 1 + steps + 5 * steps * Math.max(steps - 1, 0);
}
