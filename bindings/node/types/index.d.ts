import {
  AbstractBatchDelOperation,
  AbstractBatchOptions,
  AbstractBatchPutOperation,
  AbstractChainedBatch,
  AbstractChainedBatchDelOptions,
  AbstractChainedBatchPutOptions,
  AbstractClearOptions,
  AbstractDatabaseOptions,
  AbstractDelOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractLevel,
  AbstractOpenOptions,
  AbstractPutOptions,
  AbstractSnapshot,
  AbstractSublevelOptions,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
  Transcoder,
} from "abstract-level";
import {
  BackupInfo,
  BackupList,
  BackupVerifyReport,
  ChangeStats,
  GetExplanation,
  PruneReport,
  ScanExplanation,
  Stats,
} from "./reports.js";
import { Sublevel } from "./sublevel.js";
import { Transaction, TransactionOptions } from "./transaction.js";

export * from "./reports.js";
export * from "./sublevel.js";
export * from "./transaction.js";

export type Compression = "none" | "lz4" | "zstd";

/** All sizes are in bytes. */
export interface EngineOptions {
  /** The default for the write option `sync`. The default is true. */
  sync?: boolean | undefined;
  /** Opens a view that only `refresh` changes. It takes no lock, so another process may write. */
  readOnly?: boolean | undefined;
  /** The memory for memtables, indexes, filters and cached blocks. The default is 256 MiB. */
  memoryBudget?: number | undefined;
  /** The memory for writes that have not been flushed to tables. The default is 32 MiB. */
  writeBuffer?: number | undefined;
  /** The size of an uncompressed block. The default is 4 KiB. */
  blockSize?: number | undefined;
  /** The size of a table file. The default is 32 MiB. */
  tableSize?: number | undefined;
  /** From 1 to 64. The default is 1. */
  compactionThreads?: number | undefined;
  /** The size of the Bloom filters, from 0 to 64. The default is 10. */
  filterBitsPerKey?: number | undefined;
  /** The compression from level 1 down. The default is "lz4", which true also selects. */
  compression?: Compression | boolean | undefined;
  /** The compression of the deepest level. The default is "lz4". */
  bottomCompression?: Compression | boolean | undefined;
  /** Reads tables without the page cache. The default is false. */
  directReads?: boolean | undefined;
  /** Writes tables that are unlikely to be read soon without the page cache. The default is true. */
  directWrites?: boolean | undefined;
}

export interface DatabaseOptions<K, V> extends AbstractDatabaseOptions<K, V>, EngineOptions {}
export interface OpenOptions extends AbstractOpenOptions, EngineOptions {}

declare const condition: unique symbol;

/** A precondition from `ifAbsent`, `ifEqual` or `ifUnchanged`. It may be used more than once. */
export interface Condition {
  readonly [condition]: true;
}

export interface CacheOption {
  /** If false, the scan does not add blocks to the block cache. Use it for large scans. */
  fillCache?: boolean | undefined;
}

export interface SyncOption {
  /**
   * If true, the write survives a power failure. If false, it survives a crash of the process. The
   * default is the database's option of the same name.
   */
  sync?: boolean | undefined;
}

export interface ConditionsOption {
  /** Unless all of these hold, nothing is written, and the code of the error is BEACHDB_CONFLICT. */
  conditions?: readonly Condition[] | undefined;
}

export interface ExpiryOptions {
  /** The number of milliseconds after which the value expires. */
  ttl?: number | undefined;
  /** The time at which the value expires, as a Date or in milliseconds since 1970. */
  expiresAt?: Date | number | undefined;
}

export interface WriteOptions extends SyncOption, ConditionsOption {}
export interface PutOptions<K, V> extends AbstractPutOptions<K, V>, WriteOptions, ExpiryOptions {}
export interface DelOptions<K> extends AbstractDelOptions<K>, WriteOptions {}
export interface ClearOptions<K> extends AbstractClearOptions<K>, SyncOption {}

/** An expiry applies to each put that has none of its own. */
export interface BatchOptions<K, V>
  extends AbstractBatchOptions<K, V>, WriteOptions, ExpiryOptions {}

export type BatchOperation<TDatabase, K, V> =
  | (AbstractBatchPutOperation<TDatabase, K, V> & ConditionsOption & ExpiryOptions)
  | (AbstractBatchDelOperation<TDatabase, K> & ConditionsOption);

export interface ChainedBatch<TDatabase, KDefault, VDefault> extends AbstractChainedBatch<
  TDatabase,
  KDefault,
  VDefault
> {
  put(key: KDefault, value: VDefault): this;
  put<K = KDefault, V = VDefault>(
    key: K,
    value: V,
    options: AbstractChainedBatchPutOptions<TDatabase, K, V> & ConditionsOption & ExpiryOptions,
  ): this;
  del(key: KDefault): this;
  del<K = KDefault>(
    key: K,
    options: AbstractChainedBatchDelOptions<TDatabase, K> & ConditionsOption,
  ): this;
  /** An expiry applies to each put that has none of its own. */
  write(options?: WriteOptions & ExpiryOptions): Promise<void>;
}

export interface KeyOptions<K> {
  keyEncoding?: string | Transcoder.PartialEncoder<K> | undefined;
  /** Applies the prefix and the encodings of a sublevel of this database. */
  sublevel?: { readonly db: unknown; readonly prefix: string } | undefined;
}

export interface EntryOptions<K, V> extends KeyOptions<K> {
  valueEncoding?: string | Transcoder.PartialEncoder<V> | undefined;
}

export interface SnapshotOption {
  snapshot?: AbstractSnapshot | undefined;
}

export interface RangeOptions<K> extends KeyOptions<K> {
  gt?: K;
  gte?: K;
  lt?: K;
  lte?: K;
}

export interface ScanOptions<K> extends RangeOptions<K>, SnapshotOption {
  reverse?: boolean | undefined;
  limit?: number | undefined;
}

export interface RangeEstimate {
  /** The space that the range takes in files, after compression, and in memtables. */
  bytes: number;
  keys: number;
}

/** One operation of a committed batch. The expiry of a value is not a change. */
export type Change<K, V> =
  | { type: "put"; key: K; value: V; expiresAt?: number }
  | { type: "del"; key: K }
  | { type: "clear"; gte: K; lt: K };

export interface ChangeBatch<K, V> {
  /** Pass this position to `changes` to resume after this batch, also after a restart. */
  position: string;
  changes: Change<K, V>[];
}

export interface ChangeOptions<K, V> {
  keyEncoding?: string | Transcoder.PartialDecoder<K> | undefined;
  valueEncoding?: string | Transcoder.PartialDecoder<V> | undefined;
  /** Ends the feed with an error whose code is LEVEL_ABORTED. */
  signal?: AbortSignal | undefined;
}

/** An ordered, durable key-value store. Writes are committed in the order of the calls. */
export class BeachLevel<KDefault = string, VDefault = string> extends AbstractLevel<
  Buffer | Uint8Array | string,
  KDefault,
  VDefault
> {
  /** Starts to open the database in the directory `location`. Calls wait until it is open. */
  constructor(location: string, options?: DatabaseOptions<KDefault, VDefault>);

  /** Returns an empty database that uses no files. Closing it discards its data. */
  static inMemory<K = string, V = string>(options?: DatabaseOptions<K, V>): BeachLevel<K, V>;

  /** The directory, or null for a database in memory. */
  get location(): string | null;

  open(options?: OpenOptions): Promise<void>;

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

  put(key: KDefault, value: VDefault): Promise<void>;
  put<K = KDefault, V = VDefault>(key: K, value: V, options: PutOptions<K, V>): Promise<void>;

  del(key: KDefault): Promise<void>;
  del<K = KDefault>(key: K, options: DelOptions<K>): Promise<void>;

  batch(operations: BatchOperation<this, KDefault, VDefault>[]): Promise<void>;
  batch<K = KDefault, V = VDefault>(
    operations: BatchOperation<this, K, V>[],
    options: BatchOptions<K, V>,
  ): Promise<void>;
  batch(): ChainedBatch<this, KDefault, VDefault>;

  /** Deletes a range. This is atomic unless `limit` or `snapshot` is given. */
  clear<K = KDefault>(options?: ClearOptions<K>): Promise<void>;

  /** Returns a keyspace: a view of the keys behind the prefix `!name!`. */
  sublevel(name: string | string[]): Sublevel<this, string, string>;
  sublevel<K = string, V = string>(
    name: string | string[],
    options: AbstractSublevelOptions<K, V>,
  ): Sublevel<this, K, V>;

  /**
   * Atomically adds `delta`, by default 1, to the signed 64-bit integer that `key` holds as decimal
   * text. A missing key counts as 0, and the key keeps its TTL. Returns the sum in the type of
   * `delta`. A sum beyond 2^53 is never rounded, but always returned as a BigInt, so pass one if you
   * expect that. Emits the event "add" with the key and the sum. Any other value, or an overflow, is
   * an error that changes nothing.
   */
  add<K = KDefault>(key: K, delta?: number, options?: KeyOptions<K> & SyncOption): Promise<number>;
  add<K = KDefault>(key: K, delta: bigint, options?: KeyOptions<K> & SyncOption): Promise<bigint>;

  /**
   * Atomically appends the encoded `suffix` to the value of `key`, and returns the new length in
   * bytes. A missing key counts as empty, and the key keeps its TTL. Emits the event "append" with
   * the key and the length. The whole value is written again.
   */
  append<K = KDefault, V = VDefault>(
    key: K,
    suffix: V,
    options?: EntryOptions<K, V> & SyncOption,
  ): Promise<number>;

  /**
   * Runs `callback` in a serializable transaction, commits its writes, and returns its result. If
   * something that the callback has read has changed, it runs again, so it must be safe to repeat.
   * If it throws, nothing is written.
   */
  transaction<T>(
    callback: (transaction: Transaction<this, KDefault, VDefault>) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;

  /**
   * Moves a database that was opened with `readOnly: true` to the writer's current state. Open
   * iterators, snapshots and transactions keep their state.
   */
  refresh(): Promise<void>;

  /** Returns the condition that `key` does not exist. */
  ifAbsent<K = KDefault>(key: K, options?: KeyOptions<K>): Condition;

  /** Returns the condition that `key` has `value`. The encoded bytes are compared. */
  ifEqual<K = KDefault, V = VDefault>(key: K, value: V, options?: EntryOptions<K, V>): Condition;

  /**
   * Returns the condition that `key` has not been written since `snapshot`. A key that is absent
   * both then and now counts as unchanged. The snapshot must be open when the write is called.
   */
  ifUnchanged<K = KDefault>(key: K, snapshot: AbstractSnapshot, options?: KeyOptions<K>): Condition;

  /**
   * Returns the time at which the value of `key` expires, in milliseconds since 1970. Returns null
   * if the value has no TTL, and undefined if the key does not exist.
   */
  getExpiry<K = KDefault>(
    key: K,
    options?: KeyOptions<K> & SnapshotOption,
  ): Promise<number | null | undefined>;

  /** Estimates a range without scanning it. Old values may count until they are compacted. */
  estimateRange<K = KDefault>(options?: RangeOptions<K>): Promise<RangeEstimate>;

  /** Returns the `bytes` of `estimateRange` for [start, end), like classic-level's method. */
  approximateSize<K = KDefault>(start: K, end: K, options?: KeyOptions<K>): Promise<number>;

  stats(): Promise<Stats>;

  /** Reads `key`, and returns a trace of the memtables, tables and blocks that were searched. */
  explain<K = KDefault>(key: K, options?: KeyOptions<K> & SnapshotOption): Promise<GetExplanation>;

  /** Scans a range, and returns a trace of the work. */
  explainScan<K = KDefault>(options?: ScanOptions<K>): Promise<ScanExplanation>;

  /** Makes all earlier writes durable, including those with `sync: false`. */
  syncWal(): Promise<void>;

  /** Writes all earlier writes to a table. */
  flush(): Promise<void>;

  /** Compacts the keys in [start, end], which frees the space of deleted and expired values. */
  compactRange<K = KDefault>(start?: K, end?: K, options?: KeyOptions<K>): Promise<void>;

  /** Creates an independent copy with all earlier writes. It uses hard links to the tables. */
  checkpoint(directory: string): Promise<void>;

  /** Adds an incremental backup with all earlier writes to the directory `repository`. */
  backup(repository: string): Promise<BackupInfo>;

  /** Turns the change feed on and keeps `bytes` of history, or turns it off with 0. It is stored. */
  setChangeRetention(bytes: number): Promise<void>;

  /** Returns the position after the last acknowledged write, or after the last one in a snapshot. */
  changePosition(options?: SnapshotOption): Promise<string>;

  /** Returns the oldest position from which `changes` can read. */
  oldestChangePosition(): Promise<string>;

  changeStats(): Promise<ChangeStats>;

  /**
   * Yields the durable batches after the position `after`, and waits for new ones until the
   * database closes. Throws an error with the code BEACHDB_NOT_RETAINED instead of skipping changes.
   */
  changes<K = KDefault, V = VDefault>(
    after: string,
    options?: ChangeOptions<K, V>,
  ): AsyncGenerator<ChangeBatch<K, V>, void, void>;
}

export interface BackupOption {
  /** The id of one backup. */
  id?: number | undefined;
}

/** Returns the backups in `repository`, oldest first. */
export function listBackups(repository: string): Promise<BackupList>;

/** Reads and checks the files of one backup, or of all backups. */
export function verifyBackups(
  repository: string,
  options?: BackupOption,
): Promise<BackupVerifyReport>;

/** Removes all backups except the newest `keep`. */
export function pruneBackups(repository: string, keep: number): Promise<PruneReport>;

/** Restores one backup, by default the newest, into a directory that is empty or missing. */
export function restoreBackup(
  repository: string,
  directory: string,
  options?: BackupOption,
): Promise<void>;
