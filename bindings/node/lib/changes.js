// Implements the change feed. The feed waits for the next write in JavaScript, so a waiting feed
// uses no thread of libuv's pool.
"use strict";

const { performance } = require("node:perf_hooks");
const { clearTimeout, setTimeout } = require("node:timers");
const { abortError, codedError, invalidArgument } = require("./errors.js");
const { Format, addon, endOfPrefix, formatOf, fromAddon } = require("./native.js");
const { requireOpen } = require("./status.js");

/** @import { Change, ChangeBatch, ChangeOptions } from "../types/index.js" */
/** @import { Root } from "./level.js" */

/** @typedef {{ format: string, decode: (data: any) => unknown }} Decoder */

/**
 * A database or a sublevel.
 * @typedef {{
 *   status: string,
 *   prefix?: string,
 *   keyEncoding(name: any): Decoder,
 *   valueEncoding(name: any): Decoder,
 *   deferAsync(fn: () => Promise<void>, options: object): Promise<void>,
 *   attachResource(resource: any): void,
 *   detachResource(resource: any): void,
 * }} FeedLevel
 */

// These numbers match beachdb::ChangeKind.
const PUT = 0;
const DELETE = 1;

// A feed syncs the buffered writes that it reaches, and writers wait for that sync. The feeds of a
// database then pause for a multiple of its duration, like the engine's feeds with a timeout.
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 100;
const PAUSE_MS_MIN = 0.25; // A shorter pause is skipped, because the read has hardly synced.

/**
 * @param {Decoder} decoder
 * @param {unknown} data
 */
function decode(decoder, data) {
  try {
    return decoder.decode(data);
  } catch (cause) {
    throw codedError("LEVEL_DECODE_ERROR", "Change feed could not decode data", { cause });
  }
}

/** Selects and decodes the keys of a whole database. */
class AllKeys {
  #decoder;

  /** @param {Decoder} decoder */
  constructor(decoder) {
    this.#decoder = decoder;
    this.format = formatOf(decoder.format);
  }

  /**
   * Returns the field `key` of a change, or undefined if the feed leaves the change out.
   * @param {unknown} item
   * @returns {{ key: unknown } | undefined}
   */
  key(item) {
    return { key: this.#decode(item) };
  }

  /**
   * Returns the fields `gte` and `lt` of a change, or undefined if the feed leaves the change out.
   * @param {unknown} begin
   * @param {unknown} end
   * @returns {{ gte?: unknown, lt?: unknown } | undefined}
   */
  range(begin, end) {
    return { gte: this.#decode(begin), lt: this.#decode(end) };
  }

  /** @param {unknown} item */
  #decode(item) {
    return decode(this.#decoder, fromAddon(item, this.format));
  }
}

/** Works like AllKeys for a sublevel. A range loses each bound that lies outside the sublevel. */
class PrefixedKeys {
  #decoder;
  #begin;
  #end;
  format = Format.buffer;

  /**
   * @param {Decoder} decoder
   * @param {string} prefix
   */
  constructor(decoder, prefix) {
    this.#decoder = decoder;
    this.#begin = Buffer.from(prefix);
    this.#end = Buffer.from(endOfPrefix(prefix));
  }

  /** @param {any} key A Buffer. */
  key(key) {
    const inside = key.compare(this.#begin) >= 0 && key.compare(this.#end) < 0;
    return inside ? { key: this.#decode(key) } : undefined;
  }

  /**
   * @param {any} begin A Buffer.
   * @param {any} end A Buffer.
   */
  range(begin, end) {
    if (end.compare(this.#begin) <= 0 || begin.compare(this.#end) >= 0) return undefined;
    return {
      ...(begin.compare(this.#begin) > 0 && { gte: this.#decode(begin) }),
      ...(end.compare(this.#end) < 0 && { lt: this.#decode(end) }),
    };
  }

  /** @param {Buffer} key */
  #decode(key) {
    const own = key.subarray(this.#begin.length);
    return decode(this.#decoder, this.#decoder.format === "utf8" ? own.toString() : own);
  }
}

/**
 * Converts one batch from the result of readFeed.
 * @param {[string, ...unknown[]]} items
 * @param {AllKeys | PrefixedKeys} keys
 * @param {Decoder} values
 * @returns {ChangeBatch<unknown, unknown>}
 */
function toBatch(items, keys, values) {
  const changes = [];
  for (let i = 1; i < items.length; i += 4) {
    const kind = items[i];
    const isRange = kind !== PUT && kind !== DELETE;
    const subject = isRange ? keys.range(items[i + 1], items[i + 2]) : keys.key(items[i + 1]);
    if (subject === undefined) continue;
    if (kind === PUT) {
      const value = decode(values, fromAddon(items[i + 2], formatOf(values.format)));
      const expiry = items[i + 3] === 0 ? {} : { expiresAt: Number(items[i + 3]) };
      changes.push({ type: "put", ...subject, value, ...expiry });
    } else {
      changes.push({ type: isRange ? "clear" : "del", ...subject });
    }
  }
  return { position: items[0], changes: /** @type {Change<unknown, unknown>[]} */ (changes) };
}

/** The waits of one feed. It is a resource of its level, which closes it. */
class Waiter {
  closed = false;
  wake = () => {};

  async close() {
    this.closed = true;
    this.wake();
  }

  /**
   * Waits for a call of wake(), but for at most `ms` milliseconds if they are given.
   * @param {number} [ms]
   */
  async wait(ms) {
    let timer;
    await new Promise((resolve) => {
      this.wake = () => resolve(undefined);
      if (ms !== undefined) timer = setTimeout(resolve, Math.ceil(ms));
    });
    clearTimeout(timer);
  }
}

/**
 * Yields the batches after the position `after`, until `signal` aborts or `waiter` is closed.
 * @param {{ root: Root, level: FeedLevel, waiter: Waiter }} source
 * @param {string} after
 * @param {ChangeOptions<unknown, unknown>} options
 * @returns {AsyncGenerator<ChangeBatch<unknown, unknown>, void, void>}
 */
async function* readChanges({ root, level, waiter }, after, options) {
  const { keyEncoding, valueEncoding, signal } = options;
  if (typeof after !== "string") throw invalidArgument("after", "a position", after);
  if (signal !== undefined && !(signal instanceof AbortSignal)) {
    throw invalidArgument("signal", "an AbortSignal", signal);
  }
  if (level.status === "opening") await level.deferAsync(async () => {}, { signal });
  requireOpen(level);
  const decoder = level.keyEncoding(keyEncoding);
  const keys = level.prefix ? new PrefixedKeys(decoder, level.prefix) : new AllKeys(decoder);
  const values = level.valueEncoding(valueEncoding);
  const opened = root._opened;
  const { db, writes } = opened;
  const wake = () => waiter.wake();
  const mayContinue = () => {
    if (signal?.aborted) throw abortError(signal);
    return !waiter.closed;
  };

  let feed;
  try {
    level.attachResource(waiter);
    signal?.addEventListener("abort", wake);
    feed = await addon.openFeed(db, after);
    for (let behind = true; mayContinue();) {
      const pause = opened.feedsPauseUntil - performance.now();
      if (pause > 0 && !behind) await waiter.wait(pause);
      if (!mayContinue()) return;
      const { finished } = writes;
      const read = addon.readFeed(db, feed, keys.format, formatOf(values.format));
      const [syncMs, ...batches] = await read;
      behind = syncMs === 0;
      const nextPause = Math.min(PAUSE_FACTOR * syncMs, PAUSE_MS_MAX);
      if (nextPause >= PAUSE_MS_MIN) opened.feedsPauseUntil = performance.now() + nextPause;
      for (const items of batches) {
        if (!mayContinue()) return;
        const batch = toBatch(items, keys, values);
        if (batch.changes.length > 0) yield batch;
      }
      // A write that finished during the read may be missing from its result.
      if (batches.length === 0 && finished === writes.finished && mayContinue()) {
        writes.listeners.add(wake);
        await waiter.wait();
        writes.listeners.delete(wake);
      }
    }
  } finally {
    level.detachResource(waiter);
    signal?.removeEventListener("abort", wake);
    if (feed !== undefined && root._isOpenAs(opened)) addon.closeFeed(db, feed);
  }
}

/**
 * Returns the generator of the changes of `level`, which is `root` or one of its sublevels.
 * @param {Root} root
 * @param {FeedLevel} level
 * @param {string} after
 * @param {ChangeOptions<unknown, unknown>} [options]
 */
function followChanges(root, level, after, options = {}) {
  const waiter = new Waiter();
  const generator = readChanges({ root, level, waiter }, after, options);
  // A generator runs return() and throw() only after a pending next(), which on an idle feed would
  // never finish. A stream calls them when it is destroyed.
  for (const name of /** @type {const} */ (["return", "throw"])) {
    const method = generator[name].bind(generator);
    generator[name] = (/** @type {any} */ argument) => {
      waiter.close();
      return method(argument);
    };
  }
  return generator;
}

module.exports = { followChanges };
