"use strict";

const { AbstractSnapshot } = require("abstract-level");
const { codedError, invalidArgument } = require("./errors.js");
const { addon } = require("./native.js");

/** @type {new (options: object) => AbstractSnapshot} */
const SnapshotBase = AbstractSnapshot;

class Snapshot extends SnapshotBase {
  #db;
  #number;

  /**
   * @param {number} db
   * @param {object} options
   */
  constructor(db, options) {
    super(options);
    this.#db = db;
    this.#number = addon.openSnapshot(db);
  }

  async _close() {
    addon.closeSnapshot(this.#db, this.#number);
    this.#number = 0;
  }

  /**
   * Returns the number of `snapshot` in the addon, or 0 if no snapshot is given. Throws unless it is
   * an open snapshot of the database `db`.
   * @param {unknown} snapshot
   * @param {number} db
   * @returns {number}
   */
  static numberOf(snapshot, db) {
    if (snapshot === undefined || snapshot === null) return 0;
    if (!(snapshot instanceof Snapshot)) {
      throw invalidArgument("snapshot", "the result of db.snapshot()", snapshot);
    }
    if (snapshot.#number === 0) throw codedError("LEVEL_SNAPSHOT_NOT_OPEN", "Snapshot is not open");
    if (snapshot.#db !== db) {
      throw codedError("BEACHDB_INVALID_ARGUMENT", "the snapshot belongs to another database");
    }
    return snapshot.#number;
  }
}

module.exports = { Snapshot };
