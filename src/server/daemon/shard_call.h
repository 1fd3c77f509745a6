// Runs one command on any shard, wherever its leader is.
//
// Thread safety: none.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "protocol/answer.h"
#include "service/pipeline.h"
#include "service/service.h"

namespace beachdb::server {

// Returns the shard that takes changes of the shared state, which is the only one or an observer.
std::shared_ptr<service::Shard> FirstShard(const service::Service& service);

class ShardCall {
 public:
  // Submits the command. Without a login, it runs in the server's own name.
  // REQUIRES: it is a write, or the shard is an observer.
  ShardCall(std::shared_ptr<service::Shard> shard, service::Arguments args,
            std::optional<service::Login> login = std::nullopt);
  ShardCall(const ShardCall&) = delete;
  ShardCall& operator=(const ShardCall&) = delete;
  ~ShardCall() { pipeline_->Abandon(); }

  // Returns the reply, or nullopt if it has not arrived. The error kBusy means that the command has
  // not run, which is normal in an election or a split.
  std::optional<Result<Answer>> Poll() const;
  // Waits for the reply for at most five seconds, or until `stopping` is set.
  Result<Answer> Await(const std::atomic<bool>& stopping);

 private:
  Clock& clock_;
  const service::PipelineRef pipeline_;
  const std::shared_ptr<std::atomic<bool>> is_complete_ =
      std::make_shared<std::atomic<bool>>(false);
};

}  // namespace beachdb::server
