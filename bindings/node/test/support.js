// Helpers for the tests of the package.
"use strict";

const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { BeachLevel } = require("beachdb");

const root = fs.mkdtempSync(path.join(os.tmpdir(), "beachdb-test-"));
process.on("exit", () => fs.rmSync(root, { recursive: true, force: true }));
let directories = 0;

/** Returns the path of a directory that does not exist yet. */
function newDirectory() {
  return path.join(root, String(++directories));
}

/**
 * Opens a new database, which is closed at the end of the test `t`.
 * @param {import("node:test").TestContext} t
 * @param {import("beachdb").DatabaseOptions<string, string>} [options]
 */
async function openDatabase(t, options) {
  const db = new BeachLevel(newDirectory(), { sync: false, ...options });
  t.after(() => db.close());
  await db.open();
  return db;
}

/** @param {number} index */
function keyAt(index) {
  return String(index).padStart(6, "0");
}

/**
 * Writes the keys keyAt(0) to keyAt(count - 1) in one batch, and returns them.
 * @param {BeachLevel} db
 * @param {number} count
 * @param {(key: string) => string} [valueOf]
 */
async function fill(db, count, valueOf = (key) => `value ${key}`) {
  const keys = Array.from({ length: count }, (_, index) => keyAt(index));
  await db.batch(keys.map((key) => ({ type: "put", key, value: valueOf(key) })));
  return keys;
}

/**
 * Returns a function that returns a random integer below its argument. The test `t` prints the seed,
 * and the environment variable BEACHDB_SEED replays it.
 * @param {import("node:test").TestContext} t
 */
function randomIntegers(t) {
  let state = Number(process.env.BEACHDB_SEED ?? Math.floor(Math.random() * 2 ** 32));
  t.diagnostic(`BEACHDB_SEED=${state}`);
  return (/** @type {number} */ bound) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

module.exports = { fill, keyAt, newDirectory, openDatabase, randomIntegers };
