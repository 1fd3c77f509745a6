// Brings the functions and the stored options of the first shard to all other shards (see
// service/sharded/shared_state.h), while this node leads the first shard. It sends a copy to a
// shard after each change, and after each election in either shard, because a recovery or a restore
// may have lost changes. It sends nothing otherwise, so idle shards can sleep.
//
// Thread safety: none. The coordinator's thread uses it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "service/pipeline.h"
#include "service/service.h"
#include "service/sharded/shard_view.h"
#include "sharding/shard_map.h"

namespace beachdb::sharding {

class SharedStateRepair {
 public:
  explicit SharedStateRepair(service::Service& service)
      : service_(service), charge_(service.memory) {}

  // Takes the replies that have arrived, and sends the requests that are due. It does not block.
  void Advance(const ShardMap& map, std::uint64_t now);
  // Abandons the open requests, and forgets which shards have the state.
  void Reset();

 private:
  struct Request {
    service::PipelineRef pipeline;
    std::shared_ptr<std::atomic<bool>> is_complete;
    std::uint64_t term = 0;  // of its shard
    std::uint64_t deadline = 0;
  };
  struct Progress {
    std::uint64_t confirmed_term = 0;  // The shard had the state in this term.
    std::uint64_t retry_at = 0;
  };

  void CollectReplies();
  Status TakeReply(cluster::ShardNumber shard, const Request& request);
  // Sends BEACH.SHARED, unless the shard has an open request or has just failed.
  void Send(const service::ShardRoute& shard, std::uint64_t term, std::string_view form,
            std::string_view argument);
  void SetCopy(std::string copy);

  service::Service& service_;
  std::uint64_t now_ = 0;
  std::uint64_t next_warning_at_ = 0;
  // The highest revision that another shard has reported. The first shard must not stay below it.
  std::uint64_t revision_min_ = 1;
  // The remaining fields hold for this first shard, term, Shard::shared_changes and revision_min_.
  std::tuple<cluster::ShardNumber, std::uint64_t, std::uint64_t, std::uint64_t> source_;
  std::string copy_;  // It is empty while no shard needs it.
  service::Charge charge_;
  std::map<cluster::ShardNumber, Request> requests_;
  std::map<cluster::ShardNumber, Progress> progress_;
};

}  // namespace beachdb::sharding
