// Makes the pauses that the engine's class Retries asks for between the attempts of a transaction.
"use strict";

const { clearTimeout, setTimeout } = require("node:timers");
const { addon } = require("./native.js");

/** @import { Root } from "./level.js" */

/**
 * The functions that end the pauses of less than a millisecond. A timer would make such a pause too
 * long, so it also ends as soon as any transaction has finished.
 * @type {Set<() => void>}
 */
const shortPauses = new Set();

/**
 * @param {number} milliseconds
 * @returns {Promise<void>}
 */
function pause(milliseconds) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      shortPauses.delete(end);
      resolve();
    };
    const timer = setTimeout(end, milliseconds);
    if (milliseconds < 1) shortPauses.add(end);
  });
}

class Retries {
  #level;
  #opened;
  #number;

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

  /**
   * Waits until the transaction of `attempt` may commit.
   * @param {import("./attempt.js").Attempt} attempt
   */
  async beforeCommit(attempt) {
    const ask = () => attempt.run((db, self) => addon.pauseBeforeCommit(db, self, this.#number));
    for (let milliseconds; (milliseconds = await ask()) > 0;) await pause(milliseconds);
  }

  /** Records a conflict, and waits until the next attempt may start. */
  async afterConflict() {
    const milliseconds = this.isOpen ? addon.pauseAfterConflict(this.#opened.db, this.#number) : 0;
    if (milliseconds > 0) await pause(milliseconds);
  }

  /** Ends the transaction's priority. A database that closes does that by itself. */
  close() {
    if (this.isOpen) addon.closeRetries(this.#opened.db, this.#number);
    for (const end of shortPauses) end();
  }
}

module.exports = { Retries };
