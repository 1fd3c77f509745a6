#!/bin/bash
# Provides the tests of the Node package that need more than the package. The caller sets $root to
# the checkout and $work to an empty folder outside it.
: "${root:?}" "${work:?}"

# Prints code block number $2 of those in the language $1 in the guide.
guide_block() {
  awk -v fence="\`\`\`$1" -v wanted="$2" '$0 == fence { block = ++count == wanted; next }
    /^```/ { block = 0 }
    block' "$root/docs/guides/node.md"
}

# Runs each example of the guide in the project $1, and compares what it prints with the guide.
test_guide() {
  local count number
  count=$(grep -c '^```js$' "$root/docs/guides/node.md")
  for number in $(seq "$count"); do
    guide_block js "$number" > "$1/guide.mjs"
    (cd "$1" && node guide.mjs) | diff <(guide_block text "$number") -
  done
  echo "ok: the $count examples of the guide"
}

# Checks that the sublevels of the package in the project $1 are the keyspaces of the C++ library,
# whose headers are in $2 and whose shared library is in $3. Each side reads what the other wrote.
test_keyspaces() {
  c++ -std=c++20 -I"$2" -x c++ - -L"$3" -Wl,-rpath,"$3" -lbeachdb -o "$work/keyspaces" <<'CC'
#include <iostream>
#include <beachdb/db.h>
int main(int, char** argv) {
  beachdb::Db db = beachdb::Db::Open(argv[1]).value();
  const beachdb::Keyspace outer = db.GetKeyspace("orders").value();
  const beachdb::Keyspace inner = outer.GetKeyspace("2025").value();
  std::cout << outer.Get("").value().value() << ' ' << inner.Add("n", 2).value() << '\n';
  return inner.Put("\xff!", "C++").ok() && db.GetKeyspace("order")->Clear().ok() ? 0 : 1;
}
CC
  cat > "$1/keyspaces.mjs" <<'JS'
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { BeachLevel } from "beachdb";
const db = new BeachLevel("keyspaces");
await db.sublevel("orders").put("", "Node");
await db.sublevel("orders").sublevel("2025").add("n", 40);
await db.sublevel("order").sublevel("nested").put("a", "cleared");
await db.close();
// A sanitized program has its own runtime, and must not inherit the one that node has preloaded.
const options = { encoding: "utf8", env: { ...process.env, LD_PRELOAD: "" } };
assert.equal(execFileSync(process.argv[2], ["keyspaces"], options), "Node 42\n");
await db.open();
const inner = db.sublevel(["orders", "2025"], { keyEncoding: "hex" });
assert.deepEqual(await inner.iterator().all(), [["6e", "42"], ["ff21", "C++"]]);
assert.deepEqual(await db.values().all(), ["Node", "42", "C++"]);
await db.close();
JS
  (cd "$1" && node keyspaces.mjs "$work/keyspaces")
  echo "ok: sublevels are keyspaces"
}

# Checks that the package in the project $1 never returns a server's metadata as a value.
test_server_directory() {
  mkdir "$1/served"
  tar -C "$1/served" -xf "$root/tests/packages/released/data/collections.tar.gz" ./db
  cat > "$1/served.mjs" <<'JS'
import assert from "node:assert/strict";
import { BeachLevel } from "beachdb";
const [string, set] = ["a/replaced", "a/set/inline"]; // These keys are neighbours.
const refusal = { code: "BEACHDB_INVALID_ARGUMENT", message: /'a\/set\/inline': its value is marked/ };
async function check(source) {
  await assert.rejects(source.get(set), refusal);
  await assert.rejects(source.getMany([string, set]), refusal);
  const iterator = source.iterator({ gte: string });
  assert.deepEqual(await iterator.nextv(10), [[string, "a string now"]]);
  await assert.rejects(iterator.next(), refusal);
  await iterator.close();
  await assert.rejects(source.values({ lte: set, reverse: true }).all(), refusal);
  assert.equal(await source.get(string), "a string now");
  assert.deepEqual(await source.hasMany([string, set, "absent"]), [true, true, false]);
  assert.deepEqual(await source.keys({ gte: string, lte: set }).all(), [string, set]);
}
const db = new BeachLevel("served/db");
await db.open();
await check(db); // This pass reads from the disk, and the next one from the cache.
await check(db);
assert.throws(() => db.getSync(set), refusal);
await db.transaction(check);
await db.close();
JS
  (cd "$1" && node served.mjs)
  echo "ok: reads refuse a server's metadata"
}
