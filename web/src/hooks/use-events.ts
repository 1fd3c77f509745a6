import { get } from "../api/client";
import type { EngineEvent } from "../api/types";
import { type Query, useQuery } from "./use-query";

const EVENTS_MAX = 2000;

export interface NumberedEvent {
  id: number;
  event: EngineEvent;
}

/** Follows the event log. The result lists the newest event first. */
export function useEvents(intervalMs: number): Query<{ events: NumberedEvent[] }> {
  return useQuery<{ events: NumberedEvent[]; cursor: string; count: number }>(
    "events",
    async (previous) => {
      const reply = await get("events", { cursor: previous?.cursor });
      const count = previous?.count ?? 0;
      const added = reply.events.map((event, index) => ({ id: count + index, event })).reverse();
      const kept = reply.reset ? [] : (previous?.events ?? []);
      const events = added.length > 0 ? [...added, ...kept].slice(0, EVENTS_MAX) : kept;
      return { events, cursor: reply.next, count: count + added.length };
    },
    () => intervalMs,
  );
}
