// Compiles build/beachdb.node with CMake, unless the package has a prebuilt addon that works on this
// machine. npm runs this script when it installs the package. README.md lists the environment
// variables that it reads.
"use strict";

const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { PREBUILT_NEEDS, compiledAddon, prebuiltAddon } = require("../lib/addon-files.js");
const { bundledEngine, findCheckout, packageRoot } = require("./paths.js");

const PREREQUISITES =
  "The build needs CMake 3.25, a C++20 compiler and six libraries. On Debian and Ubuntu, run:\n" +
  "  sudo apt-get install build-essential cmake libfmt-dev libisal-dev libxxhash-dev " +
  "liblz4-dev libzstd-dev liburing-dev";

/**
 * Runs a program, and throws an error that ends with `remedy` if it fails.
 * @param {string} program
 * @param {string[]} args
 * @param {string} remedy
 */
function run(program, args, remedy) {
  const { error, status } = spawnSync(program, args, { cwd: packageRoot, stdio: "inherit" });
  if (status !== 0) throw new Error(`${error?.message ?? `${program} failed`}. ${remedy}`);
}

/**
 * Returns the folder that holds node_api.h.
 * @returns {string}
 */
function findHeaders() {
  const folders = require.resolve.paths("node-api-headers") ?? [];
  const found = folders
    .map((folder) => path.join(folder, "node-api-headers/include"))
    .find((folder) => fs.existsSync(folder));
  if (found === undefined) throw new Error("node-api-headers is missing. Run `npm install`.");
  return found;
}

/**
 * Returns the CMake options that select the engine.
 * @param {string | undefined} checkout
 * @returns {string[]}
 */
function engineOptions(checkout) {
  const prefix = process.env.BEACHDB_PREFIX;
  if (!prefix) return [`-DBEACHDB_SOURCE=${checkout ?? bundledEngine}`];
  if (!path.isAbsolute(prefix) || !fs.existsSync(path.join(prefix, "include/beachdb/db.h"))) {
    throw new Error(
      `BEACHDB_PREFIX is ${prefix}. Set it to the absolute path of a folder that holds ` +
        "include/beachdb/db.h, or unset it to compile the engine.",
    );
  }
  return [`-DCMAKE_PREFIX_PATH=${prefix}`];
}

function build() {
  const checkout = findCheckout();
  // `npm install FOLDER` links to the folder, and does not install its dependencies.
  if (checkout !== undefined && !fs.existsSync(path.join(packageRoot, "node_modules"))) {
    const options = ["--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--no-global"];
    run("npm", ["ci", "--prefix", packageRoot, ...options], "Check that npm reaches its registry.");
  }
  const objects = fs.mkdtempSync(path.join(os.tmpdir(), "beachdb-build-"));
  try {
    const options = [
      `-DCMAKE_BUILD_TYPE=${process.env.BEACHDB_BUILD_TYPE || "Release"}`,
      `-DNODE_API_INCLUDE=${findHeaders()}`,
      ...engineOptions(checkout),
    ];
    run("cmake", ["-S", packageRoot, "-B", objects, ...options], PREREQUISITES);
    // One compiler needs up to 1 GiB of memory.
    const affordable = Math.min(os.availableParallelism(), Math.ceil(os.totalmem() / 2 ** 31));
    const jobs = process.env.CMAKE_BUILD_PARALLEL_LEVEL || String(affordable);
    run("cmake", ["--build", objects, "--parallel", jobs], PREREQUISITES);

    // Replace the file instead of overwriting it, because a running process may have it mapped.
    fs.mkdirSync(path.dirname(compiledAddon), { recursive: true });
    fs.copyFileSync(path.join(objects, "beachdb.node"), `${compiledAddon}.new`);
    fs.renameSync(`${compiledAddon}.new`, compiledAddon);
  } finally {
    fs.rmSync(objects, { recursive: true, force: true });
  }
}

/**
 * Returns true if the prebuilt addon loads, and otherwise prints the reason. A child process loads
 * it, because an addon for another platform may crash instead of throwing an error.
 * @returns {boolean}
 */
function prebuiltAddonLoads() {
  const probe =
    "try { require(process.argv[1]); } catch (e) { console.error(e.message); process.exit(1); }";
  const child = spawnSync(process.execPath, ["-e", probe, prebuiltAddon], { encoding: "utf8" });
  if (child.status === 0) return true;
  const reason = child.error?.message ?? child.signal ?? child.stderr.trim();
  console.error(
    `beachdb: The prebuilt addon does not load on this machine (${reason}). ${PREBUILT_NEEDS} ` +
      "Compiling the addon from source instead, which takes a few minutes.",
  );
  return false;
}

function install() {
  const fromSource = process.env.BEACHDB_FROM_SOURCE === "1";
  if (!fromSource && fs.existsSync(prebuiltAddon) && prebuiltAddonLoads()) {
    // An addon from an earlier compilation would take precedence.
    fs.rmSync(compiledAddon, { force: true });
  } else {
    build();
  }
}

try {
  install();
} catch (error) {
  console.error(`beachdb: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}
