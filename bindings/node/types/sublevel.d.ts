import {
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractSublevel,
  AbstractSublevelOptions,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
} from "abstract-level";
import {
  BatchOperation,
  BatchOptions,
  BeachLevel,
  CacheOption,
  ChainedBatch,
  Change,
  ChangeOptions,
} from "./index.js";
import { Transaction, TransactionOptions } from "./transaction.js";

/** A change of a sublevel. A "clear" has no bound on a side where it reaches the sublevel's end. */
export type SublevelChange<K, V> =
  Exclude<Change<K, V>, { type: "clear" }> | { type: "clear"; gte?: K; lt?: K };

export interface SublevelChangeBatch<K, V> {
  /** The position in the database's feed. */
  position: string;
  changes: SublevelChange<K, V>[];
}

/**
 * A keyspace. Its methods work like those of BeachLevel, on its own keys and with its own
 * encodings. The methods for the whole database, such as `backup`, are those of `sublevel.db`.
 */
export type Sublevel<TParent, KDefault, VDefault> = SublevelMethods<KDefault, VDefault> &
  AbstractSublevel<TParent, Buffer | Uint8Array | string, KDefault, VDefault>;

/** The methods that a Sublevel adds to abstract-level's, or for which it has more options. */
export interface SublevelMethods<KDefault, VDefault> {
  put: BeachLevel<KDefault, VDefault>["put"];
  del: BeachLevel<KDefault, VDefault>["del"];
  /** Without a range, `limit` or `snapshot`, this writes one record, for any number of keys. */
  clear: BeachLevel<KDefault, VDefault>["clear"];
  add: BeachLevel<KDefault, VDefault>["add"];
  append: BeachLevel<KDefault, VDefault>["append"];
  ifAbsent: BeachLevel<KDefault, VDefault>["ifAbsent"];
  ifEqual: BeachLevel<KDefault, VDefault>["ifEqual"];
  ifUnchanged: BeachLevel<KDefault, VDefault>["ifUnchanged"];
  getExpiry: BeachLevel<KDefault, VDefault>["getExpiry"];
  estimateRange: BeachLevel<KDefault, VDefault>["estimateRange"];
  approximateSize: BeachLevel<KDefault, VDefault>["approximateSize"];
  explain: BeachLevel<KDefault, VDefault>["explain"];
  explainScan: BeachLevel<KDefault, VDefault>["explainScan"];
  compactRange: BeachLevel<KDefault, VDefault>["compactRange"];

  iterator(): AbstractIterator<this, KDefault, VDefault>;
  iterator<K = KDefault, V = VDefault>(
    options: AbstractIteratorOptions<K, V> & CacheOption,
  ): AbstractIterator<this, K, V>;

  keys(): AbstractKeyIterator<this, KDefault>;
  keys<K = KDefault>(
    options: AbstractKeyIteratorOptions<K> & CacheOption,
  ): AbstractKeyIterator<this, K>;

  values(): AbstractValueIterator<this, KDefault, VDefault>;
  values<K = KDefault, V = VDefault>(
    options: AbstractValueIteratorOptions<K, V> & CacheOption,
  ): AbstractValueIterator<this, K, V>;

  batch(operations: BatchOperation<this, KDefault, VDefault>[]): Promise<void>;
  batch<K = KDefault, V = VDefault>(
    operations: BatchOperation<this, K, V>[],
    options: BatchOptions<K, V>,
  ): Promise<void>;
  batch(): ChainedBatch<this, KDefault, VDefault>;

  sublevel(name: string | string[]): Sublevel<this, string, string>;
  sublevel<K = string, V = string>(
    name: string | string[],
    options: AbstractSublevelOptions<K, V>,
  ): Sublevel<this, K, V>;

  /** The calls of the transaction use this sublevel, unless they have the option `sublevel`. */
  transaction<T>(
    callback: (transaction: Transaction<this, KDefault, VDefault>) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;

  /**
   * Yields the batches that change this sublevel, without their other changes. The keys of a nested
   * sublevel keep that sublevel's prefix. The feed ends when the sublevel closes.
   */
  changes<K = KDefault, V = VDefault>(
    after: string,
    options?: ChangeOptions<K, V>,
  ): AsyncGenerator<SublevelChangeBatch<K, V>, void, void>;
}
