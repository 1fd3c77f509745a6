// A shard is the data of one Raft group, or of a standalone server, with the state that belongs to
// its engine and its sequencer. The state that belongs to the node is in service.h.
//
// Thread safety: thread-safe, except where a field says otherwise.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "server_base/archive_view.h"
#include "server_base/cluster_control.h"
#include "server_base/log_view.h"
#include "server_base/served_db.h"
#include "server_base/slots.h"
#include "service/jobs/node_jobs.h"
#include "service/key_counts.h"
#include "service/notify/indexing_pass.h"
#include "service/session/held_snapshots.h"
#include "service/settings.h"
#include "service/shared_key_count.h"
#include "service/status/health.h"
#include "service/status/relaxed_atomic.h"
#include "service/stored_options.h"
#include "service/write/body_schedule.h"
#include "service/write/waiters.h"
#include "service/write/watches.h"

namespace beachdb::service {

class BoundedCache;
class IndexCache;
class QueryCursors;
class ScriptRuntime;
class ShardJobs;
struct Service;

// Takes the pipelines of one shard. Thread safety: thread-safe.
class PipelineQueue {
 public:
  virtual ~PipelineQueue() = default;
  // Moves the pipelines into the queue, and wakes its thread.
  virtual void Add(std::span<PipelineRef> pipelines) = 0;
  // Wakes the thread, so that it notices interrupted waits and progress in the log.
  virtual void Wake() = 0;
};

struct Shard : std::enable_shared_from_this<Shard> {
  // The constructor does not open the database. Call db.Open() afterwards.
  Shard(Service& owner, std::uint32_t shard_number, std::string data_directory, LogView& log_view,
        const Logger::Sink& sink);
  // Uses `engine` for the database, in place of the options of the whole node.
  Shard(Service& owner, std::uint32_t shard_number, std::string data_directory, LogView& log_view,
        const Options& engine);
  ~Shard();

  // Returns whether the shard can serve clients. A full disk does not make it unready, because
  // reads and deletes still work.
  bool ready() const { return health.halted().ok() && log.ready(); }
  // Returns false for the key of a client that belongs to another shard.
  bool Owns(std::string_view stored_key) const;
  // Returns whether reads must return to the router (see serves_reads).
  bool has_stopped_reads() const { return !serves_reads && (layout || sealed); }

  Service& service;
  const std::uint32_t number;   // is also the number of the Raft group (see cluster::GroupId)
  const std::string directory;  // holds the database, and in a cluster the Raft log
  // The log provides the read barriers and the shard's time. The commands and the engine both use
  // that time to decide whether a key has expired.
  LogView& log;
  // The shard's Raft group, or null on a standalone server. It is set before any thread uses the
  // shard.
  cluster::ClusterControl* group = nullptr;
  // The continuous backup, or null without the option `archive`. It is set like `group`.
  ArchiveView* archive = nullptr;
  // The queue of the sequencer, or of the observer. It is set like `group`.
  PipelineQueue* queue = nullptr;

  // The next eight fields concern a sharded cluster (see dispatch/router.h). The first two are set
  // like `group`.
  // An observer has no database. Its queue takes all pipelines, and forwards them to a replica.
  bool is_observer = false;
  std::optional<cluster::Layout> layout;  // The root and a standalone server have none.
  // It is set before the seal, or a snapshot after it, becomes visible. The shard then completes
  // its pipelines without running their remaining commands.
  std::atomic<bool> sealed{false};
  // It is cleared before a seal, a deletion or a divergence. A read checks it after it has taken
  // its state, and returns to the router if it is false.
  std::atomic<bool> serves_reads{true};
  std::atomic<bool> leads{false};      // The sequencer runs the writes that it gets.
  std::atomic<bool> may_purge{false};  // The sweeper may delete the keys of other shards.
  std::atomic<bool> is_purged{false};  // The database has no keys of other shards.
  RelaxedAtomic commands;  // A replica counts the commands that it runs, to report its load.

  Health health;
  Watches watches;
  Waiters waiters;
  BodySchedule body_schedule;
  // The values in force of notify-keyspace-events and the stream-idmp options.
  RelaxedAtomic keyspace_events;
  RelaxedAtomic stream_idmp_duration;  // in seconds
  RelaxedAtomic stream_idmp_maxsize;
  // It is 1 while the database has an index of expiry times (see key_events.h). Only the sequencer
  // changes it.
  RelaxedAtomic has_expiry_index;
  // It is 1 during a migration (see follow_guard.h). Only the sequencer changes it.
  RelaxedAtomic is_following;
  // It is 1 if a standalone server marks the writes that change no data (see own_writes.h).
  RelaxedAtomic marks_own_writes;
  // The definitions of the search indexes, or null if there are none. Only the sequencer uses it.
  std::shared_ptr<const IndexCache> indexes;
  SharedJobOptions job_options;
  const std::unique_ptr<ShardJobs> jobs;  // Only the sequencer uses it.
  const std::unique_ptr<BoundedCache> cache;
  StoredOptions stored_options{*this};  // sets the values in force, `job_options` and `cache`
  // Counts the changes of the shared state that this replica has made as the leader of the first
  // shard (see sharded/shared_state.h).
  RelaxedAtomic shared_changes;
  KeyCounts key_counts{*this};
  // The scans of DBSIZE. A count after READONLY may hide a key before its expiry time is logged, so
  // it cannot answer a linearizable call.
  std::array<SharedKeyCount, kDatabases> latest_counts, stale_counts;
  // The Lua interpreters. The first script creates them, and only the sequencer uses them.
  std::shared_ptr<ScriptRuntime> scripts;
  ServedDb db;
  HeldSnapshots held_snapshots;
  const std::unique_ptr<QueryCursors> query_cursors;
  IndexingPass indexing_pass;
};

}  // namespace beachdb::service
