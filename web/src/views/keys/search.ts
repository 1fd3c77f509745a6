// Collects one page of a search. Each request examines a bounded number of keys, so a page of rare
// matches takes several requests.
import type { KeySummary, Replies } from "../../api/types";

export const PAGE_SIZE = 50;
// After this many requests, the search waits until the user asks for more.
const REQUESTS_PER_PAGE = 10;

export interface Matches {
  items: KeySummary[];
  next: string | null;
  examined: number;
  requests: number;
}

/** Returns the text itself if it has a wildcard, and otherwise a pattern that finds it anywhere. */
export function patternOf(text: string): string {
  if (text === "") return "*";
  return /[*?[]/.test(text) ? text : `*${text}*`;
}

export function addMatches(matches: Matches | undefined, reply: Replies["search"]): Matches {
  return {
    items: [...(matches?.items ?? []), ...reply.items],
    next: reply.next,
    examined: (matches?.examined ?? 0) + reply.examined,
    requests: (matches?.requests ?? 0) + 1,
  };
}

/** Returns whether the page sends another request by itself. */
export function searchesOn({ items, next, requests }: Matches): boolean {
  return next !== null && items.length < PAGE_SIZE && requests < REQUESTS_PER_PAGE;
}
