// Tracks the jobs that may add value tables, so that no value GC claims their origins.
//
// Value GC joins the origins of neighbouring value tables into one interval. A running job may have
// taken a file number between two such neighbours for a value table that is not installed yet.
// File numbers only grow, so all numbers of a job are above the origins that existed when it began.
//
// Thread safety: thread-safe. mu_ is taken before the locks of the LsmTree.
#pragma once

#include <cstdint>
#include <set>

#include "base/mutex.h"
#include "manifest/version.h"
#include "tree/lsm_tree.h"

namespace beachdb {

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

}  // namespace beachdb
