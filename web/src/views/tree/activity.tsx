import type { Job } from "../../api/types";
import { EventBadge, EventList } from "../../components/event-list";
import { Card, Meter } from "../../components/layout";
import { Loaded } from "../../components/states";
import { useEvents } from "../../hooks/use-events";
import { bytes, count, duration, percent } from "../../lib/format";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";

const POLL_MS = 3000;
const RECENT_EVENTS = 4;

function RunningJob({ job }: { job: Job }) {
  const source = job.input_level < 0 ? "Memtable" : `Level ${job.input_level}`;
  const tables = job.inputs?.length ? `: ${count(job.inputs.length, "table")}` : "";
  return (
    <li class="row plain running">
      <span class="row-time">Running</span>
      <span class="row-kind">
        <EventBadge kind={job.kind} />
      </span>
      <span class="row-text">
        {source} → level {job.output_level}
        {tables} ({bytes(job.input_bytes)})<span class="muted small">{job.explanation}</span>
      </span>
      <span class="row-end">
        {percent(job.progress)} in {duration(job.micros)}
        <Meter label={`Progress of the ${job.kind}`} fraction={job.progress} tone="sand" />
      </span>
    </li>
  );
}

/** Lists the running jobs, followed by the jobs that finished last. */
export function Activity({ jobs }: { jobs: Job[] }) {
  const log = useEvents(POLL_MS);
  const idle =
    useSession().mode === "directory"
      ? "A directory shows jobs only after they have finished."
      : "No flush or compaction is running.";
  return (
    <Card
      title="Activity"
      subtitle={jobs.length > 0 ? `${count(jobs.length, "job")} running` : idle}
      actions={<a href={href("events")}>All events</a>}
    >
      <div>
        <ul class="rows" aria-label="Running jobs">
          {jobs.map((job) => (
            <RunningJob key={job.id} job={job} />
          ))}
        </ul>
        <Loaded query={log}>
          {({ events }) => (
            <EventList
              events={events
                .filter(({ event }) => event.output_level !== undefined)
                .slice(0, Math.max(RECENT_EVENTS - jobs.length, 1))}
            />
          )}
        </Loaded>
      </div>
    </Card>
  );
}
