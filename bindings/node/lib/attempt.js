// An Attempt is one run of a transaction's callback. It owns a transaction of the engine.
//
// The methods of a Transaction call the ordinary methods of a database or a sublevel, with an extra
// option `transaction`. abstract-level applies its encodings, prefixes and hooks, and level.js then
// passes the call to the Attempt or the StagedWrite in that option.
//
// Invariants:
//   1. Every use of the engine's transaction is a task of run(), which runs one task at a time.
//   2. close() waits only for those tasks, and never for the callback or for a sublevel.
//   3. An Attempt does not refer to its callback, so an abandoned one can be garbage collected.
"use strict";

const { codedError } = require("./errors.js");
const { addon, copyOf } = require("./native.js");
const { Operations } = require("./operations.js");
const { pace } = require("./pacing.js");
const { notOpenError } = require("./status.js");

/** @import { Bounds, Bytes } from "./addon.js" */
/** @import { Cursor, CursorOptions } from "./iterators.js" */
/** @import { Root } from "./level.js" */
/** @import { Options } from "./operations.js" */

function endedError() {
  const message = "Transaction has ended: use it only in its callback, and await its calls there";
  return codedError("BEACHDB_TRANSACTION_ENDED", message);
}

class Attempt {
  #level;
  #db;
  #writes;
  #number;
  /** @type {Promise<unknown>} */
  #lastTask = Promise.resolve();
  #callbackDone = false;
  /**
   * Creates the error of all further tasks. It is set when the attempt ends.
   * @type {(() => Error) | undefined}
   */
  #refusal;
  /** @type {{ close(): Promise<void> }[]} */
  #iterators = [];
  #hasWrites = false;
  /**
   * The writes that are not part of the transaction yet, or have failed.
   * @type {Set<Promise<unknown>>}
   */
  #unaccepted = new Set();
  /**
   * The writes whose methods must finish. JavaScript keeps nothing of the other writes.
   * @type {StagedWrite[]}
   */
  #observed = [];

  /** @param {Root} level An open database. */
  constructor(level) {
    this.#level = level;
    this.#db = level._opened.db;
    this.#writes = level._opened.writes;
    this.#number = addon.openTransaction(this.#db);
    level.attachResource(this);
  }

  /** Throws unless the callback is running and the database is open. */
  requireActive() {
    if (this.#callbackDone) throw endedError();
    if (this.#refusal !== undefined) throw this.#refusal();
  }

  /**
   * Calls `task` with the numbers of the database and the transaction, after all earlier tasks.
   * @template T
   * @param {(db: number, transaction: number) => T | Promise<T>} task
   * @returns {Promise<T>}
   */
  run(task) {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal());
    const result = this.#lastTask.then(() => task(this.#db, this.#number));
    this.#lastTask = result.catch(() => {}); // The caller gets the error through `result`.
    return result;
  }

  /**
   * Reads one key, or an array of keys.
   * @param {Bytes | Bytes[]} keys
   * @param {number} format
   */
  async lookUp(keys, format) {
    const copies = (Array.isArray(keys) ? keys : [keys]).map(copyOf);
    const items = await this.run((db, self) => addon.getInTransaction(db, self, copies, format));
    return Array.isArray(keys) ? items : items[0];
  }

  /**
   * Returns a cursor that sees the writes of the earlier tasks. Its reads report any error.
   * @param {Bounds} bounds The caller must not change them.
   * @param {CursorOptions} options
   * @returns {Cursor}
   */
  openCursor(bounds, { reverse, fillCache, keyFormat, valueFormat }) {
    let cursor = 0;
    /** @type {Bytes | undefined} */
    let target;
    const opened = this.run((db, self) => {
      cursor = addon.openCursor(db, bounds, 0, reverse, fillCache, keyFormat, valueFormat, self);
    });
    return {
      read: (count) =>
        this.run(async (db) => {
          await opened;
          if (target !== undefined) addon.seekCursor(db, cursor, target);
          target = undefined;
          return addon.readCursor(db, cursor, count);
        }),
      seek: (key) => (target = copyOf(key)),
      close: async () => {
        // A cursor can outlast its attempt only if the database is closing, which destroys it.
        if (this.#refusal === undefined) await this.run((db) => addon.closeCursor(db, cursor));
      },
    };
  }

  /**
   * Closes `iterator` when the attempt ends.
   * @param {{ close(): Promise<void> }} iterator
   */
  adopt(iterator) {
    this.#iterators.push(iterator);
  }

  /**
   * Calls `method`, which writes to a level, with the value for its option `transaction`. The
   * promise resolves when the write is part of the transaction. If it is rejected, so is prepare().
   * @param {(write: StagedWrite) => Promise<unknown>} method
   * @param {boolean} isObserved Whether the method must finish after the commit.
   */
  async stage(method, isObserved) {
    const write = new StagedWrite(this, this.#db, method);
    if (isObserved) this.#observed.push(write);
    this.#hasWrites = true;
    this.#unaccepted.add(write.accepted);
    const result = await write.accepted;
    this.#unaccepted.delete(write.accepted);
    return result;
  }

  /** Ends the calls of the callback, waits for its writes, and returns whether there are any. */
  async prepare() {
    await this.#endCalls();
    await Promise.all(this.#unaccepted);
    return this.#hasWrites;
  }

  /**
   * Commits the prepared writes, and waits for their events. Returns the error of a conflict, or
   * undefined if there was none. Throws any other error.
   * @param {Options} options
   * @returns {Promise<Error | undefined>}
   */
  async commit(options) {
    const committed = () => this.#observed.forEach((write) => write.committed());
    try {
      await this.run((_, self) => {
        if (!this.#hasWrites) return undefined;
        return this.#writes.write(options, (operations) => operations.commit(self), committed);
      });
    } catch (error) {
      if (Object(error).code === "BEACHDB_CONFLICT") return /** @type {Error} */ (error);
      throw error;
    }
    await Promise.all(this.#observed.map((write) => write.announced));
    return undefined;
  }

  /** Rolls the transaction back unless it has committed, and frees it. */
  async end() {
    await this.#endCalls();
    await this.#release(endedError);
  }

  /** Works like end(). The database calls this method when it closes. */
  close() {
    return this.#release(notOpenError);
  }

  async #endCalls() {
    this.#callbackDone = true;
    await Promise.all(this.#iterators.splice(0).map((iterator) => iterator.close()));
  }

  /** @param {() => Error} refusal */
  async #release(refusal) {
    if (this.#refusal === undefined) {
      const released = this.run(addon.closeTransaction);
      this.#refusal = refusal;
      await released;
      this.#level.detachResource(this);
    }
    await this.#lastTask;
  }
}

class OperationsWithoutConditions extends Operations {
  /** @param {unknown} conditions */
  require(conditions) {
    if (conditions === undefined) return;
    const message = "a write in a transaction takes no conditions: read their keys instead";
    throw codedError("BEACHDB_INVALID_ARGUMENT", message);
  }
}

/**
 * One call that writes in a transaction. The level's method stays pending until the commit, and for
 * ever after a rollback. abstract-level therefore emits its event only for a committed write. If
 * nothing observes the end of the method, it is left to the garbage collector at once.
 */
class StagedWrite {
  #attempt;
  #db;
  /** @type {(result: unknown) => void} */
  #accept = () => {};

  /** Lets the level's method finish. */
  committed = () => {};

  /**
   * @param {Attempt} attempt
   * @param {number} db
   * @param {(write: StagedWrite) => Promise<unknown>} method
   */
  constructor(attempt, db, method) {
    this.#attempt = attempt;
    this.#db = db;
    const accepted = new Promise((resolve) => (this.#accept = resolve));
    /** Settles when the level's method has emitted its event. */
    this.announced = method(this);
    /** The method settles first if its arguments are invalid, or if it has nothing to write. */
    this.accepted = Promise.race([accepted, this.announced]);
  }

  /**
   * Works like WriteQueue.write.
   * @param {Options} options
   * @param {(operations: Operations) => void} encode
   */
  write(options, encode) {
    const operations = new OperationsWithoutConditions(this.#db);
    operations.require(options.conditions);
    encode(operations);
    operations.endWrite(false);
    const { buffer, length } = operations;
    return this.perform((db, self) => addon.writeInTransaction(db, self, buffer, length));
  }

  /**
   * Runs `task` in the attempt, and returns its result after the commit.
   * @template T
   * @param {(db: number, transaction: number) => T | Promise<T>} task
   * @returns {Promise<T>}
   */
  perform(task) {
    const performed = this.#attempt.run(task); // No closure below may keep `task` and its buffer.
    return new Promise((resolve, reject) => {
      performed.then(async (result) => {
        this.committed = () => resolve(result);
        await pace(5);
        this.#accept(result);
      }, reject);
    });
  }
}

module.exports = { Attempt, StagedWrite };
