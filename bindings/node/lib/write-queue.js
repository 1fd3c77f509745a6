// Commits the writes to one database in the order of the calls. One group of writes is in progress
// at a time, and the writes that arrive meanwhile form the next group and share one sync.
"use strict";

const { checkBoolean } = require("./errors.js");
const { addon } = require("./native.js");
const { Operations } = require("./operations.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");

/** @import { WriteOutcomes } from "./addon.js" */
/** @import { Options } from "./operations.js" */

// A group takes no further write after it has reached this size.
const GROUP_BYTES = 1 << 20;
// The cost of a group that has finished without a new iteration of the event loop (see pacing.js).
const GROUP_COST = 10;

const resolved = Promise.resolve();

/**
 * @typedef {object} Caller
 * @property {(result: any) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {(() => void) | undefined} committed
 * @property {unknown} outcome An error, the result of an add or an append, or undefined.
 */

class Group {
  synced = false;
  /** @type {Caller[]} */
  callers = [];

  /** @param {number} db */
  constructor(db) {
    this.operations = new Operations(db);
  }

  /**
   * Settles the promises of the callers in their order, and makes the group empty.
   * @param {WriteOutcomes} outcomes
   */
  settle(outcomes = []) {
    for (let i = 0; i < outcomes.length; i += 2) {
      const caller = /** @type {Caller} */ (this.callers[Number(outcomes[i])]);
      caller.outcome = outcomes[i + 1];
    }
    for (const { resolve, reject, committed, outcome } of this.callers) {
      if (outcome === undefined || typeof outcome === "bigint") {
        committed?.();
        resolve(outcome);
      } else {
        reject(outcome);
      }
    }
    for (const snapshot of this.operations.snapshots) snapshot.unref();
    this.operations.truncate(0, 0);
    if (this.operations.transactions.length > 0) this.operations.transactions = [];
    this.callers = [];
    this.synced = false;
  }
}

class WriteQueue {
  #db;
  #syncByDefault;
  /**
   * The groups and the exclusive tasks that have not started yet, oldest first.
   * @type {(Group | (() => Promise<void>))[]}
   */
  #waiting = [];
  /** @type {Group | undefined} */
  #spare;
  /** @type {Promise<void> | undefined} */
  #running;

  /** The number of groups and tasks that have finished. */
  finished = 0;
  /**
   * These functions are called whenever `finished` increases.
   * @type {Set<() => void>}
   */
  listeners = new Set();

  /**
   * @param {number} db
   * @param {boolean} syncByDefault
   */
  constructor(db, syncByDefault) {
    this.#db = db;
    this.#syncByDefault = syncByDefault;
  }

  /**
   * Returns true if a write with these options must be synced.
   * @param {Options} options
   */
  wantsSync({ sync }) {
    return sync === undefined ? this.#syncByDefault : checkBoolean("sync", sync);
  }

  /**
   * Queues one atomic write, whose operations `encode` adds. If `encode` throws, nothing is queued.
   * @param {Options} options
   * @param {(operations: Operations) => void} encode
   * @param {() => void} [committed] Runs on success, before the promise of any later write settles.
   * @returns {Promise<any>} The BigInt of an add or an append, and otherwise undefined.
   */
  write(options, encode, committed) {
    const sync = this.wantsSync(options);
    const group = this.#openGroup();
    const { operations } = group;
    const { length, snapshots } = operations;
    const first = snapshots.length;
    let held = first;
    try {
      operations.require(options.conditions);
      encode(operations);
      operations.endWrite(sync);
      for (; held < snapshots.length; held++) snapshots[held]?.ref();
    } catch (error) {
      for (const snapshot of snapshots.slice(first, held)) snapshot.unref();
      operations.truncate(length, first);
      throw error;
    }
    group.synced ||= sync;
    return new Promise((resolve, reject) => {
      group.callers.push({ resolve, reject, committed, outcome: undefined });
    });
  }

  /**
   * Runs `task` after the earlier writes and before the later ones.
   * @param {() => Promise<void>} task
   * @returns {Promise<void>}
   */
  exclusively(task) {
    return new Promise((resolve, reject) => {
      this.#push(() => resolved.then(task).then(resolve, reject));
    });
  }

  /** Returns a promise that resolves when the writes that were queued before the call are done. */
  drain() {
    return this.#running === undefined ? resolved : this.exclusively(() => resolved);
  }

  #openGroup() {
    const last = this.#waiting.at(-1);
    if (last instanceof Group && last.operations.length < GROUP_BYTES) return last;
    const group = this.#spare ?? new Group(this.#db);
    this.#spare = undefined;
    this.#push(group);
    return group;
  }

  /** @param {Group | (() => Promise<void>)} entry */
  #push(entry) {
    this.#waiting.push(entry);
    // Start in a microtask, so that the writes of the current synchronous code form one group.
    this.#running ??= resolved.then(this.#run);
  }

  #run = async () => {
    for (let entry; (entry = this.#waiting.shift()) !== undefined;) {
      if (entry instanceof Group) {
        let outcomes;
        try {
          outcomes = this.#submit(entry);
          const pause = outcomes instanceof Promise ? undefined : pace(GROUP_COST);
          if (pause !== undefined) await pause;
          if (outcomes instanceof Promise) outcomes = await outcomes;
        } catch (error) {
          for (const caller of entry.callers) caller.outcome = error;
          outcomes = undefined;
        }
        entry.settle(outcomes);
        if (entry.operations.buffer.length <= GROUP_BYTES) this.#spare = entry;
      } else {
        await entry();
      }
      this.finished++;
      if (this.listeners.size > 0) for (const listener of this.listeners) listener();
    }
    this.#running = undefined;
  };

  /** @param {Group} group */
  #submit({ operations: { buffer, length, snapshots, transactions }, synced }) {
    if (length === 0) return undefined;
    const numbers =
      snapshots.length === 0
        ? undefined
        : snapshots.map((snapshot) => Snapshot.numberOf(snapshot, this.#db));
    const commits = transactions.length === 0 ? undefined : transactions;
    return addon.write(this.#db, buffer, length, synced, numbers, commits);
  }
}

module.exports = { WriteQueue };
