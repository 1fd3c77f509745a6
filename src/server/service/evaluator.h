// Runs the commands of pipelines against the database. Reactors, worker pools and the sequencer all
// use it, and it is the only place that enforces the work budget (work.h).
//
// A command first runs with the small budget of a short command. If it exceeds that budget, it is
// undone and marked as long, and the caller queues it again so that other connections go first. A
// long command runs in slices if it is a Task and is not part of a turn. Any other long command
// runs to completion, or fails when it exceeds LongCommandWork.
//
// Keys are looked up in advance, in batches of kLookahead keys that may span commands and
// pipelines, so that their cache misses overlap. One batch loads at most kLookaheadBytes, so large
// values are read one at a time.
//
// Thread safety: none. Lifetime: an Evaluator is used for one slice or one turn, because it pins
// the values that it has read. The pipelines must outlive it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "service/pipeline.h"
#include "service/relaxed.h"
#include "service/service.h"
#include "service/work.h"
#include "service/write_set.h"

namespace beachdb::service {

class Session;

struct Value {
  std::string_view bytes;
  std::uint64_t expires_at_ms = 0;  // in milliseconds since 1970; 0 if the key has no TTL
};
using Found = std::optional<Value>;

// The part of a command that can be suspended and resumed, so that it runs in slices. See
// Call::RunInSlices.
class Task {
 public:
  virtual ~Task() = default;
  // Continues the work. Returns true when the work is complete, or false if it stopped early
  // because Call::ShouldYield returned true.
  virtual Result<bool> Run(Call& call) = 0;
};

// The state that a suspended command needs to continue in its next slice.
struct Suspension {
  std::shared_ptr<Db> db;
  std::optional<Snapshot> snapshot;
  std::unique_ptr<Task> task;
  std::uint64_t now_ms = 0;
  std::size_t reply_begin = 0;
  std::size_t reply_mark = 0;
};

class Evaluator final : private protocol::ReplyMemory {
 public:
  // The number of keys that are looked up together. It matches the number of reads that the engine
  // keeps in flight.
  static constexpr std::size_t kLookahead = 16;

  // Describes the thread that runs the commands, which determines the state that they may use. A
  // worker pool has neither a session nor a write set.
  struct Place {
    Session* session = nullptr;  // Set on a reactor, which must not wait for the disk.
    WriteSet* writes = nullptr;  // Set on the sequencer's thread.
    // The number of pipelines that are waiting for this worker pool. A task yields only if it is
    // above 0, or if this pointer is null.
    const Relaxed* waiting = nullptr;
  };

  Evaluator(Service& service, Place place, std::uint64_t now_ms)
      : service_(service), db_(service.db.Current()), place_(place), now_ms_(now_ms) {}
  Evaluator(const Evaluator&) = delete;
  Evaluator& operator=(const Evaluator&) = delete;
  ~Evaluator() override { service_.metrics.Add(key_reads_); }

  // Appends the keys that the pipeline will look up to the plan, which is the list of keys to look
  // up in advance. Returns the position of the pipeline's first key in the plan. Pass it to Run as
  // `planned`.
  std::size_t Plan(const Pipeline& pipeline);
  // Runs the pipeline's next command and appends its reply to `out`. Returns false if the command
  // has not finished, which has one of three causes: it needs to read from disk but runs on a
  // reactor, it needs a higher work_class, or it was suspended at the end of a slice.
  bool Run(Pipeline& pipeline, std::size_t planned, std::string& out);
  // Runs the pipeline's commands for at most one slice. Returns false if a command did not finish
  // (see Run). REQUIRES: this is the only planned pipeline, or all planned pipelines together have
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

 private:
  friend class Call;
  static constexpr std::size_t kUnplanned = SIZE_MAX;
  static constexpr std::uint64_t kLookaheadBytes = kShortCommandWork / 2;

  bool Allows(std::size_t reply_bytes, std::size_t capacity) override;
  // Adds `units` of work to the running command, or returns an error if that would exceed its
  // budget.
  Status Spend(std::uint64_t units) {
    if (work_ + units > command_work_end_) return ExceedBudget();
    work_ += units;
    return OkStatus();
  }
  Status ExceedBudget();
  Result<Found> Read(std::string_view key, std::size_t planned);
  void LookUp(std::string_view key, std::size_t planned, std::uint64_t load_bytes_max);
  Status CheckRights(const Pipeline& pipeline) const;
  Status ReplyError() const;
  void Suspend(Pipeline& pipeline, std::size_t reply_begin, std::size_t reply_mark);
  void NoteTime(Pipeline& pipeline);

  Service& service_;
  std::shared_ptr<Db> db_;
  const Place place_;
  std::uint64_t now_ms_;
  std::vector<std::string_view> plan_;
  // Set if a command's keys may need more than one batch of lookups, so that all batches see the
  // same state.
  std::optional<Snapshot> snapshot_;
  // The results of the two latest batches of lookups, the newer one first. They pin the values.
  // held_from_ is the position in plan_ at which the newer batch starts.
  std::array<std::vector<KeyLookup>, 2> held_;
  std::size_t held_from_ = kUnplanned;
  // The destructor adds these counts to the metrics, which saves an atomic addition per command.
  KeyReads key_reads_;
  std::uint64_t work_ = 0;
  std::uint64_t slice_work_end_ = kSliceWork;
  std::uint64_t bytes_loaded_ = 0;

  // The remaining fields describe the running command.
  Pipeline* pipeline_ = nullptr;
  std::uint64_t command_work_end_ = 0;
  WorkClass needs_ = WorkClass::kShort;
  bool over_budget_ = false;
  bool needs_disk_ = false;
  bool reply_memory_refused_ = false;
  std::unique_ptr<Task> unfinished_;
};

}  // namespace beachdb::service
