// Implements the change feed. The feed waits for the next write in JavaScript, so a waiting feed
// uses no thread of libuv's pool.
"use strict";

const { abortError, codedError } = require("./errors.js");
const { addon, formatOf, fromAddon } = require("./native.js");

/** @import { Change, ChangeBatch } from "../types/index.js" */
/** @import { WriteQueue } from "./write-queue.js" */

/** @typedef {{ format: string, decode: (data: any) => unknown }} Decoder */

/**
 * @typedef {object} FeedSource
 * @property {{ attachResource(resource: any): void, detachResource(resource: any): void }} level
 * @property {number} db
 * @property {WriteQueue} writes
 */

// These numbers match beachdb::ChangeKind.
const PUT = 0;
const DELETE = 1;

/**
 * @param {Decoder} decoder
 * @param {unknown} item
 */
function decode(decoder, item) {
  try {
    return decoder.decode(fromAddon(item, formatOf(decoder.format)));
  } catch (cause) {
    throw codedError("LEVEL_DECODE_ERROR", "Change feed could not decode data", { cause });
  }
}

/**
 * Converts one batch from the result of readFeed.
 * @param {[string, ...unknown[]]} items
 * @param {Decoder} keys
 * @param {Decoder} values
 * @returns {ChangeBatch<unknown, unknown>}
 */
function toBatch(items, keys, values) {
  /** @type {Change<unknown, unknown>[]} */
  const changes = [];
  for (let i = 1; i < items.length; i += 4) {
    const key = decode(keys, items[i + 1]);
    if (items[i] === PUT) {
      const expiry = items[i + 3] === 0 ? {} : { expiresAt: Number(items[i + 3]) };
      changes.push({ type: "put", key, value: decode(values, items[i + 2]), ...expiry });
    } else if (items[i] === DELETE) {
      changes.push({ type: "del", key });
    } else {
      changes.push({ type: "clear", gte: key, lt: decode(keys, items[i + 2]) });
    }
  }
  return { position: items[0], changes };
}

/**
 * Yields the batches after the position `after`, until `signal` aborts or the database closes.
 * @param {FeedSource} source
 * @param {string} after
 * @param {{ keys: Decoder, values: Decoder, signal: AbortSignal | undefined }} options
 * @returns {AsyncGenerator<ChangeBatch<unknown, unknown>, void, void>}
 */
async function* readChanges({ level, db, writes }, after, { keys, values, signal }) {
  let closed = false;
  let wake = () => {};
  const listener = () => wake();
  const resource = {
    async close() {
      closed = true;
      wake();
    },
  };
  const mayContinue = () => {
    if (signal?.aborted) throw abortError(signal);
    return !closed;
  };

  let feed;
  try {
    level.attachResource(resource);
    writes.listeners.add(listener);
    signal?.addEventListener("abort", listener);
    feed = await addon.openFeed(db, after);
    while (mayContinue()) {
      const { finished } = writes;
      const batches = await addon.readFeed(
        db,
        feed,
        formatOf(keys.format),
        formatOf(values.format),
      );
      for (const batch of batches) {
        if (!mayContinue()) return;
        yield toBatch(batch, keys, values);
      }
      // A write that finished during the read may be missing from its result.
      if (batches.length === 0 && finished === writes.finished && mayContinue()) {
        await new Promise((resolve) => (wake = () => resolve(undefined)));
      }
    }
  } finally {
    level.detachResource(resource);
    writes.listeners.delete(listener);
    signal?.removeEventListener("abort", listener);
    if (feed !== undefined && !closed) addon.closeFeed(db, feed);
  }
}

module.exports = { readChanges };
