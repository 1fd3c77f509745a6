// Lets the transactions that keep conflicting run one at a time, while other transactions wait.
// Without this, the last winner on a contended key has a head start, and can starve the others.
"use strict";

const { clearTimeout, setTimeout } = require("node:timers");

// No attempt keeps others waiting for longer than this, so a callback that waits for another
// transaction cannot cause a deadlock.
const WAIT_MS_MAX = 100;

class Priority {
  /**
   * Resolves when the last attempt in the queue gives up its priority. It is undefined if the queue
   * is empty.
   * @type {Promise<void> | undefined}
   */
  #last;

  /** Waits for the earlier attempts with priority, and returns the function that ends this one. */
  async acquire() {
    const previous = this.#last;
    let wakeNext = () => {};
    /** @type {Promise<void>} */
    const released = new Promise((resolve) => (wakeNext = resolve));
    this.#last = released;
    await previous;
    const release = () => {
      clearTimeout(timer);
      if (this.#last === released) this.#last = undefined;
      wakeNext();
    };
    const timer = setTimeout(release, WAIT_MS_MAX);
    return release;
  }

  /** Returns a promise if an attempt without priority must wait before it starts. */
  giveWay() {
    return this.#last === undefined ? undefined : this.#awaitEmptyQueue();
  }

  async #awaitEmptyQueue() {
    let timer;
    const timeout = new Promise((resolve) => (timer = setTimeout(resolve, WAIT_MS_MAX, true)));
    let late = false;
    while (this.#last !== undefined && !late) late = await Promise.race([this.#last, timeout]);
    clearTimeout(timer);
  }
}

module.exports = { Priority };
