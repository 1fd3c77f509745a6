import { useContext } from "preact/hooks";
import type { Explanation, Step } from "../../api/types";
import { Badge, Meter } from "../../components/layout";
import { Loaded } from "../../components/states";
import { HasTables, TableLink } from "../../components/table-link";
import { useReply } from "../../hooks/use-query";
import { bytes, count, duration, entries, integer, label, levelName } from "../../lib/format";
import { groupNeighbours } from "../../lib/groups";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";
import { VALUE_TABLES } from "../tree/model";

const FINDINGS: Record<string, [title: string, tone: string, meaning: string]> = {
  not_searched: ["Not searched", "neutral", "Newer data had already decided the result."],
  out_of_range: ["Out of range", "neutral", "No key range here contains the key."],
  filtered: ["Filtered", "info", "The Bloom filter showed that the key is not here."],
  absent: ["Absent", "warning", "The search found no version of the key."],
  value: ["Found", "ok", "The newest version of the key is here."],
  reference: ["Found", "ok", "The newest version is here, and refers to a value table."],
  separated_value: ["Read", "ok", "The large value itself is here."],
  tombstone: ["Deleted", "error", "The newest version of the key is a tombstone."],
  range_deleted: ["Range deleted", "error", "A range delete covers the key."],
  expired: ["Expired", "error", "The newest version of the key has expired."],
};

const ANSWERS: Record<string, string> = {
  value: "found a value",
  absent: "found no version of the key",
  tombstone: "found a tombstone",
  range_deleted: "found a range delete",
  expired: "found an expired value",
};

/** Returns true for two tables of one level that the read passed over for the same reason. */
function skippedAlike(a: Step, b: Step): boolean {
  const skipped = a.finding === "out_of_range" || a.finding === "not_searched";
  const alike = a.place === b.place && a.level === b.level && a.finding === b.finding;
  return skipped && alike && a.place === "table";
}

/** Tells the reference to a large value apart from the value, which are both reported as found. */
function findingOf(step: Step, steps: Step[]): string {
  if (step.finding !== "value" || steps.at(-1)?.level !== VALUE_TABLES) return step.finding;
  return step.level === VALUE_TABLES ? "separated_value" : "reference";
}

function StepName({ step, tables }: { step: Step; tables: number }) {
  const level = step.level === undefined ? "" : levelName(step.level);
  if (tables > 1) return <>{`${level}, ${count(tables, "table")}`}</>;
  if (step.place === "memtable") {
    return <>{`${step.active ? "Active" : "Full"} memtable, ${entries(step.entries ?? 0)}`}</>;
  }
  if (step.place === "level") return <>{`${level}, ${count(step.tables ?? 0, "table")}`}</>;
  if (step.table === undefined) return <>{label(step.place)}</>;
  return (
    <>
      {level ? `${level}, ${step.place}` : label(step.place)} <TableLink number={step.table} />
    </>
  );
}

function BlockSearch({ step: { block, table } }: { step: Step }) {
  const { admin } = useSession();
  const hasTable = useContext(HasTables);
  if (!block) return null;
  const name = `block ${integer(block.index)}`;
  return (
    <>
      The read took{" "}
      {admin && hasTable ? (
        <a href={href("table", { number: table, part: block.index })}>{name}</a>
      ) : (
        name
      )}{" "}
      ({bytes(block.bytes)}) from {block.cached ? "the block cache" : "the file"}, and compared{" "}
      {integer(block.compared)} of its {entries(block.entries)}.
    </>
  );
}

function Steps({ explanation }: { explanation: Explanation }) {
  const { answer, nanos, steps, seqno, text } = explanation;
  return (
    <>
      <p>
        The read {ANSWERS[answer] ?? `ended with “${label(answer)}”`}
        {seqno > 0 && ` with sequence number ${integer(seqno)}`}, and took{" "}
        <strong>{duration(nanos / 1000)}</strong>.
      </p>
      <ol class="steps" aria-label="Steps of the read">
        {groupNeighbours(steps, skippedAlike).map((group) => {
          const [step] = group;
          const stepNanos = group.reduce((sum, member) => sum + member.nanos, 0);
          const [title, tone, meaning] = FINDINGS[findingOf(step, steps)] ?? [
            label(step.finding),
            "neutral",
            "",
          ];
          return (
            <li class={`tone-${tone}`}>
              <div>
                <strong>
                  <StepName step={step} tables={group.length} />
                </strong>{" "}
                <Badge tone={tone}>{title}</Badge>
                <p class="muted small">
                  {meaning} {step.opened && "The read had to open the file."}{" "}
                  <BlockSearch step={step} />
                </p>
              </div>
              {stepNanos > 0 && (
                <span class="row-end">
                  {duration(stepNanos / 1000)}
                  <Meter label="Share of the time" fraction={stepNanos / nanos} />
                </span>
              )}
            </li>
          );
        })}
      </ol>
      <details>
        <summary class="muted small">The same trace as text</summary>
        <pre>{text}</pre>
      </details>
    </>
  );
}

export function ReadPath({ db, name }: { db: string; name: string }) {
  const query = useReply("explain", { db, key: name });
  return <Loaded query={query}>{(explanation) => <Steps explanation={explanation} />}</Loaded>;
}
