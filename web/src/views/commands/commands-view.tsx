import { get } from "../../api/client";
import type { CommandCost } from "../../api/types";
import { Choice } from "../../components/controls";
import { Badge, DataTable, Meter, PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { useSlice } from "../../hooks/use-pages";
import { useQuery } from "../../hooks/use-query";
import { compact, duration, elapsed, integer } from "../../lib/format";
import { href, type Route } from "../../lib/route";
import { replaceRoute } from "../../shell/browser";
import { useSession } from "../../shell/session";
import { costsSince, type Recent, remember, sortCosts } from "./costs";

const POLL_MS = 2000;

type Props = Pick<Route, "parameters">;

function CostTable({ costs, periodMs }: { costs: CommandCost[]; periodMs: number }) {
  const [page, paging] = useSlice(costs, 50);
  const total = costs.reduce((sum, { micros }) => sum + micros, 0);
  if (costs.length === 0) return <Empty icon="bars" title="No command has run in this period" />;
  return (
    <>
      <DataTable label="Commands by cost">
        <thead>
          <tr>
            <th>Command</th>
            <th>Share of the time</th>
            <th class="number">Total time</th>
            <th class="number">Time per call</th>
            <th class="number">Calls</th>
            <th class="number">Calls per second</th>
            <th class="number">Failed</th>
            <th class="number">Rejected</th>
          </tr>
        </thead>
        <tbody>
          {page.map(({ name, calls, micros, failed, rejected, internal }) => (
            <tr key={name}>
              <td>
                <span class="mono">{name.toUpperCase()}</span>{" "}
                {internal && <Badge>The server's own work</Badge>}
              </td>
              <td class="share">
                <Meter fraction={micros / Math.max(total, 1)} label={`Share of ${name}`} />
              </td>
              <td class="number">{duration(micros)}</td>
              <td class="number">{calls > 0 ? duration(micros / calls) : "–"}</td>
              <td class="number">{internal && calls === 0 ? "–" : integer(calls)}</td>
              <td class="number">
                {internal && calls === 0 ? "–" : compact((calls * 1000) / Math.max(periodMs, 1))}
              </td>
              <td class="number">{integer(failed)}</td>
              <td class="number">{integer(rejected)}</td>
            </tr>
          ))}
        </tbody>
      </DataTable>
      <Pager paging={paging} />
    </>
  );
}

function Costs({ recent, parameters }: Props & { recent: Recent }) {
  const { period = "", order = "" } = parameters;
  const { earlier, latest } = recent;
  const before = period === "recent" ? (earlier[0] ?? latest) : undefined;
  const periodMs = latest.uptime_ms - (before?.uptime_ms ?? 0);
  const select = (change: Route["parameters"]) =>
    replaceRoute(href("commands", { ...parameters, ...change }));
  return (
    <section class="card" aria-label="Command costs">
      <div class="toolbar">
        <Choice<string>
          label="Period"
          current={period}
          choose={(value) => select({ period: value || undefined })}
          options={[
            ["", "Since the start"],
            ["recent", "Last minute"],
          ]}
        />
        <Choice<string>
          label="Order"
          current={order}
          choose={(value) => select({ order: value || undefined })}
          options={[
            ["", "By total time"],
            ["average", "By time per call"],
            ["calls", "By calls"],
            ["errors", "By errors"],
          ]}
        />
      </div>
      <CostTable costs={sortCosts(costsSince(before, latest), order)} periodMs={periodMs} />
      <p class="muted small">
        {periodMs > 0 && `The figures cover ${elapsed(periodMs)}. `}
        {before && "They begin at the earliest when you opened this view. "}
        The time of a script or transaction includes the commands in it. The server's own work
        includes building indexes and deleting expired keys.
      </p>
    </section>
  );
}

function LiveCosts({ parameters }: Props) {
  const query = useQuery<Recent>(
    "commands",
    async (previous) => remember(previous, await get("commands")),
    () => POLL_MS,
  );
  return (
    <Loaded query={query}>{(recent) => <Costs recent={recent} parameters={parameters} />}</Loaded>
  );
}

export function CommandsView({ parameters }: Props) {
  return (
    <>
      <PageHeader title="Commands" subtitle="The time that this server spends on each command." />
      {useSession().mode === "directory" ? (
        <Empty icon="bars" title="A directory runs no commands">
          Open the inspector of a running beachd to see the cost of its commands.
        </Empty>
      ) : (
        <LiveCosts parameters={parameters} />
      )}
    </>
  );
}
