import { href } from "../../lib/route";

/** Holds everything that the URL of the view Keys selects. */
export interface Place {
  db: string;
  prefix: string;
  delimiter: string;
  pattern: string;
  type: string;
  key: string | undefined;
  show: string | undefined;
  reverse: boolean;
  /** The consumer group that is open, if the key is a stream. */
  group: string | undefined;
}

export const DEFAULT_DELIMITER = ":";

/** Returns the link to `place` with some changes. */
export function linkTo(place: Place, change: Partial<Place>): string {
  const { db, prefix, delimiter, pattern, type, key, show, reverse, group } = {
    ...place,
    ...change,
  };
  return href("keys", {
    db,
    prefix: prefix || undefined,
    delimiter: delimiter === DEFAULT_DELIMITER ? undefined : delimiter,
    pattern: pattern || undefined,
    type: type || undefined,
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
