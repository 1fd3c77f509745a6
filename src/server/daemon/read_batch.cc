#include "daemon/read_batch.h"

#include "daemon/connection.h"
#include "service/evaluator.h"

namespace beachdb::server {

std::span<Connection* const> ReadBatch::Run(service::Service& service,
                                            service::DispatchLoop& loop) {
  unfinished_.clear();
  if (reads_.empty()) return {};
  service::Evaluator evaluator(service.shard(), {.bodies = &loop.bodies});
  std::uint64_t now = service.clock.MonotonicNanos();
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
