// Runs write commands in the server's own name, without a connection.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "service/pipeline.h"
#include "service/shard.h"

namespace beachdb::server {

struct ServerCommand {
  std::vector<std::string> words;  // The keys have the prefix of their database.
  int database = 0;
  bool is_buffered = false;
};

inline constexpr std::string_view kOkReply = "+OK\r\n";

// Returns a pipeline that is ready for the shard's queue. Once it is answered or dropped, any
// thread may call `on_end` with its RESP reply, which is empty if the command has none.
service::PipelineRef PipelineOf(const ServerCommand& command, service::Shard& shard,
                                std::function<void(std::string_view)> on_end);

// Sends commands to a shard's sequencer, and notes their outcomes.
//
// Thread safety: one thread at a time uses a sender. It may be destroyed before its commands end.
class CommandSender {
 public:
  using Submit = std::function<void(service::PipelineRef)>;

  CommandSender(service::Shard& shard, Submit submit) : shard_(shard), submit_(std::move(submit)) {}

  // Returns whether this node's sequencer runs the shard's commands at present.
  bool leads() const;
  // REQUIRES: the command has an argument.
  void Send(const ServerCommand& command);
  // Sends BEACH.SWEEP with these arguments.
  void Sweep(std::vector<std::string> args);
  // Returns whether all commands have ended.
  bool idle() const { return outcomes_->pending == 0; }
  // If a command has failed since the previous call, returns its first argument and its error.
  std::optional<std::string> TakeFailure();

 private:
  struct Outcomes {
    std::atomic<std::size_t> pending{0};
    Mutex mu;
    std::optional<std::string> failure GUARDED_BY(mu);
  };

  service::Shard& shard_;
  const Submit submit_;
  const std::shared_ptr<Outcomes> outcomes_ = std::make_shared<Outcomes>();
};

}  // namespace beachdb::server
