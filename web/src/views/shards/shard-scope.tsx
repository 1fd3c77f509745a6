import type { ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import { shownShard } from "../../api/client";
import type { Shard } from "../../api/types";
import { Empty, Loaded } from "../../components/states";
import { useReply } from "../../hooks/use-query";
import { useStore } from "../../hooks/use-store";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";
import { readableOn, slotsOf } from "./model";

const POLL_MS = 5000;

function titleOf(shard: Shard): string {
  const whole = shard.whole_databases;
  const databases = whole.length > 0 ? `, whole databases ${whole.join(", ")}` : "";
  return `Shard ${shard.number}: slots ${slotsOf(shard)}${databases}`;
}

function Picker({ shards, children }: { shards: Shard[]; children: ComponentChildren }) {
  const wanted = useStore(shownShard);
  // The shard may have split or moved away.
  const shown = (shards.find(({ number }) => number === wanted) ?? shards[0])?.number;
  useLayoutEffect(() => shownShard.set(shown), [shown, wanted]);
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
          onChange={(event) => shownShard.set(Number(event.currentTarget.value))}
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
      {shown === wanted && <Scoped key={shown}>{children}</Scoped>}
    </>
  );
}

/** A new key discards everything that the view has loaded from another shard. */
function Scoped({ children }: { children: ComponentChildren }) {
  return <>{children}</>;
}

function LiveScope({ children }: { children: ComponentChildren }) {
  return (
    <Loaded query={useReply("cluster", {}, POLL_MS)}>
      {({ status }) => (
        <Picker shards={status.sharding ? readableOn(status.sharding, status.node) : []}>
          {children}
        </Picker>
      )}
    </Loaded>
  );
}

/** On a sharded node, lets the user choose the replica whose data a view shows. */
export function ShardScope({ children }: { children: ComponentChildren }) {
  return useSession().sharded ? <LiveScope>{children}</LiveScope> : <>{children}</>;
}
