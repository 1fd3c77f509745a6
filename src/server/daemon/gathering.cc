#include "daemon/gathering.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "service/time_units.h"

namespace beachdb::server {
namespace {

constexpr std::size_t kEnoughWork = 512;
// Readers come again whether the writes leave or not. Where so many have met in one turn, the gap
// between two of their requests is no lull.
constexpr std::size_t kQueueOfReaders = 4;
constexpr std::uint64_t kLullAmongReaders = 20'000;  // nanoseconds

bool WantsSync(const service::Pipeline& pipeline) {
  return pipeline.route == service::Route::kWrite && !pipeline.commands().front().buffered;
}

}  // namespace

void Gathering::Sift(LoopState& loop, std::size_t served) {
  work_ += served;
  readers_queue_ = readers_queue_ || loop.answered >= kQueueOfReaders;
  bool alone = false;
  for (service::PipelineRef& pipeline : loop.outgoing) {
    if (!WantsSync(*pipeline)) continue;
    alone = std::exchange(latest_writer_, pipeline->connection) == pipeline->connection;
    work_ += pipeline->commands().size();
    kept_.push_back(std::move(pipeline));
  }
  std::erase(loop.outgoing, nullptr);
  const bool stay =
      served > 0 && !alone && work_ < kEnoughWork && loop.now - left_at_ < settings_.gather_time;
  if (stay || kept_.empty()) return;
  std::move(kept_.begin(), kept_.end(), std::back_inserter(loop.outgoing));
  kept_.clear();
  left_at_ = loop.now;
  work_ = 0;
  readers_queue_ = false;
}

std::uint64_t Gathering::timeout() const {
  if (kept_.empty()) return service::kForever;
  return readers_queue_ ? kLullAmongReaders : 0;
}

}  // namespace beachdb::server
