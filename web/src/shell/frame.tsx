import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { get, lostSince } from "../api/client";
import type { Session } from "../api/types";
import { Empty, Notice } from "../components/states";
import { type Query, useQuery } from "../hooks/use-query";
import { useStore } from "../hooks/use-store";
import { clock } from "../lib/format";
import { href, type Route } from "../lib/route";
import { ClientsView } from "../views/clients/clients-view";
import { ClusterView } from "../views/cluster/cluster-view";
import { CommandsView } from "../views/commands/commands-view";
import { EventsView } from "../views/events/events-view";
import { IndexesView } from "../views/indexes/indexes-view";
import { KeysView } from "../views/keys/keys-view";
import { OverviewView } from "../views/overview/overview-view";
import { catchUp, extend, follows, type Timeline } from "../views/overview/timeline";
import { QueuesView } from "../views/queues/queues-view";
import { ReplicaScope, WithShards } from "../views/shards/shard-scope";
import { ShardsView } from "../views/shards/shards-view";
import { TableView } from "../views/table/table-view";
import { TreeView } from "../views/tree/tree-view";
import { navigate, route } from "./browser";
import { SessionContext } from "./session";
import { SECTIONS, Sidebar } from "./sidebar";

const OVERVIEW_MS = 2000;
// The other views need the overview only for the health indicator and to keep the charts filled.
const BACKGROUND_MS = 5000;

/** Extends the timeline. The server's samples fill the time that the page has missed. */
async function loadTimeline(previous: Timeline | undefined): Promise<Timeline> {
  const latest = await get("overview");
  const hasSamples = latest.counters !== null;
  if (!hasSamples || (previous && follows(previous.latest, latest)))
    return extend(previous, latest);
  // The health matters more than the history, so a failure here only leaves a gap in the charts.
  const { samples } = await get("samples").catch(() => ({ samples: [] }));
  return catchUp(previous, samples, latest);
}

/** Surrounds the current view with the navigation and the state of the connection. */
export function Frame({ session, logOut }: { session: Session; logOut: (() => void) | null }) {
  const current = useStore(route);
  const lost = useStore(lostSince);
  const main = useRef<HTMLElement>(null);
  const section = current.view === "table" ? "tree" : current.view;
  const live = section === "overview" || section === "clients";
  const timeline = useQuery<Timeline>("overview", loadTimeline, ({ samples }) => {
    if (!live) return BACKGROUND_MS;
    // Rates need two samples, so the second one follows sooner.
    return samples.length < 2 ? OVERVIEW_MS / 4 : OVERVIEW_MS;
  });

  // A view loads its data again when it may show other keys.
  const scope = JSON.stringify([session.sharded, session.admin, session.read_prefixes]);

  const page = `${current.view} ${current.parameters.number ?? ""}`;
  const shownPage = useRef(page);
  useLayoutEffect(() => {
    const title = SECTIONS.find(({ view }) => view === section)?.title ?? "Inspector";
    document.title = `${title} · BeachDB`;
    if (shownPage.current === page) return;
    shownPage.current = page;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
    if (live) timeline.refresh();
  }, [page]);

  useLayoutEffect(() => {
    addEventListener("keydown", onShortcut);
    return () => removeEventListener("keydown", onShortcut);
  }, []);

  return (
    <SessionContext.Provider value={session}>
      <button class="button skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <Sidebar
        section={section}
        verdict={timeline.data?.latest.verdict}
        lost={lost !== null}
        logOut={logOut}
      />
      <main class="content" ref={main} tabIndex={-1}>
        {lost !== null && (
          <div class="lost">
            <Notice tone="error" title="Connection lost" retry={timeline.refresh}>
              The server has not answered since {clock(lost)}. The page shows the last data that it
              received, and reconnects by itself.
            </Notice>
          </div>
        )}
        <div class={lost === null ? "view" : "view stale"}>
          <Boundary route={current}>
            <View key={scope} route={current} timeline={timeline} />
          </Boundary>
        </div>
      </main>
    </SessionContext.Provider>
  );
}

function onShortcut(event: KeyboardEvent): void {
  const typing = event.target instanceof Element && event.target.matches("input, select");
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  const section = SECTIONS[Number(event.key) - 1];
  const search = document.querySelector<HTMLElement>("input[type=search]");
  if (section) {
    navigate(href(section.view));
  } else if (event.key === "/" && search) {
    event.preventDefault();
    search.focus();
  }
}

function View({ route, timeline }: { route: Route; timeline: Query<Timeline> }) {
  switch (route.view) {
    case "overview":
      return <OverviewView timeline={timeline} />;
    case "tree":
      return (
        <WithShards>
          <ReplicaScope>
            <TreeView parameters={route.parameters} />
          </ReplicaScope>
        </WithShards>
      );
    case "table":
      return (
        <WithShards>
          <ReplicaScope>
            <TableView parameters={route.parameters} />
          </ReplicaScope>
        </WithShards>
      );
    case "keys":
      return (
        <WithShards>
          <KeysView parameters={route.parameters} />
        </WithShards>
      );
    case "cluster":
      return <ClusterView />;
    case "shards":
      return <ShardsView />;
    case "events":
      return (
        <WithShards>
          <ReplicaScope>
            <EventsView parameters={route.parameters} />
          </ReplicaScope>
        </WithShards>
      );
    case "clients":
      return <ClientsView parameters={route.parameters} timeline={timeline} />;
    case "commands":
      return <CommandsView parameters={route.parameters} />;
    case "queues":
      return (
        <WithShards>
          <QueuesView />
        </WithShards>
      );
    case "indexes":
      return (
        <WithShards>
          <IndexesView />
        </WithShards>
      );
    default:
      return (
        <Empty icon="search" title="This view does not exist">
          Check the address, or go to the <a href={href("overview")}>overview</a>.
        </Empty>
      );
  }
}

/** Keeps the navigation usable if a view throws an exception. */
function Boundary({ route, children }: { route: Route; children: ComponentChildren }) {
  const [error, reset] = useErrorBoundary((thrown) => console.error(thrown)) as [
    Error | undefined,
    () => void,
  ];
  useEffect(reset, [route]);
  if (!error) return <>{children}</>;
  return (
    <Notice tone="error" title="The inspector could not show this view" retry={reset}>
      {error.message}
    </Notice>
  );
}
