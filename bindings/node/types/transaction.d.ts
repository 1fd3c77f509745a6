import {
  AbstractBatchDelOperation,
  AbstractBatchPutOperation,
  AbstractClearOptions,
  AbstractGetOptions,
  AbstractHasOptions,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractKeyIteratorOptions,
  AbstractValueIterator,
  AbstractValueIteratorOptions,
} from "abstract-level";
import { EntryOptions, ExpiryOptions, KeyOptions, SyncOption } from "./index.js";

export interface TransactionOptions extends SyncOption {
  /**
   * The number of times that the callback may run. After that many conflicts, the code of the error
   * is BEACHDB_CONFLICT. The default is 100.
   */
  maxAttempts?: number | undefined;
}

/** The options `T` in a transaction, which has its own snapshot and accepts any sublevel. */
export type InTransaction<T> = Omit<T, "snapshot"> & Pick<KeyOptions<unknown>, "sublevel">;

/**
 * The methods work like those of the database. They read the state at the start of the attempt,
 * together with the transaction's own writes. They take effect in the order of the calls.
 *
 * A write that fails also fails the transaction, even if the callback catches the error. After the
 * callback has finished, every call fails with the code BEACHDB_TRANSACTION_ENDED.
 */
export interface Transaction<TDatabase, KDefault, VDefault> {
  get(key: KDefault): Promise<VDefault | undefined>;
  get<K = KDefault, V = VDefault>(
    key: K,
    options: InTransaction<AbstractGetOptions<K, V>>,
  ): Promise<V | undefined>;

  getMany(keys: KDefault[]): Promise<(VDefault | undefined)[]>;
  getMany<K = KDefault, V = VDefault>(
    keys: K[],
    options: InTransaction<AbstractGetOptions<K, V>>,
  ): Promise<(V | undefined)[]>;

  /** Unlike the database's method, this one reads the value. */
  has<K = KDefault>(key: K, options?: InTransaction<AbstractHasOptions<K>>): Promise<boolean>;
  hasMany<K = KDefault>(
    keys: K[],
    options?: InTransaction<AbstractHasOptions<K>>,
  ): Promise<boolean[]>;

  /**
   * Returns an iterator that sees the transaction's earlier writes, but not its later ones. The
   * range that it has covered counts as read. It reads ahead, so pass `limit` or a bound to avoid
   * conflicts with keys that you do not need. It is closed when the callback finishes.
   */
  iterator<K = KDefault, V = VDefault>(
    options?: InTransaction<AbstractIteratorOptions<K, V>>,
  ): AbstractIterator<TDatabase, K, V>;
  keys<K = KDefault>(
    options?: InTransaction<AbstractKeyIteratorOptions<K>>,
  ): AbstractKeyIterator<TDatabase, K>;
  values<K = KDefault, V = VDefault>(
    options?: InTransaction<AbstractValueIteratorOptions<K, V>>,
  ): AbstractValueIterator<TDatabase, K, V>;

  put(key: KDefault, value: VDefault): Promise<void>;
  put<K = KDefault, V = VDefault>(
    key: K,
    value: V,
    options: EntryOptions<K, V> & ExpiryOptions,
  ): Promise<void>;

  del<K = KDefault>(key: K, options?: KeyOptions<K>): Promise<void>;

  batch<K = KDefault, V = VDefault>(
    operations: (
      | (AbstractBatchPutOperation<TDatabase, K, V> & ExpiryOptions)
      | AbstractBatchDelOperation<TDatabase, K>
    )[],
    options?: EntryOptions<K, V> & ExpiryOptions,
  ): Promise<void>;

  clear<K = KDefault>(options?: InTransaction<AbstractClearOptions<K>>): Promise<void>;

  /** Unlike the database's methods, `add` and `append` read the key, so they can conflict. */
  add<K = KDefault>(key: K, delta?: number, options?: KeyOptions<K>): Promise<number>;
  add<K = KDefault>(key: K, delta: bigint, options?: KeyOptions<K>): Promise<bigint>;
  append<K = KDefault, V = VDefault>(
    key: K,
    suffix: V,
    options?: EntryOptions<K, V>,
  ): Promise<number>;
}
