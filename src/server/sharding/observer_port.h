// The side of an observer that other threads use: the log and the queue of its service::Shard. A
// port lives as long as that Shard, which may outlive the observer. Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "replication/inbox.h"
#include "replication/shared_state.h"
#include "server_base/log_view.h"
#include "service/shard.h"

namespace beachdb::sharding {

struct ObserverInput {
  std::vector<service::PipelineRef> pipelines;
  // These observers have a new barrier, a wanted time or an interrupted wait.
  std::vector<std::shared_ptr<service::Shard>> woken;
};

// Collects the input of all observers of a node.
struct ObserverInbox : cluster::Inbox<ObserverInput> {};

class ObserverPort final : public LogView, public service::PipelineQueue {
 public:
  ObserverPort(Clock& ttl_clock, std::weak_ptr<ObserverInbox> inbox)
      : ttl_clock_(ttl_clock), inbox_(std::move(inbox)) {}

  // Returns an observer's Shard, which owns `port`.
  static std::shared_ptr<service::Shard> CreateShard(const std::shared_ptr<ObserverPort>& port,
                                                     service::Service& service,
                                                     cluster::ShardNumber number,
                                                     const cluster::Layout& layout,
                                                     const Logger::Sink& sink);

  // The observer keeps the barriers, the time and the availability in the same fields as a replica.
  cluster::SharedState& shared() { return shared_; }

  void Add(std::span<service::PipelineRef> pipelines) override;
  void Wake() override;

  std::uint64_t RequestBarrier() override;
  bool HasPassed(std::uint64_t barrier) const override {
    return shared_.barriers.HasPassed(barrier);
  }
  std::uint64_t NowMs() override { return shared_.sequencer.applied_time_ms; }
  std::uint64_t EstimatedMs() override;
  void RequestTime(std::uint64_t time_ms) override;
  std::int64_t ClockLeadMs() override { return shared_.loop.clock_lead_ms; }
  Status Available() const override {
    return shared_.serving.unavailable ? shared_.serving.availability.Get() : OkStatus();
  }
  Status AvailableForStaleReads() const override {
    return shared_.serving.has_data ? OkStatus() : Available();
  }
  bool ready() const override { return shared_.serving.ready; }

 private:
  Clock& ttl_clock_;
  const std::weak_ptr<ObserverInbox> inbox_;
  std::weak_ptr<service::Shard> shard_;  // is set before another thread uses the port
  cluster::SharedState shared_;
};

}  // namespace beachdb::sharding
