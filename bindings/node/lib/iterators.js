// Implements db.iterator(), db.keys() and db.values(), which read from the addon in chunks.
"use strict";

const { AbstractIterator, AbstractKeyIterator, AbstractValueIterator } = require("abstract-level");
const { Attempt } = require("./attempt.js");
const { abortError } = require("./errors.js");
const { Format, addon, copyOfBounds, formatOf, fromAddon } = require("./native.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");

/** @import { Bounds, Bytes, Eventually, Item } from "./addon.js" */

/**
 * @typedef {object} ScanOptions
 * @property {boolean} reverse
 * @property {number} limit
 * @property {string} keyEncoding
 * @property {string} valueEncoding
 * @property {boolean} [keys]
 * @property {boolean} [values]
 * @property {boolean} [fillCache]
 * @property {unknown} [snapshot]
 * @property {unknown} [transaction]
 * @property {AbortSignal | null} [signal]
 */

/**
 * @typedef {{ reverse: boolean, fillCache: boolean, keyFormat: number, valueFormat: number }} CursorOptions
 * @typedef {object} Cursor
 * @property {(count: number) => Eventually<[ended: boolean, ...Item[]]>} read
 * @property {(target: Bytes) => void} seek
 * @property {() => Eventually<void>} close
 */

// Many scans need only the first entry, so next() starts with a small chunk and then grows it.
const FIRST_CHUNK = 1;
const CHUNK_GROWTH = 8;
const LARGEST_CHUNK = 1000;

/**
 * Opens the cursor of an iterator.
 * @param {number} db
 * @param {ScanOptions & Bounds} options
 * @param {number} keyFormat
 * @param {number} valueFormat
 * @returns {Cursor}
 */
function openCursor(db, options, keyFormat, valueFormat) {
  const { reverse, transaction } = options;
  const fillCache = options.fillCache !== false;
  if (transaction instanceof Attempt) {
    return transaction.openCursor(copyOfBounds(options), {
      reverse,
      fillCache,
      keyFormat,
      valueFormat,
    });
  }
  const snapshot = Snapshot.numberOf(options.snapshot, db);
  const cursor = addon.openCursor(
    db,
    options,
    snapshot,
    reverse,
    fillCache,
    keyFormat,
    valueFormat,
  );
  return {
    read: (count) => addon.readCursor(db, cursor, count),
    seek: (target) => addon.seekCursor(db, cursor, target),
    close: () => addon.closeCursor(db, cursor),
  };
}

/**
 * Returns an iterator class.
 * @param {new (level: any, options: any) => { count: number, limit: number }} Base
 * @param {"entries" | "keys" | "values"} kind
 */
function iteratorClass(Base, kind) {
  return class extends Base {
    #cursor;
    #keyFormat;
    #valueFormat;
    #signal;
    /**
     * The last result of readCursor, whose items from #position on have not been returned yet.
     * @type {[boolean, ...Item[]]}
     */
    #chunk = [false];
    #position = 1;
    #chunkSize = FIRST_CHUNK;

    /**
     * @param {object} level
     * @param {number} db
     * @param {ScanOptions & Bounds} options
     */
    constructor(level, db, options) {
      const values = kind === "values" || (kind === "entries" && options.values !== false);
      // A chunk must hold something for each entry, so keys are read unless values are.
      const keys = !values || (kind === "entries" && options.keys !== false);
      const keyFormat = keys ? formatOf(options.keyEncoding) : Format.none;
      const valueFormat = values ? formatOf(options.valueEncoding) : Format.none;
      // The base class attaches itself to the database, so the calls that can throw come first.
      const cursor = openCursor(db, options, keyFormat, valueFormat);
      super(level, options);
      this.#cursor = cursor;
      this.#keyFormat = keyFormat;
      this.#valueFormat = valueFormat;
      this.#signal = options.signal ?? undefined;
    }

    _next() {
      if (this.#position < this.#chunk.length) return this.#take();
      return this.#readNext();
    }

    /** @param {number} size */
    async _nextv(size) {
      if (this.#position === this.#chunk.length) await this.#read(size);
      const items = [];
      while (items.length < size && this.#position < this.#chunk.length) items.push(this.#take());
      return items;
    }

    /** @param {Bytes} target */
    _seek(target) {
      this.#cursor.seek(target);
      this.#chunk = [false];
      this.#position = 1;
      this.#chunkSize = FIRST_CHUNK;
    }

    async _close() {
      this.#chunk = [true];
      return this.#cursor.close();
    }

    async #readNext() {
      // A small limit shows how many entries the caller wants.
      const wanted = this.limit <= LARGEST_CHUNK && this.count === 0 ? this.limit : this.#chunkSize;
      await this.#read(Math.min(wanted, this.limit - this.count));
      this.#chunkSize = Math.min(this.#chunkSize * CHUNK_GROWTH, LARGEST_CHUNK);
      return this.#position < this.#chunk.length ? this.#take() : undefined;
    }

    /**
     * Replaces the chunk, unless the range has ended.
     * @param {number} size
     */
    async #read(size) {
      if (this.#chunk[0]) return;
      this.#chunk = await this.#cursor.read(Math.min(size, LARGEST_CHUNK));
      this.#position = 1;
      const pause = pace(2 + this.#chunk.length / 8);
      if (pause !== undefined) await pause;
      if (this.#signal?.aborted) throw abortError(this.#signal);
    }

    #take() {
      const key = this.#takeItem(this.#keyFormat);
      const value = this.#takeItem(this.#valueFormat);
      return kind === "entries" ? [key, value] : (key ?? value);
    }

    /** @param {number} format */
    #takeItem(format) {
      return format === Format.none ? undefined : fromAddon(this.#chunk[this.#position++], format);
    }
  };
}

module.exports = {
  EntryIterator: iteratorClass(AbstractIterator, "entries"),
  KeyIterator: iteratorClass(AbstractKeyIterator, "keys"),
  ValueIterator: iteratorClass(AbstractValueIterator, "values"),
};
