import { Badge } from "../../components/layout";
import { bytes, count } from "../../lib/format";

interface ValueType {
  title: string;
  tone: string;
  /** The singular and the plural of one element. The size of a type without elements is in bytes. */
  element?: [string, string];
  columns: string[];
  /** The titles of the forward and the reverse order. */
  ends?: [string, string];
}

const TYPES: Record<string, ValueType> = {
  string: { title: "string", tone: "neutral", columns: [] },
  hash: { title: "hash", tone: "info", element: ["field", "fields"], columns: ["Field", "Value"] },
  list: {
    title: "list",
    tone: "ok",
    element: ["element", "elements"],
    columns: ["Index", "Element"],
    ends: ["From the left", "From the right"],
  },
  set: { title: "set", tone: "violet", element: ["member", "members"], columns: ["Member"] },
  zset: {
    title: "sorted set",
    tone: "sand",
    element: ["member", "members"],
    columns: ["Member", "Score"],
    ends: ["Lowest score first", "Highest score first"],
  },
  stream: {
    title: "stream",
    tone: "error",
    element: ["entry", "entries"],
    columns: ["ID", "Fields"],
    ends: ["Oldest first", "Newest first"],
  },
  "ReJSON-RL": { title: "JSON", tone: "info", columns: [] },
  "MBbloom--": { title: "Bloom filter", tone: "violet", element: ["item", "items"], columns: [] },
};

export const TYPE_NAMES = Object.keys(TYPES);

export function valueType(type: string): ValueType {
  return (
    TYPES[type] ?? { title: type, tone: "neutral", element: ["element", "elements"], columns: [] }
  );
}

export function endsOf(type: string): [string, string] {
  return valueType(type).ends ?? ["From the start", "From the end"];
}

export function valueSize(type: string, size: number): string {
  const { element } = valueType(type);
  return element ? count(size, ...element) : bytes(size);
}

export function TypeBadge({ type }: { type: string }) {
  const { title, tone } = valueType(type);
  return <Badge tone={tone}>{title}</Badge>;
}
