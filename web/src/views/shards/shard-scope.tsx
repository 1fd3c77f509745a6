// Decides which shards a view reads. Keys, queues and indexes come from all shards, and the node
// relays the requests for those that it lacks. Only the views of an engine's files let the user
// choose a replica.
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect } from "preact/hooks";
import { shownShard, type Sources } from "../../api/client";
import type { Cluster, Shard, Sharding } from "../../api/types";
import { Empty, Loaded, Notice, Spinner } from "../../components/states";
import { HasTables } from "../../components/table-link";
import { useReply } from "../../hooks/use-query";
import { useStore } from "../../hooks/use-store";
import { href } from "../../lib/route";
import { replaceRoute, route } from "../../shell/browser";
import { useSession } from "../../shell/session";
import { memberName } from "../cluster/member-card";
import { availableOn, leaves, readableOn, shardsOf, slotsOf } from "./model";

const POLL_MS = 2000;

const StatusContext = createContext<Cluster["status"] | null>(null);

function LiveShards({ children }: { children: ComponentChildren }) {
  return (
    <Loaded query={useReply("cluster", {}, POLL_MS)}>
      {({ status }) =>
        status.sharding ? (
          <StatusContext.Provider value={status}>{children}</StatusContext.Provider>
        ) : (
          <Spinner />
        )
      }
    </Loaded>
  );
}

/** Provides the current shards to the other components and hooks of this file. */
export function WithShards({ children }: { children: ComponentChildren }) {
  return useSession().sharded ? <LiveShards>{children}</LiveShards> : <>{children}</>;
}

/** Divides the shards that have some data into those that this node can show, and the others. */
export interface Coverage {
  /** Begins with the `local` shards. */
  shards: Sources;
  /** The shards of which this node has a replica. */
  local: Sources;
  /** Has one text for each other shard, which names the nodes that hold it. */
  missing: string[];
}

const UNSHARDED: Coverage = { shards: [undefined], local: [undefined], missing: [] };

/** Returns a function that finds the coverage of the shards that `select` returns. */
function useCoverageOf(): (select: (sharding: Sharding) => Shard[]) => Coverage {
  const status = useContext(StatusContext);
  return (select) => {
    if (!status?.sharding) return UNSHARDED;
    const local = readableOn(status.sharding, status.node);
    const available = availableOn(status.sharding, status.node, status.cluster_version);
    const selected = select(status.sharding);
    const numbersOf = (shards: Shard[]) =>
      shards.filter((shard) => selected.includes(shard)).map(({ number }) => number);
    const describe = ({ number, replicas }: Shard) => {
      const holders = status.members.filter(({ id }) =>
        replicas.some(({ node, state }) => node === id && state === "live"),
      );
      if (holders.length === 0) return `Shard ${number} is on no live node.`;
      return `Shard ${number} is on ${holders.map(memberName).join(", ")}. Open the inspector there, or finish the upgrade from release 0.5.0.`;
    };
    return {
      shards: numbersOf(available),
      local: numbersOf(local),
      missing: selected.filter((shard) => !available.includes(shard)).map(describe),
    };
  };
}

/** Returns the coverage of all shards, or of those that `filter` accepts. */
export function useCoverage(filter: (shard: Shard) => boolean = () => true): Coverage {
  return useCoverageOf()((sharding) => leaves(sharding).filter(filter));
}

/**
 * Returns a function that finds the coverage of a database, or of one of its keys. Each replica has
 * its own raw keys, so their shard is that of the surrounding ReplicaScope.
 */
export function useKeyCoverage(): (db: string, key?: string) => Coverage {
  const coverageOf = useCoverageOf();
  return (db, key) =>
    db === "raw" ? UNSHARDED : coverageOf((sharding) => shardsOf(sharding, Number(db), key));
}

/** Says that a view is incomplete, if it is. `subject` is a plural, such as "keys". */
export function MissingShards({ coverage, subject }: { coverage: Coverage; subject: string }) {
  const { missing } = coverage;
  if (missing.length === 0) return null;
  return (
    <Notice tone="info" title={`This node cannot show the ${subject} of some shards`}>
      {missing.slice(0, 2).join(" ")} <a href={href("shards")}>See all shards.</a>
    </Notice>
  );
}

/** A new key discards everything that the view has loaded from another shard. */
function Scoped({ children }: { children: ComponentChildren }) {
  return <>{children}</>;
}

/** Sends the requests of the children to `shard`, if there is one. */
function InShard({ shard, children }: { shard: number | undefined; children: ComponentChildren }) {
  const shown = useStore(shownShard);
  useLayoutEffect(() => {
    if (shard !== undefined) shownShard.set(shard);
  }, [shard, shown]);
  return shard === undefined || shard === shown ? <Scoped key={shard}>{children}</Scoped> : null;
}

/** Sends the requests of the children to the shard of a key. */
export function KeyScope(props: { coverage: Coverage; children: ComponentChildren }) {
  const { shards, local, missing } = props.coverage;
  if (shards.length > 0) {
    return (
      <HasTables.Provider value={local.length > 0}>
        <InShard shard={shards[0]}>{props.children}</InShard>
      </HasTables.Provider>
    );
  }
  return (
    <Empty icon="slots" title="This node cannot show the key's shard">
      {missing.join(" ")}
    </Empty>
  );
}

function titleOf(shard: Shard): string {
  const whole = shard.whole_databases;
  const databases = whole.length > 0 ? `, whole databases ${whole.join(", ")}` : "";
  return `Shard ${shard.number}: slots ${slotsOf(shard)}${databases}`;
}

function Picker({ shards, children }: { shards: Shard[]; children: ComponentChildren }) {
  const { view, parameters } = useStore(route);
  const choose = (shard: number | string) => replaceRoute(href(view, { ...parameters, shard }));
  // A link without a shard stays in the latest one. That shard may have split or moved away.
  const wanted = Number(parameters.shard ?? shownShard.get());
  const shown = (shards.find(({ number }) => number === wanted) ?? shards[0])?.number;
  useLayoutEffect(() => {
    if (shown !== undefined && parameters.shard !== String(shown)) choose(shown);
  }, [shown, parameters]);
  if (shown === undefined) {
    return (
      <Empty icon="slots" title="This node has no replica of any shard">
        The <a href={href("shards")}>shards</a> view shows which nodes hold the data.
      </Empty>
    );
  }
  return (
    <>
      <div class="actions">
        <select
          aria-label="Shard"
          value={shown}
          onChange={(event) => choose(event.currentTarget.value)}
        >
          {shards.map((shard) => (
            <option key={shard.number} value={shard.number}>
              {titleOf(shard)}
            </option>
          ))}
        </select>
        <span class="muted small">
          This view covers one of this node's replicas. <a href={href("shards")}>See all shards.</a>
        </span>
      </div>
      <InShard shard={shown}>{children}</InShard>
    </>
  );
}

/** On a sharded node, lets the user choose a replica, and keeps the choice in the URL. */
export function ReplicaScope({ children }: { children: ComponentChildren }) {
  const status = useContext(StatusContext);
  if (!status?.sharding) return <>{children}</>;
  return <Picker shards={readableOn(status.sharding, status.node)}>{children}</Picker>;
}
