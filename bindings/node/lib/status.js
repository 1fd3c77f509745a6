// Checks the status of a database or a sublevel, as the methods of abstract-level do.
"use strict";

const { codedError } = require("./errors.js");

/** @typedef {{ status: string, deferAsync<T>(fn: () => Promise<T>): Promise<T> }} HasStatus */

function notOpenError() {
  return codedError("LEVEL_DATABASE_NOT_OPEN", "Database is not open");
}

/** @param {{ status: string }} level */
function requireOpen(level) {
  if (level.status !== "open") throw notOpenError();
}

/**
 * Calls `operation` at once if `level` is open. If it is opening, the call waits in the same queue
 * as the methods of abstract-level, so that all calls keep their order.
 * @template T
 * @param {HasStatus} level
 * @param {() => T | Promise<T>} operation
 * @returns {Promise<T>}
 */
async function whenOpen(level, operation) {
  if (level.status === "opening") return level.deferAsync(() => whenOpen(level, operation));
  requireOpen(level);
  return operation();
}

module.exports = { notOpenError, requireOpen, whenOpen };
