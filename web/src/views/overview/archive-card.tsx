import type { Archive, Overview } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Card, type Fact, Facts } from "../../components/layout";
import { Message } from "../../components/message";
import { Notice } from "../../components/states";
import { bytes, elapsed, integer, sentence, utc } from "../../lib/format";

function factsOf(archive: Archive, nowMs: number): Fact[] {
  const { restorable_from_ms: from, restorable_to_ms: to, oldest_unarchived_ms: oldest } = archive;
  const base = archive.last_base_ms === null ? "None yet" : utc(archive.last_base_ms);
  return [
    // A restore names a whole second, and the first second of the range may be incomplete.
    ["Restorable from", from === null ? "–" : utc(Math.min(from + 999, to ?? from))],
    ["Restorable to", to === null ? "–" : utc(to)],
    [
      "Oldest unarchived write",
      oldest === null ? "None" : `${elapsed(Math.max(nowMs - oldest, 1))} ago`,
    ],
    ["Latest base backup", archive.base_in_progress ? `${base}; uploading one now` : base],
    ["Timeline", <span class="mono">{archive.timeline ?? "–"}</span>],
    ["Gaps since the start", integer(archive.gaps)],
    ["Uploaded since the start", bytes(archive.uploaded_bytes)],
    ["Failures since the start", integer(archive.failures)],
  ];
}

export function ArchiveCard({ overview: { archive, now_ms } }: { overview: Overview }) {
  if (!archive) {
    return (
      <Card title="Archive">
        <p class="muted">
          This server keeps no continuous backup. Start it with <code>--archive</code> to be able to
          restore any second.
        </p>
      </Card>
    );
  }
  return (
    <Card title="Archive" subtitle={<EscapedText text={archive.url} />}>
      {archive.problem !== null && (
        <Notice tone="warning" title="The archive makes no progress">
          <Message text={sentence(archive.problem)} />
        </Notice>
      )}
      <Facts facts={factsOf(archive, now_ms)} />
      <p class="muted small">
        The range ends at the last archived write, so its end is old on an idle server.{" "}
        <code>beach backup list</code> also shows earlier ranges and the times of flushes.
      </p>
    </Card>
  );
}
