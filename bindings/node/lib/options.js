// Checks the types of the options for opening a database. The engine checks their ranges.
"use strict";

const { checkBoolean, checkInteger, invalidArgument } = require("./errors.js");

const COMPRESSIONS = ["none", "lz4", "zstd"]; // in the order of beachdb::Compression

/** @typedef {(name: string, value: unknown) => number | boolean} Check */

/** @type {Check} */
const size = (name, value) => checkInteger(name, value, 0);

/** @type {Check} */
const count = (name, value) => checkInteger(name, value, 0, 64);

/** @type {Check} */
function compression(name, value) {
  const index = COMPRESSIONS.findIndex((known) => known === value);
  if (index >= 0) return index;
  // classic-level has an option of the same name, which is a boolean.
  if (typeof value === "boolean") return Number(value);
  throw invalidArgument(name, "'none', 'lz4' or 'zstd'", value);
}

/** @type {Record<string, Check>} */
const CHECKS = {
  createIfMissing: checkBoolean,
  errorIfExists: checkBoolean,
  directReads: checkBoolean,
  directWrites: checkBoolean,
  memoryBudget: size,
  writeBuffer: size,
  blockSize: size,
  tableSize: size,
  compactionThreads: count,
  filterBitsPerKey: count,
  compression,
  bottomCompression: compression,
};

/**
 * Returns the options that the engine uses. abstract-level lets hooks and plugins add options of
 * their own, so unknown options are not an error.
 * @param {Record<string, unknown>} options
 * @returns {Record<string, number | boolean>}
 */
function engineOptions(options) {
  /** @type {Record<string, number | boolean>} */
  const checked = {};
  for (const [name, check] of Object.entries(CHECKS)) {
    if (options[name] !== undefined) checked[name] = check(name, options[name]);
  }
  return checked;
}

/**
 * Rewrites an error from opening a database, so that it uses the JavaScript names of the options.
 * @param {Error} error
 * @returns {never}
 */
function rethrowInJsTerms(error) {
  for (const name of Object.keys(CHECKS)) {
    const engineName = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    const mention = new RegExp(`(Options::| )${engineName}(?= )`, "g");
    error.message = error.message.replace(mention, (_, lead) => (lead === " " ? ` ${name}` : name));
  }
  // abstract-level requires the words "does not exist" and "exists".
  error.message = error.message
    .replace("there is no database", "the database does not exist")
    .replace("there already is a database", "the database already exists");
  throw error;
}

module.exports = { engineOptions, rethrowInJsTerms };
