"use strict";

const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { createInterface } = require("node:readline");
const { randomBytes } = require("node:crypto");
const { test } = require("node:test");
const { fill, keyAt, openDatabase } = require("./support.js");

/**
 * Reopens `db`, so that no table is open and the next read has to go to the thread pool.
 * @param {import("beachdb").BeachLevel} db
 */
async function reopen(db) {
  await db.close();
  await db.open({ directReads: true, memoryBudget: 4 << 20 });
}

/**
 * Returns true if `promise` settles without another iteration of the event loop.
 * @param {Promise<unknown>} promise
 */
async function settlesAtOnce(promise) {
  let settled = false;
  promise.then(() => (settled = true));
  for (let i = 0; i < 20; i++) await undefined;
  return settled;
}

test("a read goes to the pool only if its data is not in memory", async (t) => {
  const db = await openDatabase(t);
  await db.put("small", "value");
  await db.put("large", "x".repeat(2 << 20));
  await reopen(db);
  const large = db.get("large");
  assert.equal(await settlesAtOnce(large), false);
  assert.equal((await large)?.length, 2 << 20);
  assert.equal(await db.get("small"), "value");
  assert.equal(await settlesAtOnce(db.get("small")), true);
});

test("a read on the pool does not see the writes that were called after it", async (t) => {
  const db = await openDatabase(t);
  const keys = await fill(db, 1500);
  await reopen(db);
  const reads = Promise.all([db.get(keyAt(7)), db.getMany(keys), db.hasMany(keys)]);
  const entries = db.keys();
  await db.clear();
  const values = keys.map((key) => `value ${key}`);
  assert.deepEqual(await reads, [values[7], values, keys.map(() => true)]);
  assert.deepEqual(await entries.all(), keys);
  assert.deepEqual(await db.keys().all(), []);
});

test("a scan that moves from memory to the pool returns every key once", async (t) => {
  const db = await openDatabase(t);
  const keys = await fill(db, 2000, (key) => key.repeat(20));
  for (const reverse of [false, true]) {
    await reopen(db);
    const expected = reverse ? keys.slice().reverse() : keys;
    await db.getMany(expected.slice(0, 100)); // puts the first blocks into the cache
    const entries = db.iterator({ reverse });
    const found = [];
    for (let entry; (entry = await entries.next()) !== undefined;) found.push(entry[0]);
    assert.deepEqual(found, expected);
    entries.seek(keyAt(1000));
    assert.deepEqual(await entries.next(), [keyAt(1000), keyAt(1000).repeat(20)]);
  }
});

test("keys that have only zero bytes are distinct, and keep their order", async (t) => {
  const db = await openDatabase(t);
  const keys = ["", "\0", "\0\0", "\0\0\x01", "\0\x01", "a", "a\0"];
  await db.batch(keys.map((key, index) => ({ type: "put", key, value: String(index) })));
  assert.deepEqual(await db.getMany(keys), ["0", "1", "2", "3", "4", "5", "6"]);
  for (const [index, key] of keys.entries()) {
    assert.deepEqual(await db.keys({ gte: key }).all(), keys.slice(index));
    assert.deepEqual(await db.keys({ gt: key }).all(), keys.slice(index + 1));
    assert.deepEqual(await db.keys({ lt: key }).all(), keys.slice(0, index));
    assert.deepEqual(await db.keys({ lte: key }).all(), keys.slice(0, index + 1));
  }
});

test("text and bytes of every length near an internal limit are read back", async (t) => {
  const db = await openDatabase(t);
  for (const length of [31, 32, 33, 249, 250, 251, 252, 253, 254, 255, 2048, 2049, 16383, 16384]) {
    for (const last of ["a", "é", "€", "🐚"]) {
      const text = "k".repeat(length) + last;
      await db.put(text, text);
      assert.equal(await db.get(text), text);
      assert.deepEqual(db.getSync(text, { valueEncoding: "buffer" }), Buffer.from(text));
    }
  }
  const wide = new Uint16Array([1, 0xfffe, 3]).subarray(1);
  const encodings = { keyEncoding: "view", valueEncoding: "view" };
  await db.put(wide, wide, encodings);
  assert.deepEqual(await db.get(wide, encodings), Buffer.from([0xfe, 0xff, 3, 0]));
});

test("a loop of awaited calls lets timers run", async (t) => {
  const db = await openDatabase(t);
  await db.put("key", "value");
  const calls = [
    () => db.get("key"),
    () => db.has("key"),
    () => db.getMany(["key"]),
    () => db.keys().all(),
    () => db.put("key", "value"),
  ];
  for (const call of calls) {
    let ran = false;
    setImmediate(() => (ran = true));
    for (let i = 0; i < 2000 && !ran; i++) await call();
    assert.ok(ran, String(call));
  }
});

test("statistics and traces describe the database", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 10);
  await db.del(keyAt(3));
  await db.flush();
  const stats = await db.stats();
  assert.equal(stats.puts, 11);
  assert.equal(stats.tables.length, 1);
  assert.match(String(stats), /level/);

  const trace = await db.explain(keyAt(1));
  assert.equal(trace.answer, "value");
  assert.equal(trace.levels[0]?.tables[0]?.finding, "value");
  assert.match(String(trace), /^get 000001 /);
  assert.equal((await db.explainScan({ gt: keyAt(1), lte: keyAt(5) })).records, 3);
  assert.equal((await db.explainScan({ reverse: true, limit: 2 })).records, 2);
});

test("large values count in the statistics, and a test for a key does not read them", async (t) => {
  const db = await openDatabase(t);
  await db.put("large", randomBytes(1 << 20), { valueEncoding: "buffer", expiresAt: 4e12 });
  await db.flush();
  const stats = await db.stats();
  assert.ok(stats.values.bytes >= 1 << 20 && stats.values.tables[0]?.live_values === 1);
  assert.match(String(stats), /^value tables: 1 /m);

  await db.close();
  const name = `${String(stats.values.tables[0]?.number).padStart(6, "0")}.sst`;
  const file = fs.openSync(path.join(String(db.location), name), "r+");
  fs.writeSync(file, "damaged bytes", 1 << 19);
  fs.closeSync(file);
  await db.open();
  await assert.rejects(db.get("large"), { code: "LEVEL_CORRUPTION" });
  assert.equal(await db.has("large"), true);
  assert.equal(await db.getExpiry("large"), 4e12);
  assert.ok((await db.hasMany(Array(2000).fill("large"))).every(Boolean)); // runs on the pool
});

test("a reader process sees new writes after refresh, but its snapshots do not", async (t) => {
  const db = await openDatabase(t);
  await db.put("a", "1");
  const program = `
    const { BeachLevel } = require(${JSON.stringify(require.resolve("beachdb"))});
    (async () => {
      const db = new BeachLevel(process.argv[1], { readOnly: true });
      await db.open();
      const snapshot = db.snapshot();
      console.log("open");
      for await (const line of require("node:readline").createInterface(process.stdin)) {
        const [before, entries] = [await db.values().all(), db.values()];
        await Promise.all([db.refresh(), db.refresh(), db.get("a")]);
        const now = await db.transaction((tx) => tx.values().all());
        console.log(JSON.stringify([before, await entries.all(), await db.get("a", { snapshot }), now]));
      }
      await Promise.all([db.refresh(), db.close()]);
      console.log("closed");
    })();`;
  const reader = spawn(process.execPath, ["--eval", program, String(db.location)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => reader.kill());
  const lines = createInterface(reader.stdout)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, "open");
  const changes = [
    () => db.add("a"),
    () => Promise.all([db.put("b", "x".repeat(20_000)), db.flush()]),
    () => Promise.all([db.clear({ lt: "b" }), db.compactRange()]),
  ];
  for (const change of changes) {
    const before = await db.values().all();
    await change();
    reader.stdin.write("refresh\n");
    assert.deepEqual(JSON.parse((await lines.next()).value), [
      before,
      before,
      "1",
      await db.values().all(),
    ]);
  }
  reader.stdin.end();
  assert.equal((await lines.next()).value, "closed");
});

test("estimateRange measures a range or a sublevel", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 2000);
  const sublevel = db.sublevel("shells");
  await sublevel.batch([1, 2, 3].map((key) => ({ type: "put", key: String(key), value: "" })));
  assert.equal((await db.estimateRange({ sublevel })).keys, 3);
  await db.compactRange();
  const half = await db.estimateRange({ gte: keyAt(500), lt: keyAt(1500) });
  assert.ok(half.keys > 700 && half.keys < 1300, String(half.keys));
  assert.equal(await db.approximateSize(keyAt(500), keyAt(1500)), half.bytes);
  assert.deepEqual(await db.estimateRange({ gte: "z", lt: "a" }), { bytes: 0, keys: 0 });
});
