// Implements the chained batches of a database and of a sublevel.
"use strict";

const { AbstractChainedBatch } = require("abstract-level");
const { Operations, expiryOf } = require("./operations.js");

/** @import { Operation, Options } from "./operations.js" */
/** @import { WriteQueue } from "./write-queue.js" */

/** @type {new (level: object, options: object) => BatchInternals} */
const BatchBase = Object(AbstractChainedBatch);

/**
 * @typedef {{
 *   db: { batch(...args: unknown[]): Promise<void>, _batch(...args: unknown[]): Promise<void> },
 *   length: number,
 *   clear(): unknown,
 *   write(options: unknown): Promise<void>,
 * }} BatchInternals
 */

/**
 * Returns true if the arguments of batch() have conditions but no operations. abstract-level would
 * report success for such a batch without passing it on.
 * @param {unknown[]} args
 */
function hasOnlyConditions([operations, options]) {
  const empty = Array.isArray(operations) && operations.length === 0;
  return empty && Object(options).conditions !== undefined;
}

/** A chained batch whose conditions are checked even if it has no operations. */
class ConditionalBatch extends BatchBase {
  /** @param {object} level */
  constructor(level) {
    super(level, { add: true });
  }

  /** @param {Options} [options] */
  write(options) {
    const onlyConditions = this.length === 0 && options?.conditions !== undefined;
    return onlyConditions ? this.#check(options) : super.write(options);
  }

  /** @param {Options} options */
  async #check(options) {
    this.clear(); // throws if the batch is closed
    await Promise.all([this.db.batch([], options), super.write(options)]);
  }
}

/** Encodes each operation when it is added. */
class ChainedBatch extends ConditionalBatch {
  #operations;
  #writes;

  /**
   * @param {object} level
   * @param {number} db
   * @param {WriteQueue} writes
   */
  constructor(level, db, writes) {
    super(level);
    this.#operations = new Operations(db);
    this.#writes = writes;
  }

  /** @param {Options} [options] */
  write(options) {
    // The operations of hooks follow now. As in an array batch, they do not inherit the expiry.
    this.#operations.setDefaultExpiry(0);
    return super.write(options);
  }

  /** @param {Operation} operation */
  _add(operation) {
    const operations = this.#operations;
    const { length } = operations;
    const snapshots = operations.snapshots.length;
    try {
      operations.require(operation.conditions);
      operations.add(operation);
    } catch (error) {
      operations.truncate(length, snapshots);
      throw error;
    }
  }

  _clear() {
    this.#operations.truncate(0, 0);
  }

  /** @param {Options} options */
  _write(options) {
    return this.#writes.write(options, (operations) => {
      operations.setDefaultExpiry(expiryOf(options));
      operations.include(this.#operations);
    });
  }
}

/** Collects the operations, and passes them to the parent as an array batch. */
class SublevelBatch extends ConditionalBatch {
  /** @type {Operation[]} */
  #operations = [];

  /** @param {Operation} operation */
  _add(operation) {
    this.#operations.push(operation);
  }

  _clear() {
    this.#operations = [];
  }

  /** @param {Options} options */
  _write(options) {
    return this.db._batch(this.#operations, options);
  }
}

module.exports = { ChainedBatch, SublevelBatch, hasOnlyConditions };
