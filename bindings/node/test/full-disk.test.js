// The test runs this file as a program on a small file system in a private mount namespace. It is
// skipped without the right to mount one.
"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { randomBytes } = require("node:crypto");
const fs = require("node:fs");
const { test } = require("node:test");
const { BeachLevel } = require("beachdb");
const { newDirectory } = require("./support.js");

/**
 * Each function removes at least `key`, which is the smallest key of `level`.
 * @type {((level: any, key: string) => Promise<unknown>)[]}
 */
const REMOVALS = [
  (level, key) => level.del(key),
  async (level, key) => level.del(key, { conditions: [level.ifEqual(key, await level.get(key))] }),
  (level, key) => level.batch([{ type: "del", key }], { conditions: [level.ifAbsent("absent")] }),
  async (level, key) => {
    const snapshot = level.snapshot();
    const conditions = [level.ifUnchanged(key, snapshot)];
    await level.batch().del(key).write({ conditions });
    await snapshot.close();
  },
  (level, key) => level.clear({ lte: key }),
  (level) => level.clear({ limit: 1 }),
  (level, key) =>
    level.transaction(async (/** @type {any} */ tx) => (await tx.has(key)) && tx.del(key)),
  (level) => level.transaction((/** @type {any} */ tx) => tx.clear({ limit: 1 })),
  (level, key) => level.transaction((/** @type {any} */ tx) => tx.clear({ lte: key })),
  // The put shares a group with the delete, and may fail by itself.
  (level, key) => Promise.all([level.put("more", "1").catch(requireNoSpace), level.del(key)]),
  (level) => level.clear(),
];

/** @param {any} error */
function requireNoSpace(error) {
  assert.equal(error.code, "BEACHDB_NO_SPACE");
}

/**
 * Gives each removal its own copy of a database that is large enough to keep its reserve when it is
 * closed. The disk fills while that copy is closed, so no background job decides how much space is
 * left.
 * @param {string} volume
 */
async function removeOnFullDisk(volume) {
  const original = new BeachLevel(`${volume}/original`);
  for (const level of [original.sublevel("jobs"), original]) {
    for (let i = 0; i < 12; i++) await level.put(` ${i}`, randomBytes(50_000).toString("hex"));
  }
  await original.close();
  for (const remove of REMOVALS) {
    for (const inSublevel of [false, true]) {
      fs.cpSync(`${volume}/original`, `${volume}/db`, { recursive: true });
      assert.throws(() => fs.writeFileSync(`${volume}/other`, Buffer.alloc(8 << 20)), /ENOSPC/);
      const db = new BeachLevel(`${volume}/db`);
      await assert.rejects(db.put("more", "1"), { code: "BEACHDB_NO_SPACE" });
      const level = inSublevel ? db.sublevel("jobs") : db;
      await level.open();
      await remove(level, " 0");
      assert.equal(await level.has(" 0"), false, String(remove));
      await db.close();
      for (const name of ["db", "other"]) fs.rmSync(`${volume}/${name}`, { recursive: true });
    }
  }
}

if (process.argv[2] !== undefined) {
  removeOnFullDisk(process.argv[2]);
} else {
  test("every call that only removes data works on a full disk", (t) => {
    const volume = newDirectory();
    fs.mkdirSync(volume);
    const mount = ["--mount", "sh", "-c", 'mount -t tmpfs -o size=8m none "$0" && exec "$@"'];
    const run = (/** @type {string[]} */ ...command) =>
      spawnSync("unshare", [...mount, volume, ...command], { encoding: "utf8", timeout: 120_000 });
    if (run("true").status !== 0) return t.skip("needs the right to mount file systems");
    const child = run(process.execPath, __filename, volume);
    assert.equal(child.status, 0, child.stderr);
  });
}
