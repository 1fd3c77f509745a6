// Copies the sources of the engine from the checkout into engine/, so that the tarball of
// `npm pack` is self-contained. With --remove, it removes the copy.
"use strict";

const fs = require("node:fs");
const path = require("node:path");
const { bundledEngine, findCheckout } = require("./paths.js");

/**
 * Returns the folders of the layer `c` and of all layers that it depends on.
 * @param {string} checkout
 * @returns {string[]}
 */
function libraryFolders(checkout) {
  const lines = fs.readFileSync(path.join(checkout, "src/LAYERS"), "utf8").split("\n");
  const needed = new Set(["c"]);
  const folders = [];
  // A layer depends only on the layers on earlier lines.
  for (const line of lines.filter((text) => /^[a-z]/.test(text)).reverse()) {
    const [folder = "", ...below] = line.match(/[a-z_/]+/g) ?? [];
    if (!needed.has(path.basename(folder))) continue;
    folders.push(path.join("src", folder));
    for (const layer of below) needed.add(layer);
  }
  return folders;
}

const checkout = findCheckout();
if (checkout !== undefined) {
  fs.rmSync(bundledEngine, { recursive: true, force: true });
  if (process.argv[2] !== "--remove") {
    const files = ["CMakeLists.txt", "LICENSE", "VERSION.txt", "cmake", "include", "src/LAYERS"];
    for (const name of [...files, ...libraryFolders(checkout)]) {
      fs.cpSync(path.join(checkout, name), path.join(bundledEngine, name), {
        recursive: true,
        filter: (source) => !/(_test(_[a-z]+)?\.(c|cc|h)|\.md)$/.test(source),
      });
    }
  }
}
