// The public class, which adds BeachDB's own features to abstract-level. types/index.d.ts documents
// the methods.
"use strict";

const { followChanges } = require("./changes.js");
const {
  checkInteger,
  checkPath,
  checkSublevel,
  codedError,
  invalidArgument,
} = require("./errors.js");
const { Level } = require("./level.js");
const { Format, addon, copyOf, endOfPrefix } = require("./native.js");
const { Condition, Kind, sumOfAdd } = require("./operations.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");
const { requireOpen, whenOpen } = require("./status.js");
const { Sublevel, additionalMethodsOf } = require("./sublevel.js");
const { recordWriteMethods, transact } = require("./transaction.js");

/** @import { Bounds, Bytes, Report } from "./addon.js" */
/** @import { Operations, Options } from "./operations.js" */
/** @import * as Api from "../types/index.js" */

/** @typedef {Api.KeyOptions<unknown>} KeyOptions */
/** @typedef {Api.ScanOptions<unknown>} ScanOptions */

const IN_MEMORY = Symbol("in memory");

/**
 * Returns `fields`, with a toString() that returns `text`.
 * @param {object} fields
 * @param {string} text
 */
function printable(fields, text) {
  return Object.defineProperty(fields, "toString", { value: () => text });
}

/**
 * Returns the fields of a report, in an object whose toString() returns the report as text.
 * @param {Report} report
 * @returns {Promise<unknown>}
 */
async function parseReport(report) {
  const [json, text] = await report;
  return printable(JSON.parse(json), text);
}

class BeachLevel extends Level {
  /**
   * @param {string | symbol} location
   * @param {Api.DatabaseOptions<unknown, unknown>} [options]
   */
  constructor(location, options) {
    const directory = location === IN_MEMORY ? null : checkPath("location", location);
    super(directory, additionalMethodsOf(BeachLevel), options);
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
   * @param {unknown} [delta]
   * @param {KeyOptions & Options} [options]
   */
  add(key, delta = 1, options = {}) {
    const convert = (/** @type {bigint} */ sum) => sumOfAdd(sum, delta);
    return this.#update("add", key, options, convert, (operations, encodedKey) => {
      operations.addToNumber(encodedKey, delta);
    });
  }

  /**
   * @param {unknown} key
   * @param {unknown} suffix
   * @param {Api.EntryOptions<unknown, unknown> & Options} [options]
   */
  append(key, suffix, options = {}) {
    return this.#update("append", key, options, Number, (operations, encodedKey) => {
      if (suffix === undefined || suffix === null) {
        throw codedError("LEVEL_INVALID_VALUE", "Value cannot be null or undefined");
      }
      const encoding = encodingsOf(this, options.sublevel).valueEncoding(options.valueEncoding);
      operations.appendToValue(encodedKey, encoding.encode(suffix));
    });
  }

  /**
   * @param {(transaction: unknown) => unknown} callback
   * @param {Api.TransactionOptions & KeyOptions} [options]
   */
  transaction(callback, options = {}) {
    return this.#whenOpen(() => transact(this, callback, options));
  }

  refresh() {
    return this.#whenOpen(addon.refresh);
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
    return this.#whenOpen(async (db) => {
      const reports = [addon.stats(db), addon.valueStats(db)].map(parseReport);
      const [stats, values] = (await Promise.all(reports)).map((report) => Object(report));
      return printable({ ...stats, values }, `${stats}${values}`);
    });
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
  changes(after, options) {
    return followChanges(this, this, after, options);
  }

  /**
   * Performs an add or an append. Like abstract-level, it emits the event on the sublevel with the
   * caller's key, and on each ancestor with the encoded key that the ancestor sees.
   * @param {"add" | "append"} event
   * @param {unknown} key
   * @param {KeyOptions & Options} options
   * @param {(result: bigint) => number | bigint} convert
   * @param {(operations: Operations, encodedKey: Bytes) => void} encode
   * @returns {Promise<number | bigint>}
   */
  async #update(event, key, options, convert, encode) {
    if (this.status === "opening") {
      return this.deferAsync(() => this.#update(event, key, options, convert, encode));
    }
    requireOpen(this);
    for (const name of /** @type {const} */ (["conditions", "ttl", "expiresAt"])) {
      if (options[name] === undefined) continue;
      const message = `${event}() does not take the option ${name}: use a transaction`;
      throw codedError("BEACHDB_INVALID_ARGUMENT", message);
    }
    const encodedKey = this.#encodeKey(key, options);
    const write = this._writerOf(options).write(options, (batch) => encode(batch, encodedKey));
    const result = convert(await write);
    let level = encodingsOf(this, options.sublevel);
    level.emit(event, key, result);
    if (level.parent === null) return result;
    const encoding = level.keyEncoding(options.keyEncoding);
    for (let seen = encoding.encode(key); level.parent !== null; level = level.parent) {
      seen = level.prefixKey(seen, encoding.format, true);
      level.parent.emit(event, seen, result);
    }
    return result;
  }

  /**
   * Calls `operation` with the number of the database. If the database is opening, it waits first.
   * @template T
   * @param {(db: number) => T | Promise<T>} operation
   * @returns {Promise<T>}
   */
  #whenOpen(operation) {
    return whenOpen(this, () => operation(this._opened.db));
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
      const { prefix } = options.sublevel;
      if (options.gt === undefined) bounds.gte = prefix;
      bounds.lt = endOfPrefix(prefix);
    }
    for (const name of /** @type {const} */ (["gt", "gte", "lt", "lte"])) {
      if (options[name] !== undefined) bounds[name] = this.#encodeKey(options[name], options);
    }
    return bounds;
  }
}

/**
 * The members of a level that this file uses, without the overloads that abstract-level declares.
 * @typedef {object} Encodings
 * @property {(name: unknown) => Encoding} keyEncoding
 * @property {(name: unknown) => Encoding} valueEncoding
 * @property {(key: Bytes, format: string, local: boolean) => Bytes} prefixKey
 * @property {(event: string, ...args: unknown[]) => void} emit
 * @property {Encodings | null} parent
 * @typedef {import("./changes.js").Decoder & { encode: (data: unknown) => Bytes }} Encoding
 */

/**
 * Returns `sublevel`, or `level` if no sublevel is given.
 * @param {object} level
 * @param {{ db: unknown }} [sublevel]
 * @returns {Encodings}
 */
function encodingsOf(level, sublevel) {
  return /** @type {Encodings} */ (
    /** @type {unknown} */ (checkSublevel(level, sublevel) ?? level)
  );
}

recordWriteMethods(BeachLevel);
recordWriteMethods(Sublevel);

module.exports = { BeachLevel };
