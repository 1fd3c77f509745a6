// Loads the addon, and converts the keys and values that it returns.
"use strict";

const { loadAddon } = require("./addon-files.js");

/** @import { Bounds, Bytes, Item } from "./addon.js" */

const addon = loadAddon();

// These numbers match Format in src/js.h, and Wanted in src/lookups.cc.
const Format = Object.freeze({ none: 0, utf8: 1, pooled: 2, buffer: 3 });
const Wanted = Object.freeze({ value: 0, expiry: 1 });

/**
 * Returns the Format for one of abstract-level's formats. A view gets an ArrayBuffer of its own.
 * @param {string | undefined} name
 * @returns {number}
 */
function formatOf(name) {
  if (name === "utf8") return Format.utf8;
  return name === "buffer" ? Format.pooled : Format.buffer;
}

/**
 * Converts an item that the addon has returned in `format` to the type that abstract-level expects.
 * @param {unknown} item
 * @param {number} format
 * @returns {Item | undefined}
 */
function fromAddon(item, format) {
  if (format === Format.pooled && typeof item === "string") return Buffer.from(item, "latin1");
  return /** @type {Item | undefined} */ (item);
}

/**
 * Returns the same bytes in a form that later changes to the caller's buffer do not affect.
 * @template {Bytes | undefined} T
 * @param {T} bytes
 * @returns {T | Uint8Array}
 */
function copyOf(bytes) {
  if (!ArrayBuffer.isView(bytes)) return bytes;
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength).slice();
}

/**
 * Works like copyOf for the bounds of a range.
 * @param {Bounds} bounds
 * @returns {Bounds}
 */
function copyOfBounds({ gt, gte, lt, lte }) {
  return { gt: copyOf(gt), gte: copyOf(gte), lt: copyOf(lt), lte: copyOf(lte) };
}

/**
 * Returns the first key after those that start with `prefix`, which ends in an ASCII separator.
 * @param {string} prefix
 */
function endOfPrefix(prefix) {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

module.exports = { Format, Wanted, addon, copyOf, copyOfBounds, endOfPrefix, formatOf, fromAddon };
