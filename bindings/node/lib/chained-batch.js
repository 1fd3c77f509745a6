"use strict";

const { AbstractChainedBatch } = require("abstract-level");
const { Operations } = require("./operations.js");

/** @import { Operation, Options } from "./operations.js" */
/** @import { WriteQueue } from "./write-queue.js" */

/** @type {new (level: object, options: object) => object} */
const BatchBase = AbstractChainedBatch;

/** Encodes each operation when it is added. */
class ChainedBatch extends BatchBase {
  #operations;
  #writes;

  /**
   * @param {object} level
   * @param {number} db
   * @param {WriteQueue} writes
   */
  constructor(level, db, writes) {
    super(level, { add: true });
    this.#operations = new Operations(db);
    this.#writes = writes;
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
    return this.#writes.write(options, (operations) => operations.append(this.#operations));
  }
}

module.exports = { ChainedBatch };
