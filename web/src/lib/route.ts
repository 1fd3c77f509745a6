// Converts between the fragment of the page's URL and the view that it selects. A fragment is never
// sent to the server, and works under any path of a reverse proxy.

export interface Route {
  view: string;
  parameters: Record<string, string | undefined>;
}

export function parseRoute(fragment: string): Route {
  const [, view = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/s.exec(fragment) ?? [];
  return { view: view || "overview", parameters: Object.fromEntries(new URLSearchParams(query)) };
}

/** Returns the link to a view. It keeps empty parameters, because the empty key is a valid key. */
export function href(
  view: string,
  parameters: Record<string, string | number | undefined> = {},
): string {
  const query = Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(String(value)).replaceAll("%3A", ":")}`);
  return query.length > 0 ? `#/${view}?${query.join("&")}` : `#/${view}`;
}
