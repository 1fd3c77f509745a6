// Handles the escaped text in which the server sends keys and values: printable UTF-8 is unchanged,
// a backslash is doubled, and every other byte is written as \xNN.

const ESCAPE = /\\\\|\\x[0-9a-f]{2}/gi;
const PLAIN_ASCII = /^[ -[\]-~]*$/;
const encoder = new TextEncoder();

/** Returns a string with one character per byte. Such strings sort as the engine sorts keys. */
export function toBytes(escaped: string): string {
  if (PLAIN_ASCII.test(escaped)) return escaped;
  return escaped.replace(/\\\\|\\x[0-9a-f]{2}|[^\0-\x7f]/giu, (match) => {
    if (match === "\\\\") return "\\";
    if (match.startsWith("\\")) return String.fromCharCode(parseInt(match.slice(2), 16));
    return String.fromCharCode(...encoder.encode(match));
  });
}

/** Splits escaped text into its characters, where an escape sequence counts as one character. */
export function characters(escaped: string): string[] {
  return escaped.match(/\\\\|\\x[0-9a-f]{2}|[^]/giu) ?? [];
}

/** Splits escaped text into runs of printable text and runs of \xNN sequences. */
export function runs(escaped: string): { text: string; binary: boolean }[] {
  const result: { text: string; binary: boolean }[] = [];
  for (const [text] of escaped.matchAll(/\\\\|\\x[0-9a-f]{2}|\\|[^\\]+/gi)) {
    const binary = /^\\x/i.test(text);
    const last = result.at(-1);
    if (last?.binary === binary) last.text += text;
    else result.push({ text, binary });
  }
  return result;
}

/** Returns the text that `escaped` stands for, or null if it has bytes that are not text. */
export function toText(escaped: string): string | null {
  const allowed: Record<string, string> = {
    "\\\\": "\\",
    "\\x09": "\t",
    "\\x0a": "\n",
    "\\x0d": "\r",
  };
  for (const [match] of escaped.matchAll(ESCAPE)) {
    if (!(match.toLowerCase() in allowed)) return null;
  }
  return escaped.replace(ESCAPE, (match) => allowed[match.toLowerCase()] ?? match);
}

/** Converts hexadecimal digits into a string with one character per byte. */
export function fromHex(hex: string): string {
  return hex.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/** Formats a string of bytes as hexadecimal pairs with spaces between them. */
export function hexPairs(bytes: string): string {
  return Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
}

/** Replaces every byte that is not printable ASCII with a dot. */
export function printable(bytes: string): string {
  return bytes.replace(/[^ -~]/g, "·");
}

/** Formats a string of bytes as lines of an offset, `width` bytes and their characters. */
export function hexDump(bytes: string, width: number): string {
  const lines: string[] = [];
  for (let offset = 0; offset < bytes.length; offset += width) {
    const line = bytes.slice(offset, offset + width);
    const position = offset.toString(16).padStart(4, "0");
    lines.push(`${position}  ${hexPairs(line).padEnd(width * 3)} ${printable(line)}`);
  }
  return lines.join("\n");
}
