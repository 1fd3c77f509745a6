// Compares all keys at the end of a live copy, copies those that differ, and compares them again.
//
// A target that accepts other writers could change behind the comparison, so the check also looks
// for writes and evictions there, apart from its own. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "tools/live_copy/copy_target.h"
#include "tools/live_copy/key_copier.h"
#include "tools/migrate/comparison.h"
#include "tools/migrate/ending.h"

namespace beachdb::tools {

// Returns the keys that differ, apart from kCopyMarker.
std::vector<std::string> KeysToRepair(std::int64_t database, const KeyDifferences& differences);

class FinalCheck {
 public:
  // The arguments must outlive this object.
  FinalCheck(Comparison& comparison, KeyCopier& copier, CopyTarget& target, FollowTarget& beachd)
      : comparison_(comparison), copier_(copier), target_(target), beachd_(beachd) {}

  // Ends early once `is_outdated` returns true. Adds to `gaps` what it cannot copy or check.
  Status Run(const Console& console, const std::function<bool()>& is_outdated,
             std::vector<std::string>& gaps);
  // Returns the evidence that another client has written to the target since Run began.
  Result<WriteFinding> FindOtherWriters();

  std::uint64_t repaired() const { return repaired_; }
  // Returns why the target still differs, with the remedy, or an empty string if it does not.
  const std::string& obstacle() const { return obstacle_; }

 private:
  // Runs `write`, whose commands then do not count as those of another client. It does nothing
  // once there is an obstacle.
  Status WriteToTarget(const std::function<Status()>& write);
  Status MarkTarget();
  Status RepairPending();
  Status Repair(std::int64_t database, std::vector<std::string> keys);

  Comparison& comparison_;
  KeyCopier& copier_;
  CopyTarget& target_;
  FollowTarget& beachd_;
  KeysByDatabase pending_;
  std::size_t pending_count_ = 0;
  std::uint64_t repaired_ = 0;
  std::string obstacle_;
  std::vector<MarkedSource> marks_;  // of the target, after the latest write of this object
  std::vector<std::string> unmarked_;
  std::optional<std::string> first_evictions_;
  WriteFinding other_writers_;
};

}  // namespace beachdb::tools
