// Runs client commands against the database. The event loop threads, the worker pools and the
// sequencer all use an Evaluator. It is the only place that limits how much work a command may do
// (see work.h).
//
// Every command first runs with a small work limit. If it exceeds that limit, it is undone and
// marked as long, and the caller queues it again so that other connections go first. A long command
// that is implemented as a Task runs in time slices, except on the sequencer's thread. Any other
// long command runs to completion, or fails when it exceeds LongCommandWork.
//
// Keys are looked up in advance, in batches of kLookahead keys, so that their cache misses overlap.
// A batch may span commands and pipelines. It loads at most kLookaheadBytes, so large values are
// read one at a time. A batch that begins with a key whose value is not needed reads no large
// values.
//
// Thread safety: none. Lifetime: an Evaluator pins the values that it has read, so it is kept only
// for one time slice or one round of the sequencer. The pipelines must outlive it, and must all
// belong to its shard. A worker serves different shards in turn, with a new Evaluator each time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "beachdb/db.h"
#include "resident/prefetched_pages.h"
#include "service/limits/work.h"
#include "service/pipeline.h"
#include "service/service.h"
#include "service/sharded/slot_guard.h"
#include "service/status/relaxed_atomic.h"
#include "service/write/write_set.h"

namespace beachdb::service {

class Session;
class SnapshotBodies;

struct Value {
  std::string_view bytes;
  std::uint64_t expires_at_ms = 0;  // in milliseconds since 1970; 0 if the key has no TTL
  bool is_metadata = false;         // true if the bytes are the metadata of a collection
  // The size of a large string that Call::Inspect has left unread. `bytes` is then empty.
  std::uint32_t skipped_bytes = 0;

  std::uint64_t size() const { return bytes.size() + skipped_bytes; }
};
using Found = std::optional<Value>;

// The resumable part of a long command. The server runs a Task in time slices, and serves other
// connections in between. See Call::RunInSlices.
class Task {
 public:
  virtual ~Task() = default;
  // Continues the work. Returns true when the work is complete, or false if it stopped early
  // because Call::ShouldYield returned true.
  virtual Result<bool> Run(Call& call) = 0;
};

// The state that a paused command needs in order to continue in its next time slice.
struct Suspension {
  std::shared_ptr<Db> db;
  std::optional<Snapshot> snapshot;
  std::unique_ptr<Task> task;
  std::uint64_t now_ms = 0;
  std::uint64_t logged_ms = 0;
  std::size_t reply_begin = 0;
  std::size_t reply_mark = 0;
};

// The state of the data and the time that a read sees. A cursor keeps them between its pages.
struct ReadPoint {
  std::shared_ptr<Db> db;
  std::optional<Snapshot> snapshot;
  std::uint64_t now_ms = 0;
};

// Returns whether the pipeline need not wait any longer for the end of a postponement, or for the
// cluster to log a time (see Pipeline::evaluation). In the latter case it asks for that time.
bool HasReachedAwaitedTime(Pipeline& pipeline);

class Evaluator final : private protocol::ReplyMemory {
 public:
  // The number of keys that are looked up together. It matches the number of reads that the engine
  // keeps in flight.
  static constexpr std::size_t kLookahead = 16;
  // Pass this to Run as `planned` if Plan was not called for the pipeline.
  static constexpr std::size_t kUnplanned = SIZE_MAX;

  // Describes where the commands run, which determines the state that they may use. An event loop
  // thread, which must not wait for the disk, provides `bodies`. The sequencer provides the write
  // set, and a worker pool provides neither.
  struct Place {
    Session* session = nullptr;        // An event loop thread sets it for Route::kSession.
    SnapshotBodies* bodies = nullptr;  // Set only on an event loop thread.
    WriteSet* writes = nullptr;        // Set on the sequencer's thread.
    // Points to the number of pipelines that are waiting for this worker pool. While that number is
    // 0, a long task keeps running instead of yielding. If the pointer is null, the task yields
    // after every time slice.
    const RelaxedAtomic* waiting = nullptr;
  };

  // Creates the evaluator of a turn. On a cluster's leader, `logged_ms` is the time of the latest
  // log entry (see saw_new_expiry).
  Evaluator(Shard& shard, Place place, std::uint64_t now_ms, std::uint64_t logged_ms = 0)
      : service_(shard.service),
        shard_(shard),
        db_(shard.db.Current()),
        place_(place),
        now_ms_(now_ms),
        logged_ms_(logged_ms) {}
  // Creates an evaluator for reads at the present time.
  Evaluator(Shard& shard, Place place) : Evaluator(shard, place, shard.log.NowMs()) {
    if (service_.cluster == nullptr) return;
    logged_ms_ = now_ms_;
    estimated_ms_ = shard.log.EstimatedMs();
  }
  Evaluator(const Evaluator&) = delete;
  Evaluator& operator=(const Evaluator&) = delete;
  ~Evaluator() override { service_.metrics.Add(key_reads_); }

  // Adds the keys that the pipeline will read to the list of keys to prefetch. Returns the position
  // of the pipeline's first key in that list, which the caller must pass to Run as `planned`.
  std::size_t Plan(const Pipeline& pipeline);
  // Forgets the planned keys, so that the next call of Plan begins a new batch of lookups.
  void ClearPlan() {
    plan_.clear();
    held_from_ = kUnplanned;
  }
  // Runs the pipeline's next command and appends its reply to `out`. Returns false if the command
  // has not finished, for one of these reasons:
  //  - It must read from disk, but this is an event loop thread or the sequencer (see ColdRead).
  //  - It waits for data (see blocked). Its writes, if any, are kept.
  //  - It exceeded its work limit, and must run again with a higher work_class.
  //  - It has found a key that has expired since the cluster last logged its time (see
  //    Pipeline::evaluation.awaited_time_ms).
  //  - It has postponed itself (see Call::Postpone).
  //  - It was suspended at the end of its time slice.
  //  - It is a read, and the shard no longer serves reads (see Shard::serves_reads).
  bool Run(Pipeline& pipeline, std::size_t planned, std::string& out);
  // Runs the pipeline's commands for at most one time slice. Returns false if a command did not
  // finish (see Run).
  // REQUIRES: Plan was called only for this pipeline, or all pipelines passed to Plan together have
  // at most kLookahead keys.
  bool RunSome(Pipeline& pipeline, std::size_t planned, std::string& out);
  bool RunSome(Pipeline& pipeline, std::string& out) {
    return RunSome(pipeline, Plan(pipeline), out);
  }

  void BeginSlice() { slice_work_end_ = work_ + kSliceWork; }
  bool IsSliceOver(const Pipeline& pipeline) const {
    return work_ >= slice_work_end_ || pipeline.timing.run - pipeline.timing.taken > kSliceNanos;
  }
  std::uint64_t work() const { return work_; }
  // Returns whether the latest Run has ended because its command waits for data.
  bool blocked() const { return blocked_; }
  // Returns whether a command has found a key that expired after the logged time. The turn must
  // then log its time even if it wrote nothing, or a later read could find the key alive again.
  bool saw_new_expiry() const { return saw_new_expiry_; }

 private:
  friend class Call;
  friend class CallRecords;
  static constexpr std::uint64_t kLookaheadBytes = kShortCommandWork / 2;
  static constexpr std::uint64_t kStoredLookupWork = 3 * kEntryWork;

  bool on_event_loop() const { return place_.session != nullptr || place_.bodies != nullptr; }

  bool Allows(std::size_t reply_bytes, std::size_t capacity) override;
  // Returns whether an idle server would have memory for all that the running command holds, and
  // for `more` bytes in the charge `refused`. If that is null, the bytes are for the write set.
  bool MayFitLater(std::size_t more, const Charge* refused) const;
  // Adds `units` of work to the running command, or returns an error if that would exceed its
  // budget.
  Status Spend(std::uint64_t units) {
    if (work_ + units > command_work_end_) return ExceedBudget();
    work_ += units;
    return OkStatus();
  }
  Status ExceedBudget();
  // Returns whether the running command is a linearizable read that must not use its result.
  bool MustAwaitTime() const {
    return saw_new_expiry_ && estimated_ms_ != 0 && pipeline_->reads.latest;
  }
  // Returns whether the pipeline's next command reads data that the shard no longer serves.
  bool MustReturn(const Pipeline& pipeline) const;
  Found UnlessExpired(Value value);
  Result<Found> Read(std::string_view key, std::size_t planned, types::ScanValues values);
  // Looks up one key that Plan does not know, without disturbing the prefetched keys.
  Result<Found> ReadRecord(std::string_view key,
                           types::ScanValues values = types::ScanValues::kRead);
  // These two functions are the steps of ReadRecord. The first returns null outside a turn.
  const Change* FindPending(std::string_view key) const {
    return place_.writes != nullptr ? place_.writes->Find(key) : nullptr;
  }
  Result<Found> ReadStored(std::string_view key, types::ScanValues values);
  Found ValueOf(const Change& change);
  Result<Found> ValueOf(const KeyLookup& lookup);
  // Returns whether reads that Plan does not know must fail instead of waiting for the disk.
  bool AvoidsDisk() const {
    return on_event_loop() ||
           (place_.writes != nullptr && pipeline_->evaluation.cold_tries < ColdRead::kTriesMax);
  }
  // Makes the running command run again once `read` no longer needs the disk, and returns the error
  // that its handler must pass on.
  Error NoteMiss(ColdRead read);
  const Snapshot* snapshot() const { return snapshot_ ? &*snapshot_ : nullptr; }
  Random& random();
  void LookUp(std::string_view key, std::size_t planned, std::uint64_t load_bytes_max,
              types::ScanValues values);
  // Returns whether the newer batch of lookups can serve a command that needs `values`.
  bool HeldBatchSuits(types::ScanValues values);
  // Calls the engine, and counts the bytes that it loads as work.
  void Load(std::span<KeyLookup> lookups, const LookupOptions& options,
            std::uint64_t load_bytes_max, types::ScanValues values);
  Status CheckRights(const Pipeline& pipeline) const;
  Status ReplyError() const;
  void Suspend(Pipeline& pipeline, std::size_t reply_begin, std::size_t reply_mark);
  void NoteTime(Pipeline& pipeline);

  Service& service_;
  Shard& shard_;
  std::shared_ptr<Db> db_;
  const Place place_;
  std::uint64_t now_ms_;
  // The next two times are 0 on a standalone server. Lookups use the logged time, so that they find
  // the keys that have expired since.
  std::uint64_t logged_ms_;
  std::uint64_t estimated_ms_ = 0;
  std::vector<std::string_view> plan_;
  // The snapshot that lookups read from. It is set if a command's keys may need more than one batch
  // of lookups, so that all batches see the same state of the database.
  std::optional<Snapshot> snapshot_;
  // The results of the two latest batches of lookups, the newer one first. Holding them keeps the
  // returned values in memory. held_from_ is the index in plan_ of the newer batch's first key.
  std::array<std::vector<KeyLookup>, 2> held_;
  std::size_t held_from_ = kUnplanned;
  // Says whether the newer batch has read or skipped large values. It is empty once that is known
  // to have made no difference.
  std::optional<types::ScanValues> held_values_;
  // The results of ReadRecord, which alternates within one pair. The second pair serves the reads
  // that a write causes, so that a write does not invalidate the handler's values.
  std::array<KeyLookup, 4> records_;
  std::size_t latest_record_ = 0;
  std::optional<Random> random_;
  // See Records::PopCandidates. They belong to the body pop_candidates_of_.
  std::vector<std::string> pop_candidates_;
  std::uint64_t pop_candidates_of_ = 0;
  std::size_t prefetched_members_ = 0;  // see Call::prefetched_members
  PrefetchedPages prefetched_pages_;
  // Keyspace hits and misses. They are collected here and added to the shared metrics in the
  // destructor, which avoids an atomic addition per command.
  KeyReads key_reads_;
  std::uint64_t work_ = 0;
  std::uint64_t slice_work_end_ = kSliceWork;
  bool saw_new_expiry_ = false;

  // The remaining fields describe the running command.
  Pipeline* pipeline_ = nullptr;
  SlotGuard slot_guard_;
  std::uint64_t command_work_end_ = 0;
  CommandMemory command_memory_;
  std::size_t reserved_at_start_ = 0;  // of the write set
  std::size_t first_change_ = 0;       // the number of changes in the write set at its start
  WorkClass needs_ = WorkClass::kShort;
  bool over_budget_ = false;
  bool needs_disk_ = false;
  bool blocked_ = false;
  bool reply_memory_refused_ = false;
  bool reply_can_fit_ = true;  // whether an idle server would have memory for the refused reply
  std::unique_ptr<Task> unfinished_;
};

}  // namespace beachdb::service
