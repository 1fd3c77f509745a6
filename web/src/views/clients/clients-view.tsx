import type { Client } from "../../api/types";
import { Chart } from "../../components/chart";
import { Choice, SearchField } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Badge, Card, DataTable, PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, NeedsRight } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import type { Query } from "../../hooks/use-query";
import { bytes, compact, count, elapsed, label } from "../../lib/format";
import { href, type Route } from "../../lib/route";
import { replaceRoute } from "../../shell/browser";
import { useSession } from "../../shell/session";
import type { Timeline } from "../overview/timeline";

const POLL_MS = 2000;

const TONES: Record<string, string> = {
  blocked: "sand",
  subscribed: "violet",
  transaction: "info",
  monitor: "ok",
  normal: "neutral",
};

type Props = Pick<Route, "parameters">;

function Connections({ timeline: { samples } }: { timeline: Timeline }) {
  return (
    <Card
      title="Connections"
      subtitle="A blocked client waits in a command such as BLPOP, or for the end of CLIENT PAUSE"
    >
      <Chart
        label="connections"
        timesMs={samples.map((sample) => sample.timeMs)}
        series={[
          { name: "Connected", color: "info", values: samples.map((s) => s.connections ?? null) },
          { name: "Blocked", color: "sand", values: samples.map((s) => s.blocked ?? null) },
        ]}
        format={compact}
        top={4}
      />
    </Card>
  );
}

function ClientRow({ client }: { client: Client }) {
  const { name, library, library_version: version, subscriptions, unsent_bytes: unsent } = client;
  return (
    <tr>
      <td class="number">{client.id}</td>
      <td class="text">
        <EscapedText text={name || client.address} />
        <div class="muted small">
          {[name && client.address, `${library} ${version}`.trim()].filter(Boolean).join(" · ")}
        </div>
      </td>
      <td>
        <Badge tone={TONES[client.state]}>{client.paused ? "Paused" : label(client.state)}</Badge>
        {subscriptions > 0 && <div class="muted small">{count(subscriptions, "subscription")}</div>}
      </td>
      <td class="mono">{client.command?.replace("|", " ").toUpperCase() ?? "–"}</td>
      <td class="number">{elapsed(client.idle_ms)}</td>
      <td class="number">{elapsed(client.age_ms)}</td>
      <td>{client.user || "–"}</td>
      <td class="number">{client.db}</td>
      <td class="number">
        {bytes(client.memory_bytes)}
        {unsent > 0 && <div class="muted small">{bytes(unsent)} unread</div>}
      </td>
    </tr>
  );
}

function ClientTable({ clients }: { clients: Client[] }) {
  return (
    <DataTable label="Clients">
      <thead>
        <tr>
          <th class="number">ID</th>
          <th>Client</th>
          <th>State</th>
          <th>Latest command</th>
          <th class="number">Idle</th>
          <th class="number">Connected</th>
          <th>User</th>
          <th class="number">Database</th>
          <th class="number">Memory</th>
        </tr>
      </thead>
      <tbody>
        {clients.map((client) => (
          <ClientRow key={client.id} client={client} />
        ))}
      </tbody>
    </DataTable>
  );
}

function ClientList({ parameters }: Props) {
  const { state = "", text = "" } = parameters;
  // The server expects escaped text, and would reject a backslash that is not yet complete.
  const filters = { state, text: text.replaceAll("\\", "\\\\") };
  const query = usePages("clients", { ...filters, limit: 50 }, POLL_MS);
  const filter = (change: Route["parameters"]) =>
    replaceRoute(href("clients", { ...parameters, ...change }));
  return (
    <section class="card" aria-label="Client list">
      <div class="toolbar">
        <SearchField
          label="Filter by address, name, user or library"
          value={text}
          edit={(value) => filter({ text: value || undefined })}
        />
        <Choice
          label="State"
          current={state}
          choose={(value) => filter({ state: value || undefined })}
          options={["", ...Object.keys(TONES)].map((id) => [id, label(id || "all")])}
        />
      </div>
      <Loaded query={query}>
        {({ clients, next, examined }) =>
          clients.length > 0 ? (
            <ClientTable clients={clients} />
          ) : (
            <Empty icon="plug" title={examined > 0 ? "No client matches" : "No clients"}>
              {next !== null && "The search has stopped early. Choose Next to continue it."}
            </Empty>
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </section>
  );
}

export function ClientsView({ parameters, timeline }: Props & { timeline: Query<Timeline> }) {
  const { mode, admin } = useSession();
  return (
    <>
      <PageHeader title="Clients" subtitle="The connections of this server, oldest first." />
      {mode === "directory" ? (
        <Empty icon="plug" title="A directory has no clients">
          Open the inspector of a running beachd to see its connections.
        </Empty>
      ) : (
        <>
          <Loaded query={timeline}>{(data) => <Connections timeline={data} />}</Loaded>
          {admin ? (
            <ClientList parameters={parameters} />
          ) : (
            <NeedsRight right="admin" subject="the list of clients" />
          )}
        </>
      )}
    </>
  );
}
