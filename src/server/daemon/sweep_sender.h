// Sends BEACH.SWEEP to a shard's sequencer in the server's own name, and notes the outcomes.
//
// Thread safety: one thread at a time uses a sender. It may be destroyed before its commands end.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "service/pipeline.h"
#include "service/shard.h"

namespace beachdb::server {

class SweepSender {
 public:
  using Submit = std::function<void(service::PipelineRef)>;

  SweepSender(service::Shard& shard, Submit submit) : shard_(shard), submit_(std::move(submit)) {}

  // Returns whether this node's sequencer runs the shard's commands at present.
  bool leads() const;
  // `words` are the arguments after the name of the command.
  void Send(const std::vector<std::string>& words);
  // Returns whether all commands have ended.
  bool idle() const { return outcomes_->pending == 0; }
  // Returns whether a command has ended without success since the previous call.
  bool TakeFailure() { return outcomes_->has_failed.exchange(false); }

 private:
  struct Outcomes {
    std::atomic<std::size_t> pending{0};
    std::atomic<bool> has_failed{false};
  };

  service::Shard& shard_;
  const Submit submit_;
  const std::shared_ptr<Outcomes> outcomes_ = std::make_shared<Outcomes>();
};

}  // namespace beachdb::server
