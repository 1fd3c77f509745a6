// Remembers the tables whose compaction or garbage collection has failed, so that a job that keeps
// failing cannot keep other jobs from running.
//
// A failure is blamed on the tables that its error names, or else on all tables of the job. The
// scheduler treats those tables in one of two ways:
//
//   yielding   The cause may pass at any moment, as a full disk does. The job is retried as soon as
//              another job has succeeded, or all other jobs that are due have failed too.
//   set aside  A prompt retry would fail again, for example because a table is corrupt. No job uses
//              the table for an eighth of the time since its first failure, at least for a second.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "beachdb/result.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

class FailedTables {
 public:
  struct Time {
    std::uint64_t now_nanos = 0;   // on the monotonic clock
    std::uint64_t idle_nanos = 0;  // since the last write
  };

  bool empty() const { return failures_.empty(); }
  // Returns true if `plan` uses a table whose latest job has failed.
  bool IsRetry(const CompactionPlan& plan) const;
  // Returns true if a table has been set aside, and no job has succeeded with it since.
  bool HasLastingFailure() const;

  // Records that `plan` has failed with `error`. Returns true if its tables are now set aside.
  bool NoteFailure(const CompactionPlan& plan, const Error& error, Time time);
  // Forgets the failures of the plan's tables, and starts a new round.
  void NoteSuccess(const CompactionPlan& plan);
  void Clear() { failures_.clear(); }

  // These functions return file numbers.
  std::set<std::uint64_t> SetAside(Time time) const;
  std::set<std::uint64_t> Yielding() const;
  // Ends the yielding of all tables. Returns false if none was yielding.
  bool StartRound();
  // Returns the nanoseconds until the next table returns, or nullopt if none is set aside.
  std::optional<std::uint64_t> NanosUntilRetry(Time time) const;

 private:
  struct Failure {
    std::uint64_t first_nanos = 0;
    std::uint64_t latest_nanos = 0;
    // The longest time for which the table is set aside while writes continue, or 0 if the table
    // only yields.
    std::uint64_t pause_nanos_max = 0;
    bool yields = false;

    std::uint64_t NanosLeft(Time time) const;
  };

  std::map<std::uint64_t, Failure> failures_;  // by file number
};

}  // namespace beachdb
