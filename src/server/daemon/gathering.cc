#include "daemon/gathering.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "service/time_units.h"

namespace beachdb::server {
namespace {

constexpr std::size_t kEnoughWork = 512;
// Held writes are normally released as soon as the event loop is idle. But when many clients are
// reading, a short gap between requests does not mean that the server is idle. So once one
// iteration has answered kManyReaders pipelines, the reactor releases the writes only after it has
// been idle for kIdleWaitAmongReaders.
constexpr std::size_t kManyReaders = 4;
constexpr std::uint64_t kIdleWaitAmongReaders = 20'000;  // nanoseconds

bool WantsSync(const service::Pipeline& pipeline) {
  return pipeline.route == service::Route::kWrite && !pipeline.commands().front().buffered;
}

}  // namespace

void Gathering::HoldOrRelease(LoopState& loop, std::size_t served) {
  work_ += served;
  many_readers_ = many_readers_ || loop.answered >= kManyReaders;
  bool alone = false;
  for (service::PipelineRef& pipeline : loop.outgoing) {
    if (!WantsSync(*pipeline)) continue;
    alone = std::exchange(latest_writer_, pipeline->connection) == pipeline->connection;
    work_ += pipeline->commands().size();
    held_.push_back(std::move(pipeline));
  }
  std::erase(loop.outgoing, nullptr);
  const bool hold = served > 0 && !alone && work_ < kEnoughWork &&
                    loop.now - released_at_ < settings_.gather_time;
  if (hold || held_.empty()) return;
  std::move(held_.begin(), held_.end(), std::back_inserter(loop.outgoing));
  held_.clear();
  released_at_ = loop.now;
  work_ = 0;
  many_readers_ = false;
}

std::uint64_t Gathering::timeout() const {
  if (held_.empty()) return service::kForever;
  return many_readers_ ? kIdleWaitAmongReaders : 0;
}

}  // namespace beachdb::server
