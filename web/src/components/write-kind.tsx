import { label } from "../lib/format";
import { Badge } from "./layout";

const KINDS: Record<string, [title: string, tone: string]> = {
  put: ["Put", "info"],
  put_expiring: ["Put with TTL", "sand"],
  put_marked: ["Marked put", "violet"],
  delete: ["Delete", "error"],
  delete_range: ["Range delete", "error"],
};

/** Names the operation that wrote an entry. */
export function WriteKind({ kind }: { kind: string }) {
  const [title, tone] = KINDS[kind] ?? [label(kind), "neutral"];
  return <Badge tone={tone}>{title}</Badge>;
}
