// The public class, which adds BeachDB's own features to abstract-level. types/index.d.ts documents
// the methods.
"use strict";

const { readChanges } = require("./changes.js");
const { checkInteger, checkPath, codedError, invalidArgument } = require("./errors.js");
const { Level } = require("./level.js");
const { Format, addon, copyOf } = require("./native.js");
const { Condition, Kind } = require("./operations.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");

/** @import { Bounds, Bytes, Report } from "./addon.js" */
/** @import * as Api from "../types/index.js" */

/** @typedef {Api.KeyOptions<unknown>} KeyOptions */
/** @typedef {Api.ScanOptions<unknown>} ScanOptions */

const IN_MEMORY = Symbol("in memory");

/**
 * Returns the fields of a report, in an object whose toString() returns the report as text.
 * @param {Report} report
 * @returns {Promise<unknown>}
 */
async function parseReport(report) {
  const [json, text] = await report;
  return Object.defineProperty(JSON.parse(json), "toString", { value: () => text });
}

class BeachLevel extends Level {
  /**
   * @param {string | symbol} location
   * @param {Api.DatabaseOptions<unknown, unknown>} [options]
   */
  constructor(location, options) {
    const directory = location === IN_MEMORY ? null : checkPath("location", location);
    const names = Object.getOwnPropertyNames(BeachLevel.prototype);
    const methods = names.filter((name) => name !== "constructor");
    super(directory, methods, options);
  }

  /** @param {Api.DatabaseOptions<unknown, unknown>} [options] */
  static inMemory(options) {
    return new this(IN_MEMORY, options);
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions} [options]
   */
  ifAbsent(key, options = {}) {
    return new Condition(Kind.ifAbsent, this.#encodeKey(key, options));
  }

  /**
   * @param {unknown} key
   * @param {unknown} value
   * @param {Api.EntryOptions<unknown, unknown>} [options]
   */
  ifEqual(key, value, options = {}) {
    if (value === undefined || value === null) {
      throw codedError("LEVEL_INVALID_VALUE", "Value cannot be null or undefined: use ifAbsent()");
    }
    const encoding = encodingsOf(this, options.sublevel).valueEncoding(options.valueEncoding);
    const expected = copyOf(encoding.encode(value));
    return new Condition(Kind.ifEqual, this.#encodeKey(key, options), expected);
  }

  /**
   * @param {unknown} key
   * @param {unknown} snapshot
   * @param {KeyOptions} [options]
   */
  ifUnchanged(key, snapshot, options = {}) {
    if (!(snapshot instanceof Snapshot)) {
      throw invalidArgument("snapshot", "the result of db.snapshot()", snapshot);
    }
    return new Condition(Kind.ifUnchanged, this.#encodeKey(key, options), snapshot);
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions & Api.SnapshotOption} [options]
   */
  async getExpiry(key, options = {}) {
    const expiry = await this.#whenOpen(() =>
      this._lookUp(addon.get, this.#encodeKey(key, options), Format.none, options),
    );
    await pace(1);
    return expiry === 0 ? null : expiry;
  }

  /** @param {Api.RangeOptions<unknown>} [options] */
  async estimateRange(options = {}) {
    const bounds = this.#encodeBounds(options);
    const [bytes, keys] = await this.#whenOpen((db) => addon.estimateRange(db, bounds));
    return { bytes, keys };
  }

  /**
   * @param {unknown} start
   * @param {unknown} end
   * @param {KeyOptions} [options]
   */
  async approximateSize(start, end, options) {
    return (await this.estimateRange({ ...options, gte: start, lt: end })).bytes;
  }

  stats() {
    return this.#whenOpen((db) => parseReport(addon.stats(db)));
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions & Api.SnapshotOption} [options]
   */
  explain(key, options = {}) {
    return this.#whenOpen((db) => {
      const snapshot = Snapshot.numberOf(options.snapshot, db);
      return parseReport(addon.explain(db, this.#encodeKey(key, options), snapshot));
    });
  }

  /** @param {ScanOptions} [options] */
  explainScan(options = {}) {
    return this.#whenOpen((db) => {
      const bounds = this.#encodeBounds(options);
      const snapshot = Snapshot.numberOf(options.snapshot, db);
      const limit = options.limit === undefined ? 0 : checkInteger("limit", options.limit, 1);
      return parseReport(addon.explainScan(db, bounds, snapshot, Boolean(options.reverse), limit));
    });
  }

  syncWal() {
    return this.#afterWrites(addon.syncWal);
  }

  flush() {
    return this.#afterWrites(addon.flush);
  }

  /**
   * @param {unknown} [start]
   * @param {unknown} [end]
   * @param {KeyOptions} [options]
   */
  async compactRange(start, end, options) {
    // A sublevel supplies `lt` if `end` is left out.
    const { gte, lte, lt } = this.#encodeBounds({ ...options, gte: start, lte: end });
    await this.#afterWrites((db) => addon.compactRange(db, gte, lte ?? lt));
  }

  /** @param {string} directory */
  checkpoint(directory) {
    return this.#afterWrites((db) => addon.checkpoint(db, checkPath("directory", directory)));
  }

  /**
   * @param {string} repository
   * @returns {Promise<Api.BackupInfo>}
   */
  async backup(repository) {
    checkPath("repository", repository);
    return JSON.parse(await this.#afterWrites((db) => addon.backup(db, repository)));
  }

  /** @param {number} bytes */
  setChangeRetention(bytes) {
    return this.#whenOpen(() => {
      const { db, writes } = this._opened;
      checkInteger("bytes", bytes, 0);
      // A task in the write queue wakes the waiting feeds, which fail if the limit has become 0.
      return writes.exclusively(() => addon.setChangeRetention(db, bytes));
    });
  }

  /** @param {Api.SnapshotOption} [options] */
  changePosition(options = {}) {
    return this.#whenOpen((db) =>
      addon.changePosition(db, Snapshot.numberOf(options.snapshot, db)),
    );
  }

  oldestChangePosition() {
    return this.#whenOpen(addon.oldestChangePosition);
  }

  changeStats() {
    return this.#whenOpen((db) => parseReport(addon.changeStats(db)));
  }

  /**
   * @param {string} after
   * @param {Api.ChangeOptions<unknown, unknown>} [options]
   */
  async *changes(after, { keyEncoding, valueEncoding, signal } = {}) {
    if (typeof after !== "string") throw invalidArgument("after", "a position", after);
    if (signal !== undefined && !(signal instanceof AbortSignal)) {
      throw invalidArgument("signal", "an AbortSignal", signal);
    }
    if (this.status === "opening") await this.deferAsync(async () => {}, { signal });
    this.#requireOpen();
    const keys = encodingsOf(this).keyEncoding(keyEncoding);
    const values = encodingsOf(this).valueEncoding(valueEncoding);
    yield* readChanges({ level: this, ...this._opened }, after, { keys, values, signal });
  }

  #requireOpen() {
    if (this.status !== "open") throw codedError("LEVEL_DATABASE_NOT_OPEN", "Database is not open");
  }

  /**
   * Calls `operation` with the number of the database. If the database is opening, it waits first.
   * @template T
   * @param {(db: number) => T | Promise<T>} operation
   * @returns {Promise<T>}
   */
  async #whenOpen(operation) {
    if (this.status === "opening") return this.deferAsync(() => this.#whenOpen(operation));
    this.#requireOpen();
    return operation(this._opened.db);
  }

  /**
   * Works like #whenOpen, but starts `operation` after the writes that were called before it. Later
   * writes do not wait for the operation, and close() does.
   * @template T
   * @param {(db: number) => Promise<T>} operation
   * @returns {Promise<T>}
   */
  #afterWrites(operation) {
    return this.#whenOpen((db) => {
      return new Promise((resolve, reject) => {
        this._opened.writes.exclusively(async () => resolve(operation(db))).catch(reject);
      });
    });
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions} options
   * @returns {Bytes}
   */
  #encodeKey(key, { keyEncoding, sublevel }) {
    if (key === undefined || key === null) {
      throw codedError("LEVEL_INVALID_KEY", "Key cannot be null or undefined");
    }
    const level = encodingsOf(this, sublevel);
    const encoding = level.keyEncoding(keyEncoding);
    return copyOf(level.prefixKey(encoding.encode(key), encoding.format, false));
  }

  /**
   * @param {Api.RangeOptions<unknown>} options
   * @returns {Bounds}
   */
  #encodeBounds(options) {
    /** @type {Bounds} */
    const bounds = {};
    if (options.sublevel !== undefined) {
      // The keys of a sublevel start with its prefix, which ends in an ASCII separator.
      const { prefix } = options.sublevel;
      if (options.gt === undefined) bounds.gte = prefix;
      bounds.lt =
        prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
    }
    for (const name of /** @type {const} */ (["gt", "gte", "lt", "lte"])) {
      if (options[name] !== undefined) bounds[name] = this.#encodeKey(options[name], options);
    }
    return bounds;
  }
}

/**
 * The methods that encode keys and values, without the overloads that abstract-level declares.
 * @typedef {object} Encodings
 * @property {(name: unknown) => Encoding} keyEncoding
 * @property {(name: unknown) => Encoding} valueEncoding
 * @property {(key: Bytes, format: string, local: boolean) => Bytes} prefixKey
 * @typedef {import("./changes.js").Decoder & { encode: (data: unknown) => Bytes }} Encoding
 */

/**
 * Returns `sublevel`, or `level` if no sublevel is given.
 * @param {object} level
 * @param {{ db: unknown }} [sublevel]
 * @returns {Encodings}
 */
function encodingsOf(level, sublevel) {
  if (sublevel !== undefined && sublevel?.db !== level) {
    throw invalidArgument("sublevel", "a sublevel of this database", sublevel);
  }
  return /** @type {Encodings} */ (/** @type {unknown} */ (sublevel ?? level));
}

module.exports = { BeachLevel };
