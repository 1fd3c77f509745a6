import assert from "node:assert/strict";
import { test } from "node:test";
import { hexDump, runs, toBytes, toText } from "../../src/lib/escaped";
import { bytes, compact, duration } from "../../src/lib/format";
import { indentJson } from "../../src/lib/json";
import { href, parseRoute } from "../../src/lib/route";
import { crumbs } from "../../src/views/keys/place";

test("escaped text decodes to its bytes", () => {
  assert.equal(toBytes(String.raw`a\x00\xffé🐚`), "a\x00\xff\xc3\xa9\xf0\x9f\x90\x9a");
  assert.equal(toBytes(String.raw`\\x41`), String.raw`\x41`);
});

test("decoded keys sort as bytes, unlike their UTF-16 text", () => {
  const keys = [String.raw`\x00`, "A", "\uff5e", "🐚", String.raw`\xff`];
  assert.deepEqual(keys.map(toBytes).sort(), keys.map(toBytes));
});

test("a doubled backslash does not start a binary run", () => {
  assert.deepEqual(runs(String.raw`a\\x00\x01\x02b`), [
    { text: String.raw`a\\x00`, binary: false },
    { text: String.raw`\x01\x02`, binary: true },
    { text: "b", binary: false },
  ]);
});

test("a value is text if its only escapes are backslashes and white space", () => {
  assert.equal(toText(String.raw`a\x0a\\x00`), "a\n\\x00");
  assert.equal(toText(String.raw`a\x00`), null);
});

test("a hex dump aligns its last line", () => {
  assert.equal(hexDump("ab\x00", 2), "0000  61 62  ab\n0002  00     ·");
});

test("indenting JSON changes only white space outside of strings", () => {
  assert.equal(
    indentJson(String.raw`{"a":[12345678901234567890,{}],"a":"\" ,{"}`),
    '{\n  "a": [\n    12345678901234567890,\n    {}\n  ],\n  "a": "\\" ,{"\n}',
  );
  for (const other of ["42", '{"cut":', ""]) assert.equal(indentJson(other), null);
});

test("a link keeps any key, including the empty one", () => {
  for (const key of ["", "a b+c", "?&=#%/:", String.raw`\xff`, "🐚"]) {
    const link = new URL(href("keys", { key, db: undefined }), "http://localhost/").hash;
    assert.deepEqual(parseRoute(link), { view: "keys", parameters: { key } });
  }
  assert.equal(parseRoute("").view, "overview");
});

test("a prefix splits after each delimiter", () => {
  const prefixes = (text: string, delimiter: string) =>
    crumbs(text, delimiter).map((c) => c.prefix);
  assert.deepEqual(prefixes("a::b", ":"), ["a:", "a::", "a::b"]);
  assert.deepEqual(prefixes("a:b", ""), ["a:b"]);
  assert.deepEqual(prefixes("", ":"), []);
});

test("numbers round up into the next unit", () => {
  assert.deepEqual([0, 1023, 1536, 2 ** 20 - 1].map(bytes), [
    "0\u00a0B",
    "1023\u00a0B",
    "1.5\u00a0KiB",
    "1\u00a0MiB",
  ]);
  assert.deepEqual([0.5, 999.9, 12_345_678].map(compact), ["0.5", "1k", "12.3M"]);
  assert.deepEqual([0.4, 1500, 61e6, 9e10].map(duration), [
    "400\u00a0ns",
    "1.5\u00a0ms",
    "1 min 1 s",
    "1 d 1 h",
  ]);
});
