// Finds out whether an application has begun to write to a target that cannot refuse it. The copy
// must then stop, because it would overwrite those writes, and a comparison would delete them.
//
// The evidence is each node's count of the write commands that the copy does not use. This class is
// not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "beachdb/result.h"
#include "tools/live_copy/copy_target.h"
#include "tools/live_copy/live_state.h"

namespace beachdb::tools {

class TargetWatch {
 public:
  // The arguments must outlive this object. The caller stores `state`, for the next run.
  TargetWatch(CopyTarget& target, FollowTarget& beachd, LiveState& state)
      : target_(target), beachd_(beachd), accepted_(state.other_writes) {}

  // Lets the copy overwrite what other clients have written so far.
  Status Accept();
  // Returns kInvalidArgument if another client has written since then.
  Status Check();
  // Calls Check about once per second, and less often if a node is slow to answer.
  Status CheckIfDue();

 private:
  CopyTarget& target_;
  FollowTarget& beachd_;
  std::map<std::string, std::uint64_t>& accepted_;
  std::uint64_t due_nanos_ = 0;
};

}  // namespace beachdb::tools
