import { href } from "../../lib/route";

/** Holds everything that the URL of the view Keys selects. */
export interface Place {
  db: string;
  prefix: string;
  delimiter: string;
  key: string | undefined;
  show: string | undefined;
}

export const DEFAULT_DELIMITER = ":";

/** Returns the link to `place` with some changes. */
export function linkTo(place: Place, change: Partial<Place>): string {
  const { db, prefix, delimiter, key, show } = { ...place, ...change };
  return href("keys", {
    db,
    prefix: prefix || undefined,
    delimiter: delimiter === DEFAULT_DELIMITER ? undefined : delimiter,
    key,
    show,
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
