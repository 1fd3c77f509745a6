// Collects one page of a search. Each request examines a bounded number of keys, so a page of rare
// matches takes several requests.
import type { Page } from "./merge";

/** The pause between two requests of a search, in which the server answers other requests. */
export const SEARCH_PAUSE_MS = 100;
// After this many requests, the search waits until the user asks for more.
const REQUESTS_PER_PAGE = 10;

type Step<T> = Page<T> & { examined: number };

export interface Matches<T> extends Step<T> {
  requests: number;
  /** Says whether the page sends another request by itself. */
  searching: boolean;
}

/**
 * Continues the `previous` search if it is unfinished, and otherwise begins one at the cursor
 * `start`. `request` returns at most `limit` further matches.
 */
export async function searchOn<T>(
  previous: Matches<T> | undefined,
  start: string | undefined,
  size: number,
  request: (cursor: string | undefined, limit: number) => Promise<Step<T>>,
): Promise<Matches<T>> {
  const before = previous?.searching ? previous : undefined;
  const step = await request(before?.next ?? start, size - (before?.items.length ?? 0));
  const items = [...(before?.items ?? []), ...step.items];
  const requests = (before?.requests ?? 0) + 1;
  return {
    items,
    next: step.next,
    examined: (before?.examined ?? 0) + step.examined,
    requests,
    searching: step.next !== null && items.length < size && requests < REQUESTS_PER_PAGE,
  };
}
