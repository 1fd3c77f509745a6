// Derives the facts that the page shows from the state of the shards.
import type { Shard, Sharding } from "../../api/types";
import { toBytes } from "../../lib/escaped";
import { bytes } from "../../lib/format";

export const SLOTS = 16_384;

/** Returns the shards that own slots. A sealed shard has passed its slots to its children. */
export function leaves(sharding: Sharding): Shard[] {
  return sharding.shards.filter((shard) => shard.state !== "sealed");
}

export function slotsOf(shard: Shard): string {
  return `${shard.first_slot}–${shard.last_slot}`;
}

/** Returns the shards of which the node has a replica with data. */
export function readableOn(sharding: Sharding, node: string): Shard[] {
  return leaves(sharding).filter((shard) =>
    shard.replicas.some((replica) => replica.node === node && replica.state === "live"),
  );
}

/** The cluster needs this version before a node can ask others for the shards that it lacks. */
const RELAY_VERSION = 4;

/** Returns the shards whose keys the node can show, beginning with those that it holds. */
export function availableOn(sharding: Sharding, node: string, clusterVersion: number): Shard[] {
  const local = readableOn(sharding, node);
  if (clusterVersion < RELAY_VERSION) return local;
  const relayed = leaves(sharding).filter(
    (shard) => !local.includes(shard) && shard.replicas.some(({ state }) => state === "live"),
  );
  return [...local, ...relayed];
}

/** Returns the slot of a key in a hashed database, by the CRC-16 of its hash tag or of the key. */
export function slotOf(key: string): number {
  const name = toBytes(key);
  let crc = 0;
  for (const byte of /^[^{]*\{([^}]+)\}/.exec(name)?.[1] ?? name) {
    crc ^= byte.charCodeAt(0) << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % SLOTS;
}

/** Returns the shards that may have keys of a database, or with `key` the shard of that key. */
export function shardsOf(sharding: Sharding, db: number, key?: string): Shard[] {
  if (!sharding.hashed_databases.includes(db))
    return leaves(sharding).filter((shard) => shard.whole_databases.includes(db));
  if (key === undefined) return leaves(sharding);
  const slot = slotOf(key);
  return leaves(sharding).filter((shard) => shard.first_slot <= slot && slot <= shard.last_slot);
}

export interface Change {
  shard: number;
  kind: "Split" | "Copy" | "Purge";
  text: string;
  /** The progress from 0 to 1, if it is known. */
  fraction?: number;
}

/** Lists the splits, moves and purges in progress. */
export function changesOf(sharding: Sharding, nameOf: (node: string) => string): Change[] {
  const changes: Change[] = [];
  for (const { number: shard, state, replicas } of sharding.shards) {
    if (state === "sealed" || state === "splitting") {
      changes.push({ shard, kind: "Split", text: `Shard ${shard} is splitting in two.` });
    } else if (state === "purging") {
      const text = `Shard ${shard} is deleting the keys of its sibling.`;
      changes.push({ shard, kind: "Purge", text });
    }
    for (const replica of replicas.filter(({ voter }) => !voter)) {
      const { snapshot_bytes_done: done, snapshot_bytes: total } = replica;
      const text = `Shard ${shard} is being copied to ${nameOf(replica.node)}`;
      changes.push(
        total > 0
          ? {
              shard,
              kind: "Copy",
              text: `${text}: ${bytes(done)} of ${bytes(total)}.`,
              fraction: done / total,
            }
          : { shard, kind: "Copy", text: `${text}.` },
      );
    }
  }
  return changes;
}
