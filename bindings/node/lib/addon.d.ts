// The functions of the addon, which src/addon.h declares. They are not a public interface.

/** An encoded key or value. */
export type Bytes = string | ArrayBufferView;
/** A key or value in the format that was asked for. */
export type Item = string | Buffer;
/** A result, or a promise if the call had to go to the thread pool. */
export type Eventually<T> = T | Promise<T>;
/** The index and the outcome of each write that has an error or a result (see write_group.h). */
export type WriteOutcomes = (number | bigint | Error)[] | undefined;
export type Report = Promise<[json: string, text: string]>;

export interface Bounds {
  gt?: Bytes;
  gte?: Bytes;
  lt?: Bytes;
  lte?: Bytes;
}

/** The number 0 as a snapshot means the latest state. */
export type Lookup<Keys, Result> = (
  db: number,
  keys: Keys,
  format: number,
  snapshot: number,
  fillCache: boolean,
  wanted: number,
) => Result;

export interface Addon {
  /** Opens a database in memory if `directory` is empty. */
  open(directory: string, options: object, readOnly: boolean): Promise<number>;
  close(db: number): Promise<void>;
  refresh(db: number): Promise<void>;
  openSnapshot(db: number): number;
  closeSnapshot(db: number, snapshot: number): void;

  get: Lookup<Bytes, Eventually<Item | number | undefined>>;
  getSync: Lookup<Bytes, Item | undefined>;
  getMany: Lookup<Bytes[], Eventually<(Item | number | undefined)[]>>;

  openCursor(
    db: number,
    bounds: Bounds,
    snapshot: number,
    reverse: boolean,
    fillCache: boolean,
    keyFormat: number,
    valueFormat: number,
    transaction?: number,
  ): number;
  readCursor(db: number, cursor: number, count: number): Eventually<[ended: boolean, ...Item[]]>;
  seekCursor(db: number, cursor: number, target: Bytes): void;
  closeCursor(db: number, cursor: number): void;

  write(
    db: number,
    operations: Buffer,
    length: number,
    synced: boolean,
    snapshots: number[] | undefined,
    transactions: number[] | undefined,
  ): Eventually<WriteOutcomes>;
  clear(
    db: number,
    bounds: Bounds,
    snapshot: number,
    reverse: boolean,
    limit: number,
    sync: boolean,
  ): Promise<void>;

  openTransaction(db: number): number;
  getInTransaction(
    db: number,
    transaction: number,
    keys: Bytes[],
    format: number,
  ): Promise<(Item | true | undefined)[]>;
  writeInTransaction(
    db: number,
    transaction: number,
    operations: Buffer,
    length: number,
  ): Promise<bigint> | undefined;
  clearInTransaction(
    db: number,
    transaction: number,
    bounds: Bounds,
    reverse: boolean,
    limit: number,
  ): Promise<void>;
  closeTransaction(db: number, transaction: number): void;
  openRetries(db: number): number;
  /** The two pauses are in milliseconds, with a fraction. */
  pauseBeforeCommit(db: number, transaction: number, retries: number): number;
  pauseAfterConflict(db: number, retries: number): number;
  closeRetries(db: number, retries: number): void;

  setChangeRetention(db: number, bytes: number): Promise<void>;
  changePosition(db: number, snapshot: number): Promise<string>;
  oldestChangePosition(db: number): Promise<string>;
  openFeed(db: number, after: string): Promise<number>;
  readFeed(
    db: number,
    feed: number,
    keyFormat: number,
    valueFormat: number,
  ): Promise<[slowestStepMs: number, ...[position: string, ...(Item | number)[]][]]>;
  closeFeed(db: number, feed: number): void;
  changeStats(db: number): Report;

  estimateRange(db: number, bounds: Bounds): Promise<[bytes: number, keys: number]>;
  stats(db: number): Report;
  valueStats(db: number): Report;
  explain(db: number, key: Bytes, snapshot: number): Report;
  explainScan(
    db: number,
    bounds: Bounds,
    snapshot: number,
    reverse: boolean,
    limit: number,
  ): Report;
  syncWal(db: number): Promise<void>;
  flush(db: number): Promise<void>;
  compactRange(db: number, from: Bytes | undefined, to: Bytes | undefined): Promise<void>;
  checkpoint(db: number, directory: string): Promise<void>;

  backup(db: number, repository: string): Promise<string>;
  listBackups(repository: string): Promise<string>;
  verifyBackups(repository: string, id: number): Promise<string>;
  pruneBackups(repository: string, keep: number): Promise<string>;
  restoreBackup(repository: string, id: number, directory: string): Promise<void>;
}
