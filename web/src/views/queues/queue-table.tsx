import type { Queue, Queues } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Badge, DataTable } from "../../components/layout";
import { count, elapsed, integer } from "../../lib/format";
import { href } from "../../lib/route";
import { TypeBadge } from "../keys/value-type";

// A job's time comes from the producer's clock, which may be slightly ahead of the server's.
const CLOCK_TOLERANCE_MS = 1000;

function Unknown() {
  return <span class="muted">Unknown</span>;
}

function OldestJob({ queue: { length, oldest_job: job } }: { queue: Queue }) {
  if (length === 0) return <>–</>;
  if (job === null) return <Unknown />;
  const { since, age_ms: age } = job;
  if (since === "due")
    return <>{age < 0 ? `Due in ${elapsed(-age)}` : `Due for ${elapsed(age)}`}</>;
  if (age < -CLOCK_TOLERANCE_MS) return <span class="muted">The clocks differ</span>;
  return <>{elapsed(Math.max(age, 0))}</>;
}

function Tally({ value, complete }: { value: number; complete: boolean }) {
  if (complete) return <>{integer(value)}</>;
  return value === 0 ? <Unknown /> : <>at least {integer(value)}</>;
}

function QueueRow({ queue, reply }: { queue: Queue; reply: Queues }) {
  const { db, key, type, waiters, receipt_age_ms: receiptAge, return_age_ms: returnAge } = queue;
  return (
    <tr>
      <td class="text">
        <a href={href("keys", { db, key })}>
          <EscapedText text={key} />
        </a>{" "}
        {queue.protection === "none" && <Badge tone="sand">No receipts</Badge>}{" "}
        {queue.wrong_type && (
          <>
            <Badge tone="error">Jobs cannot return</Badge>
            <div class="muted small">The key has another type now. Delete or rename it.</div>
          </>
        )}
      </td>
      <td class="number">{integer(queue.length)}</td>
      <td class="number">
        <OldestJob queue={queue} />
      </td>
      <td class="number">{waiters === null ? <Unknown /> : integer(waiters)}</td>
      <td class="number">
        <Tally value={queue.receipts} complete={reply.receipts_complete} />
        {queue.receipt_jobs > queue.receipts && ` (${count(queue.receipt_jobs, "job")})`}
        {receiptAge !== null && (
          <div class="muted small">
            oldest {!reply.receipts_complete && "at least "}
            {elapsed(receiptAge)}
          </div>
        )}
      </td>
      <td class="number">
        <Tally value={queue.returns} complete={reply.returns_complete} />
        {returnAge !== null && <div class="muted small">latest {elapsed(returnAge)} ago</div>}
      </td>
      <td class="number">{db}</td>
      <td class="tight">{type === null ? "–" : <TypeBadge type={type} />}</td>
    </tr>
  );
}

export function QueueTable({ reply }: { reply: Queues }) {
  return (
    <DataTable label="Queues">
      <thead>
        <tr>
          <th>Queue</th>
          <th class="number">Length</th>
          <th class="number">Oldest job</th>
          <th class="number">Waiting workers</th>
          <th class="number">Open receipts</th>
          <th class="number">Returned here</th>
          <th class="number">Database</th>
          <th>Type</th>
        </tr>
      </thead>
      <tbody>
        {reply.queues.map((queue) => (
          <QueueRow key={`${queue.db} ${queue.key}`} queue={queue} reply={reply} />
        ))}
      </tbody>
    </DataTable>
  );
}
