// Chooses and runs garbage collections, which remove dead values from the value tables. The
// CompactionScheduler weighs them against compactions, and runs them on its threads.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "background/cache_warmer.h"
#include "background/job_context.h"
#include "background/new_origins.h"
#include "background/space_survey.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"

namespace beachdb {

class ValueGc {
 public:
  ValueGc(JobContext& jobs, const CacheWarmer& warmer)
      : jobs_(jobs), warmer_(warmer), origins_(jobs.tree) {}

  // Returns the claim that a flush or a compaction must hold while it may add value tables.
  [[nodiscard]] NewOrigins::Claim ClaimOrigins() { return NewOrigins::Claim(origins_); }

  // Returns the most urgent garbage collection that needs no table of `busy`, or nullopt.
  std::optional<CompactionPlan> Pick(const std::set<std::uint64_t>& busy, Activity activity,
                                     bool lacks_space) const;
  // Copies the live values of the plan's tables, and installs the result. Returns the number of
  // bytes read. REQUIRES: the plan's tables are marked as busy.
  Result<std::uint64_t> Run(const CompactionPlan& plan);

 private:
  JobContext& jobs_;
  const CacheWarmer& warmer_;
  NewOrigins origins_;
};

}  // namespace beachdb
