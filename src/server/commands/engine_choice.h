// Chooses the engines that a command such as BEACH.COMPACT works on. Like on any other server, it
// concerns only the node that receives it. A sharded node has one engine for each of its replicas,
// and the last two arguments, SHARD and a number, choose one of them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "service/call.h"

namespace beachdb::service {

class EngineChoice {
 public:
  static Result<EngineChoice> Of(const Call& call);

  // Returns the command's arguments without the choice.
  Arguments args() const { return args_; }
  // Returns the only chosen shard, or null if the command concerns all engines of a sharded node.
  Shard* single() const { return single_.get(); }
  // Visits the chosen shards, and stops at the first error. It omits a replica that has left the
  // node in the meantime.
  Status ForEach(const std::function<Status(Shard&)>& visit) const;
  // Returns the words that begin a message about `shard`. They are empty for a single shard.
  std::string LabelOf(const Shard& shard) const;

 private:
  EngineChoice(const Service& service, Arguments args, std::shared_ptr<Shard> single)
      : service_(&service), args_(args), single_(std::move(single)) {}

  const Service* service_;
  Arguments args_;
  std::shared_ptr<Shard> single_;
};

}  // namespace beachdb::service
