import { useState } from "preact/hooks";
import { get, type Parameters } from "../api/client";
import type { Replies } from "../api/types";
import type { Paging } from "../components/pager";
import { type Query, useQuery } from "./use-query";

type PagedRoute = "value" | "document" | "entries" | "bytes" | "groups" | "consumers" | "pending";

export type PagedQuery<T> = Query<T> & { paging: Paging };

/** Requests one page of a route at a time, so that the size of the data does not matter. */
export function usePages<Route extends PagedRoute>(
  route: Route,
  parameters: Parameters,
  intervalMs?: number,
): PagedQuery<Replies[Route]> {
  return usePagedQuery<Replies[Route]>(
    JSON.stringify([route, parameters]),
    (cursor) => get(route, { ...parameters, cursor }),
    intervalMs === undefined ? {} : { interval: () => intervalMs },
  );
}

/** Holds the cursors of the pages from the second to the current one, and their setter. */
export type Trail = [cursors: string[], set: (cursors: string[]) => void];

/**
 * Works like useQuery for each page. `load` also gets the cursor at which the page starts. The hook
 * remembers the page itself, unless the caller passes a `trail`.
 */
export function usePagedQuery<T extends { next: string | null }>(
  key: string,
  load: (cursor: string | undefined, previous: T | undefined) => Promise<T>,
  { interval, trail }: { interval?: (data: T) => number | null; trail?: Trail } = {},
): PagedQuery<T> {
  const [state, setState] = useState({ key, cursors: [] as string[] });
  const [cursors, setCursors]: Trail = trail ?? [
    state.key === key ? state.cursors : [],
    (changed) => setState({ key, cursors: changed }),
  ];
  const cursor = cursors.at(-1);
  const query = useQuery<T>(
    JSON.stringify([key, cursor]),
    (previous) => load(cursor, previous),
    interval,
  );
  const next = query.data?.next ?? null;
  const paging: Paging = {
    label: `Page ${cursors.length + 1}`,
    previous: cursors.length > 0 ? () => setCursors(cursors.slice(0, -1)) : null,
    next: next === null ? null : () => setCursors([...cursors, next]),
    loading: query.data === undefined && query.error === undefined,
  };
  return { ...query, paging };
}

/** Splits a list that is already in memory into pages. A new `key` returns to the first page. */
export function useSlice<T>(items: readonly T[], size: number, key = ""): [T[], Paging] {
  const [state, setState] = useState({ key, page: 0 });
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = state.key === key ? Math.min(state.page, last) : 0;
  const paging: Paging = {
    label: `Page ${page + 1} of ${last + 1}`,
    previous: page > 0 ? () => setState({ key, page: page - 1 }) : null,
    next: page < last ? () => setState({ key, page: page + 1 }) : null,
  };
  return [items.slice(page * size, (page + 1) * size), paging];
}
