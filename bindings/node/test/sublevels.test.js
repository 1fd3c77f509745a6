"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { fill, keyAt, openDatabase } = require("./support.js");

test("a nested sublevel applies its prefix and its encodings in the package's methods", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 50);
  const options = { keyEncoding: "hex", valueEncoding: "json" };
  const shells = db.sublevel("beach").sublevel("shells", options);
  const calls = [
    shells.put("61", "spiral", { expiresAt: 4e12, sync: true }),
    shells.add("62", 4),
    shells.append("62", 2, {}),
    shells.getExpiry("63"),
  ];
  assert.deepEqual(await Promise.all(calls), [undefined, 4, 2, undefined]);
  assert.deepEqual(await db.getMany(["!beach!!shells!a", "!beach!!shells!b"]), ['"spiral"', "42"]);
  assert.equal(await shells.getExpiry("61"), 4e12);

  const snapshot = shells.snapshot();
  const conditions = [
    shells.ifAbsent("63"),
    shells.ifEqual("61", "spiral"),
    shells.ifUnchanged("62", snapshot),
  ];
  await shells.put("63", "new", { conditions });
  await assert.rejects(shells.del("63", { conditions }), { code: "BEACHDB_CONFLICT" });

  assert.equal((await shells.estimateRange()).keys, 3);
  assert.equal((await shells.estimateRange({ gt: "61" })).keys, 2);
  assert.ok((await shells.approximateSize("61", "62")) > 0);
  await shells.compactRange();
  assert.equal((await shells.explain("61")).answer, "value");
  assert.equal((await shells.explainScan()).records, 3);

  await shells.close();
  for (const name of Object.keys(shells.supports.additionalMethods)) {
    if (name.startsWith("if") || name === "changes") continue;
    await assert.rejects(Object(shells)[name](), { code: "LEVEL_DATABASE_NOT_OPEN" }, name);
  }
});

test("add and append emit their own events on each level, and run no hook", async (t) => {
  const db = await openDatabase(t);
  const beach = db.sublevel("beach");
  const shells = beach.sublevel("shells");
  /** @type {string[]} */
  const events = [];
  for (const level of [db, beach, shells]) {
    level.hooks.prewrite.add(() => events.push("hook"));
    for (const name of ["write", "add", "append"]) {
      level.on(name, (key, result) => events.push(`${name} ${key} ${result}`));
    }
  }
  await shells.add("n", 7);
  await db.append("text", "abc", { sublevel: beach });
  assert.deepEqual(events, [
    "add n 7",
    "add !shells!n 7",
    "add !beach!!shells!n 7",
    "append text 3",
    "append !beach!text 3",
  ]);
});

test("clearing a sublevel writes one record, and spares its neighbours", async (t) => {
  const db = await openDatabase(t);
  const shells = db.sublevel("a");
  const neighbours = ["!a", '!a"', "!aa!"];
  const keys = [...neighbours, "!a!", "!a!!nested!x", "!a!\u{10ffff}"];
  await db.batch(keys.map((key) => ({ type: "put", key, value: "" })));
  await shells.batch(
    Array.from({ length: 1500 }, (_, i) => ({ type: "put", key: keyAt(i), value: "" })),
  );
  await shells.clear({ gte: keyAt(1), lt: keyAt(3) });
  await shells.clear({ gte: keyAt(0), limit: 1 });
  assert.deepEqual(await shells.keys({ gte: keyAt(0), limit: 1 }).all(), [keyAt(3)]);

  const { puts } = await db.stats();
  await Promise.all([shells.clear(), shells.put("later", "")]);
  assert.equal((await db.stats()).puts - puts, 2);
  assert.deepEqual(await db.keys().all(), ["!a", "!a!later", '!a"', "!aa!"]);
  await shells.transaction((tx) => tx.clear());
  assert.deepEqual(await db.keys().all(), neighbours);
});

test("the feed of a sublevel has only its changes, and ends when the sublevel closes", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 1002);
  await db.setChangeRetention(1 << 26);
  const start = await db.changePosition();
  const shells = db.sublevel("shells", { valueEncoding: "json" });
  const feed = shells.changes(start);
  await db.sublevel("other").clear();
  await db
    .batch()
    .put("a", "not JSON")
    .put("a", "1", { sublevel: shells })
    .del("b", { sublevel: shells })
    .write();
  await shells.clear();
  await shells.sublevel("nested").clear();
  await shells.put("m", "2");
  await db.clear();
  for (const expected of [
    [
      { type: "put", key: "a", value: "1" },
      { type: "del", key: "b" },
    ],
    [{ type: "clear" }],
    [{ type: "clear", gte: "!nested!", lt: '!nested"' }],
    [{ type: "put", key: "m", value: "2" }],
    [{ type: "clear", gte: "m" }],
  ]) {
    assert.deepEqual((await feed.next()).value?.changes, expected);
  }
  const next = feed.next();
  await shells.close();
  assert.equal((await next).done, true);
  assert.equal((await db.changeStats()).feeds, 0);
});
