// Keeps a loop of awaited calls from starving timers and I/O. A call that finishes on the JavaScript
// thread resolves its promise without a new iteration of the event loop, so after about a
// millisecond of such calls, one of them has to wait for that iteration.
"use strict";

const { setImmediate } = require("node:timers");

const BUDGET = 1000; // in lookups of one key

let spent = 0;
/** @type {Promise<void> | undefined} */
let nextIteration;

/**
 * Records work, and returns a promise if the caller must wait before it returns its result.
 * @param {number} lookups The cost of the work, as a number of lookups.
 * @returns {Promise<void> | undefined}
 */
function pace(lookups) {
  spent += lookups;
  if (spent < BUDGET) return undefined;
  nextIteration ??= new Promise((resolve) => {
    setImmediate(() => {
      spent = 0;
      nextIteration = undefined;
      resolve();
    });
  });
  return nextIteration;
}

module.exports = { pace };
