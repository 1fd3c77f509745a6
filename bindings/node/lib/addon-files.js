// Locates and loads the addon. The install script uses the same paths.
"use strict";

const fs = require("node:fs");
const path = require("node:path");

/** @import { Addon } from "./addon.js" */

/** The addon that the install script has compiled on this machine. */
const compiledAddon = path.join(__dirname, "../build/beachdb.node");
/** The addon that `make packages` adds to its tarball. */
const prebuiltAddon = path.join(__dirname, "../prebuilt/beachdb.node");

const PREBUILT_NEEDS = "It needs an x86-64 processor with SSE4.2, and glibc 2.28 or later.";
const RUN_INSTALL_SCRIPT =
  "Allow the install script of beachdb in your package manager, and then run " +
  "`npm rebuild beachdb`, which compiles the addon.";

/**
 * Loads the compiled addon or, without one, the prebuilt addon. The prebuilt addon therefore also
 * works if the package manager blocks install scripts.
 * @returns {Addon}
 */
function loadAddon() {
  if (fs.existsSync(compiledAddon)) return require(compiledAddon);
  if (!fs.existsSync(prebuiltAddon)) {
    throw new Error(`${compiledAddon} is missing. ${RUN_INSTALL_SCRIPT}`);
  }
  try {
    return require(prebuiltAddon);
  } catch (cause) {
    const problem = "The prebuilt addon of beachdb does not load on this machine.";
    throw new Error(`${problem} ${PREBUILT_NEEDS} ${RUN_INSTALL_SCRIPT}`, { cause });
  }
}

module.exports = { PREBUILT_NEEDS, compiledAddon, loadAddon, prebuiltAddon };
