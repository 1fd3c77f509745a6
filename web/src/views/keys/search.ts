// Interprets the text of the search field. The text spells keys as the page shows them, with the
// wildcards of SCAN MATCH. A text without a * is the beginning of a key.

// A token is a byte as \xNN, an escaped backslash or wildcard, or any other character.
const TOKEN = /\\x[0-9a-fA-F]{2}|\\[\\*?[\]]|[^]/gu;
const WILDCARDS = ["*", "?", "["];

/** A search without wildcards has only a prefix, and any other has only a pattern. */
export interface Search {
  /** The escaped text with which the keys begin. */
  prefix: string;
  /** The text of the search field. */
  pattern: string;
}

function tokensOf(text: string): string[] {
  return text.match(TOKEN) ?? [];
}

/** Returns the escaped text of a token. A backslash that escapes nothing stands for itself. */
function literalOf(token: string): string {
  return token === "\\" ? "\\\\" : token.replace(/^\\(?=[*?[\]])/, "");
}

/** Returns the key that the text names, if its wildcards stand for themselves. */
export function keyOf(text: string): string {
  return tokensOf(text).map(literalOf).join("");
}

export function parseSearch(text: string): Search {
  const hasWildcard = tokensOf(text).some((token) => WILDCARDS.includes(token));
  return hasWildcard ? { prefix: "", pattern: text } : { prefix: keyOf(text), pattern: "" };
}

/** Returns the text that parseSearch turns into the search. */
export function textOf({ prefix, pattern }: Search): string {
  return pattern || prefix.replace(/[*?[]/g, "\\$&");
}

/** Returns the search for the same text anywhere in a key, or null if that would find no more. */
export function anywhere(search: Search): Search | null {
  const tokens = tokensOf(textOf(search));
  if (tokens.length === 0 || (tokens[0] === "*" && tokens.at(-1) === "*")) return null;
  const inner = tokens.slice(tokens[0] === "*" ? 1 : 0, tokens.at(-1) === "*" ? -1 : undefined);
  return { prefix: "", pattern: `*${inner.map((t) => (t === "\\" ? "\\\\" : t)).join("")}*` };
}

/**
 * Returns the parameters for a pattern of the search field. Brackets are common in keys, so they
 * match both a set of characters and themselves.
 */
export function patternParameters(pattern: string): { pattern?: string; or_pattern?: string } {
  const tokens = tokensOf(pattern);
  if (tokens.length === 0) return {};
  if (!tokens.includes("*")) tokens.push("*");
  // The backslash that makes a character literal is itself doubled in escaped text.
  const globOf = (isLiteral: (token: string) => boolean) =>
    tokens.map((token) => (isLiteral(token) ? `\\\\${literalOf(token)}` : token)).join("");
  const glob = globOf((token) => token.startsWith("\\"));
  if (!tokens.includes("[")) return { pattern: glob };
  return { pattern: glob, or_pattern: globOf((token) => token.startsWith("\\") || token === "[") };
}
