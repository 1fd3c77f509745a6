#include "sharding/observer_port.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace beachdb::sharding {

std::shared_ptr<service::Shard> ObserverPort::CreateShard(const std::shared_ptr<ObserverPort>& port,
                                                          service::Service& service,
                                                          cluster::ShardNumber number,
                                                          const cluster::Layout& layout,
                                                          const Logger::Sink& sink) {
  // The port's weak pointer keeps the deleter alive, so the deleter must release the port.
  const auto destroy = [log = port](service::Shard* shard) mutable {
    delete shard;
    log.reset();
  };
  std::shared_ptr<service::Shard> shard(new service::Shard(service, number, "", *port, sink),
                                        destroy);
  shard->queue = port.get();
  shard->is_observer = true;
  shard->layout = layout;
  port->shard_ = shard;
  return shard;
}

void ObserverPort::Add(std::span<service::PipelineRef> pipelines) {
  const std::shared_ptr<ObserverInbox> inbox = inbox_.lock();
  if (inbox == nullptr) return;
  inbox->Post([&](ObserverInput& input) {
    std::ranges::move(pipelines, std::back_inserter(input.pipelines));
  });
}

void ObserverPort::Wake() {
  const std::shared_ptr<ObserverInbox> inbox = inbox_.lock();
  std::shared_ptr<service::Shard> shard = shard_.lock();
  if (shard == nullptr) return;
  if (inbox == nullptr) {
    // No observer is left to take an interrupted pipeline, which would keep its Shard alive.
    shard->waiters.TakeInterrupted();
    return;
  }
  inbox->Post([&](ObserverInput& input) { input.woken.push_back(std::move(shard)); });
}

std::uint64_t ObserverPort::RequestBarrier() {
  const std::uint64_t barrier = shared_.barriers.Request();
  Wake();
  return barrier;
}

std::uint64_t ObserverPort::EstimatedMs() {
  const std::uint64_t logged_ms = NowMs();
  return logged_ms == 0 ? 0
                        : std::max(logged_ms, shared_.loop.ClusterMs(ttl_clock_.MonotonicNanos()));
}

void ObserverPort::RequestTime(std::uint64_t time_ms) {
  for (std::uint64_t wanted_ms = shared_.wanted_time_ms; wanted_ms < time_ms;) {
    if (shared_.wanted_time_ms.compare_exchange_weak(wanted_ms, time_ms)) return Wake();
  }
}

}  // namespace beachdb::sharding
