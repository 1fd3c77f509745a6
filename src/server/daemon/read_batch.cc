#include "daemon/read_batch.h"

#include "daemon/connection.h"
#include "service/evaluator.h"

namespace beachdb::server {

bool ReadBatch::Open() {
  is_open_ = loop_.MayReadWithoutRun(service_);
  // A barrier costs a cluster a round of messages, so only a read may request one there.
  service::Shard& shard = service_.shard();
  has_barriers_ = service_.cluster != nullptr || !shard.log.HasPassed(loop_.BarrierOf(shard));
  return is_open_;
}

std::optional<std::uint64_t> ReadBatch::TakeWaiter() {
  if (waiters_.empty()) return std::nullopt;
  const Waiter first = waiters_.front();
  if (is_open_ && loop_.now < due() && !service_.shard().log.HasPassed(first.barrier.number))
    return std::nullopt;
  waiters_.pop_front();
  return first.connection;
}

bool ReadBatch::AddAfterBarrier(Connection& connection, service::Pipeline& pipeline) {
  // Only a run can be overtaken, or end at an early deadline.
  if (pipeline.client.unordered || pipeline.client.timeout <= service::BatchBarrier::kWaitNanosMax)
    return false;
  service::Shard& shard = service_.shard();
  std::optional<service::BatchBarrier>& barrier = pipeline.evaluation.barrier;
  const bool is_new = !barrier;
  if (is_new) barrier = service::BatchBarrier{loop_.BarrierOf(shard), loop_.now};
  if (shard.log.HasPassed(barrier->number)) {
    reads_.push_back({&connection, &pipeline});
    return true;
  }
  // A connection that is served again before its barrier has passed, for whatever reason, gets a
  // run. The waiters therefore have no connection twice for one pipeline.
  if (is_new) waiters_.push_back({connection.id(), *barrier});
  return is_new;
}

std::span<Connection* const> ReadBatch::Run() {
  unfinished_.clear();
  if (reads_.empty()) return {};
  service::Evaluator evaluator(service_.shard(), {.bodies = &loop_.bodies});
  std::uint64_t now = service_.clock.MonotonicNanos();
  for (auto read = reads_.begin(); read != reads_.end();) {
    evaluator.ClearPlan();
    auto end = read;
    std::size_t keys = 0;
    do {
      end->planned = evaluator.Plan(*end->pipeline);
      keys += end->pipeline->lookups();
    } while (++end != reads_.end() &&
             keys + end->pipeline->lookups() <= service::Evaluator::kLookahead);
    for (; read != end; ++read) {
      if (!read->connection->RunRead(evaluator, read->planned, now))
        unfinished_.push_back(read->connection);
    }
  }
  reads_.clear();
  return unfinished_;
}

}  // namespace beachdb::server
