// Merges the pages that several shards have returned for the same cursor.
import { toBytes } from "./escaped";

export interface Page<T> {
  items: T[];
  next: string | null;
}

/** Describes the order of a route's items. */
export interface Order<T> {
  /** Returns the cursor at which a page would begin with the item. */
  cursorOf: (item: T) => string;
  /** Returns a string that sorts as the server sorts the cursor. */
  rankOf: (cursor: string) => string;
}

export const BY_KEY: Order<{ key: string } | { prefix: string }> = {
  cursorOf: (item) => ("key" in item ? item.key : item.prefix),
  rankOf: toBytes,
};

/** Returns the order of a route that lists names of all databases, with cursors DATABASE:NAME. */
export function byDatabase<T extends { db: number }>(nameOf: (item: T) => string): Order<T> {
  return {
    cursorOf: (item) => `${item.db}:${nameOf(item)}`,
    rankOf: (cursor) => toBytes(cursor.replace(/^\d:/, "0$&")),
  };
}

/**
 * Returns the first `limit` items of all pages, without duplicates. The result ends where the first
 * page ends, because that shard may have further items before the later ones of the other shards.
 */
export function mergePages<T>(pages: Page<T>[], limit: number, order: Order<NoInfer<T>>): Page<T> {
  const entries = new Map<string, { cursor: string; item?: T }>();
  for (const item of pages.flatMap(({ items }) => items)) {
    const cursor = order.cursorOf(item);
    entries.set(order.rankOf(cursor), { cursor, item });
  }
  for (const { next } of pages) {
    if (next !== null) entries.set(order.rankOf(next), { cursor: next });
  }
  const items: T[] = [];
  for (const [, { cursor, item }] of [...entries].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (item === undefined || items.length === limit) return { items, next: cursor };
    items.push(item);
  }
  return { items, next: null };
}
