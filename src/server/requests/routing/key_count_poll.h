// Asks the shards of other nodes for their numbers of keys, before INFO runs. INFO must also work
// in an outage, so the poll has a short timeout of its own. For a shard that does not answer, INFO
// uses the estimate from the nodes' reports, which can be some seconds old.
//
// Thread safety: none. Each run has one object.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "routing/shard_parts.h"
#include "server_base/shard_status.h"
#include "service/time_units.h"

namespace beachdb::service {

struct PolledKeyCounts : std::map<cluster::ShardNumber, std::vector<cluster::DatabaseReport>> {};

// Returns whether INFO with these arguments shows the section, whose name is in lower case.
bool InfoShowsSection(Arguments args, std::string_view section);

class KeyCountPoll {
 public:
  // Appends a part for each shard that the pipeline's next command needs to ask, and returns
  // whether there are any. Only the first call can begin a poll.
  bool Begin(DispatchContext& context, const Pipeline& pipeline, const ShardView& view,
             std::vector<Part>& parts);
  bool is_open() const { return deadline_ != kForever; }
  // Returns when the run must refuse the parts that have not ended, or kForever.
  std::uint64_t deadline() const { return deadline_; }
  // Puts the replies of the shards into Pipeline::routing.key_counts.
  void End(std::vector<Part>& parts, Pipeline& pipeline);

 private:
  bool has_begun_ = false;
  std::uint64_t deadline_ = kForever;
};

}  // namespace beachdb::service
