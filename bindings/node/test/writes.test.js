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
  assert.equal(await syncsOf(() => db.sublevel("s").put("a", "4", { sync: true })), 1);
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
  await assert.rejects(sublevel.put("a", "1", { conditions: failing }), CONFLICT);
  assert.equal(await db.has("a"), false);

  const holding = [db.ifAbsent("conch"), db.ifEqual("conch", "spiral", { sublevel })];
  await db.put("a", "1", { conditions: holding });
  assert.equal(await db.get("a"), "1");
});

test("the conditions of a batch without operations are checked, in the order of the calls", async (t) => {
  const db = await openDatabase(t);
  const sublevel = db.sublevel("a").sublevel("b");
  /** @type {((options: import("beachdb").WriteOptions) => Promise<void>)[]} */
  const forms = [
    (options) => db.batch([], options),
    (options) => db.batch().write(options),
    (options) => db.batch().put("a", "1").clear().write(options),
    (options) => sublevel.batch([], options),
    (options) => sublevel.batch().write(options),
  ];
  await sublevel.open();
  const conditions = [db.ifAbsent("key")];
  for (const write of forms) {
    const [holding, put, failing] = [
      write({ conditions }),
      db.put("key", "1"),
      write({ conditions }),
    ];
    await Promise.all([holding, put, assert.rejects(failing, CONFLICT, String(write))]);
    await db.del("key");
  }
  const batch = db.batch();
  await batch.write({ conditions });
  await assert.rejects(batch.write({ conditions }), { code: "LEVEL_BATCH_NOT_OPEN" });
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

test("the expiry of a batch applies to each put that has none of its own", async (t) => {
  const db = await openDatabase(t);
  const sublevel = db.sublevel("shells");
  const [hour, day, far] = [3_600_000, 86_400_000, 4e12];
  const own = { none: {}, unset: { ttl: undefined }, ttl: { ttl: day }, time: { expiresAt: far } };
  const puts = Object.entries(own).map(([key, expiry]) => ({
    type: /** @type {const} */ ("put"),
    key,
    value: "",
    ...expiry,
  }));
  /** @param {number | null | undefined} expiry */
  const hoursUntil = (expiry) => Math.round((Number(expiry) - Date.now()) / hour);
  for (const level of /** @type {(typeof db)[]} */ ([db, Object(sublevel)])) {
    for (const options of [{ ttl: hour }, { expiresAt: Date.now() + hour }]) {
      const chained = () => {
        const batch = level.batch();
        for (const [key, expiry] of Object.entries(own)) batch.put(key, "", expiry);
        return batch.write(options);
      };
      const inTransaction = () =>
        db.transaction((tx) => tx.batch(puts, level === db ? options : { ...options, sublevel }));
      for (const write of [() => level.batch(puts, options), chained, inTransaction]) {
        await write();
        const found = await Promise.all(puts.map(({ key }) => level.getExpiry(key)));
        assert.deepEqual(found.map(hoursUntil), [1, 1, 24, hoursUntil(far)], String(write));
        await level.clear();
      }
    }
  }
  await assert.rejects(db.batch().put("a", "").write({ ttl: 0 }), INVALID);
  await assert.rejects(
    db.batch([{ type: "put", key: "a", value: "", ttl: 1, expiresAt: 1 }], { ttl: 2 }),
    INVALID,
  );

  db.hooks.prewrite.add((_, batch) => batch.add({ type: "put", key: "hook", value: "" }));
  await db.batch().put("a", "").write({ ttl: hour });
  assert.equal(await db.getExpiry("hook"), null);
  await db.put("a", "", { ttl: hour });
  assert.equal(await db.getExpiry("hook"), null);
});

test("concurrent adds and appends keep the order of the calls, and share one sync", async (t) => {
  const db = await openDatabase(t, { sync: true });
  const before = (await db.stats()).wal_syncs;
  const results = await Promise.all([
    db.add("n"),
    db.add("n", 10),
    db.put("n", "4"),
    db.append("n", "2"),
    db.add("n", -50n),
    db.append("", "é"),
  ]);
  assert.deepEqual(results, [1, 11, undefined, 2, -8n, 2]);
  assert.deepEqual(await db.getMany(["n", ""]), ["-8", "é"]);
  assert.equal((await db.stats()).wal_syncs - before, 1);
});

test("add and append keep the TTL, and a failed call changes nothing", async (t) => {
  const db = await openDatabase(t);
  await db.put("n", "1", { expiresAt: 4e12 });
  await db.put("text", "conch");
  assert.equal(await db.add("n", 2n ** 63n - 2n), 2n ** 63n - 1n);
  const untyped = Object(db);
  const failing = [
    db.add("n"),
    db.add("text"),
    db.add("m", 0.5),
    db.add("m", 2n ** 63n),
    untyped.add("m", "1"),
    untyped.add("m", 1, { ttl: 1 }),
    untyped.append("m", "", { conditions: [] }),
    db.append("k".repeat(70000), ""),
  ];
  const appended = db.append("n", "21", { valueEncoding: "hex" });
  await Promise.all(failing.map((call) => assert.rejects(call, INVALID)));
  await assert.rejects(untyped.append("m", null), { code: "LEVEL_INVALID_VALUE" });
  assert.equal(await appended, 20);
  assert.deepEqual(await db.values().all(), ["9223372036854775807!", "conch"]);
  assert.equal(await db.getExpiry("n"), 4e12);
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
