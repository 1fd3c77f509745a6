// Reads applied entries of the Raft log for the archive (see raft_log_source.h). Each slice is
// small, so that the loop soon returns to its peers.
//
// Only the Raft loop uses this class.
#pragma once

#include <vector>

#include "replication/node_context.h"
#include "replication/raft/raft_group.h"

namespace beachdb::cluster {

class LogSlices {
 public:
  LogSlices(const NodeContext& context, RaftGroup& group) : context_(context), group_(group) {}

  // Answers the requests. The loop calls this in each iteration.
  void Advance(const std::vector<SliceRequest>& requests);

 private:
  Result<LogSlice> Read(const SliceRequest& request);

  const NodeContext& context_;
  RaftGroup& group_;
};

}  // namespace beachdb::cluster
