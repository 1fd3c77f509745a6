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
#include "background/space_survey.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "manifest/version.h"
#include "tree/lsm_tree.h"

namespace beachdb {

// Tracks the jobs that may add value tables, so that no value GC claims their origins.
//
// Value GC joins the origins of neighbouring value tables into one interval. A running job may have
// taken a file number between two such neighbours for a value table that is not installed yet.
// File numbers only grow, so all numbers of a job are above the origins that existed when it began.
//
// Thread safety: thread-safe. mu_ is taken before the locks of the LsmTree.
class NewOrigins {
 public:
  explicit NewOrigins(const LsmTree& tree) : tree_(tree) {}

  // A job must create a Claim before it takes a file number, and keep it until its tables are
  // installed or removed.
  class Claim {
   public:
    explicit Claim(NewOrigins& origins) : origins_(origins) {
      MutexLock lock(origins_.mu_);
      floor_ = origins_.floors_.insert(origins_.tree_.version()->LastOrigin());
    }
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;
    ~Claim() {
      MutexLock lock(origins_.mu_);
      origins_.floors_.erase(floor_);
    }

   private:
    NewOrigins& origins_;
    std::multiset<std::uint64_t>::iterator floor_;
  };

  struct Settled {
    VersionRef version;
    // No job will ever add an origin at or below this number between two value tables of `version`.
    std::uint64_t origin = 0;
  };
  // Takes the current version while no job can begin or end.
  Settled TakeSettled() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return {tree_.version(), floors_.empty() ? UINT64_MAX : *floors_.begin()};
  }

 private:
  const LsmTree& tree_;
  mutable Mutex mu_;
  std::multiset<std::uint64_t> floors_ GUARDED_BY(mu_);
};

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
