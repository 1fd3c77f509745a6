import { get } from "../../api/client";
import type { Client, Replies } from "../../api/types";
import { Chart } from "../../components/chart";
import { Choice, SearchField } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Badge, Card, DataTable, PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, NeedsRight } from "../../components/states";
import { usePagedQuery } from "../../hooks/use-pages";
import type { Query } from "../../hooks/use-query";
import { bytes, compact, count, elapsed, integer, label } from "../../lib/format";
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

const ORDERS: [id: string, title: string][] = [
  ["commands", "By commands"],
  ["bytes_received", "By bytes received"],
  ["bytes_sent", "By bytes sent"],
  ["age", "Oldest first"],
];

/** Holds a page of clients, and the clients of the reply before it. */
type ClientPage = Replies["clients"] & { earlier: Client[] };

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

interface RowProps {
  client: Client;
  earlier: Client | undefined;
}

/** Shows a total of a client, and its rate since the earlier reply. */
function Total(props: RowProps & { field: "commands" | "bytes_received" | "bytes_sent" }) {
  const { client, earlier = client, field } = props;
  const rate =
    ((client[field] - earlier[field]) * 1000) / Math.max(client.age_ms - earlier.age_ms, 1);
  const [total, perSecond] = field === "commands" ? [integer, compact] : [bytes, bytes];
  return (
    <td class="number">
      {total(client[field])}
      {rate > 0 && <div class="muted small">{perSecond(rate)}/s</div>}
    </td>
  );
}

function ClientRow({ client, earlier }: RowProps) {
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
      <Total client={client} earlier={earlier} field="commands" />
      <Total client={client} earlier={earlier} field="bytes_received" />
      <Total client={client} earlier={earlier} field="bytes_sent" />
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

function ClientTable({ clients, earlier }: ClientPage) {
  return (
    <DataTable label="Clients">
      <thead>
        <tr>
          <th class="number">ID</th>
          <th>Client</th>
          <th class="number">Commands</th>
          <th class="number">Received</th>
          <th class="number">Sent</th>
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
          <ClientRow
            key={client.id}
            client={client}
            earlier={earlier.find(({ id }) => id === client.id)}
          />
        ))}
      </tbody>
    </DataTable>
  );
}

function ClientList({ parameters }: Props) {
  const { state = "", text = "", order = "commands" } = parameters;
  // The server expects escaped text, and would reject a backslash that is not yet complete.
  const filters = {
    state,
    order: order === "age" ? undefined : order,
    text: text.replaceAll("\\", "\\\\"),
  };
  const query = usePagedQuery<ClientPage>(
    JSON.stringify(filters),
    async (cursor, previous) => ({
      ...(await get("clients", { ...filters, cursor, limit: 50 })),
      earlier: previous?.clients ?? [],
    }),
    { interval: () => POLL_MS },
  );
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
        <Choice
          label="Order"
          current={order}
          choose={(value) => filter({ order: value })}
          options={ORDERS}
        />
      </div>
      <Loaded query={query}>
        {(page) =>
          page.clients.length > 0 ? (
            <ClientTable {...page} />
          ) : (
            <Empty icon="plug" title={page.examined > 0 ? "No client matches" : "No clients"}>
              {page.next !== null && "The search has stopped early. Choose Next to continue it."}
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
      <PageHeader
        title="Clients"
        subtitle="The connections of this server, with their totals since they connected."
      />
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
