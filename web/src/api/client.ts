// Sends all requests of the page, and tracks the login and the state of the connection.
import { Store } from "../lib/store";
import type { Replies } from "./types";

const TIMEOUT_MS = 20_000;
// A reverse proxy answers with these status codes when it cannot reach the server.
const GATEWAY_ERRORS = [502, 504];
// One thread of the server reads all shards, so further requests would only wait there.
const PARALLEL_REQUESTS = 3;

export type Parameters = Record<string, string | number | undefined>;

/** Describes a failed request. `status` is 0 if the server could not be reached. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }

  get temporary(): boolean {
    return this.status === 0 || this.status === 503;
  }
}

/** Holds the time at which the server became unreachable, or null while it answers. */
export const lostSince = new Store<number | null>(null);

/** Counts the replies with status 401. */
export const rejections = new Store(0);

/** Holds the shard for the requests that name none. It is undefined without sharding. */
export const shownShard = new Store<number | undefined>(undefined);
// These routes describe the whole node. All others read the data of one shard.
const NODE_ROUTES = [
  "session",
  "overview",
  "samples",
  "cluster",
  "commands",
  "clients",
  "slowlog",
  "archive",
];

// The credentials stay in memory only, because browsers write their storage to disk.
let authorization: string | undefined;

export function setCredentials(user: string, password: string): void {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  authorization = `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

export function clearCredentials(): void {
  authorization = undefined;
}

export function hasCredentials(): boolean {
  return authorization !== undefined;
}

function urlOf(route: string, parameters: Parameters): string {
  const query = new URLSearchParams();
  const shard = NODE_ROUTES.includes(route) ? undefined : shownShard.get();
  const all: Parameters = { ...parameters, shard: parameters.shard ?? shard };
  for (const [name, value] of Object.entries(all)) {
    if (value !== undefined && value !== "") query.set(name, String(value));
  }
  const text = query.toString();
  return text ? `api/${route}?${text}` : `api/${route}`;
}

function errorOf(response: Response, body: string): ApiError {
  const isJson = response.headers.get("Content-Type")?.includes("json") === true && body !== "";
  const message = isJson ? (JSON.parse(body) as { error?: string }).error : undefined;
  return new ApiError(response.status, message ?? `The server sent status ${response.status}.`);
}

function unreachable(): ApiError {
  lostSince.set(lostSince.get() ?? Date.now());
  return new ApiError(0, "The server does not answer.");
}

/** Requests a route and returns its reply. Throws ApiError if the request fails. */
export async function get<Route extends keyof Replies>(
  route: Route,
  parameters: Parameters = {},
): Promise<Replies[Route]> {
  const sent = authorization;
  let response: Response;
  let body: string;
  try {
    response = await fetch(urlOf(route, parameters), {
      headers: sent === undefined ? {} : { Authorization: sent },
      cache: "no-store",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    body = await response.text();
  } catch {
    throw unreachable();
  }
  if (GATEWAY_ERRORS.includes(response.status)) throw unreachable();
  lostSince.set(null);
  if (response.ok) return JSON.parse(body) as Replies[Route];
  // A late reply to a request with older credentials must not end the new login.
  if (response.status === 401 && sent === authorization) rejections.set(rejections.get() + 1);
  throw errorOf(response, body);
}

/** Names the shards that a request goes to. Without sharding, it is `[undefined]`. */
export type Sources = (number | undefined)[];

/** Calls `load` for each shard, and returns the results in the order of the shards. */
export async function loadEach<T>(
  shards: Sources,
  load: (shard: number | undefined, index: number) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (let first = 0; first < shards.length; first += PARALLEL_REQUESTS) {
    const some = shards.slice(first, first + PARALLEL_REQUESTS);
    results.push(...(await Promise.all(some.map((shard, index) => load(shard, first + index)))));
  }
  return results;
}

/** Sends the same request to each shard. */
export function getEach<Route extends keyof Replies>(
  shards: Sources,
  route: Route,
  parameters: Parameters,
): Promise<Replies[Route][]> {
  return loadEach(shards, (shard) => get(route, { ...parameters, shard }));
}

/** Converts anything that a request may throw into an ApiError. */
export function toApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError(500, `The page could not read the server's reply: ${String(error)}`);
}
