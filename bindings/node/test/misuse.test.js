// Checks that misuse causes an error, and never a crash or a hang.
"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { once } = require("node:events");
const { test } = require("node:test");
const { Worker } = require("node:worker_threads");
const { BeachLevel } = require("beachdb");
const { fill, newDirectory, openDatabase } = require("./support.js");

const INVALID = { code: "BEACHDB_INVALID_ARGUMENT" };
const NOT_OPEN = { code: "LEVEL_DATABASE_NOT_OPEN" };

/**
 * Returns a program that opens `directory` as `db`, with one of each kind of handle, and then runs
 * `body`. The key "saved" has been acknowledged by then.
 * @param {string} directory
 * @param {string} body
 */
function programWithHandles(directory, body) {
  return `
    const { BeachLevel } = require(${JSON.stringify(require.resolve("beachdb"))});
    const directory = ${JSON.stringify(directory)};
    (async () => {
      let db = new BeachLevel(directory, { sync: false });
      await db.put("saved", "yes");
      await db.iterator().next();
      db.snapshot();
      db.batch().put("unwritten", "no");
      await new Promise((resolve) => db.transaction(async (tx) => {
        await tx.put("unwritten", "no");
        await tx.iterator().next();
        resolve();
        await new Promise(() => {});
      }));
      const busy = () => [
        () => db.add("number"),
        () => db.transaction(async (tx) => tx.put("count", (await tx.keys().all()).length)),
        () => db.put("key", "value"),
        () => db.getMany(Array(2000).fill("key")),
        () => db.compactRange(),
        () => db.iterator().all(),
      ].map(async (call) => { for (;;) await call(); });
      ${body}
    })();`;
}

/** @param {string} directory */
async function assertSaved(directory) {
  const db = new BeachLevel(directory);
  assert.deepEqual(await db.getMany(["saved", "unwritten"]), ["yes", undefined]);
  await db.close();
}

test("every method fails after close", async (t) => {
  const db = await openDatabase(t);
  const [snapshot, entries, batch] = [db.snapshot(), db.iterator(), db.batch()];
  await db.close();
  const untyped = Object(db);
  for (const name of Object.keys(db.supports.additionalMethods)) {
    if (name.startsWith("if") || name === "changes") continue;
    const argument = /Range$|Scan$/.test(name) ? {} : "a";
    await assert.rejects(untyped[name](argument), NOT_OPEN, name);
  }
  await assert.rejects(db.changes("0-0").next(), NOT_OPEN);
  await assert.rejects(entries.next(), { code: "LEVEL_ITERATOR_NOT_OPEN" });
  assert.throws(() => batch.put("a", "1"), { code: "LEVEL_BATCH_NOT_OPEN" });

  await db.open();
  const closed = { code: "LEVEL_SNAPSHOT_NOT_OPEN" };
  assert.throws(() => db.iterator({ snapshot }), closed);
  await assert.rejects(db.explain("a", { snapshot }), closed);
  await assert.rejects(db.del("a", { conditions: [db.ifUnchanged("a", snapshot)] }), closed);
});

test("close waits for pending work", async (t) => {
  const db = await openDatabase(t);
  const keys = await fill(db, 1500);
  const snapshot = db.snapshot();
  const pending = Promise.all([
    db.hasMany(keys, { snapshot }),
    db.put("last", "1", { conditions: [db.ifUnchanged("last", snapshot)] }),
    db.iterator().nextv(10),
    db.compactRange(),
    db.backup(newDirectory()),
    db.clear({ lt: "last" }),
    db.stats(),
  ]);
  await db.close();
  await pending;
  await db.open();
  assert.deepEqual(await db.keys().all(), ["last"]);
});

test("arguments of the wrong type or from another database are errors", async (t) => {
  const [db, other] = [await openDatabase(t), await openDatabase(t)];
  db.snapshot(); // has the same number in the addon as the foreign snapshot
  const snapshot = other.snapshot();
  const untyped = Object(db);
  const broken = { format: "buffer", name: "broken", encode: () => 7, decode: () => 7 };
  const calls = [
    () => db.get("a", { snapshot }),
    () => db.keys({ snapshot }),
    () => db.clear({ snapshot }),
    () => db.del("a", { conditions: [db.ifUnchanged("a", snapshot)] }),
    () => db.ifAbsent("a", { sublevel: other.sublevel("s") }),
    () => db.get("k".repeat(70000)),
    () => db.compactRange("z", "a"),
    () => untyped.get("a", { keyEncoding: broken }),
    () => untyped.keys({ gt: "a", keyEncoding: broken }),
    () => untyped.put("a", "1", { valueEncoding: broken }),
    () => untyped.put("a", () => {}, { valueEncoding: "json" }),
    () => untyped.put("a", "1", { sync: "yes" }),
    () => untyped.put("a", "1", { conditions: [{ key: "a" }] }),
    () => untyped.clear({ conditions: [] }),
    () => untyped.ifUnchanged("a", {}),
    () => untyped.backup(7),
    () => untyped.setChangeRetention(-1),
    () => new BeachLevel("a\0b"),
  ];
  for (const call of calls) await assert.rejects(async () => call(), INVALID, String(call));
  assert.deepEqual(await db.keys().all(), []);
});

test("a failed open names its cause", async (t) => {
  const db = await openDatabase(t);
  /** @type {[string, object, string, RegExp][]} */
  const cases = [
    [String(db.location), {}, "LEVEL_LOCKED", /in use/],
    [newDirectory(), { memoryBudget: 1 }, INVALID.code, /memoryBudget/],
    [newDirectory(), { compression: "snappy" }, INVALID.code, /'lz4' or 'zstd'/],
    [newDirectory(), { createIfMissing: false }, INVALID.code, /does not exist.*createIfMissing/],
  ];
  for (const [directory, options, code, message] of cases) {
    const error = await new BeachLevel(directory, options).open().catch((thrown) => thrown);
    assert.equal(error.cause.code, code);
    assert.match(error.cause.message, message);
  }
});

for (const [name, body, expected] of /** @type {const} */ ([
  ["reaches its end", "", 0],
  ["calls process.exit during work", "busy(); setImmediate(() => process.exit(3));", 3],
  ["is killed", "busy(); process.kill(process.pid, 'SIGKILL');", "SIGKILL"],
  [
    "drops the database, which the garbage collector then closes",
    `db = undefined;
     for (let opened = false; !opened; ) {
       gc();
       opened = await new BeachLevel(directory).open().then(() => true, () => false);
     }`,
    0,
  ],
])) {
  test(`acknowledged writes survive if a process with open handles ${name}`, async () => {
    const directory = newDirectory();
    const args = ["--expose-gc", "--eval", programWithHandles(directory, body)];
    const child = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
    assert.equal(child.stderr, "");
    assert.equal(child.status ?? child.signal, expected);
    await assertSaved(directory);
  });
}

test("a worker that exits or is terminated during work releases its database", async () => {
  const directory = newDirectory();
  await once(new Worker(programWithHandles(directory, ""), { eval: true }), "exit");
  await assertSaved(directory);

  const body = `busy(); require("node:worker_threads").parentPort.postMessage("busy");`;
  for (let round = 0; round < 2; round++) {
    const worker = new Worker(programWithHandles(directory, body), { eval: true });
    await once(worker, "message");
    await assert.rejects(new BeachLevel(directory).open(), NOT_OPEN);
    await worker.terminate();
    await assertSaved(directory);
  }
});
