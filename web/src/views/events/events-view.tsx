import { useState } from "preact/hooks";
import { Choice, SearchField } from "../../components/controls";
import { EventList } from "../../components/event-list";
import { PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, NeedsRight } from "../../components/states";
import { type NumberedEvent, useEvents } from "../../hooks/use-events";
import { useSlice } from "../../hooks/use-pages";
import { integer, label } from "../../lib/format";
import { href, type Route } from "../../lib/route";
import { replaceRoute } from "../../shell/browser";
import { useSession } from "../../shell/session";

const POLL_MS = 2000;

type Props = Pick<Route, "parameters">;

function countKinds(events: NumberedEvent[]): [kind: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { event } of events) counts.set(event.event, (counts.get(event.event) ?? 0) + 1);
  return [...counts].sort(([a], [b]) => a.localeCompare(b));
}

function Log({ live, parameters }: Props & { live: NumberedEvent[] }) {
  const { kind = "", text = "" } = parameters;
  const [frozen, setFrozen] = useState<NumberedEvent[] | null>(null);
  const events = frozen ?? live;
  const needle = text.toLowerCase();
  const matches = events.filter(
    ({ event }) =>
      (kind === "" || event.event === kind) &&
      (needle === "" || Object.values(event).join(" ").toLowerCase().includes(needle)),
  );
  const [page, paging] = useSlice(matches, 50, `${kind} ${text}`);
  const filter = (change: Route["parameters"]) =>
    replaceRoute(href("events", { ...parameters, ...change }));
  const options = [["", events.length] as const, ...countKinds(events)];

  return (
    <section class="card" aria-label="Event log">
      <div class="toolbar">
        <SearchField
          label="Filter by file, reason or text"
          value={text}
          edit={(value) => filter({ text: value || undefined })}
        />
        <button class="button" onClick={() => setFrozen(frozen ? null : live)}>
          {frozen ? "Resume" : "Pause"}
        </button>
      </div>
      <Choice
        label="Kind of event"
        current={kind}
        choose={(value) => filter({ kind: value || undefined })}
        options={options.map(([id, count]) => [
          id,
          <>
            {label(id || "all")} <span class="muted">{integer(count)}</span>
          </>,
        ])}
      />
      {matches.length > 0 ? (
        <EventList events={page} />
      ) : (
        <Empty icon="list" title={events.length > 0 ? "No event matches" : "No events yet"}>
          {events.length > 0
            ? "Change the filter to see more."
            : "Flushes, compactions and write stalls appear here when they finish."}
        </Empty>
      )}
      <Pager paging={paging} />
    </section>
  );
}

function LiveLog({ parameters }: Props) {
  return (
    <Loaded query={useEvents(POLL_MS)}>
      {({ events }) => <Log live={events} parameters={parameters} />}
    </Loaded>
  );
}

export function EventsView({ parameters }: Props) {
  return (
    <>
      <PageHeader title="Events" subtitle="What the storage engine did and why, newest first." />
      {useSession().reads_all ? (
        <LiveLog parameters={parameters} />
      ) : (
        <NeedsRight right="reads_all" subject="the events" />
      )}
    </>
  );
}
