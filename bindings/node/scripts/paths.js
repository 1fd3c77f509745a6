// Locates the package and the sources of the engine.
"use strict";

const fs = require("node:fs");
const path = require("node:path");

const packageRoot = path.dirname(__dirname);
const bundledEngine = path.join(packageRoot, "engine");

/**
 * Returns the root of the BeachDB checkout that contains this package, if there is one.
 * @returns {string | undefined}
 */
function findCheckout() {
  const root = path.resolve(packageRoot, "../..");
  const inPlace = path.join(root, "bindings/node") === packageRoot;
  return inPlace && fs.existsSync(path.join(root, "src/LAYERS")) ? root : undefined;
}

module.exports = { bundledEngine, findCheckout, packageRoot };
