// Adds up the pages of the route `usage`, in bounded memory.
import type { PrefixTally, Replies, Tally } from "../../api/types";
import { toBytes } from "../../lib/escaped";

const PREFIXES_MAX = 1000;
const NOTHING: Tally = { keys: 0, bytes: 0, keys_exact: true, bytes_exact: true };

export interface Usage {
  /** The largest prefixes, in descending order of their bytes. */
  prefixes: PrefixTally[];
  /** The sum of the prefixes that are too small to be kept. */
  smaller: Tally;
  ungrouped: Tally;
  /** The estimate for the keys from `next` on. */
  rest: Tally | null;
  next: string | null;
}

function sum(tallies: Tally[]): Tally {
  return tallies.reduce(
    (a, b) => ({
      keys: a.keys + b.keys,
      bytes: a.bytes + b.bytes,
      keys_exact: a.keys_exact && b.keys_exact,
      bytes_exact: a.bytes_exact && b.bytes_exact,
    }),
    NOTHING,
  );
}

export function totalOf({ prefixes, smaller, ungrouped, rest }: Usage): Tally {
  return sum([...prefixes, smaller, ungrouped, rest ?? NOTHING]);
}

/** Returns the usage with the page that follows it. */
export function addUsage(
  usage: Usage | undefined,
  page: Replies["usage"],
  most = PREFIXES_MAX,
): Usage {
  const byPrefix = new Map<string, PrefixTally>();
  for (const item of usage?.prefixes ?? [])
    byPrefix.set(item.prefix, { ...item, continues: false });
  for (const item of page.items)
    byPrefix.set(item.prefix, { ...item, ...sum([item, byPrefix.get(item.prefix) ?? NOTHING]) });
  const sorted = [...byPrefix.values()].sort((a, b) => b.bytes - a.bytes);
  // A prefix that continues on the next page may still become large.
  const isKept = (item: PrefixTally, rank: number) => rank < most || item.continues;
  return {
    prefixes: sorted.filter(isKept),
    smaller: sum([usage?.smaller ?? NOTHING, ...sorted.filter((item, i) => !isKept(item, i))]),
    ungrouped: sum([usage?.ungrouped ?? NOTHING, page.ungrouped]),
    rest: page.rest,
    next: page.next,
  };
}

/** Returns whether the part may have keys of the prefix that it does not list under that prefix. */
function mayHaveMore({ next, smaller }: Usage, prefix: string): boolean {
  return smaller.keys > 0 || (next !== null && toBytes(next) < `${toBytes(prefix)}\uffff`);
}

/** Adds up the usages of several shards. */
export function combineUsages(parts: Usage[]): Usage {
  const byPrefix = new Map<string, PrefixTally[]>();
  for (const item of parts.flatMap(({ prefixes }) => prefixes))
    byPrefix.set(item.prefix, [...(byPrefix.get(item.prefix) ?? []), item]);
  const prefixes = [...byPrefix].map(([prefix, items]) => ({
    ...sum(items),
    prefix,
    continues:
      items.some((item) => item.continues) ||
      (items.length < parts.length && parts.some((part) => mayHaveMore(part, prefix))),
  }));
  const rests = parts.flatMap(({ rest }) => rest ?? []);
  return {
    prefixes: prefixes.sort((a, b) => b.bytes - a.bytes),
    smaller: sum(parts.map(({ smaller }) => smaller)),
    ungrouped: sum(parts.map(({ ungrouped }) => ungrouped)),
    rest: rests.length > 0 ? sum(rests) : null,
    next: parts.find(({ next }) => next !== null)?.next ?? null,
  };
}
