// The functions that work on a backup repository without a database. types/index.d.ts documents them.
"use strict";

const { checkInteger, checkPath } = require("./errors.js");
const { addon } = require("./native.js");

/** @import * as Api from "../types/index.js" */

/**
 * Returns the id in `options`, or 0 if it has none.
 * @param {Api.BackupOption} options
 */
function idOf(options) {
  return options.id === undefined ? 0 : checkInteger("id", options.id, 1);
}

/** @type {typeof Api.listBackups} */
async function listBackups(repository) {
  return JSON.parse(await addon.listBackups(checkPath("repository", repository)));
}

/** @type {typeof Api.verifyBackups} */
async function verifyBackups(repository, options = {}) {
  return JSON.parse(await addon.verifyBackups(checkPath("repository", repository), idOf(options)));
}

/** @type {typeof Api.pruneBackups} */
async function pruneBackups(repository, keep) {
  checkPath("repository", repository);
  return JSON.parse(await addon.pruneBackups(repository, checkInteger("keep", keep, 1)));
}

/** @type {typeof Api.restoreBackup} */
async function restoreBackup(repository, directory, options = {}) {
  checkPath("repository", repository);
  await addon.restoreBackup(repository, idOf(options), checkPath("directory", directory));
}

module.exports = { listBackups, pruneBackups, restoreBackup, verifyBackups };
