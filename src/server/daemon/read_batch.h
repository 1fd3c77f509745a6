// Runs the reads that are ready in one event loop iteration of a reactor together. They share one
// evaluator, one reading of the time of day, and one snapshot if they need any. The keys of several
// connections are looked up at once, so that their cache misses overlap even without pipelines.
//
// All requests have arrived, and their barriers have passed, before the batch reads anything. Each
// therefore sees all earlier writes. In a cluster, the batch also remembers which connections wait
// for a barrier, so that the reactor need not serve them in the meantime.
//
// Only the thread of the owning reactor may use this class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "service/dispatch/dispatch_context.h"
#include "service/pipeline.h"
#include "service/time_units.h"

namespace beachdb::server {

class Connection;

class ReadBatch {
 public:
  ReadBatch(service::Service& service, service::DispatchLoop& loop)
      : service_(service), loop_(loop) {}

  // Prepares for an iteration whose requests have all arrived. Returns whether Add may be called.
  bool Open();
  // Returns the ID of a connection whose wait has ended and which must be served again, if any.
  std::optional<std::uint64_t> TakeWaiter();
  // Returns the time at which TakeWaiter must be called, or kForever.
  std::uint64_t due() const {
    return waiters_.empty() ? service::kForever : waiters_.front().barrier.wait_ends_at();
  }

  // Adds the connection's next pipeline, or lets it wait for its barrier. Returns false if it needs
  // a run instead. REQUIRES: Dispatcher::MayReadAtOnce has accepted it.
  bool Add(Connection& connection, service::Pipeline& pipeline) {
    if (has_barriers_ && pipeline.reads.latest) return AddAfterBarrier(connection, pipeline);
    reads_.push_back({&connection, &pipeline});
    return true;
  }
  // Runs the pipelines, and empties the batch. Returns the connections that must be served again.
  // The result is valid until the next call.
  std::span<Connection* const> Run();

 private:
  struct Read {
    Connection* connection;
    const service::Pipeline* pipeline;
    std::size_t planned = 0;
  };
  struct Waiter {
    std::uint64_t connection;
    service::BatchBarrier barrier;
  };

  bool AddAfterBarrier(Connection& connection, service::Pipeline& pipeline);

  service::Service& service_;
  service::DispatchLoop& loop_;
  bool is_open_ = false;
  bool has_barriers_ = false;  // If false, this iteration's barrier has already passed.
  std::vector<Read> reads_;
  std::vector<Connection*> unfinished_;
  std::deque<Waiter> waiters_;  // Barriers pass in this order.
};

}  // namespace beachdb::server
