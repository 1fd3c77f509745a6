// Runs the conformance suite of abstract-level.
"use strict";

const { BeachLevel } = require("beachdb");
const { newDirectory } = require("./support.js");

/** @type {(options: { test: unknown, factory: (options?: object) => BeachLevel }) => void} */
// @ts-expect-error The suite has no type declarations.
const suite = require("abstract-level/test");
// @ts-expect-error tape has no type declarations.
const test = require("tape");

// tape compares values by throwing many exceptions, whose stack traces would take most of the time.
Error.stackTraceLimit = 0;

suite({ test, factory: (options) => new BeachLevel(newDirectory(), options) });
