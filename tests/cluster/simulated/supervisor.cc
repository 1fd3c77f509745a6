#include "tests/cluster/simulated/supervisor.h"

#include <optional>

#include <fmt/format.h>

namespace beachdb::cluster_test {

void Supervisor::Recover() {
  fault_.End();
  last_end_ms_ = cluster.NowMs();  // The repair may have stopped the sick node.
  for (int i = 0; i < cluster.size(); ++i) {
    if (!cluster.IsRunning(i)) StartNode(i);
  }
  if (!StopOneIfHealthy(fault_.affects_clocks() ? 2000 : kRecoveryMsMax) &&
      !fault_.affects_clocks())
    truth.Report("recovery", "no status says Healthy" + service_.DescribeProbes());
  const auto all_serve = [this] {
    for (int i = 0; i < cluster.size(); ++i) {
      if (!service_.HasReacted(i)) return false;
    }
    return true;
  };
  if (!Await(kRecoveryMsMax, all_serve))
    return truth.Report("recovery", "not all nodes serve" + service_.DescribeProbes());
  fault_.NoteRecovery();
  service_.AwaitReaction();
}

bool Supervisor::StopOneIfHealthy(std::uint64_t timeout_ms) {
  Await(kStatusAgeMsMax, [this] { return cluster.NowMs() >= last_end_ms_ + kStatusAgeMsMax; });
  std::optional<int> witness;
  if (!Await(timeout_ms, [&] { return (witness = service_.FindHealthyStatus()).has_value(); }))
    return false;
  const int i = Restartable(DrawNode());
  EndNode(i, Ending::kKill);
  service_.ExpectOthersToServe(i, *witness);
  StartNode(i);
  return true;
}

int Supervisor::Restartable(int i) const {
  return fault_.AllowsRestartOf(i) ? i : (i + 1) % cluster.size();
}

bool Supervisor::Await(std::uint64_t timeout_ms, const std::function<bool()>& reached) {
  for (const std::uint64_t until_ms = cluster.NowMs() + timeout_ms; !reached(); cluster.Pass(50)) {
    if (cluster.NowMs() >= until_ms) return false;
  }
  return true;
}

void Supervisor::EndNode(int i, Ending ending) {
  constexpr const char* kNames[] = {"graceful_stop", "kill", "power_cut"};
  const char* const name = kNames[static_cast<int>(ending)];
  ++counts[fmt::format("{}s", name)];
  truth.NoteEvent(fmt::format("a {} of node {}", name, i));
  if (ending == Ending::kKill) cluster.machine(i).Kill();
  if (ending == Ending::kPowerCut) cluster.machine(i).CutPower({});
  cluster.node(i).must_end = true;
  if (!Await(60'000, [&] { return cluster.node(i).state == SimNode::State::kDown; })) {
    truth.Report("exit", fmt::format("node {} does not stop", i));
    cluster.machine(i).Kill();
    cluster.AwaitEnd(i);
  }
  last_end_ms_ = cluster.NowMs();
}

void Supervisor::CheckExit(int i) {
  const std::optional<Error>& error = cluster.node(i).error;
  if (!error || (error->code() == Code::kNoSpace && truth.low_on_space.contains(i)) ||
      (error->code() == Code::kCorruption && !truth.damaged_key.empty() && truth.unfit_node == i))
    return;
  truth.Report("exit", fmt::format("node {} has failed: {}", i, error->ToString()));
}

void Supervisor::StartNode(int i) {
  cluster.AwaitEnd(i);
  CheckExit(i);
  // Booting removes the limit of the disk, but the disk has not grown.
  const std::uint64_t free_bytes = *cluster.machine(i).faults().FreeSpace("/");
  cluster.machine(i).Boot();
  cluster.machine(i).faults().LimitSpace(free_bytes);
  truth.NoteStart(i);
  cluster.StartInBackground(i);
  if (!Await(kRecoveryMsMax, [&] { return cluster.node(i).state != SimNode::State::kStarting; }))
    truth.Report("exit", fmt::format("node {} does not start", i));
}

}  // namespace beachdb::cluster_test
