// A queue of pipelines that are waiting for a thread. Pipelines with cheap (short) commands are
// served in FIFO order. Pipelines with expensive (long) commands wait in a separate queue, which is
// served round-robin by connection.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "service/pipeline.h"

namespace beachdb::service {

class FairQueue {
 public:
  void Push(PipelineRef pipeline) {
    if (pipeline->evaluation.work_class == WorkClass::kShort)
      return short_.push_back(std::move(pipeline));
    const std::uint64_t connection = pipeline->connection;
    long_.emplace(connection, std::move(pipeline));
  }
  // Removes and returns the next pipeline, alternating between short and long work. REQUIRES: the
  // queue is not empty.
  PipelineRef Pop() {
    if (short_.empty() || (has_long() && std::exchange(long_is_next_, !long_is_next_)))
      return PopLong();
    PipelineRef first = std::move(short_.front());
    short_.pop_front();
    return first;
  }
  // Removes and returns a pipeline from the queue of expensive commands, choosing the connections
  // in round-robin order. REQUIRES: has_long().
  PipelineRef PopLong() {
    const auto next = NextLong();
    latest_long_ = next->first;
    return std::move(long_.extract(next).mapped());
  }
  // Returns the pipeline that PopLong would remove. REQUIRES: has_long().
  const Pipeline& PeekLong() const { return *NextLong()->second; }
  template <typename Predicate>
  void RemoveIf(Predicate removes) {
    std::erase_if(short_, [&](const PipelineRef& pipeline) { return removes(*pipeline); });
    std::erase_if(long_, [&](const auto& entry) { return removes(*entry.second); });
  }
  void RemoveAbandoned() {
    RemoveIf([](const Pipeline& pipeline) { return pipeline.abandoned(); });
  }

  std::deque<PipelineRef>& short_work() { return short_; }
  bool has_long() const { return !long_.empty(); }
  std::size_t size() const { return short_.size() + long_.size(); }
  bool empty() const { return short_.empty() && long_.empty(); }

 private:
  using ByConnection = std::multimap<std::uint64_t, PipelineRef>;

  ByConnection::const_iterator NextLong() const {
    const auto next = long_.upper_bound(latest_long_);
    return next == long_.end() ? long_.begin() : next;
  }

  std::deque<PipelineRef> short_;
  ByConnection long_;
  std::uint64_t latest_long_ = 0;
  bool long_is_next_ = false;
};

}  // namespace beachdb::service
