import { href, type Route } from "../../lib/route";

/** Holds everything that the URL of the view Keys selects. */
export interface Place {
  db: string;
  prefix: string;
  delimiter: string;
  pattern: string;
  type: string;
  /** The cursors of the list's pages, from the second to the current one. */
  pages: string[];
  key: string | undefined;
  show: string | undefined;
  reverse: boolean;
  /** The consumer group that is open, if the key is a stream. */
  group: string | undefined;
}

export const DEFAULT_DELIMITER = ":";
/** While no key is open, this value of `show` selects the hottest keys instead of the sizes. */
export const HOTTEST = "hottest";

// A change of one of these fields selects another list.
const LIST_FIELDS = ["db", "prefix", "delimiter", "pattern", "type"] as const;

function parsePages(text = "[]"): string[] {
  try {
    const pages: unknown = JSON.parse(text);
    return Array.isArray(pages) ? pages.map(String) : [];
  } catch {
    return [];
  }
}

export function placeOf(parameters: Route["parameters"], defaultDb: string): Place {
  const { prefix = "", delimiter = DEFAULT_DELIMITER, pattern = "", type = "" } = parameters;
  const { db = defaultDb, key, show, group } = parameters;
  const pages = parsePages(parameters.pages);
  const reverse = parameters.reverse === "1";
  return { db, prefix, delimiter, pattern, type, pages, key, show, reverse, group };
}

/** Returns the link to `place` with some changes. */
export function linkTo(place: Place, change: Partial<Place>): string {
  const target = { ...place, ...change };
  const { db, prefix, delimiter, pattern, type, pages, key, show, reverse, group } = target;
  const isSameList = LIST_FIELDS.every((field) => target[field] === place[field]);
  return href("keys", {
    db,
    prefix: prefix || undefined,
    delimiter: delimiter === DEFAULT_DELIMITER ? undefined : delimiter,
    pattern: pattern || undefined,
    type: type || undefined,
    pages: isSameList && pages.length > 0 ? JSON.stringify(pages) : undefined,
    key,
    show,
    reverse: reverse ? 1 : undefined,
    group: key === place.key ? group : undefined,
  });
}

/** Splits a prefix after each delimiter, and returns each part with the prefix that it ends. */
export function crumbs(prefix: string, delimiter: string): { text: string; prefix: string }[] {
  const parts = delimiter === "" ? [prefix] : prefix.split(delimiter);
  let path = "";
  return parts
    .map((part, index) => (index < parts.length - 1 ? part + delimiter : part))
    .filter((text) => text !== "")
    .map((text) => ({ text, prefix: (path += text) }));
}
