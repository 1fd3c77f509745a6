"use strict";

const { listBackups, pruneBackups, restoreBackup, verifyBackups } = require("./backups.js");
const { BeachLevel } = require("./beach-level.js");

module.exports = { BeachLevel, listBackups, pruneBackups, restoreBackup, verifyBackups };
