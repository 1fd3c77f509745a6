// Applies committed entries to the database, on leaders, on followers and after a restart. A
// committed entry is never skipped. If the disk is full, the applier retries, and after any other
// error it ends the node.
//
// Readers first take the time and then the state. The time therefore advances only after the
// entries are in the database, and barriers pass only after their messages are delivered.
//
// A seal ends its batch. The shard stops serving reads before the seal is in the database, and the
// seal is published only after the messages before it are delivered.
//
// Only the sequencer's thread uses this class.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "raft_store/applied_state.h"
#include "raft_store/entry.h"
#include "replication/node_context.h"
#include "replication/task_thread.h"

namespace beachdb::cluster {

// Hashes a key range of the database in the background, so that the replicas can be compared.
// Only the sequencer's thread calls the methods.
class ReplicaChecksums {
 public:
  explicit ReplicaChecksums(const NodeContext& context);

  Status Start() { return thread_.Start("beachd-compare"); }

  // Fixes the state and the time that are hashed, and cancels any earlier comparison. The result
  // appears in SharedState::comparison. REQUIRES: `index` is the last applied entry.
  void Begin(const std::shared_ptr<Db>& db, std::uint64_t index, Entry::Range range);

 private:
  const NodeContext& context_;
  TaskThread thread_;
};

// Returns the bounds of the seventh of the data that is compared on `day`, so that a week covers
// all keys. An empty bound is open.
std::pair<std::string, std::string> RangeOfDay(const Db& db, std::uint64_t day);

class Applier {
 public:
  // The Entry is empty for an entry of the kind kMembers.
  using OnApplied = std::function<void(const LogEntry&, const Entry&)>;

  Applier(const NodeContext& context, AppliedState state);

  Status Start() { return checksums_.Start(); }

  const AppliedState& state() const { return state_; }
  const Db& db() const { return *db_; }

  void Add(std::vector<LogEntry>& entries);
  // Continues from a snapshot, and drops the entries that are not applied yet.
  void Restart(InstalledSnapshot snapshot);
  void AllowRetry() { waits_for_retry_ = false; }

  // Applies a few MiB of entries with one write, and then calls `on_applied` for each of them.
  // Returns false if it has applied nothing.
  bool ApplySome(const OnApplied& on_applied);

 private:
  void PublishState();
  void MarkSealed() const;
  // Publishes the record of the seal, if there is one.
  void PublishSeal();
  // Wakes the reads that wait for the applied index or time.
  void ReleaseReaders();

  const NodeContext& context_;
  std::shared_ptr<Db> db_;
  AppliedState state_;
  std::uint64_t released_time_ms_ = 0;
  std::deque<LogEntry> queue_;
  bool waits_for_retry_ = false;
  bool has_failed_ = false;  // True if the latest write has failed.
  ReplicaChecksums checksums_{context_};
};

}  // namespace beachdb::cluster
