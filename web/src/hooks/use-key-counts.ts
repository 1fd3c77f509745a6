import type { Replies } from "../api/types";
import { type Query, useReply } from "./use-query";

// The page asks without being told to, so the server counts only this many keys of each database.
const EXAMINE = 50_000;

/** Returns the number of keys in each database. The numbers of large databases are estimates. */
export function useKeyCounts(intervalMs?: number): Query<Replies["databases"]> {
  return useReply("databases", { examine: EXAMINE }, intervalMs);
}
