import { getEach, type Sources } from "../api/client";
import type { Replies } from "../api/types";
import { type Query, useQuery } from "./use-query";

// The page asks without being told to, so the server counts only this many keys of each database.
const EXAMINE = 50_000;

type Counts = Replies["databases"]["databases"];

function add(sum: Counts, counts: Counts): Counts {
  return counts.map(({ db, keys, exact }, index) => ({
    db,
    keys: keys + (sum[index]?.keys ?? 0),
    exact: exact && (sum[index]?.exact ?? true),
  }));
}

/** Returns the number of keys in each database. The numbers of large databases are estimates. */
export function useKeyCounts(shards: Sources, intervalMs?: number): Query<Counts> {
  const examine = Math.ceil(EXAMINE / shards.length);
  return useQuery(
    JSON.stringify(shards),
    async () => {
      const replies = await getEach(shards, "databases", { examine });
      return replies.map(({ databases }) => databases).reduce(add, []);
    },
    intervalMs === undefined ? undefined : () => intervalMs,
  );
}
