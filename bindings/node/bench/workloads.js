// The workloads of compare.js. They use only the methods that both databases have.
"use strict";

const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");

/** @typedef {import("classic-level").ClassicLevel} Database */

/**
 * @typedef {object} Workload
 * @property {string} name
 * @property {(db: Database, records: number) => Promise<number>} step Returns a count of records.
 * @property {number} [callers] The number of steps that run concurrently.
 * @property {boolean} [writes]
 */

const VALUE_BYTES = 100;
const SYNC = { sync: true };
const AS_BUFFER = { valueEncoding: "buffer" };

// Each value has a random half and a repeated half, so it compresses to about half of its size.
const VALUES = Array.from({ length: 4096 }, () =>
  randomBytes(VALUE_BYTES)
    .toString("base64")
    .slice(0, VALUE_BYTES / 2)
    .repeat(2),
).map((value) => Buffer.from(value).toString());

/** @param {number} index */
const keyAt = (index) => `key:${1e11 + index}`;
/** @param {number} limit */
const randomKey = (limit) => keyAt(Math.floor(Math.random() * limit));
const newKey = () => randomKey(1e9);
const newValue = () => String(VALUES[Math.floor(Math.random() * VALUES.length)]);

/** @param {{ length: number } | undefined} value */
function check(value) {
  assert.ok(value?.length === VALUE_BYTES);
}

/**
 * Writes the keys keyAt(0) to keyAt(records - 1), compacts them, and reads them into the cache.
 * @param {Database} db
 * @param {number} records
 */
async function loadRecords(db, records) {
  await db.open();
  for (let first = 0; first < records; first += 1000) {
    const batch = db.batch();
    for (let i = first; i < Math.min(first + 1000, records); i++) batch.put(keyAt(i), newValue());
    await batch.write();
  }
  await db.compactRange(keyAt(0), keyAt(records));
  assert.equal((await db.keys({ fillCache: true }).all()).length, records);
}

/**
 * Returns a step that calls `operation` ten times, so that reading the clock costs little.
 * @param {(db: Database, records: number) => Promise<unknown>} operation
 * @returns {Workload["step"]}
 */
function tenTimes(operation) {
  return async (db, records) => {
    for (let i = 0; i < 10; i++) await operation(db, records);
    return 10;
  };
}

const get = tenTimes((db, records) => db.get(randomKey(records)).then(check));
const put = tenTimes((db) => db.put(newKey(), newValue()));
/** @type {Workload["step"]} */
const syncedPut = (db) => db.put(newKey(), newValue(), SYNC).then(() => 1);

/**
 * Returns a step that reads 1,000 consecutive entries with for await.
 * @param {object} options
 * @returns {Workload["step"]}
 */
function scan(options) {
  return async (db, records) => {
    const range = { gte: randomKey(records - 999), limit: 1000, fillCache: true, ...options };
    let count = 0;
    for await (const [, value] of db.iterator(range)) {
      check(value);
      count++;
    }
    return count;
  };
}

/** @type {Workload[]} */
const workloads = [
  { name: "get", step: get },
  { name: "get, 64 callers", step: get, callers: 64 },
  {
    name: "getSync",
    async step(db, records) {
      for (let i = 0; i < 100; i++) check(db.getSync(randomKey(records)));
      return 100;
    },
  },
  {
    name: "getMany of 100",
    async step(db, records) {
      (await db.getMany(Array.from({ length: 100 }, () => randomKey(records)))).forEach(check);
      return 100;
    },
  },
  { name: "scan of 1,000", step: scan({}) },
  { name: "scan of 1,000, as buffers", step: scan(AS_BUFFER) },
  {
    name: "scan of 10",
    async step(db, records) {
      const range = { gte: randomKey(records), limit: 10, fillCache: true };
      return (await db.iterator(range).all()).length;
    },
  },
  { name: "put", step: put, writes: true },
  { name: "put, 64 callers", step: put, callers: 64, writes: true },
  { name: "put with sync", step: syncedPut, writes: true },
  { name: "put with sync, 64 callers", step: syncedPut, callers: 64, writes: true },
  {
    name: "batch of 1,000",
    writes: true,
    async step(db) {
      await db.batch(
        Array.from({ length: 1000 }, () => ({ type: "put", key: newKey(), value: newValue() })),
      );
      return 1000;
    },
  },
  {
    name: "chained batch of 1,000",
    writes: true,
    async step(db) {
      const batch = db.batch();
      for (let i = 0; i < 1000; i++) batch.put(newKey(), newValue());
      await batch.write();
      return 1000;
    },
  },
];

module.exports = { VALUE_BYTES, keyAt, loadRecords, workloads };
