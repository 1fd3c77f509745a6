// Measures beachdb beside classic-level, and prints the medians and their ratios.
//
//   node bench/compare.js [--rounds 5] [--seconds 0.4] [--records 200000] [--only REGEX] [--dir DIR]
//
// Both databases get the same records, the same durability and the same amount of memory. In each
// round, each workload runs on both, and the order alternates.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { parseArgs } = require("node:util");
const { BeachLevel } = require("beachdb");
const { ClassicLevel } = require("classic-level");
const { VALUE_BYTES, keyAt, loadRecords, workloads } = require("./workloads.js");

/** @import { Database, Workload } from "./workloads.js" */

const MEMORY = 256 << 20; // BeachDB's default

/** @type {Record<string, (directory: string) => Database>} */
const OPENERS = {
  beachdb: (directory) => Object(new BeachLevel(directory, { sync: false })),
  // Two write buffers of this size hold as much as BeachDB's memtables do.
  "classic-level": (directory) =>
    new ClassicLevel(directory, { writeBufferSize: 16 << 20, cacheSize: MEMORY - (32 << 20) }),
};

/** @typedef {{ perSecond: number, cpuMicros: number }} Sample */

/**
 * Repeats the step of `workload` for `seconds`. The CPU time includes all threads of the process.
 * @param {Workload} workload
 * @param {Database} db
 * @param {number} records
 * @param {number} seconds
 * @returns {Promise<Sample>}
 */
async function measure({ step, callers = 1 }, db, records, seconds) {
  const cpuBefore = process.cpuUsage();
  const start = performance.now();
  let done = 0;
  const call = async () => {
    while (performance.now() - start < seconds * 1000) {
      const count = await step(db, records);
      done += count;
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    perSecond: (done * 1000) / (performance.now() - start),
    cpuMicros: (user + system) / done,
  };
}

/**
 * @param {Sample[]} samples
 * @param {keyof Sample} field
 */
function median(samples, field) {
  const sorted = samples.map((sample) => sample[field]).sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return (Number(sorted[Math.floor(middle)]) + Number(sorted[Math.ceil(middle)])) / 2;
}

/**
 * Runs `workload` on both databases, and prints one row of the table.
 * @param {Workload} workload
 * @param {Database[]} databases
 * @param {{ rounds: number, seconds: number, records: number }} settings
 */
async function compare(workload, databases, { rounds, seconds, records }) {
  const sides = databases.map((db) => ({ db, samples: /** @type {Sample[]} */ ([]) }));
  for (const { db } of sides) await measure(workload, db, records, seconds / 4); // warms up
  for (let round = 0; round < rounds; round++) {
    for (const { db, samples } of round % 2 === 0 ? sides : sides.slice().reverse()) {
      samples.push(await measure(workload, db, records, seconds));
    }
  }
  const [ours = 0, theirs = 0] = sides.map(({ samples }) => median(samples, "perSecond"));
  const rates = [ours, theirs].map((rate) => Math.round(rate).toLocaleString("en-US"));
  const cpu = sides.map(({ samples }) => median(samples, "cpuMicros").toFixed(2));
  console.log(`| ${[workload.name, ...rates, (ours / theirs).toFixed(2), ...cpu].join(" | ")} |`);
}

async function main() {
  const { values: options } = parseArgs({
    options: {
      rounds: { type: "string", default: "5" },
      seconds: { type: "string", default: "0.4" },
      records: { type: "string", default: "200000" },
      only: { type: "string", default: "" },
      dir: { type: "string", default: "." },
    },
  });
  const [rounds, seconds, records] = [+options.rounds, +options.seconds, +options.records];
  assert.ok(rounds >= 1 && seconds > 0, "--rounds and --seconds must be positive");
  assert.ok(records >= 1000, "--records must be at least 1000");
  const selected = workloads.filter(({ name }) => new RegExp(options.only).test(name));

  const root = fs.mkdtempSync(path.join(options.dir, "bench-data-"));
  /** @param {string} purpose */
  const openBoth = (purpose) =>
    Object.entries(OPENERS).map(([name, open]) => open(path.join(root, `${name}-${purpose}`)));
  const peer = JSON.parse(fs.readFileSync(require.resolve("classic-level/package.json"), "utf8"));
  console.log(
    `Node ${process.version}, classic-level ${peer.version}, ` +
      `${os.availableParallelism()} processors. ` +
      `Keys have ${keyAt(0).length} bytes and values ${VALUE_BYTES}. Reads use ${records} records. ` +
      `Each figure is the median of ${rounds} rounds of ${seconds} s.\n`,
  );
  console.log(
    "| Workload | beachdb, records/s | classic-level, records/s | Ratio " +
      "| beachdb, CPU µs/record | classic-level, CPU µs/record |\n|---|---:|---:|---:|---:|---:|",
  );
  try {
    const loaded = openBoth("reads");
    const reads = selected.filter((workload) => !workload.writes);
    if (reads.length > 0) for (const db of loaded) await loadRecords(db, records);
    for (const workload of reads) await compare(workload, loaded, { rounds, seconds, records });
    for (const db of loaded) await db.close();

    for (const [index, workload] of selected.filter(({ writes }) => writes).entries()) {
      const empty = openBoth(String(index));
      for (const db of empty) await db.open();
      await compare(workload, empty, { rounds, seconds, records });
      for (const db of empty) await db.close();
    }
  } finally {
    fs.rmSync(root, { recursive: true, force: true });
  }
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
