import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, get, lostSince, type Parameters, toApiError } from "../api/client";
import type { Replies } from "../api/types";
import { Poller } from "../lib/poller";
import { visible } from "../shell/browser";

const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 8000;

export interface Query<T> {
  /** The latest result. It remains available after a temporary error. */
  data: T | undefined;
  error: ApiError | undefined;
  refresh: () => void;
}

/**
 * Calls `load`, and calls it again when `key` changes. `load` gets its previous result for the
 * same key. With `interval`, the hook polls while the page is visible. It retries after temporary
 * errors in any case.
 */
export function useQuery<T>(
  key: string,
  load: (previous: T | undefined) => Promise<T>,
  interval?: (data: T) => number | null,
): Query<T> {
  const [state, setState] = useState<{ key: string; data?: T; error?: ApiError }>({ key });
  const latest = useRef({ load, interval });
  latest.current = { load, interval };
  const poller = useRef<Poller>();

  useEffect(() => {
    let active = true;
    let data: T | undefined;
    let failures = 0;
    const current = new Poller(async () => {
      try {
        data = await latest.current.load(data);
        failures = 0;
        if (active) setState({ key, data });
        return latest.current.interval?.(data) ?? null;
      } catch (thrown) {
        const error = toApiError(thrown);
        if (!error.temporary) data = undefined;
        if (active) setState({ key, data, error });
        if (!error.temporary && !latest.current.interval) return null;
        return Math.min(FIRST_RETRY_MS * 2 ** failures++, LAST_RETRY_MS);
      }
    }, visible);
    poller.current = current;
    const unsubscribe = lostSince.subscribe(() => {
      if (failures > 0 && lostSince.get() === null) current.refresh();
    });
    return () => {
      active = false;
      current.stop();
      unsubscribe();
    };
  }, [key]);

  const refresh = () => poller.current?.refresh();
  if (state.key !== key) return { data: undefined, error: undefined, refresh };
  return { data: state.data, error: state.error, refresh };
}

/** Requests one route, and requests it again when the parameters change. */
export function useReply<Route extends keyof Replies>(
  route: Route,
  parameters: Parameters = {},
  intervalMs?: number,
): Query<Replies[Route]> {
  return useQuery(
    JSON.stringify([route, parameters]),
    () => get(route, parameters),
    intervalMs === undefined ? undefined : () => intervalMs,
  );
}
