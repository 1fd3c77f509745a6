import type { Queue, Queues } from "../../api/types";
import { byDatabase, mergePages } from "../../lib/merge";

const BY_NAME = byDatabase(({ key }: Queue) => key);

/** Merges the replies of the shards. The counters are those of the first reply's node. */
export function mergeQueues(replies: Queues[], limit: number): Queues {
  const pages = replies.map(({ queues, next }) => ({ items: queues, next }));
  const { items: queues, next } = mergePages(pages, limit, BY_NAME);
  const facts = replies.reduce((all, reply) => ({
    ...all,
    leads: all.leads && reply.leads,
    receipts_complete: all.receipts_complete && reply.receipts_complete,
    receipts_damaged: all.receipts_damaged + reply.receipts_damaged,
  }));
  return { ...facts, queues, next };
}
