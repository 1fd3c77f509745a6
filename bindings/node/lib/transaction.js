// Implements db.transaction(). types/transaction.d.ts documents the methods, and attempt.js
// explains how they reach the engine.
"use strict";

const { types } = require("node:util");
const { Attempt } = require("./attempt.js");
const { checkInteger, checkSublevel, codedError, invalidArgument } = require("./errors.js");
const { sumOfAdd } = require("./operations.js");
const { Retries } = require("./retries.js");
const { notOpenError } = require("./status.js");

/** @import { Root } from "./level.js" */

/** @typedef {{ sublevel?: any, snapshot?: unknown } | null | undefined} CallOptions */

const ATTEMPTS_BY_DEFAULT = 100;

// Ends an attempt whose callback waits for a promise that can never settle.
const abandoned = new FinalizationRegistry(
  (/** @type {[Attempt, Retries]} */ [attempt, retries]) => {
    retries.close();
    attempt.end().catch((/** @type {Error} */ error) => process.emitWarning(error));
  },
);

// The methods through which a write can pass, in its level and in the ancestors of that level.
const WRITE_METHODS = "put _put del _del batch _batch clear _clear add append".split(" ");
/** @type {Set<unknown>} */
const ownWriteMethods = new Set();

/**
 * Records the write methods of one of this package's classes, before a program can replace them.
 * @param {{ prototype: any }} Class
 */
function recordWriteMethods(Class) {
  for (const name of WRITE_METHODS) ownWriteMethods.add(Class.prototype[name]);
}

/**
 * Returns true if the program may run code at the end of a write to `level`. That is the case if
 * the level or an ancestor has a listener for `event`, or a write method of the program's own.
 * @param {any} level
 * @param {string} event
 * @returns {boolean}
 */
function isObserved(level, event) {
  if (level === null) return false;
  if (WRITE_METHODS.some((name) => !ownWriteMethods.has(level[name]))) return true;
  return level.listenerCount(event) > 0 || isObserved(level.parent, event);
}

class Transaction {
  #attempt;
  #root;
  #level;

  /**
   * @param {Attempt} attempt
   * @param {Root} root
   * @param {object} level The database or sublevel of the calls that have no option `sublevel`.
   */
  constructor(attempt, root, level) {
    this.#attempt = attempt;
    this.#root = root;
    this.#level = level;
  }

  /**
   * @param {unknown} key
   * @param {CallOptions} [options]
   */
  async get(key, options) {
    return this.#call("get", [key], options, this.#attempt);
  }

  /**
   * @param {unknown[]} keys
   * @param {CallOptions} [options]
   */
  async getMany(keys, options) {
    return this.#call("getMany", [keys], options, this.#attempt);
  }

  /**
   * @param {unknown} key
   * @param {CallOptions} [options]
   */
  async has(key, options) {
    return this.#call("has", [key], options, this.#attempt);
  }

  /**
   * @param {unknown[]} keys
   * @param {CallOptions} [options]
   */
  async hasMany(keys, options) {
    return this.#call("hasMany", [keys], options, this.#attempt);
  }

  /** @param {CallOptions} [options] */
  iterator(options) {
    return this.#scan("iterator", options);
  }

  /** @param {CallOptions} [options] */
  keys(options) {
    return this.#scan("keys", options);
  }

  /** @param {CallOptions} [options] */
  values(options) {
    return this.#scan("values", options);
  }

  /**
   * @param {unknown} key
   * @param {unknown} value
   * @param {CallOptions} [options]
   */
  put(key, value, options) {
    return this.#write("put", [key, value], options);
  }

  /**
   * @param {unknown} key
   * @param {CallOptions} [options]
   */
  del(key, options) {
    return this.#write("del", [key], options);
  }

  /**
   * @param {unknown[]} operations
   * @param {CallOptions} [options]
   */
  batch(operations, options) {
    return this.#write("batch", [operations], options);
  }

  /** @param {CallOptions} [options] */
  clear(options) {
    return this.#write("clear", [], options);
  }

  /**
   * @param {unknown} key
   * @param {unknown} [delta]
   * @param {CallOptions} [options]
   */
  async add(key, delta, options) {
    return sumOfAdd(await this.#write("add", [key, delta], options), delta);
  }

  /**
   * @param {unknown} key
   * @param {unknown} suffix
   * @param {CallOptions} [options]
   */
  async append(key, suffix, options) {
    return Number(await this.#write("append", [key, suffix], options));
  }

  /**
   * @param {string} method
   * @param {CallOptions} options
   */
  #scan(method, options) {
    const iterator = this.#call(method, [], options, this.#attempt);
    this.#attempt.adopt(iterator);
    return iterator;
  }

  /**
   * @param {string} method
   * @param {unknown[]} args
   * @param {CallOptions} options
   */
  async #write(method, args, options) {
    this.#attempt.requireActive();
    const event = ["put", "del", "batch"].includes(method) ? "write" : method;
    return this.#attempt.stage(
      async (write) => this.#call(method, args, options, write),
      isObserved(options?.sublevel ?? this.#level, event),
    );
  }

  /**
   * Calls a method of the level that `options` selects.
   * @param {string} method
   * @param {unknown[]} args
   * @param {CallOptions} options
   * @param {object} transaction
   */
  #call(method, args, options, transaction) {
    this.#attempt.requireActive();
    const { sublevel, snapshot, ...others } = options ?? {};
    if (snapshot !== undefined && snapshot !== null) {
      throw invalidArgument("snapshot", "left out in a transaction", snapshot);
    }
    const level = Object(checkSublevel(this.#root, sublevel) ?? this.#level);
    return level[method](...args, { ...others, transaction });
  }
}

/**
 * Runs `callback` in a new transaction of the open database `root` until its commit succeeds.
 * @template T
 * @param {Root} root
 * @param {(transaction: Transaction) => T | Promise<T>} callback
 * @param {{ sublevel?: any, sync?: unknown, maxAttempts?: unknown }} options
 * @returns {Promise<T>}
 */
async function transact(root, callback, options) {
  if (typeof callback !== "function") throw invalidArgument("callback", "a function", callback);
  const level = checkSublevel(root, options.sublevel) ?? root;
  const attempts = checkInteger("maxAttempts", options.maxAttempts ?? ATTEMPTS_BY_DEFAULT, 1);
  const sync = root._opened.writes.wantsSync(options);
  const retries = new Retries(root);
  let conflict;
  try {
    await undefined; // The callback must not run before db.transaction() has returned.
    for (let failed = 0; failed < attempts; failed++) {
      if (!retries.isOpen) throw notOpenError();
      const attempt = new Attempt(root);
      const transaction = new Transaction(attempt, root, level);
      abandoned.register(transaction, [attempt, retries], transaction);
      try {
        const result = await callback(transaction);
        if (types.isGeneratorObject(result)) {
          throw invalidArgument("callback", "an async function, not a generator", callback);
        }
        const outdated = (await attempt.prepare()) && (await retries.beforeCommit(attempt));
        // The whole queue of a contended key would wait for a commit that is bound to conflict.
        if (!outdated || failed === attempts - 1) {
          conflict = await attempt.commit({ sync });
          if (conflict === undefined) return result;
        }
        retries.conflicted();
      } finally {
        abandoned.unregister(transaction); // This use keeps it reachable while the callback runs.
        await attempt.end();
      }
    }
  } finally {
    retries.close();
  }
  const message =
    `the transaction conflicted in all of its attempts (maxAttempts is ${attempts}): ` +
    "read fewer keys in it, or raise maxAttempts";
  throw codedError("BEACHDB_CONFLICT", message, { cause: conflict });
}

module.exports = { recordWriteMethods, transact };
