// Checks that every scan shows a prefix of a single order of all commits.
//
// Besides its other keys, each commit writes a mark: its number among the commits of its thread.
// The marks that a scan sees therefore identify the commits that it contains, and these commits
// must explain all its other keys. The conditions are:
//   1. A scan contains every commit that returned before the scan began, and no commit that was
//      called after the scan ended.
//   2. For any two scans, one contains all commits of the other. If they do not overlap in time,
//      the later scan contains all commits of the earlier one.
//   3. Each key has the value of a contained commit, which is ordered after all other contained
//      commits that wrote the key. These ordering constraints, the order within each thread and the
//      real-time order must not form a cycle. This rules out partial batches and lost updates.
//
// Reasoning about prefixes keeps the check cheap for many keys. Compare Crooks et al. (2017), who
// define isolation levels by the states that a client can observe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/engine/concurrency/linearizability.h"

namespace beachdb::concurrency {

struct CommitId {
  std::uint32_t thread = 0;
  // Counts up from 1 within a thread, with gaps where commits were lost. 0 means no commit.
  std::uint32_t number = 0;
  auto operator<=>(const CommitId&) const = default;
};

struct Commit {
  CommitId id;
  std::uint64_t called = 0;
  std::uint64_t returned = kNever;   // kNever if the outcome is unknown
  std::map<std::string, bool> keys;  // true for a put, false for a delete
};

struct Scan {
  std::uint64_t called = 0;  // time of the call that created the snapshot or iterator
  std::uint64_t returned = 0;
  std::vector<std::uint32_t> marks;      // the last commit number seen for each thread
  std::map<std::string, CommitId> seen;  // the commit that wrote each key that was present
};

// Returns a description of a violated condition, or an empty string if there is none.
std::string FindContradiction(const std::vector<Commit>& commits, std::vector<Scan> scans);

}  // namespace beachdb::concurrency
