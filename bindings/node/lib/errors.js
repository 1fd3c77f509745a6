// Creates errors that have a code, and checks arguments.
"use strict";

const { inspect } = require("node:util");

/**
 * @param {string} code
 * @param {string} message
 * @param {ErrorOptions} [options]
 * @returns {Error}
 */
function codedError(code, message, options) {
  return Object.assign(new Error(message, options), { code });
}

/**
 * @param {AbortSignal} signal
 * @returns {Error}
 */
function abortError(signal) {
  const error = codedError("LEVEL_ABORTED", "Operation has been aborted", { cause: signal.reason });
  return Object.assign(error, { name: "AbortError" });
}

/**
 * @param {string} name
 * @param {string} expected
 * @param {unknown} value
 * @returns {TypeError}
 */
function invalidArgument(name, expected, value) {
  const found = inspect(value, { depth: 0, maxStringLength: 40, maxArrayLength: 3 });
  const error = new TypeError(`${name} must be ${expected}, but is ${found}`);
  return Object.assign(error, { code: "BEACHDB_INVALID_ARGUMENT" });
}

/**
 * Returns `value` if it is an integer from `min` to `max`, and throws otherwise.
 * @param {string} name
 * @param {unknown} value
 * @param {number} min
 * @param {number} [max]
 * @returns {number}
 */
function checkInteger(name, value, min, max = Number.MAX_SAFE_INTEGER) {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) {
    return value;
  }
  throw invalidArgument(name, `an integer from ${min} to ${max}`, value);
}

/**
 * @param {string} name
 * @param {unknown} value
 * @returns {boolean}
 */
function checkBoolean(name, value) {
  if (typeof value === "boolean") return value;
  throw invalidArgument(name, "true or false", value);
}

/**
 * @param {string} name
 * @param {unknown} value
 * @returns {string}
 */
function checkPath(name, value) {
  if (typeof value === "string" && value !== "" && !value.includes("\0")) return value;
  throw invalidArgument(name, "a path", value);
}

/**
 * Returns `sublevel` if it is undefined or belongs to the database `root`, and throws otherwise.
 * @template {{ db: unknown } | undefined} T
 * @param {object} root
 * @param {T} sublevel
 * @returns {T}
 */
function checkSublevel(root, sublevel) {
  if (sublevel === undefined || sublevel?.db === root) return sublevel;
  throw invalidArgument("sublevel", "a sublevel of this database", sublevel);
}

module.exports = {
  abortError,
  checkBoolean,
  checkInteger,
  checkPath,
  checkSublevel,
  codedError,
  invalidArgument,
};
