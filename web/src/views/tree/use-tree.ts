import { get } from "../../api/client";
import type { Tree } from "../../api/types";
import { type Query, useQuery } from "../../hooks/use-query";
import { type Run, tableRuns } from "./model";

const POLL_MS = 1000;
// The server's work grows with the number of tables that it sends, and so does the next pause.
const PAUSE_MS_PER_TABLE = 2;

export type LiveTree = Omit<Tree, "tables"> & { tables: Run[]; tablesSent: number };

/** Polls the tree. `tables` keeps its identity for as long as the set of tables is the same. */
export function useTree(): Query<LiveTree> {
  return useQuery<LiveTree>(
    "tree",
    async (previous) => {
      const tree = await get("tree", { version: previous?.version });
      const tables = tree.tables ? tableRuns(tree.tables) : (previous?.tables ?? []);
      return { ...tree, tables, tablesSent: tree.tables?.length ?? 0 };
    },
    ({ tablesSent }) => Math.max(POLL_MS, tablesSent * PAUSE_MS_PER_TABLE),
  );
}
