// The reports of the engine. Their fields have the same names as in the JSON output of `beach`, and
// the headers in include/beachdb explain them. Keys and values in a report have their unprintable
// bytes escaped, as in "\\xff".

export interface Printable {
  /** Returns the report as text for people. */
  toString(): string;
}

export interface LevelStats {
  level: number;
  files: number;
  bytes: number;
  target_bytes: number;
  entries: number;
  tombstones: number;
  range_tombstones: number;
  score: number;
  bytes_read: number;
  bytes_written: number;
  compactions: number;
  trivial_moves: number;
  entries_dropped: number;
  write_amplification: number;
}

export interface TableStats {
  smallest_key: string;
  largest_key: string;
  ingested: boolean;
  number: number;
  level: number;
  bytes: number;
  entries: number;
  tombstones: number;
  range_tombstones: number;
}

/** The counters start at zero when the database is opened. */
export interface Stats extends Printable {
  levels: LevelStats[];
  tables: TableStats[];
  /** The large values, which `levels` and `tables` do not include. */
  values: ValueStats;
  stall_reason: string;
  background_error: string;
  last_seqno: number;
  applied_index: number;
  durable_index: number;
  memtable_bytes: number;
  memtables_waiting: number;
  table_memory_bytes: number;
  block_cache_bytes: number;
  memory_budget: number;
  snapshots: number;
  oldest_snapshot_seqno: number;
  iterators: number;
  pending_compaction_bytes: number;
  puts: number;
  gets: number;
  gets_found: number;
  batches: number;
  commit_groups: number;
  user_bytes_written: number;
  wal_bytes: number;
  wal_syncs: number;
  wal_sync_micros_p50: number;
  wal_sync_micros_p99: number;
  wal_sync_micros_max: number;
  flushes: number;
  block_cache_hits: number;
  block_cache_misses: number;
  filter_negatives: number;
  filter_false_positives: number;
  blocks_read: number;
  stall_micros: number;
  stalls: number;
  stall_micros_max: number;
  write_amplification: number;
  read_amplification: number;
  space_amplification: number;
}

export interface ValueTableStats {
  number: number;
  bytes: number;
  live_values: number;
  live_bytes: number;
  dead_values: number;
  dead_bytes: number;
  smallest_key: string;
  largest_key: string;
}

/** Value tables hold the large values, and belong to no level. */
export interface ValueStats extends Printable {
  tables: ValueTableStats[];
  bytes: number;
  live_bytes: number;
  dead_bytes: number;
  bytes_separated: number;
  collections: number;
  bytes_read: number;
  bytes_copied: number;
}

export interface ChangeStats extends Printable {
  retention_bytes: number;
  retained_bytes: number;
  retained_files: number;
  oldest_seqno: number;
  latest_seqno: number;
  feeds: number;
}

export interface ExplainedBlock {
  cached: boolean;
  number: number;
  blocks: number;
  offset: number;
  bytes: number;
  entries: number;
  compared: number;
  newer: number;
}

export interface ExplainedTable {
  file: string;
  smallest_key: string;
  largest_key: string;
  finding: string;
  opened: boolean;
  block?: ExplainedBlock | null;
  number: number;
  nanos: number;
}

export interface GetExplanation extends Printable {
  key: string;
  value?: string | null;
  answer: string;
  memtables: { active: boolean; finding: string; entries: number; bytes: number; nanos: number }[];
  levels: { level: number; files: number; tables: ExplainedTable[] }[];
  snapshot: number;
  seqno: number;
  nanos: number;
}

export interface ExplainedRun {
  active: boolean;
  level: number;
  files: number;
  files_opened: number;
  blocks_cached: number;
  blocks_read: number;
  reads: number;
  bytes_read: number;
}

export interface ScanExplanation extends Printable {
  lower: string;
  upper: string;
  runs: ExplainedRun[];
  snapshot: number;
  files_outside: number;
  records: number;
  tombstones: number;
  older_versions: number;
  newer_versions: number;
  range_deleted: number;
  expired: number;
  jumps: number;
  nanos: number;
}

export interface BackupInfo {
  database: string;
  id: number;
  created_micros: number;
  last_seqno: number;
  durable_index: number;
  files: number;
  bytes: number;
  new_files: number;
  new_bytes: number;
}

export interface BackupList {
  backups: BackupInfo[];
  problems: string[];
}

export interface BackupVerifyReport {
  ok: boolean;
  problems: string[];
  backups: number;
  files: number;
  bytes: number;
  unused_files: number;
}

export interface PruneReport {
  removed: number[];
  kept: number;
  files: number;
  bytes: number;
}
