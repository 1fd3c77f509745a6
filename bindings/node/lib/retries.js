// Makes a commit wait for as long as the engine's class Retries says.
//
// The engine decides who may commit, but it can only say when to ask again. Timers are too coarse
// for that. All rivals of a transaction run on this thread, so one that ends asks for those that
// wait. Their timers remain for a priority that lapses or moves to other keys.
"use strict";

const { clearTimeout, setTimeout } = require("node:timers");
const { addon } = require("./native.js");

/** @import { Root } from "./level.js" */

/**
 * A commit that waits.
 * @typedef {object} Waiter
 * @property {() => Promise<boolean>} wakeIfFree Ends the wait and returns true, if it may commit.
 * @property {boolean} hasPriority
 */

// A transaction has priority from its fourth commit on. This number only avoids needless questions.
const CONFLICTS_WITH_PRIORITY = 3;
// A commit asks again after this time even without a hand-over. Its priority lasts twice as long.
const PAUSE_MS_MIN = 50;

/**
 * Wakes the first waiter with priority that may commit, which hands over again at its end. If there
 * is none, it wakes the others together, so that they share commit groups.
 * @param {Set<Waiter>} waiters
 */
async function handOver(waiters) {
  for (const waiter of waiters) if (waiter.hasPriority && (await waiter.wakeIfFree())) return;
  for (const waiter of waiters) if (!waiter.hasPriority) waiter.wakeIfFree();
}

class Retries {
  #level;
  #opened;
  #number;
  #conflicts = 0;

  /** @param {Root} level An open database. */
  constructor(level) {
    this.#level = level;
    this.#opened = level._opened;
    this.#number = addon.openRetries(this.#opened.db);
  }

  /** Whether the database has stayed open since the first attempt. */
  get isOpen() {
    return this.#level._isOpenAs(this.#opened);
  }

  get #hasPriority() {
    return this.#conflicts >= CONFLICTS_WITH_PRIORITY;
  }

  /**
   * Waits until the transaction of `attempt` may commit. Returns true if it has waited although it
   * has priority. A rival for the same keys has then usually committed, so its reads are outdated.
   * @param {import("./attempt.js").Attempt} attempt
   */
  async beforeCommit(attempt) {
    const ask = () => attempt.run((db, self) => addon.pauseBeforeCommit(db, self, this.#number));
    let pause = await ask();
    if (pause === 0) return false;
    let wake = () => {};
    const wakeIfFree = async () => {
      // After an error, the loop below asks again and reports it.
      const free = (await ask().catch(() => 0)) === 0;
      if (free) wake();
      return free;
    };
    const waiter = { wakeIfFree, hasPriority: this.#hasPriority };
    this.#opened.waiters.add(waiter);
    try {
      for (; pause > 0; pause = await ask()) {
        let timer;
        await new Promise((resolve) => {
          wake = () => resolve(undefined);
          timer = setTimeout(resolve, Math.max(pause, PAUSE_MS_MIN));
        });
        clearTimeout(timer);
      }
    } finally {
      this.#opened.waiters.delete(waiter);
    }
    return waiter.hasPriority;
  }

  /** Records a conflict. The engine's backoff is left out, because no timer is that short. */
  conflicted() {
    this.#conflicts++;
    if (this.isOpen) addon.pauseAfterConflict(this.#opened.db, this.#number);
  }

  /** Ends the transaction's priority. A database that closes does that by itself. */
  close() {
    if (this.isOpen) addon.closeRetries(this.#opened.db, this.#number);
    if (this.#hasPriority) handOver(this.#opened.waiters);
  }
}

module.exports = { Retries };
