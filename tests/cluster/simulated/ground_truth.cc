#include "tests/cluster/simulated/ground_truth.h"

#include <algorithm>

#include <fmt/format.h>

namespace beachdb::cluster_test {

void GroundTruth::NoteEvent(const std::string& event) {
  last_event_ = event;
  last_event_ms_ = cluster_.NowMs();
  cluster_.Note("event: " + event);
}

void GroundTruth::NoteStart(int i) {
  started_ms_[i] = cluster_.NowMs();
  NoteEvent(fmt::format("the start of node {}", i));
}

bool GroundTruth::IsOverdue(std::uint64_t since_ms, std::uint64_t extra_ms) const {
  return cluster_.NowMs() > std::max(since_ms, last_event_ms_) + kReactionMsMax + extra_ms;
}

bool GroundTruth::MayRefuseValues() const {
  int with_reserve = 0;
  for (int i = 0; i < cluster_.size(); ++i)
    with_reserve += cluster_.IsRunning(i) && !low_on_space.contains(i) ? 1 : 0;
  return !low_on_space.empty() && with_reserve <= cluster_.size() / 2;
}

void GroundTruth::Report(const std::string& oracle, const std::string& finding) {
  if (++findings_[oracle] > 1) return;
  const std::string text =
      fmt::format("oracle {} at {} ms: {}\n  fault: {}\n  latest event: {} at {} ms", oracle,
                  cluster_.NowMs(), finding, fault, last_event_, last_event_ms_);
  cluster_.Note(text);
  ADD_FAILURE() << text;
}

}  // namespace beachdb::cluster_test
