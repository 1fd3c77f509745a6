// Declares the replies of the routes in docs/internals/http-inspector.md. Every field that names a
// kind, a type or a reason is a plain string, because a newer server may add values.

export interface Session {
  mode: string;
  sharded: boolean;
  archive: boolean;
  version: string;
  directory: string | null;
  login: boolean;
  user: string | null;
  admin: boolean;
  reads_all: boolean;
  read_prefixes: string[];
  databases: string[];
}

export interface Verdict {
  level: string;
  summary: string;
  remedy: string | null;
}

export interface Counters {
  commands: number;
  reads: number;
  writes: number;
  bytes_received: number;
  bytes_sent: number;
  stalls: number;
  stall_micros: number;
  cache_hits: number;
  cache_misses: number;
  slow_requests: number;
}

export interface Archive {
  url: string;
  problem: string | null;
  timeline: string | null;
  restorable_from_ms: number | null;
  restorable_to_ms: number | null;
  oldest_unarchived_ms: number | null;
  last_base_ms: number | null;
  base_in_progress: boolean;
  gaps: number;
  uploaded_bytes: number;
  failures: number;
}

/** Holds the fields that the overview shares with the samples that the server keeps. */
export interface Reading {
  now_ms: number;
  uptime_ms: number;
  disk: { table_bytes: number };
  engine: { last_seqno: number; compaction_debt_bytes: number } | null;
  counters: Counters | null;
  connections?: number | null;
  blocked?: number;
  latency: { bounds_micros: number[]; counts: Record<string, number[]> } | null;
  memory: {
    budget_bytes: number;
    memtable_bytes: number;
    index_bytes: number;
    cache_bytes: number;
    client_bytes: number;
    client_budget_bytes: number;
    resident_bytes: number;
  } | null;
}

export interface Overview extends Reading {
  verdict: Verdict;
  problems: Verdict[];
  disk: { free_bytes: number | null; table_bytes: number };
  engine: {
    tables: number;
    entries: number;
    last_seqno: number;
    compaction_debt_bytes: number;
    memtables_waiting: number;
  } | null;
  writer: string | null;
  stall_reason?: string | null;
  archive?: Archive | null;
}

/** Says how far a request with bounded work has come. */
export interface Progress {
  next: string | null;
  stopped: string | null;
  examined: number;
}

export interface Client {
  id: number;
  address: string;
  name: string;
  user: string;
  library: string;
  library_version: string;
  db: number;
  state: string;
  paused: boolean;
  command: string | null;
  age_ms: number;
  idle_ms: number;
  subscriptions: number;
  unsent_bytes: number;
  memory_bytes: number;
  commands: number;
  bytes_received: number;
  bytes_sent: number;
}

export interface CommandCost {
  name: string;
  calls: number;
  micros: number;
  failed: number;
  rejected: number;
  internal: boolean;
}

export interface SlowRequest {
  id: number;
  time_ms: number;
  micros: number;
  args: string[];
  client: string;
  client_name: string;
  explanation: string;
}

export interface Memtable {
  active: boolean;
  entries: number;
  bytes: number;
  bytes_max: number;
  smallest_key: string | null;
  largest_key: string | null;
}

export interface Level {
  level: number;
  tables: number;
  bytes: number;
  target_bytes: number;
  score: number;
}

export type TableRow = [
  number: number,
  level: number,
  bytes: number,
  entries: number,
  tombstones: number,
  smallestKey: string | null,
  largestKey: string | null,
  kind: string,
];

export interface Job {
  id: number;
  kind: string;
  reason: string;
  explanation: string;
  input_level: number;
  output_level: number;
  inputs?: number[];
  input_bytes: number;
  progress: number;
  micros: number;
}

export interface Tree {
  version: string;
  memtables: Memtable[];
  levels: Level[];
  tables: TableRow[] | null;
  jobs: Job[];
}

export interface EngineEvent {
  time: string;
  event: string;
  summary: string;
  reason?: string;
  explanation?: string;
  input_level?: number;
  output_level?: number;
  inputs?: number[];
  outputs?: number[];
  bytes_written?: number;
  micros?: number;
}

export interface Table {
  number: number;
  file: string;
  alive: boolean;
  level: number | null;
  bytes: number | null;
  origin: string | null;
  events: EngineEvent[];
  properties: Record<string, number | string> | null;
  parts: { part: string; offset: number; bytes: number }[];
  problems: { where: string; offset: number; message: string }[];
}

export interface Block {
  index: number;
  offset: number;
  stored_bytes: number;
  separator: string;
  state: string;
  problem?: string;
  raw_bytes?: number;
  compression?: string;
  checksum?: string;
  entries?: number;
  prefix?: string;
}

export interface Entry {
  kind: string;
  seqno: number;
  key: string;
  value: string | null;
  value_bytes: number;
}

export interface ByteLine {
  section: string;
  offset: number;
  hex: string;
  repeat: number;
  meaning: string;
}

export interface KeySummary {
  key: string;
  type: string;
  size: number;
  preview: string | null;
  expires_at_ms: number | null;
}

export interface HotKey {
  key: string;
  type: string;
  frequency: number;
}

export interface Hottest extends Progress {
  counting: string;
  items: HotKey[];
}

export interface Value {
  key: string;
  type: string;
  size: number;
  expires_at_ms: number | null;
  value?: string;
  description?: string;
  rows?: string[][];
  cut?: [row: number, column: number, size: number][];
  field_ttls?: [row: number, expiresAtMs: number][];
  bloom?: BloomFilter;
  next: string | null;
}

export interface SubFilter {
  capacity: number;
  items: number;
  bytes: number;
  hashes: number;
}

export interface BloomFilter {
  error_rate: number;
  /** It is null if the filter does not grow. */
  expansion: number | null;
  sub_filters: SubFilter[];
}

export interface DocumentChild {
  /** The name of a member as JSON text, or the index of an element. */
  name: string;
  /** The text that extends the parent's path. It is null if the name is too long. */
  step: string | null;
  kind: string;
  bytes: number;
  count: number | null;
  text: string | null;
  cut: boolean;
}

export interface DocumentPage {
  kind: string;
  children?: DocumentChild[];
  text?: string;
  next: string | null;
}

export interface IndexField {
  name: string;
  identifier: string;
  type: string;
  options: string[];
}

export interface SearchIndex {
  db: number;
  name: string;
  id: number;
  aliases: string[];
  on: string;
  prefixes: string[];
  fields: IndexField[];
  documents: number;
  postings: number;
  bytes: number;
  failures: number;
  backfill: { keys_seen: number; fraction: number } | null;
}

export interface IndexFailure {
  key: string;
  reason: string;
}

export interface Tally {
  keys: number;
  bytes: number;
  keys_exact: boolean;
  bytes_exact: boolean;
}

export interface PrefixTally extends Tally {
  prefix: string;
  continues: boolean;
}

export interface Group {
  name: string;
  consumers: number;
  pending: number;
  last_delivered_id: string;
  lag: number | null;
}

export interface Consumer {
  name: string;
  pending: number;
  idle_ms: number;
  inactive_ms: number | null;
}

export interface PendingEntry {
  id: string;
  consumer: string;
  idle_ms: number;
  deliveries: number;
  released: boolean;
}

export interface Step {
  place: string;
  finding: string;
  nanos: number;
  active?: boolean;
  entries?: number;
  level?: number;
  tables?: number;
  table?: number;
  smallest_key?: string;
  largest_key?: string;
  opened?: boolean;
  block?: {
    index: number;
    blocks: number;
    bytes: number;
    cached: boolean;
    entries: number;
    compared: number;
  } | null;
}

export interface Explanation {
  snapshot: number;
  answer: string;
  seqno: number;
  nanos: number;
  text: string;
  steps: Step[];
}

export interface Version {
  seqno: number;
  kind: string;
  value_bytes: number;
  expires_at_ms: number | null;
  level: number | null;
  table: number | null;
}

export interface Member {
  id: string;
  voter: boolean;
  live: boolean;
  leader: boolean;
  peer_address: string;
  client_address: string;
  applied_index: number;
  lag: number;
  state: string;
  silent_ms: number;
  link_error: string;
  report: { snapshot_bytes_done: number; snapshot_bytes: number } | null;
}

export interface Election {
  time_ms: number;
  term: number;
  leader: string | null;
}

export interface ShardReplica {
  node: string;
  voter: boolean;
  state: string;
  snapshot_bytes_done: number;
  snapshot_bytes: number;
}

export interface Shard {
  number: number;
  first_slot: number;
  last_slot: number;
  whole_databases: number[];
  state: string;
  leader: string | null;
  bytes: number;
  keys: number;
  commands_per_second: number;
  replicas: ShardReplica[];
}

export interface ShardedNode {
  id: string;
  live: boolean;
  draining: boolean;
  zone: string;
  replicas: number;
  leaderships: number;
  bytes: number;
  free_bytes: number;
  commands_per_second: number;
}

export interface Sharding {
  hashed_databases: number[];
  balancer: boolean;
  balanced: boolean;
  nodes: ShardedNode[];
  shards: Shard[];
}

export interface Cluster {
  now_ms: number;
  elections: Election[];
  status: {
    node: string;
    role: string;
    term: number;
    leader: string | null;
    healthy: boolean;
    cluster_version: number;
    problems: string[];
    commit_index: number;
    log_bytes: number;
    counters: { snapshots_sent: number; snapshots_installed: number };
    members: Member[];
    sharding?: Sharding;
  };
}

export interface Queue {
  db: number;
  key: string;
  type: string | null;
  length: number;
  selected: boolean;
  protection: "jobs" | "messages" | "none" | null;
  oldest_job: { since: string; age_ms: number } | null;
  waiters: number | null;
  receipts: number;
  receipt_jobs: number;
  receipt_age_ms: number | null;
  wrong_type: boolean;
  returns: number;
  return_age_ms: number | null;
}

export interface Queues {
  state: string;
  options: { job_queues: string; hold_ms: number; trust_close: boolean } | null;
  leads: boolean;
  leader: string | null;
  counters: Record<
    "open" | "written" | "confirmed" | "returned" | "omitted" | "late" | "failed_returns",
    number
  >;
  receipts_complete: boolean;
  receipts_damaged: number;
  returns_complete: boolean;
  next: string | null;
  queues: Queue[];
}

export interface ArchivedWrite {
  time_ms: number;
  position: string;
  action: string;
  type: string;
  description: string;
  command: string;
}

interface SearchState {
  state: string;
  downloaded_bytes: number;
  next: string | null;
  problem?: string;
}

export interface KeyHistory extends SearchState {
  from_ms: number;
  to_ms: number;
  initial: string;
  warnings: string[];
  writes: ArchivedWrite[];
}

export type ArchiveSearch = SearchState | KeyHistory;

/** Maps the name of each route to its reply. */
export interface Replies {
  session: Session;
  overview: Overview;
  samples: { samples: Reading[] };
  clients: Progress & { clients: Client[] };
  commands: { uptime_ms: number; commands: CommandCost[] };
  slowlog: { threshold_micros: number; entries: SlowRequest[] };
  tree: Tree;
  table: Table;
  blocks: { total: number | null; next: string | null; blocks: Block[] };
  entries: { problem: string | null; next: string | null; entries: Entry[] };
  bytes: { problem: string | null; next: string | null; lines: ByteLine[] };
  keys: { next: string | null; items: (KeySummary | { prefix: string })[] };
  search: Progress & { items: KeySummary[] };
  databases: { databases: { db: string; keys: number; exact: boolean }[] };
  usage: Progress & { items: PrefixTally[]; ungrouped: Tally; rest: Tally | null };
  hottest: Hottest;
  value: Value;
  document: DocumentPage;
  indexes: { next: string | null; indexes: SearchIndex[] };
  failures: Progress & { items: IndexFailure[] };
  groups: { total: number; next: string | null; groups: Group[] };
  consumers: { total: number; next: string | null; consumers: Consumer[] };
  pending: { total: number; next: string | null; entries: PendingEntry[] };
  queues: Queues;
  explain: Explanation;
  history: { total: number; versions: Version[] };
  archive: ArchiveSearch;
  cluster: Cluster;
  events: { reset: boolean; next: string; events: EngineEvent[] };
}
