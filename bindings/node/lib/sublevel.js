// A sublevel that has the methods of BeachLevel for keys and ranges. It stores the same bytes as
// the engine's keyspace of the same name. types/sublevel.d.ts documents it.
"use strict";

const { AbstractSublevel } = require("abstract-level");
const { SublevelBatch, hasOnlyConditions } = require("./chained-batch.js");
const { followChanges } = require("./changes.js");
const { endOfPrefix } = require("./native.js");
const { whenOpen } = require("./status.js");

/** @import { BeachLevel } from "./beach-level.js" */
/** @import { Options } from "./operations.js" */
/** @import * as Api from "../types/index.js" */

/** @typedef {Api.KeyOptions<unknown>} KeyOptions */

/** @type {new (parent: object, name: unknown, options: object) => SublevelInternals} */
const SublevelBase = Object(AbstractSublevel);

/**
 * The members of AbstractSublevel that this file uses, including those that it does not declare.
 * @typedef {import("./changes.js").FeedLevel & import("./status.js").HasStatus & {
 *   db: BeachLevel,
 *   prefix: string,
 *   batch(...args: unknown[]): unknown,
 *   _batch(operations: unknown[], options: unknown): Promise<void>,
 *   _clear(options: object): Promise<void>,
 * }} SublevelInternals
 */

class Sublevel extends SublevelBase {
  /**
   * @param {object} parent
   * @param {unknown} name
   * @param {{ manifest?: object }} options
   */
  constructor(parent, name, options) {
    super(parent, name, { ...options, manifest: { ...MANIFEST, ...options.manifest } });
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions} [options]
   */
  ifAbsent(key, options) {
    return this.db.ifAbsent(key, this.#own(options));
  }

  /**
   * @param {unknown} key
   * @param {unknown} value
   * @param {KeyOptions} [options]
   */
  ifEqual(key, value, options) {
    return this.db.ifEqual(key, value, this.#own(options));
  }

  /**
   * @param {unknown} key
   * @param {unknown} snapshot
   * @param {KeyOptions} [options]
   */
  ifUnchanged(key, snapshot, options) {
    return this.db.ifUnchanged(key, snapshot, this.#own(options));
  }

  /**
   * @param {unknown} key
   * @param {unknown} [delta]
   * @param {KeyOptions} [options]
   */
  add(key, delta, options) {
    return whenOpen(this, () => this.db.add(key, delta, this.#own(options)));
  }

  /**
   * @param {unknown} key
   * @param {unknown} suffix
   * @param {KeyOptions} [options]
   */
  append(key, suffix, options) {
    return whenOpen(this, () => this.db.append(key, suffix, this.#own(options)));
  }

  /**
   * @param {(transaction: unknown) => unknown} callback
   * @param {KeyOptions} [options]
   */
  transaction(callback, options) {
    return whenOpen(this, () => this.db.transaction(callback, this.#own(options)));
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions} [options]
   */
  getExpiry(key, options) {
    return whenOpen(this, () => this.db.getExpiry(key, this.#own(options)));
  }

  /** @param {KeyOptions} [options] */
  estimateRange(options) {
    return whenOpen(this, () => this.db.estimateRange(this.#own(options)));
  }

  /**
   * @param {unknown} start
   * @param {unknown} end
   * @param {KeyOptions} [options]
   */
  approximateSize(start, end, options) {
    return whenOpen(this, () => this.db.approximateSize(start, end, this.#own(options)));
  }

  /**
   * @param {unknown} key
   * @param {KeyOptions} [options]
   */
  explain(key, options) {
    return whenOpen(this, () => this.db.explain(key, this.#own(options)));
  }

  /** @param {KeyOptions} [options] */
  explainScan(options) {
    return whenOpen(this, () => this.db.explainScan(this.#own(options)));
  }

  /**
   * @param {unknown} [start]
   * @param {unknown} [end]
   * @param {KeyOptions} [options]
   */
  compactRange(start, end, options) {
    return whenOpen(this, () => this.db.compactRange(start, end, this.#own(options)));
  }

  /**
   * @param {string} after
   * @param {Api.ChangeOptions<unknown, unknown>} [options]
   */
  changes(after, options) {
    return followChanges(this.db, this, after, options);
  }

  /** @param {unknown[]} args */
  batch(...args) {
    if (!hasOnlyConditions(args)) return super.batch(...args);
    return whenOpen(this, () => this._batch([], args[1]));
  }

  _chainedBatch() {
    return new SublevelBatch(this);
  }

  /**
   * @param {unknown} name
   * @param {object} options
   */
  _sublevel(name, options) {
    return new Sublevel(this, name, options);
  }

  /** @param {Api.ScanOptions<unknown> & Options} options */
  _clear(options) {
    const { gt, gte, lt, lte, limit, snapshot } = options;
    const bounded = [gt, gte, lt, lte].some((bound) => bound !== undefined);
    if (bounded || limit !== -1 || snapshot) return super._clear(options);
    const range = { gte: this.prefix, lt: endOfPrefix(this.prefix), keyEncoding: "utf8" };
    return this.db.clear(Object({ ...options, ...range, wholeSublevel: true }));
  }

  /**
   * Returns `options` for a call of the database on behalf of this sublevel.
   * @param {KeyOptions} [options]
   */
  #own(options) {
    return { ...options, sublevel: options?.sublevel ?? this };
  }
}

const MANIFEST = {
  additionalMethods: additionalMethodsOf(Sublevel),
  events: { add: true, append: true },
};

/**
 * Returns the public methods that `Class` adds to abstract-level, in the form of a manifest.
 * @param {{ prototype: object }} Class
 */
function additionalMethodsOf(Class) {
  const names = Object.getOwnPropertyNames(Class.prototype);
  const added = names.filter(
    (name) => !name.startsWith("_") && !(name in AbstractSublevel.prototype),
  );
  return Object.fromEntries(added.map((name) => [name, true]));
}

module.exports = { Sublevel, additionalMethodsOf };
