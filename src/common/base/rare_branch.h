// RARE_BRANCH marks a branch that tests can easily miss, so that its coverage can be checked:
//
//   if (order == 0) {
//     RARE_BRANCH("merge_same_key");
//
// In test builds (BEACHDB_INVARIANTS), each RARE_BRANCH records that it was reached. In other
// builds, the macro does nothing. The environment variable BEACHDB_RARE_BRANCHES can name a file.
// At exit, each process appends the names of the branches that it reached to that file.
// scripts/check/check-rare-branches then reports the branches that no process of a test run
// reached.
//
// The macro is thread-safe. The idea comes from FoundationDB's code probes ("TEST" macros).
#pragma once

#include <atomic>

#include "base/check.h"

namespace beachdb {

class RareBranch {
 public:
  // `name` must remain valid until the process exits.
  explicit RareBranch(const char* name);
  void Reached() {
    if (!reached_.load(std::memory_order_relaxed)) reached_.store(true, std::memory_order_relaxed);
  }

 private:
  friend void WriteRareBranches();

  const char* const name_;
  std::atomic<bool> reached_{false};
  RareBranch* next_ = nullptr;  // the next entry in the linked list of all RareBranch objects
};

// Appends the name of every RARE_BRANCH that this process has reached to a file. The environment
// variable BEACHDB_RARE_BRANCHES gives the file's path.
void WriteRareBranches();

}  // namespace beachdb

#define RARE_BRANCH(name)                        \
  do {                                           \
    if constexpr (::beachdb::kInvariants) {      \
      static ::beachdb::RareBranch branch(name); \
      branch.Reached();                          \
    }                                            \
  } while (false)
