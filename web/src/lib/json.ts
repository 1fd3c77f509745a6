const DEPTH_MAX = 32;

function isJsonContainer(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Indents a JSON object or array, and returns null for any other text. It copies each token,
 * because parsing would round large numbers and drop repeated fields.
 */
export function indentJson(text: string): string | null {
  if (!isJsonContainer(text)) return null;
  let depth = 0;
  let result = "";
  const newline = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[^\s"{}[\],:]+|\S/g)) {
    if (token === "{" || token === "[") {
      depth++;
      result += token + newline();
    } else if (token === "}" || token === "]") {
      depth--;
      result += newline() + token;
    } else if (token === ",") {
      result += token + newline();
    } else {
      result += token === ":" ? ": " : token;
    }
  }
  return result;
}
