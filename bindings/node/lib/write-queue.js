// Commits the writes to one database in the order of the calls. One group of writes is in progress
// at a time, and the writes that arrive meanwhile form the next group and share one sync.
"use strict";

const { checkBoolean } = require("./errors.js");
const { addon } = require("./native.js");
const { Operations } = require("./operations.js");
const { pace } = require("./pacing.js");
const { Snapshot } = require("./snapshot.js");

/** @import { WriteErrors } from "./addon.js" */
/** @import { Options } from "./operations.js" */

// A group takes no further write after it has reached this size.
const GROUP_BYTES = 1 << 20;
// The cost of a group that has finished without a new iteration of the event loop (see pacing.js).
const GROUP_COST = 10;

const resolved = Promise.resolve();

class Group {
  synced = false;
  /** @type {{ resolve: () => void, reject: (error: unknown) => void }[]} */
  callers = [];

  /** @param {number} db */
  constructor(db) {
    this.operations = new Operations(db);
  }

  /**
   * Settles the promises of the callers, and makes the group empty.
   * @param {WriteErrors} errors
   */
  settle(errors = []) {
    for (let i = 0; i < errors.length; i += 2) {
      this.callers[/** @type {number} */ (errors[i])]?.reject(errors[i + 1]);
    }
    for (const caller of this.callers) caller.resolve(); // does nothing if it was rejected
    for (const snapshot of this.operations.snapshots) snapshot.unref();
    this.operations.truncate(0, 0);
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
   * Queues one atomic batch, whose operations `encode` adds. If `encode` throws, nothing is queued.
   * @param {Options} options
   * @param {(operations: Operations) => void} encode
   * @returns {Promise<void>}
   */
  write(options, encode) {
    const sync = this.wantsSync(options);
    const group = this.#openGroup();
    const { operations } = group;
    const { length, snapshots } = operations;
    const first = snapshots.length;
    let held = first;
    try {
      operations.require(options.conditions);
      encode(operations);
      operations.endBatch(sync);
      for (; held < snapshots.length; held++) snapshots[held]?.ref();
    } catch (error) {
      for (const snapshot of snapshots.slice(first, held)) snapshot.unref();
      operations.truncate(length, first);
      throw error;
    }
    group.synced ||= sync;
    return new Promise((resolve, reject) => group.callers.push({ resolve, reject }));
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
        let errors;
        try {
          errors = this.#submit(entry);
          const pause = errors instanceof Promise ? undefined : pace(GROUP_COST);
          if (pause !== undefined) await pause;
          if (errors instanceof Promise) errors = await errors;
        } catch (error) {
          for (const caller of entry.callers) caller.reject(error);
          errors = undefined;
        }
        entry.settle(errors);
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
  #submit({ operations: { buffer, length, snapshots }, synced }) {
    if (length === 0) return undefined;
    const numbers =
      snapshots.length === 0
        ? undefined
        : snapshots.map((snapshot) => Snapshot.numberOf(snapshot, this.#db));
    return addon.write(this.#db, buffer, length, synced, numbers);
  }
}

module.exports = { WriteQueue };
