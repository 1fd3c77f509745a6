"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const path = require("node:path");
const { test } = require("node:test");
const { BeachLevel } = require("beachdb");
const { fill, keyAt, newDirectory, openDatabase, randomIntegers } = require("./support.js");

/** @typedef {import("beachdb").Transaction<BeachLevel, string, string>} Transaction */

const CONFLICT = { code: "BEACHDB_CONFLICT" };
const ENDED = { code: "BEACHDB_TRANSACTION_ENDED" };
const INVALID = { code: "BEACHDB_INVALID_ARGUMENT" };
const NOT_OPEN = { code: "LEVEL_DATABASE_NOT_OPEN" };

/**
 * Returns a function whose promises resolve when it has been called `count` times.
 * @param {number} count
 */
function barrier(count) {
  let open = () => {};
  const opened = new Promise((resolve) => (open = () => resolve(undefined)));
  return () => {
    if (--count === 0) open();
    return opened;
  };
}

test("concurrent transfers keep the total of a bank, in every state that a reader sees", async (t) => {
  const db = await openDatabase(t);
  const random = randomIntegers(t);
  /** @type {import("beachdb").Sublevel<BeachLevel, string, number>} */
  const accounts = db.sublevel("accounts", { valueEncoding: "json" });
  const log = db.sublevel("log");
  for (let i = 0; i < 5; i++) await accounts.put(keyAt(i), 100);
  /** @param {number[]} balances */
  const check = (balances) => {
    assert.equal(
      balances.reduce((sum, balance) => sum + balance),
      500,
    );
    assert.ok(Math.min(...balances) >= 0);
  };
  const teller = async () => {
    let transfers = 0;
    for (let i = 0; i < 25; i++) {
      const [from, to, amount] = [keyAt(random(5)), keyAt(random(5)), random(120)];
      transfers += await accounts.transaction(async (tx) => {
        const balance = Number(await tx.get(from));
        if (balance < amount) return 0;
        await tx.put(from, balance - amount);
        await tx.add(to, amount);
        await tx.append(from, ".", { sublevel: log });
        return 1;
      });
      if (random(20) === 0) await db.flush();
      check(await accounts.transaction((tx) => tx.values().all()));
    }
    return transfers;
  };
  const transfers = await Promise.all(Array.from({ length: 8 }, teller));
  check(await accounts.values().all());
  assert.equal(
    (await log.values().all()).join("").length,
    transfers.reduce((a, b) => a + b),
  );
});

test("write skew and phantoms make one of two transactions run again", async (t) => {
  const db = await openDatabase(t);
  /** @type {((tx: Transaction) => Promise<boolean>)[]} */
  const testsForAnyKey = [
    async (tx) => (await tx.get("a")) !== undefined || (await tx.has("b")),
    async (tx) => (await tx.getMany(["a", "b"])).some(Boolean),
    async (tx) => (await tx.hasMany(["a", "b"])).some(Boolean),
    async (tx) => (await tx.keys({ gte: "a", lte: "b" }).all()).length > 0,
    async (tx) => (await tx.iterator({ reverse: true }).next()) !== undefined,
  ];
  for (const isTaken of testsForAnyKey) {
    const bothHaveRead = barrier(2);
    let attempts = 0;
    const take = (/** @type {string} */ key) =>
      db.transaction(async (tx) => {
        attempts++;
        if (await isTaken(tx)) return;
        await bothHaveRead();
        await tx.put(key, "taken");
      });
    await Promise.all([take("a"), take("b")]);
    assert.deepEqual([(await db.keys().all()).length, attempts], [1, 3], String(isTaken));
    await db.clear();
  }
});

test("a write beyond the limit of a scan or a clear is no conflict", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 5);
  await db.transaction(
    async (tx) => {
      await tx.keys({ limit: 2 }).all();
      await tx.clear({ limit: 2 });
      await db.put(keyAt(2), "changed");
    },
    { maxAttempts: 1 },
  );
  assert.equal((await db.keys().all()).length, 3);
});

test("random calls in a transaction work like the same calls on a database", async (t) => {
  const [db, model] = [await openDatabase(t), await openDatabase(t)];
  const random = randomIntegers(t);
  const key = () => ["", "\0", "a", "b", "c", "d", "e", "f"][random(8)];
  const range = () => ({
    ...(random(2) && { [random(2) ? "gt" : "gte"]: key() }),
    ...(random(2) && { [random(2) ? "lt" : "lte"]: key() }),
    ...(random(3) === 0 && { limit: random(3) }),
    reverse: random(2) === 0,
  });
  /** @type {(() => [string, ...unknown[]])[]} */
  const makers = [
    () => ["put", key(), String(random(100))],
    () => ["put", key(), "1", { expiresAt: random(2) ? 1 : 4e12 }],
    () => ["batch", [key(), key(), key()].map((key) => ({ type: "put", key, value: "7" }))],
    () => ["del", key()],
    () => ["add", key(), random(3)],
    () => ["clear", range()],
    () => ["get", key()],
    () => ["hasMany", [key(), key()]],
    () => ["iterator", range()],
  ];
  /**
   * @param {any} target
   * @param {[string, ...unknown[]]} call
   * @param {string | undefined} seekTarget
   */
  const perform = async (target, [name, ...args], seekTarget) => {
    const result = target[name](...args);
    if (name !== "iterator") return result;
    const first = await result.next();
    result.seek(seekTarget);
    return [first, await result.all()];
  };
  for (let round = 0; round < 20; round++) {
    await db.transaction(async (tx) => {
      for (let i = 0; i < 25; i++) {
        const [call, target] = [Object(makers[random(makers.length)])(), key()];
        const expected = await perform(model, call, target);
        assert.deepEqual(await perform(tx, call, target), expected, JSON.stringify(call));
      }
    });
    assert.deepEqual(await db.iterator().all(), await model.iterator().all());
    if (random(4) === 0) await db.flush();
  }
});

test("calls keep their order and copy their buffers, even if they are not awaited", async (t) => {
  const db = await openDatabase(t);
  const bytes = Buffer.from("a");
  const keyEncoding = "buffer";
  const seen = await db.transaction((tx) => {
    tx.put(bytes, "1", { keyEncoding });
    const reads = [tx.get(bytes, { keyEncoding }), tx.values({ lte: bytes, keyEncoding }).all()];
    bytes.write("0");
    tx.put("a", "2");
    tx.put("a", "3", { sublevel: db.sublevel("opening") });
    return Promise.all(reads);
  });
  assert.deepEqual(seen, ["1", ["1"]]);
  assert.deepEqual(await db.values().all(), ["3", "2"]);
});

test("concurrent commits share one sync, and a transaction without writes needs none", async (t) => {
  const db = await openDatabase(t, { sync: true });
  const before = (await db.stats()).wal_syncs;
  // A put may yield to the event loop, so the callbacks wait for each other before they commit.
  /** @type {((value?: unknown) => void)[]} */
  const waiting = [];
  const commits = ["a", "b", "c"].map((key) =>
    db.transaction(async (tx) => {
      await tx.put(key, "1");
      await new Promise((resolve) => {
        if (waiting.push(resolve) === 3) for (const resume of waiting) resume();
      });
    }),
  );
  await Promise.all(commits);
  await db.transaction((tx) => tx.get("a"));
  await db.transaction((tx) => tx.del("a"), { sync: false });
  assert.equal((await db.stats()).wal_syncs - before, 1);
});

test("no transaction on a contended key starves", async (t) => {
  const db = await openDatabase(t);
  const increment = () => db.transaction((tx) => tx.add("n"), { maxAttempts: 60 });
  await Promise.all(Array.from({ length: 100 }, increment));
  assert.equal(await db.get("n"), "100");
});

test("add never rounds a sum, in a transaction or outside", async (t) => {
  const db = await openDatabase(t);
  for (const sign of [1, -1]) {
    await db.put("n", String(sign * (Number.MAX_SAFE_INTEGER - 1)));
    assert.equal(await db.add("n", sign), sign * Number.MAX_SAFE_INTEGER);
    assert.equal(await db.add("n", 2 * sign), BigInt(sign) * (2n ** 53n + 1n));
    const sum = await db.transaction((tx) => tx.add("n", 2 * sign));
    assert.equal(sum, BigInt(sign) * (2n ** 53n + 3n));
  }
});

test("the retries end after maxAttempts, even if the callback awaits another transaction", async (t) => {
  const db = await openDatabase(t);
  const losing = db.transaction(
    async (tx) => {
      await tx.add("n", 100);
      await db.transaction((inner) => inner.add("n"));
    },
    { maxAttempts: 6 },
  );
  await assert.rejects(losing, { ...CONFLICT, message: /maxAttempts is 6/ });
  assert.equal(await db.get("n"), "6");
});

test("only a rival of a starved transaction pauses, and only until that one ends", async (t) => {
  const db = await openDatabase(t);
  const { addon } = require(path.join(require.resolve("beachdb"), "../native.js"));
  const asked = t.mock.method(addon, "pauseBeforeCommit");
  const pauses = async (/** @type {string} */ key) => {
    asked.mock.resetCalls();
    await db.transaction((tx) => tx.add(key));
    return asked.mock.calls.some((/** @type {any} */ call) => call.result > 0);
  };
  let attempts = 0;
  await db.transaction(async (tx) => {
    await tx.add("n");
    assert.equal(await pauses("other"), false);
    if (++attempts <= 5) await db.add("n");
  });
  assert.equal(await pauses("n"), false);
  const paused = new Error("the rival has paused");
  const starved = db.transaction(async (tx) => {
    await tx.add("n");
    if (await pauses("n")) throw paused;
  });
  await assert.rejects(starved, paused);
});

// The program's timers fire only when nothing else is left to do, which counts as a stall. A few
// stalls can occur if the process is descheduled for so long that a priority lapses.
test("callers on one key hand over without a timer, and without a commit that must conflict", () => {
  const main = require.resolve("beachdb");
  const program = `
    const counts = { stalls: 0, groups: 0, questions: 0 };
    const timers = new Set();
    require("node:timers").setTimeout = (fire) => (timers.add(fire), fire);
    require("node:timers").clearTimeout = (fire) => timers.delete(fire);
    process.on("beforeExit", () => {
      if (timers.size === 0) return console.log(JSON.stringify(counts));
      counts.stalls++;
      setImmediate(() => [...timers].forEach((fire) => fire()));
    });
    const { addon } = require(${JSON.stringify(path.join(main, "../native.js"))});
    const { pauseBeforeCommit, write } = addon;
    addon.pauseBeforeCommit = (...args) => (counts.questions++, pauseBeforeCommit(...args));
    addon.write = (...args) => (counts.groups++, write(...args));
    const db = require(${JSON.stringify(main)}).BeachLevel.inMemory();
    for (let i = 0; i < 60; i++) db.transaction((tx) => tx.add("n"));`;
  const args = ["--eval", program];
  const child = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  assert.deepEqual([child.stderr, child.status], ["", 0]);
  const { stalls, groups, questions } = JSON.parse(child.stdout);
  assert.ok(stalls < 20 && groups < 100 && questions < 1200, child.stdout);
});

test("closing the database fails the commits that wait, and writes none of them", async (t) => {
  const db = await openDatabase(t);
  /** @type {Promise<void> | undefined} */
  let closed;
  let attempts = 0;
  const outcomes = await Promise.allSettled(
    Array.from({ length: 30 }, () =>
      db.transaction((tx) => {
        if (++attempts === 30 * 4) closed = db.close();
        return tx.add("n");
      }),
    ),
  );
  await closed;
  const errors = outcomes.flatMap((outcome) => ("reason" in outcome ? [outcome.reason.code] : []));
  assert.deepEqual(new Set(errors), new Set(["LEVEL_DATABASE_NOT_OPEN"]));
  await db.open();
  assert.equal(await db.get("n"), String(30 - errors.length));
});

test("an overridden write method continues after the commit, and never after a rollback", async (t) => {
  /** @type {Record<string, (tx: any) => Promise<unknown>>} */
  const writes = {
    put: (tx) => tx.put("k", "1"),
    del: (tx) => tx.del("k"),
    batch: (tx) => tx.batch([{ type: "del", key: "k" }]),
    clear: (tx) => tx.clear(),
    add: (tx) => tx.add("n"),
    append: (tx) => tx.append("s", "x"),
  };
  for (const name of [...Object.keys(writes), "_put", "_del", "_batch", "_clear"]) {
    let finished = 0;
    class Counting extends BeachLevel {
      async [name](/** @type {unknown[]} */ ...args) {
        const result = await Object(BeachLevel.prototype)[name].apply(this, args);
        finished++;
        return result;
      }
    }
    const db = new Counting(newDirectory(), { sync: false });
    t.after(() => db.close());
    const write = Object(writes[name.replace("_", "")]);
    await db.transaction(write);
    await db.sublevel("outer").sublevel("inner").transaction(write);
    const failing = db.transaction((tx) => write(tx).then(() => Promise.reject(new Error("no"))));
    await assert.rejects(failing, /no/);
    assert.equal(finished, 2, name);
  }
});

test("a write emits its event even if the caller changes its options afterwards", async (t) => {
  const db = await openDatabase(t);
  const options = { sublevel: db.sublevel("heard") };
  const listener = t.mock.fn();
  options.sublevel.on("write", listener);
  await db.transaction((tx) => {
    const written = tx.put("k", "1", options);
    options.sublevel = db.sublevel("other");
    return written;
  });
  assert.equal(listener.mock.callCount(), 1);
});

test("a write is kept until the commit only if its event has a listener", () => {
  const program = `
    const { BeachLevel } = require(${JSON.stringify(require.resolve("beachdb"))});
    (async () => {
      const db = BeachLevel.inMemory();
      const sublevel = db.sublevel("outer").sublevel("inner");
      const countKept = () => db.transaction(async (tx) => {
        const references = [];
        const marked = () => {
          const mark = {};
          references.push(new WeakRef(mark));
          return { sublevel, mark };
        };
        await tx.put("a", "1", marked());
        await tx.del("a", marked());
        await tx.batch([{ type: "del", key: "a" }], marked());
        await tx.clear(marked());
        await tx.add("n", 1, marked());
        await tx.append("s", "x", marked());
        await new Promise(setImmediate);
        gc();
        return references.filter((reference) => reference.deref() !== undefined).length;
      });
      console.log(await countKept());
      let events = 0;
      db.on("write", () => events++);
      console.log(await countKept(), events, ...(await sublevel.values().all()));
    })();`;
  const args = ["--expose-gc", "--eval", program];
  const child = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  assert.deepEqual([child.stderr, child.stdout], ["", "0\n3 3 1 x\n"]);
});

test("hooks run in every attempt, and only committed writes emit events, in their order", async (t) => {
  const db = await openDatabase(t);
  const [shells, index] = [db.sublevel("shells"), db.sublevel("index")];
  shells.hooks.prewrite.add((operation, batch) => {
    batch.add({ type: "put", key: operation.value, value: operation.key, sublevel: Object(index) });
  });
  /** @type {unknown[]} */
  const events = [];
  shells.on("write", ([{ key }]) => events.push(`shells ${key}`));
  db.on("write", (operations) =>
    events.push(operations.map((/** @type {any} */ op) => op.key).join()),
  );
  db.on("add", (key, sum) => events.push(`add ${key} ${sum}`));
  db.on("clear", () => events.push("clear"));
  let attempts = 0;
  await db.transaction(async (tx) => {
    await tx.add("n");
    await tx.put("conch", `spiral${++attempts}`, { sublevel: shells });
    assert.equal(await tx.get(`spiral${attempts}`, { sublevel: index }), "conch");
    await tx.clear({ gt: "z" });
    if (attempts === 1) await db.put("n", "5");
  });
  assert.deepEqual(events.splice(0), [
    "n",
    "add n 6",
    "!shells!conch,!index!spiral2",
    "clear",
    "shells conch",
  ]);
  assert.deepEqual(await index.keys().all(), ["spiral2"]);

  // One group holds the commit, and some of the puts before and after it.
  await db.setChangeRetention(1 << 20);
  const feed = db.changes(await db.changePosition());
  const writes = [db.put("first", "", { sync: true }), db.transaction((tx) => tx.put("tx", ""))];
  for (let i = 0; i < 60; i++) {
    writes.push(db.put(keyAt(i), ""));
    await undefined;
  }
  await Promise.all(writes);
  for (const key of events) assert.equal(Object((await feed.next()).value?.changes[0]).key, key);
});

test("an error of the callback or of a write rolls back without a retry", async (t) => {
  const [db, other] = [await openDatabase(t), await openDatabase(t)];
  await db.put("text", "conch");
  db.on("write", () => assert.fail("nothing is written"));
  /** @type {[(tx: any) => unknown, object][]} */
  const cases = [
    [() => db.del("text", { conditions: [db.ifAbsent("text")] }), CONFLICT],
    [(tx) => tx.put("k".repeat(70000), "").catch(() => {}), INVALID],
    [(tx) => void tx.put(null, "").catch(() => {}), { code: "LEVEL_INVALID_KEY" }],
    [(tx) => tx.add("text"), INVALID],
    [(tx) => tx.batch(), TypeError],
    [(tx) => tx.batch([], { conditions: [] }), INVALID],
    [(tx) => tx.get("a", { snapshot: {} }), INVALID],
    [(tx) => tx.del("a", { sublevel: other.sublevel("s") }), INVALID],
    [
      (tx) =>
        tx
          .keys({ gt: "a", keyEncoding: { format: "buffer", encode: () => 7, decode: () => 7 } })
          .all(),
      INVALID,
    ],
  ];
  for (const [fail, expected] of cases) {
    let attempts = 0;
    const failing = db.transaction(async (tx) => {
      attempts++;
      await tx.put("a", "1");
      await fail(tx);
    });
    await assert.rejects(failing, expected, String(fail));
    assert.deepEqual([attempts, await db.has("a")], [1, false]);
  }
  await assert.rejects(db.transaction(Object("text")), INVALID);
  await assert.rejects(
    db.transaction(function* (tx) {
      yield tx.put("a", "1");
    }),
    INVALID,
  );
  await assert.rejects(
    db.transaction(() => {}, { maxAttempts: 0 }),
    INVALID,
  );
  const { snapshots, iterators } = await db.stats();
  assert.deepEqual([snapshots, iterators], [0, 0]);
});

test("a read-only database refuses to commit writes", async (t) => {
  const reader = new BeachLevel(String((await openDatabase(t)).location), { readOnly: true });
  await assert.rejects(
    reader.transaction((tx) => tx.put("a", "1")),
    INVALID,
  );
  await assert.rejects(reader.add("a"), INVALID);
  await reader.close();
});

test("a transaction and its iterators cannot be used after the callback", async (t) => {
  const db = await openDatabase(t);
  await fill(db, 10);
  const { tx, keys, pending } = await db.transaction((tx) => {
    const keys = tx.keys();
    return { tx, keys, pending: keys.next() };
  });
  assert.equal(await pending, keyAt(0));
  await assert.rejects(keys.next(), { code: "LEVEL_ITERATOR_NOT_OPEN" });
  for (const name of ["get", "getMany", "has", "put", "del", "batch", "clear", "add", "append"]) {
    await assert.rejects(Object(tx)[name](), ENDED, name);
  }
  assert.throws(() => tx.iterator(), ENDED);
});

test("closing the database at any point of a transaction commits all of it or nothing", async (t) => {
  const db = await openDatabase(t);
  for (const step of [() => undefined, () => new Promise(setImmediate)]) {
    for (let steps = 0; steps < 40; steps += 3) {
      const outcome = db
        .transaction(async (tx) => {
          tx.keys({ sublevel: db.sublevel("opening") });
          await Promise.all([tx.put("a", "1"), tx.keys().all(), tx.get("a"), tx.add("b")]);
        })
        .then(
          () => ["a", "b"],
          (error) => (assert.match(error.code, /_NOT_OPEN$/), []),
        );
      for (let i = 0; i < steps; i++) await step();
      await db.close();
      await db.open();
      assert.deepEqual(await db.keys().all(), await outcome);
      await db.clear();
    }
  }
  const closing = db.transaction(async (tx) => {
    await tx.put("a", "1");
    await db.close();
    await db.open();
    await assert.rejects(tx.get("a"), NOT_OPEN);
  });
  await assert.rejects(closing, NOT_OPEN);
  assert.equal(await db.has("a"), false);
});

test("the garbage collector ends an abandoned transaction, but not a waiting one", () => {
  const program = `
    const { BeachLevel } = require(${JSON.stringify(require.resolve("beachdb"))});
    (async () => {
      const db = new BeachLevel(process.argv[1]);
      let resume;
      const waiting = db.transaction(async (tx) => {
        await tx.put("waiting", "1");
        await new Promise((resolve) => (resume = resolve));
      });
      await new Promise((resolve) => db.transaction(async (tx) => {
        await Promise.all([tx.put("abandoned", "1"), tx.add("n"), tx.keys().next()]);
        resolve();
        await new Promise(() => {});
      }));
      while ((await db.stats()).iterators > 0) gc();
      while ((await db.stats()).snapshots > 1) gc();
      resume();
      await waiting;
      console.log(...(await db.keys().all()));
    })();`;
  const args = ["--expose-gc", "--eval", program, newDirectory()];
  const child = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  assert.deepEqual([child.stderr, child.stdout], ["", "waiting\n"]);
});
