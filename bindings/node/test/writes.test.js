"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const beachdb = require("beachdb");
const { fill, keyAt, newDirectory, openDatabase } = require("./support.js");

const { BeachLevel } = beachdb;
const CONFLICT = { code: "BEACHDB_CONFLICT" };
const INVALID = { code: "BEACHDB_INVALID_ARGUMENT" };

test("writes are synced by default, and concurrent writes share a sync", async (t) => {
  const db = await openDatabase(t, { sync: undefined });
  /** @param {() => Promise<unknown>} write */
  const syncsOf = async (write) => {
    const before = (await db.stats()).wal_syncs;
    await write();
    return (await db.stats()).wal_syncs - before;
  };
  assert.equal(await syncsOf(() => db.put("a", "1")), 1);
  assert.equal(await syncsOf(() => db.batch().put("b", "1").write()), 1);
  assert.equal(await syncsOf(() => db.clear({ lte: "a" })), 1);
  assert.equal(await syncsOf(() => Promise.all(["a", "b", "c"].map((key) => db.del(key)))), 1);
  assert.equal(await syncsOf(() => db.put("a", "2", { sync: false })), 0);
  assert.equal(await syncsOf(() => db.syncWal()), 1);

  await db.close();
  await db.open({ sync: false });
  assert.equal(await syncsOf(() => db.put("a", "3")), 0);
  assert.equal(await syncsOf(() => db.sublevel("s").put("a", "4", Object({ sync: true }))), 1);
});

test("writes are committed in the order of the calls, and fail independently", async (t) => {
  const db = await openDatabase(t);
  const results = await Promise.allSettled([
    db.put("a", "1"),
    db.put("b", "1"),
    db.clear({ gte: "b" }),
    db.put("k".repeat(70000), "too long"),
    db.batch([
      { type: "put", key: "c", value: "1" },
      { type: "put", key: "d", value: "1", ttl: -1 },
    ]),
    db.put("a", "2", { conditions: [db.ifEqual("a", "1")] }),
    db.put("a", "3", { conditions: [db.ifEqual("a", "1")] }),
    db.put("e", "1"),
  ]);
  const codes = results.map((result) => (result.status === "rejected" ? result.reason.code : "ok"));
  assert.deepEqual(codes, [
    "ok",
    "ok",
    "ok",
    INVALID.code,
    INVALID.code,
    "ok",
    CONFLICT.code,
    "ok",
  ]);
  assert.deepEqual(await db.iterator().all(), [
    ["a", "2"],
    ["e", "1"],
  ]);
});

test("each write of a long sequence is visible when its promise resolves", async (t) => {
  const db = await openDatabase(t);
  await db.put("counter", "0");
  for (let i = 0; i < 1000; i++) {
    const conditions = [db.ifEqual("counter", String(i))];
    await db.put("counter", String(i + 1), { conditions });
    assert.equal(db.getSync("counter"), String(i + 1));
    if (i % 10 === 0) await assert.rejects(db.del("counter", { conditions }), CONFLICT);
  }
});

test("a write copies its buffers before it returns", async (t) => {
  const db = await openDatabase(t);
  const bytes = Buffer.from("a");
  const encodings = { keyEncoding: "buffer", valueEncoding: "buffer" };
  const writes = [db.put(bytes, bytes, encodings), db.put("b", "b")];
  writes.push(db.clear({ gt: bytes, keyEncoding: "buffer" }));
  bytes.write("z");
  await Promise.all(writes);
  assert.deepEqual(await db.iterator().all(), [["a", "a"]]);
});

test("conditions work in every form of a write, and with sublevels", async (t) => {
  const db = await openDatabase(t);
  const sublevel = db.sublevel("shells", { valueEncoding: "json" });
  await sublevel.put("conch", "spiral");
  const failing = [db.ifAbsent("conch", { sublevel })];
  const put = /** @type {const} */ ({ type: "put", key: "a", value: "1" });
  await assert.rejects(db.batch([put], { conditions: failing }), CONFLICT);
  await assert.rejects(db.batch([put, { ...put, conditions: failing }]), CONFLICT);
  await assert.rejects(db.batch().put("a", "1").write({ conditions: failing }), CONFLICT);
  await assert.rejects(db.batch().del("a", { conditions: failing }).write(), CONFLICT);
  await assert.rejects(sublevel.put("a", "1", Object({ conditions: failing })), CONFLICT);
  assert.equal(await db.has("a"), false);

  const holding = [db.ifAbsent("conch"), db.ifEqual("conch", "spiral", { sublevel })];
  await db.put("a", "1", { conditions: holding });
  assert.equal(await db.get("a"), "1");
});

test("optimistic transactions lose no update", async (t) => {
  const db = await openDatabase(t);
  let conflicts = 0;
  const increment = async () => {
    for (;;) {
      const snapshot = db.snapshot();
      const value = Number((await db.get("n", { snapshot })) ?? 0);
      const write = db.put("n", String(value + 1), { conditions: [db.ifUnchanged("n", snapshot)] });
      const [result] = await Promise.allSettled([write, snapshot.close()]);
      if (result.status === "fulfilled") return;
      assert.equal(result.reason.code, CONFLICT.code);
      conflicts++;
    }
  };
  await Promise.all(Array.from({ length: 10 }, increment));
  assert.equal(await db.get("n"), "10");
  assert.ok(conflicts > 0);
});

test("a value with a TTL expires, and reports its expiry time", async (t) => {
  const db = await openDatabase(t);
  const now = Date.now();
  await db.put("hour", "1", { ttl: 3_600_000 });
  await db
    .batch()
    .put("past", "1", { expiresAt: now - 1000 })
    .put("never", "1")
    .write();
  await db.batch([{ type: "put", key: "date", value: "1" }], { expiresAt: new Date(2e12 * 2) });
  assert.deepEqual(await db.keys().all(), ["date", "hour", "never"]);
  const expiry = Number(await db.getExpiry("hour"));
  assert.ok(expiry >= now + 3_600_000 && expiry <= Date.now() + 3_600_000);
  assert.equal(await db.getExpiry("date"), 4e12);
  assert.equal(await db.getExpiry("never"), null);
  assert.equal(await db.getExpiry("past"), undefined);
  for (const options of [{ ttl: 0 }, { ttl: NaN }, { expiresAt: 0 }, { ttl: 1, expiresAt: 1 }]) {
    await assert.rejects(db.put("a", "1", options), INVALID);
  }
});

test("clear deletes exactly its range, however large", async (t) => {
  const db = await openDatabase(t);
  const keys = await fill(db, 2500);
  await db.clear({ reverse: true, limit: 1100 });
  assert.deepEqual(await db.keys().all(), keys.slice(0, 1400));
  const { puts } = await db.stats();
  await db.clear({ gt: keyAt(0), lt: keyAt(1399) });
  assert.deepEqual(await db.keys().all(), [keyAt(0), keyAt(1399)]);
  assert.equal((await db.stats()).puts - puts, 2, "a large range needs only two operations");
});

test("backups and checkpoints hold the writes that were called before them", async (t) => {
  const db = await openDatabase(t);
  const [repository, checkpoint, restored] = [newDirectory(), newDirectory(), newDirectory()];
  const [, first] = await Promise.all([db.put("a", "1"), db.backup(repository)]);
  await Promise.all([db.put("a", "2"), db.backup(repository), db.checkpoint(checkpoint)]);
  assert.equal((await beachdb.listBackups(repository)).backups.length, 2);
  assert.equal((await beachdb.verifyBackups(repository)).ok, true);
  await beachdb.restoreBackup(repository, restored, { id: first.id });
  assert.deepEqual((await beachdb.pruneBackups(repository, 1)).removed, [first.id]);
  await assert.rejects(beachdb.restoreBackup(repository, restored), INVALID);

  for (const [directory, value] of Object.entries({ [restored]: "1", [checkpoint]: "2" })) {
    const copy = new BeachLevel(directory, { readOnly: true });
    assert.equal(await copy.get("a"), value);
    await assert.rejects(copy.put("a", "3"), INVALID);
    await copy.close();
  }
});

test("databases in memory are separate, and lose their data when they close", async () => {
  const [first, second] = [BeachLevel.inMemory(), BeachLevel.inMemory()];
  await first.put("a", "1");
  assert.deepEqual([await first.get("a"), await second.get("a")], ["1", undefined]);
  assert.deepEqual([first.location, first.supports.permanence], [null, false]);
  await first.close();
  await first.open();
  assert.equal(await first.get("a"), undefined);
  await Promise.all([first.close(), second.close()]);
});
