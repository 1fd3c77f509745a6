// Implements the private methods of abstract-level. The base class has checked the status of the
// database and has encoded the keys and values before it calls them.
"use strict";

const { AbstractLevel } = require("abstract-level");
const { Attempt, StagedWrite } = require("./attempt.js");
const { ChainedBatch, hasOnlyConditions } = require("./chained-batch.js");
const { checkBoolean, codedError } = require("./errors.js");
const { EntryIterator, KeyIterator, ValueIterator } = require("./iterators.js");
const { Format, Wanted, addon, copyOfBounds, formatOf, fromAddon } = require("./native.js");
const { expiryInBatch } = require("./operations.js");
const { engineOptions, rethrowInJsTerms } = require("./options.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");
const { notOpenError, whenOpen } = require("./status.js");
const { Sublevel } = require("./sublevel.js");
const { WriteQueue } = require("./write-queue.js");

/** @import { Bounds, Bytes } from "./addon.js" */
/** @import { ScanOptions } from "./iterators.js" */
/** @import { Operation, Options } from "./operations.js" */

/** @typedef {{ valueEncoding?: string, snapshot?: unknown, fillCache?: boolean, transaction?: unknown }} ReadOptions */

/**
 * The members of a Level that transactions and change feeds use.
 * @typedef {object} Root
 * @property {Opened} _opened
 * @property {(opened: Opened) => boolean} _isOpenAs
 * @property {(resource: any) => void} attachResource
 * @property {(resource: any) => void} detachResource
 */

/**
 * The state that lasts from open() to close().
 * @typedef {object} Opened
 * @property {number} db The number of the database in the addon.
 * @property {WriteQueue} writes
 * @property {Set<import("./retries.js").Waiter>} waiters The commits that wait, oldest first.
 * @property {number} feedsPauseUntil A time on the clock of performance.now().
 */

// Closes a database that the program can no longer reach. The registry watches the write queue,
// which stays reachable while a write is pending.
const unreachable = new FinalizationRegistry((/** @type {number} */ db) => {
  addon.close(db).catch((/** @type {Error} */ error) => process.emitWarning(error));
});

/** @extends {AbstractLevel<Buffer | Uint8Array | string, unknown, unknown>} */
class Level extends AbstractLevel {
  #location;
  /** @type {Opened | undefined} */
  #opened;

  /**
   * @param {string | null} location The directory, or null for a database in memory.
   * @param {Record<string, boolean>} additionalMethods
   * @param {object} [options]
   */
  constructor(location, additionalMethods, options) {
    const onDisk = location !== null;
    const manifest = {
      encodings: { buffer: true, utf8: true, view: true },
      has: true,
      getSync: true,
      explicitSnapshots: true,
      signals: { iterators: true },
      permanence: onDisk,
      createIfMissing: onDisk,
      errorIfExists: onDisk,
      additionalMethods,
      events: { add: true, append: true },
    };
    super(manifest, options);
    this.#location = location;
  }

  get location() {
    return this.#location;
  }

  get _opened() {
    if (this.#opened !== undefined) return this.#opened;
    throw notOpenError();
  }

  /**
   * Returns true if the database has not started to close since `_opened` returned `opened`.
   * @param {Opened} opened
   */
  _isOpenAs(opened) {
    return this.status === "open" && this.#opened === opened;
  }

  /**
   * Returns the receiver of a write, which is its transaction if it has one.
   * @param {Options} options
   */
  _writerOf({ transaction }) {
    return transaction instanceof StagedWrite ? transaction : this._opened.writes;
  }

  /** @param {Record<string, unknown>} options */
  async _open(options) {
    const sync = checkBoolean("sync", options.sync ?? true);
    const readOnly = checkBoolean("readOnly", options.readOnly ?? false);
    if (readOnly && this.#location === null) {
      throw codedError("BEACHDB_INVALID_ARGUMENT", "a database in memory cannot be read-only");
    }
    const opening = addon.open(this.#location ?? "", engineOptions(options), readOnly);
    const db = await opening.catch(rethrowInJsTerms);
    const writes = new WriteQueue(db, sync);
    unreachable.register(writes, db, writes);
    this.#opened = { db, writes, waiters: new Set(), feedsPauseUntil: 0 };
  }

  async _close() {
    if (this.#opened === undefined) return; // An earlier call has closed it, but reported an error.
    const { db, writes } = this.#opened;
    await writes.drain();
    this.#opened = undefined;
    unreachable.unregister(writes);
    await addon.close(db);
  }

  /**
   * Calls one of the addon's lookup functions.
   * @template Keys, Result
   * @param {import("./addon.js").Lookup<Keys, Result>} lookup
   * @param {Keys} keys
   * @param {number} format Format.none asks for the expiry time instead of the value.
   * @param {ReadOptions} options
   * @returns {Result}
   */
  _lookUp(lookup, keys, format, { snapshot, fillCache, transaction }) {
    if (transaction instanceof Attempt) {
      return /** @type {Result} */ (
        transaction.lookUp(/** @type {Bytes | Bytes[]} */ (keys), format)
      );
    }
    const { db } = this._opened;
    const wanted = format === Format.none ? Wanted.expiry : Wanted.value;
    return lookup(db, keys, format, Snapshot.numberOf(snapshot, db), fillCache !== false, wanted);
  }

  /**
   * @param {Bytes} key
   * @param {ReadOptions} options
   */
  _get(key, options) {
    const format = formatOf(options.valueEncoding);
    const item = this._lookUp(addon.get, key, format, options);
    if (item instanceof Promise) return item.then((found) => fromAddon(found, format));
    const value = fromAddon(item, format);
    return pace(1 + (value?.length ?? 0) / 4096)?.then(() => value) ?? value;
  }

  /**
   * @param {Bytes} key
   * @param {ReadOptions} options
   */
  _getSync(key, options) {
    const format = formatOf(options.valueEncoding);
    return fromAddon(this._lookUp(addon.getSync, key, format, options), format);
  }

  /**
   * @param {Bytes[]} keys
   * @param {ReadOptions} options
   */
  async _getMany(keys, options) {
    const format = formatOf(options.valueEncoding);
    const items = await this._lookUp(addon.getMany, keys, format, options);
    await pace(keys.length);
    return format === Format.pooled ? items.map((item) => fromAddon(item, format)) : items;
  }

  /**
   * @param {Bytes} key
   * @param {ReadOptions} options
   */
  async _has(key, options) {
    const expiry = await this._lookUp(addon.get, key, Format.none, options);
    await pace(1);
    return expiry !== undefined;
  }

  /**
   * @param {Bytes[]} keys
   * @param {ReadOptions} options
   */
  async _hasMany(keys, options) {
    const expiries = await this._lookUp(addon.getMany, keys, Format.none, options);
    await pace(keys.length);
    return expiries.map((expiry) => expiry !== undefined);
  }

  /**
   * @param {Bytes} key
   * @param {Bytes} value
   * @param {Options} options
   */
  _put(key, value, options) {
    return this._writerOf(options).write(options, (batch) => batch.put(key, value, options));
  }

  /**
   * @param {Bytes} key
   * @param {Options} options
   */
  _del(key, options) {
    return this._writerOf(options).write(options, (batch) => batch.del(key));
  }

  /**
   * @param {unknown[]} args
   * @returns {any}
   */
  batch(...args) {
    if (!hasOnlyConditions(args)) return super.batch(.../** @type {[]} */ (args));
    return whenOpen(this, () => this._batch([], /** @type {Options} */ (args[1])));
  }

  /**
   * @param {Operation[]} operations
   * @param {Options} options
   */
  _batch(operations, options) {
    return this._writerOf(options).write(options, (batch) => {
      for (const operation of operations) {
        // abstract-level copies the options of the batch into each operation.
        if (operation.conditions !== options.conditions) batch.require(operation.conditions);
        batch.add(operation, expiryInBatch(operation, options));
      }
    });
  }

  /** @param {ScanOptions & Bounds & Options & { wholeSublevel?: boolean }} options */
  _clear(options) {
    const { db, writes } = this._opened;
    const { reverse, limit, transaction } = options;
    const snapshot = Snapshot.numberOf(options.snapshot, db);
    const sync = writes.wantsSync(options);
    if (options.conditions !== undefined) {
      throw codedError("BEACHDB_INVALID_ARGUMENT", "clear() takes no conditions: use batch()");
    }
    if (options.wholeSublevel) {
      return this._writerOf(options).write(options, (batch) =>
        batch.deleteRange(options.gte, options.lt),
      );
    }
    // The task starts later, and the caller may reuse its buffers before then.
    const bounds = copyOfBounds(options);
    if (transaction instanceof StagedWrite) {
      return transaction.perform((_, self) =>
        addon.clearInTransaction(db, self, bounds, reverse, limit),
      );
    }
    return writes.exclusively(() => addon.clear(db, bounds, snapshot, reverse, limit, sync));
  }

  /**
   * @param {unknown} name
   * @param {object} options
   */
  _sublevel(name, options) {
    return new Sublevel(this, name, options);
  }

  _chainedBatch() {
    return new ChainedBatch(this, this._opened.db, this._opened.writes);
  }

  /** @param {ScanOptions & Bounds} options */
  _iterator(options) {
    return new EntryIterator(this, this._opened.db, options);
  }

  /** @param {ScanOptions & Bounds} options */
  _keys(options) {
    return new KeyIterator(this, this._opened.db, options);
  }

  /** @param {ScanOptions & Bounds} options */
  _values(options) {
    return new ValueIterator(this, this._opened.db, options);
  }

  /** @param {object} options */
  _snapshot(options) {
    return new Snapshot(this._opened.db, options);
  }
}

module.exports = { Level };
