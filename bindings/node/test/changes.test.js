"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs/promises");
const { once } = require("node:events");
const { Readable } = require("node:stream");
const { test } = require("node:test");
const { fill, keyAt, openDatabase } = require("./support.js");

/** @param {import("node:test").TestContext} t */
async function openWithFeed(t) {
  const db = await openDatabase(t);
  await db.setChangeRetention(1 << 26);
  return { db, start: await db.changePosition() };
}

test("the feed yields each batch, and resumes from a position after a restart", async (t) => {
  const { db, start } = await openWithFeed(t);
  await db.batch().put("", "1", { expiresAt: 4e12 }).del("b").write();
  await db.put("c", "2", { conditions: [db.ifAbsent("c")] });
  const first = (await db.changes(start).next()).value;
  assert.deepEqual(first?.changes, [
    { type: "put", key: "", value: "1", expiresAt: 4e12 },
    { type: "del", key: "b" },
  ]);
  await db.close();
  const opening = db.open();
  const resumed = db.changes(first.position, { keyEncoding: "buffer", valueEncoding: "json" });
  assert.deepEqual((await resumed.next()).value, {
    position: await db.changePosition(),
    changes: [{ type: "put", key: Buffer.from("c"), value: 2 }],
  });
  await opening;
  assert.equal((await db.changeStats()).feeds, 1);
  await resumed.return();
  assert.equal((await db.changeStats()).feeds, 0);
  assert.deepEqual((await db.changes(await db.oldestChangePosition()).next()).value, first);
});

test("a feed from a snapshot's position has the changes that the snapshot lacks", async (t) => {
  const { db } = await openWithFeed(t);
  await fill(db, 1002);
  const snapshot = db.snapshot();
  await db.clear();
  const feed = db.changes(await db.changePosition({ snapshot }));
  assert.deepEqual((await feed.next()).value?.changes, [
    { type: "clear", gte: keyAt(0), lt: keyAt(1001) },
    { type: "del", key: keyAt(1001) },
  ]);
});

test("a feed misses no write that races with its reads", async (t) => {
  const { db, start } = await openWithFeed(t);
  const feed = db.changes(start);
  for (let i = 0; i < 20; i++) {
    const next = feed.next();
    for (let delay = 0; delay < i % 4; delay++) await new Promise(setImmediate);
    await db.put("key", String(i));
    assert.deepEqual((await next).value?.changes, [{ type: "put", key: "key", value: String(i) }]);
  }
});

test("waiting feeds leave the thread pool free, and end when the database closes", async (t) => {
  const { db, start } = await openWithFeed(t);
  const waiting = Array.from({ length: 16 }, () => db.changes(start).next());
  while ((await db.changeStats()).feeds < 16);
  await fs.stat(__filename); // would never finish if the feeds held the four threads
  await db.close();
  for (const result of await Promise.all(waiting)) assert.equal(result.done, true);
});

test("a signal ends a waiting feed", async (t) => {
  const { db, start } = await openWithFeed(t);
  const controller = new AbortController();
  const next = db.changes(start, { signal: controller.signal }).next();
  while ((await db.changeStats()).feeds === 0);
  controller.abort();
  await assert.rejects(next, { name: "AbortError", code: "LEVEL_ABORTED" });
  assert.equal((await db.changeStats()).feeds, 0);
});

test("destroying a stream ends its waiting feed", async (t) => {
  const { db, start } = await openWithFeed(t);
  for (const error of [undefined, new Error("the client has gone")]) {
    const stream = Readable.from(db.changes(start)).resume();
    while ((await db.changeStats()).feeds === 0);
    const ended = once(stream, error === undefined ? "close" : "error");
    stream.destroy(error);
    assert.deepEqual(await ended, error === undefined ? [] : [error]);
    assert.equal((await db.changeStats()).feeds, 0);
  }
});

test("a feed pauses after a read that has synced, and then needs one sync for all writes", async (t) => {
  const { db, start } = await openWithFeed(t);
  // The first read reports a slow sync, so that the test does not depend on the disk.
  const { addon } = require(require.resolve("beachdb").replace("index.js", "native.js"));
  const { readFeed } = addon;
  const reads = t.mock.method(addon, "readFeed", async (/** @type {unknown[]} */ ...args) => {
    return [25, ...(await readFeed(...args)).slice(1)];
  });
  t.mock.method(performance, "now", () => 0);
  const feed = db.changes(start);
  await db.put("first", "");
  await feed.next();
  const before = (await db.stats()).wal_syncs;
  const next = feed.next();
  const writes = Promise.all(["a", "b", "c"].map((key) => db.put(key, "")));
  for (let i = 0; i < 20; i++) await undefined; // No timer can fire during these microtasks.
  assert.equal(reads.mock.callCount(), 1);
  await Promise.all([writes, next, feed.next(), feed.next()]);
  assert.equal((await db.stats()).wal_syncs - before, 1);
});

test("a position that is not retained is an error", async (t) => {
  const { db, start } = await openWithFeed(t);
  const notRetained = { code: "BEACHDB_NOT_RETAINED" };
  const waiting = assert.rejects(db.changes(start).next(), notRetained);
  while ((await db.changeStats()).feeds === 0);
  await db.setChangeRetention(0);
  await waiting;
  await assert.rejects(db.changes(start).next(), notRetained);
  await assert.rejects(db.changes("yesterday").next(), { code: "BEACHDB_INVALID_ARGUMENT" });
});
