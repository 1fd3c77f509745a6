// Encodes operations for the addon, in the format that src/write_group.h describes. Keys and values
// are copied at once, so the caller may reuse its buffers.
"use strict";

const { checkInteger, invalidArgument } = require("./errors.js");
const { Snapshot } = require("./snapshot.js");

/** @import { Bytes } from "./addon.js" */

/**
 * The options of a write or of one of its operations, as the user passed them.
 * @typedef {{ ttl?: unknown, expiresAt?: unknown, conditions?: unknown, sync?: unknown, transaction?: unknown }} Options
 */

/** @typedef {Options & { type: "put" | "del", key: Bytes, value?: Bytes }} Operation */

const Kind = Object.freeze({
  put: 1,
  putExpiring: 2,
  del: 3,
  ifAbsent: 4,
  ifEqual: 5,
  ifUnchanged: 6,
  endBuffered: 7,
  endSynced: 8,
  deleteRange: 9,
  defaultExpiry: 10,
  add: 11,
  append: 12,
  commit: 13,
});

// A loop copies an ASCII string up to this length faster than a call into Node does.
const SHORT_STRING = 32;
// A longer string is measured. For a shorter one, three bytes are reserved for each code unit.
const LONG_STRING = 1 << 14;

/** A precondition of a write, with its key and value already encoded. */
class Condition {
  /**
   * @param {number} kind
   * @param {Bytes} key
   * @param {Bytes | Snapshot} [operand]
   */
  constructor(kind, key, operand) {
    this.kind = kind;
    this.key = key;
    this.operand = operand;
  }
}

/**
 * Returns the time at which a value expires, in milliseconds since 1970, or 0 if it has no TTL.
 * @param {Options} options
 * @returns {number}
 */
function expiryOf({ ttl, expiresAt }) {
  if (ttl === undefined && expiresAt === undefined) return 0;
  if (expiresAt === undefined) return Date.now() + checkInteger("ttl", ttl, 1);
  if (ttl !== undefined) throw invalidArgument("ttl", "left out if expiresAt is given", ttl);
  return checkInteger("expiresAt", expiresAt instanceof Date ? expiresAt.getTime() : expiresAt, 1);
}

/**
 * Returns the options that hold the expiry of an operation of an array batch. abstract-level has
 * copied the options of the batch into each operation, except those that a hook has added.
 * @param {Options} operation
 * @param {Options} batch
 * @returns {Options}
 */
function expiryInBatch(operation, batch) {
  if (batch.ttl === undefined && batch.expiresAt === undefined) return operation;
  const ttl = operation.ttl === batch.ttl ? undefined : operation.ttl;
  const expiresAt = operation.expiresAt === batch.expiresAt ? undefined : operation.expiresAt;
  if (ttl !== undefined || expiresAt !== undefined) return { ttl, expiresAt };
  return "ttl" in operation || "expiresAt" in operation ? batch : operation;
}

/** A growing buffer of operations. A method that throws may leave a partial operation behind. */
class Operations {
  #db;
  length = 0;
  /**
   * The snapshots that the conditions refer to.
   * @type {Snapshot[]}
   */
  snapshots = [];
  /**
   * The numbers of the transactions that are committed.
   * @type {number[]}
   */
  transactions = [];

  /** @param {number} db */
  constructor(db) {
    this.#db = db;
    this.buffer = Buffer.allocUnsafe(1024);
  }

  /**
   * @param {Bytes} key
   * @param {Bytes | undefined} value
   * @param {Options} options
   */
  put(key, value, options) {
    const expiry = expiryOf(options);
    this.#byte(expiry === 0 ? Kind.put : Kind.putExpiring);
    this.#bytes(key);
    this.#bytes(value);
    if (expiry !== 0) this.length = this.#reserve(8).writeDoubleLE(expiry, this.length);
  }

  /** @param {Bytes} key */
  del(key) {
    this.#byte(Kind.del);
    this.#bytes(key);
  }

  /**
   * @param {Operation} operation
   * @param {Options} [expiry]
   */
  add(operation, expiry = operation) {
    if (operation.type === "put") this.put(operation.key, operation.value, expiry);
    else this.del(operation.key);
  }

  /**
   * @param {Bytes | undefined} begin
   * @param {Bytes | undefined} end
   */
  deleteRange(begin, end) {
    this.#byte(Kind.deleteRange);
    this.#bytes(begin);
    this.#bytes(end);
  }

  /**
   * Sets the expiry time of the later puts of this write that have none of their own.
   * @param {number} expiry A result of expiryOf.
   */
  setDefaultExpiry(expiry) {
    this.#byte(Kind.defaultExpiry);
    this.length = this.#reserve(8).writeDoubleLE(expiry, this.length);
  }

  /**
   * @param {Bytes} key
   * @param {unknown} delta
   */
  addToNumber(key, delta) {
    const isBigInt = typeof delta === "bigint" && BigInt.asIntN(64, delta) === delta;
    if (!isBigInt && !Number.isSafeInteger(delta)) {
      throw invalidArgument("delta", "a safe integer or a signed 64-bit BigInt", delta);
    }
    this.#byte(Kind.add);
    this.#bytes(key);
    const number = BigInt(/** @type {number | bigint} */ (delta));
    this.length = this.#reserve(8).writeBigInt64LE(number, this.length);
  }

  /**
   * @param {Bytes} key
   * @param {Bytes} suffix
   */
  appendToValue(key, suffix) {
    this.#byte(Kind.append);
    this.#bytes(key);
    this.#bytes(suffix);
  }

  /** @param {number} transaction */
  commit(transaction) {
    this.#byte(Kind.commit);
    this.length = this.#reserve(4).writeUInt32LE(transaction, this.length);
    this.transactions.push(transaction);
  }

  /** @param {unknown} conditions */
  require(conditions) {
    if (conditions === undefined) return;
    if (!Array.isArray(conditions) || !conditions.every((item) => item instanceof Condition)) {
      const expected = "an array of the results of db.ifAbsent(), db.ifEqual() or db.ifUnchanged()";
      throw invalidArgument("conditions", expected, conditions);
    }
    for (const { kind, key, operand } of conditions) {
      this.#byte(kind);
      this.#bytes(key);
      if (operand instanceof Snapshot) {
        const number = Snapshot.numberOf(operand, this.#db);
        this.length = this.#reserve(4).writeUInt32LE(number, this.length);
        this.snapshots.push(operand);
      } else if (kind === Kind.ifEqual) {
        this.#bytes(operand);
      }
    }
  }

  /** @param {Operations} other */
  include(other) {
    this.length += other.buffer.copy(this.#reserve(other.length), this.length, 0, other.length);
    for (const snapshot of other.snapshots) this.snapshots.push(snapshot);
  }

  /** @param {boolean} sync */
  endWrite(sync) {
    this.#byte(sync ? Kind.endSynced : Kind.endBuffered);
  }

  /**
   * Removes everything after the first `length` bytes and the first `snapshots` snapshots.
   * @param {number} length
   * @param {number} snapshots
   */
  truncate(length, snapshots) {
    this.length = length;
    if (this.snapshots.length > snapshots) this.snapshots.length = snapshots;
  }

  /**
   * Returns the buffer, with free space for `size` more bytes.
   * @param {number} size
   */
  #reserve(size) {
    if (this.length + size > this.buffer.length) {
      const larger = Buffer.allocUnsafe(2 * this.length + size + 1024);
      this.buffer.copy(larger, 0, 0, this.length);
      this.buffer = larger;
    }
    return this.buffer;
  }

  /** @param {number} value */
  #byte(value) {
    this.#reserve(1)[this.length++] = value;
  }

  /** @param {unknown} data */
  #bytes(data) {
    const start = this.length + 4;
    let size;
    if (typeof data === "string") {
      this.#reserve(4 + (data.length > LONG_STRING ? Buffer.byteLength(data) : 3 * data.length));
      size = this.#string(data, start);
    } else if (ArrayBuffer.isView(data)) {
      size = data.byteLength;
      const bytes =
        data instanceof Uint8Array ? data : new Uint8Array(data.buffer, data.byteOffset, size);
      this.#reserve(4 + size).set(bytes, start);
    } else {
      throw invalidArgument("an encoded key or value", "a string, a Buffer or a Uint8Array", data);
    }
    this.length = this.buffer.writeUInt32LE(size, this.length) + size;
  }

  /**
   * Writes `text` as UTF-8 at `start`, and returns the number of bytes.
   * @param {string} text
   * @param {number} start
   */
  #string(text, start) {
    const { buffer } = this;
    if (text.length <= SHORT_STRING) {
      let bits = 0;
      for (let i = 0; i < text.length; i++) {
        const code = text.charCodeAt(i);
        bits |= code;
        buffer[start + i] = code;
      }
      if (bits < 0x80) return text.length;
    }
    // Some versions of Node write nothing if they are offered 2 GiB or more.
    return buffer.write(text, start, Math.min(buffer.length - start, 2 ** 31 - 1));
  }
}

/**
 * Returns the result of an add in the type of its delta, unless a Number would round it.
 * @param {bigint} sum
 * @param {unknown} delta
 * @returns {number | bigint}
 */
function sumOfAdd(sum, delta) {
  return typeof delta !== "bigint" && Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
}

module.exports = { Condition, Kind, Operations, expiryInBatch, expiryOf, sumOfAdd };
