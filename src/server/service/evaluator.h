// Runs the commands of pipelines against a database: on a reactor, in a pool, or in a turn. It is
// the one place that enforces the work budget (work.h).
//
// A command first runs with the budget of a short command. If it exceeds that, it is undone and
// marked as long, and the caller queues it behind other connections. A long command runs in slices
// if it is a Task outside a turn. Otherwise it runs to its end, or fails at LongCommandWork.
//
// Keys are looked up ahead, kLookahead at a time and across commands and pipelines, so that their
// cache misses overlap. A lookup ahead loads at most kLookaheadBytes, so large values are read one
// by one.
//
// Thread safety: none. Lifetime: one slice or turn; it pins values, and the pipelines outlive it.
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
  std::uint64_t expires_at_ms = 0;  // 0: never
};
using Found = std::optional<Value>;

// The part of a command that can run in slices (Call::RunInSlices).
class Task {
 public:
  virtual ~Task() = default;
  // Works until it is done, and returns true; or until Call::ShouldYield, and returns false.
  virtual Result<bool> Run(Call& call) = 0;
};

// What a command keeps between two slices.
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
  static constexpr std::size_t kLookahead = 16;  // as many as the engine has in flight

  // The thread that runs a command decides which state it may use. A pool has no session or turn.
  struct Place {
    Session* session = nullptr;        // its reactor, which must not wait for the device
    WriteSet* writes = nullptr;        // the sequencer
    const Relaxed* waiting = nullptr;  // the pipelines that wait for the pool; null: always yield
  };

  Evaluator(Service& service, Place place, std::uint64_t now_ms)
      : service_(service), db_(service.db.Current()), place_(place), now_ms_(now_ms) {}
  Evaluator(const Evaluator&) = delete;
  Evaluator& operator=(const Evaluator&) = delete;
  ~Evaluator() override { service_.metrics.Add(key_reads_); }

  // Notes the keys of a pipeline that is going to be run. Returns what Run wants to know of it.
  std::size_t Plan(const Pipeline& pipeline);
  // Runs the pipeline's next command and appends its reply. Returns false if the command has not
  // finished: it needs the device, which a reactor must not wait for, or its work_class has risen,
  // or it is suspended.
  bool Run(Pipeline& pipeline, std::size_t planned, std::string& out);
  // Calls Run for one slice. Returns false if Run does.
  // REQUIRES: it is planned alone, or all that is planned has kLookahead keys at most.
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
  // Adds work to the running command. Returns an error instead if that exceeds its budget.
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
  std::optional<Snapshot> snapshot_;  // for a command whose keys take several lookups
  // The latest two lookups, the newer one first, and where it begins in the plan.
  std::array<std::vector<KeyLookup>, 2> held_;
  std::size_t held_from_ = kUnplanned;
  KeyReads key_reads_;  // published at the end, to spare each command an atomic addition
  std::uint64_t work_ = 0;
  std::uint64_t slice_work_end_ = kSliceWork;
  std::uint64_t bytes_loaded_ = 0;

  // The state of the running command.
  Pipeline* pipeline_ = nullptr;
  std::uint64_t command_work_end_ = 0;
  WorkClass needs_ = WorkClass::kShort;
  bool over_budget_ = false;
  bool needs_disk_ = false;
  bool reply_memory_refused_ = false;
  std::unique_ptr<Task> unfinished_;
};

}  // namespace beachdb::service
