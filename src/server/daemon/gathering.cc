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
constexpr std::uint64_t kPeriod = 10 * service::kMillisecond;
// With fewer writers, the clients run out of requests to send while the reactor sleeps.
constexpr std::size_t kManyWriters = 64;
constexpr std::uint64_t kPause = 100'000;  // nanoseconds
// An iteration that receives this many commands shows that the clients outrun the reactor.
constexpr std::size_t kManyCommands = 16;

bool WantsSync(const service::Pipeline& pipeline) {
  return pipeline.route == service::Route::kWrite && !pipeline.commands().front().buffered;
}

}  // namespace

void Gathering::HoldOrRelease(service::DispatchLoop& loop, std::size_t served) {
  work_ += served;
  many_readers_ = many_readers_ || loop.answered >= kManyReaders;
  if (loop.now - period_.began >= kPeriod) EndPeriod(loop.now);
  bool alone = false;
  std::size_t commands = 0;
  for (service::PipelineRef& pipeline : loop.outgoing) {
    if (!WantsSync(*pipeline)) continue;
    alone = std::exchange(latest_writer_, pipeline->connection) == pipeline->connection;
    period_.writers.set(pipeline->connection % period_.writers.size());
    commands += pipeline->commands().size();
    held_.push_back(std::move(pipeline));
  }
  work_ += commands;
  std::erase(loop.outgoing, nullptr);
  if (loop.answered > 0 || !loop.outgoing.empty()) {
    period_.has_reads = true;
    writers_ = 0;
  }
  const bool many_writers = writers_ >= kManyWriters;
  const bool pauses = many_writers && commands > 0 && commands < kManyCommands;
  pause_ = pauses ? std::min<std::uint64_t>(kPause, settings_.gather_time) : 0;
  const bool half_held = many_writers && 2 * held_.size() >= writers_;
  const bool hold = served > 0 && !alone && !half_held && work_ < kEnoughWork &&
                    loop.now - released_at_ < settings_.gather_time;
  if (hold || held_.empty()) return;
  std::move(held_.begin(), held_.end(), std::back_inserter(loop.outgoing));
  held_.clear();
  released_at_ = loop.now;
  work_ = 0;
  many_readers_ = false;
}

void Gathering::EndPeriod(std::uint64_t now) {
  const bool is_recent = now - period_.began < 2 * kPeriod;
  writers_ = is_recent && !period_.has_reads ? period_.writers.count() : 0;
  period_ = {.began = now};
}

std::uint64_t Gathering::timeout() const {
  if (held_.empty()) return service::kForever;
  return many_readers_ ? kIdleWaitAmongReaders : 0;
}

}  // namespace beachdb::server
