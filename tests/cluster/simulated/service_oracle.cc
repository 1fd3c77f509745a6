#include "tests/cluster/simulated/service_oracle.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "reports/cluster_diagnosis.h"

namespace beachdb::cluster_test {
namespace {

constexpr std::uint64_t kProbePauseMs = 300;
// An outage seems longer than it is by up to the longest pause between two probes.
constexpr std::uint64_t kProbeErrorMs = kProbePauseMs * 3 / 2;
// A node stays ready while the log reaches it within three seconds, and a probe has two requests.
constexpr std::uint64_t kLaggingProbeMs = 3000;

}  // namespace

ServiceOracle::ServiceOracle(const RunContext& run, std::vector<std::string> tags)
    : Oracle(run), tags_(std::move(tags)), probes_(static_cast<std::size_t>(cluster.size())) {
  RepeatOnEachNode(kProbePauseMs, [this](int i) { SendProbe(i); });
  Repeat(100, [this] { Judge(); });
}

std::vector<std::string> ServiceOracle::CommandsOfProbe(int i) const {
  const std::uint64_t began_ms = NowMs();
  if (!tags_.empty()) {
    std::string write = "MSET", read = "MGET";
    for (const std::string& one : tags_) {
      write += fmt::format(" {}probe{} {}", one, i, began_ms);
      read += fmt::format(" {}probe{}", one, i);
    }
    return {write, read};
  }
  std::vector<std::string> commands = {truth.MayRefuseValues()
                                           ? fmt::format("DEL probe{}", i)
                                           : fmt::format("SET probe{} {}", i, began_ms),
                                       fmt::format("GET probe{}", i)};
  if (!truth.damaged_key.empty()) {
    // The leader reads the damaged value for the first command, and this node for the second.
    commands.push_back(fmt::format("SET {} x NX GET", truth.damaged_key));
    commands.push_back("GET " + truth.damaged_key);
  }
  return commands;
}

void ServiceOracle::SendProbe(int i) {
  Probe& probe = probes_.at(i);
  if (!probe.client || !truth.HasRunSince(i, probe.served_from_ms))
    probe.client.emplace(cluster.Connect(i, 200 * kMillisecond));
  const std::uint64_t began_ms = NowMs();
  // In a pipeline, the read would go to the leader together with the write.
  for (const std::string& command : CommandsOfProbe(i)) {
    std::string reply = probe.client->Ask(command);
    while (reply == RespClient::kSilent && truth.HasRunSince(i, began_ms) &&
           NowMs() < began_ms + GroundTruth::kReactionMsMax + AllowedLagMs(i))
      reply = probe.client->Read();
    if (!IsFailedReply(reply)) continue;
    probe.failure = command + ": " + reply.substr(0, 160);
    return probe.client.reset();
  }
  ++counts["probes"];
  probe.failure.clear();
  probe.served_from_ms = began_ms;
  probe.served_ms = NowMs();
}

std::uint64_t ServiceOracle::AllowedLagMs(int i) const {
  return truth.lagging_node == i ? kLaggingProbeMs : 0;
}

bool ServiceOracle::IsReady(int i) {
  if (!cluster.IsRunning(i)) return false;
  ++cluster.node(i).status_readers;
  const bool is_ready = cluster.ServiceOf(i).ready();
  --cluster.node(i).status_readers;
  return is_ready;
}

// The other oracles' clients reconnect after a silence, so they would not notice one lost request.
void ServiceOracle::CheckDeadlines(int i) {
  const bool has_majority = !HoldsForFitMajority([](int /*node*/) { return false; });
  bool& was_impaired = probes_.at(i).was_impaired;
  was_impaired =
      was_impaired || !has_majority || truth.unfit_node == i || truth.broken_link.contains(i);
  if (was_impaired || !cluster.IsRunning(i)) return;
  ++cluster.node(i).status_readers;
  const std::uint64_t late = cluster.ServiceOf(i).metrics.deadlines_passed;
  --cluster.node(i).status_readers;
  if (late > 0)
    truth.Report("lost_request", fmt::format("a request has reached its deadline on node {}", i));
}

bool ServiceOracle::HoldsForFitMajority(const std::function<bool(int)>& serves) const {
  if (!tags_.empty()) {
    int faults = truth.broken_link.empty() ? 0 : 1;
    bool all_serve = true;
    for (int i = 0; i < cluster.size(); ++i) {
      faults += truth.IsFit(i) ? 0 : 1;
      all_serve = all_serve && (!truth.IsFit(i) || truth.broken_link.contains(i) || serves(i));
    }
    return all_serve || faults > 1;
  }
  bool any_pair_serves = false;
  bool all_pairs_serve = true;
  for (int i = 0; i < cluster.size(); ++i) {
    const int j = (i + 1) % cluster.size();
    if (!truth.IsFit(i) || !truth.IsFit(j) || truth.broken_link == std::set{i, j}) continue;
    const bool pair_serves = serves(i) && serves(j);
    any_pair_serves = any_pair_serves || pair_serves;
    all_pairs_serve = all_pairs_serve && pair_serves;
  }
  return all_pairs_serve || (any_pair_serves && !truth.broken_link.empty());
}

void ServiceOracle::Judge() {
  const auto is_in_time = [this](int i) {
    return !truth.IsOverdue(probes_.at(i).served_ms, kProbeErrorMs);
  };
  if (!HoldsForFitMajority(is_in_time))
    truth.Report("availability", "a fit and connected majority does not serve" + DescribeProbes());
  for (int i = 0; i < cluster.size(); ++i) {
    Probe& probe = probes_.at(i);
    CheckDeadlines(i);
    if (!IsReady(i)) probe.not_ready_ms = NowMs();
    const std::uint64_t since_ms = std::max(probe.not_ready_ms, probe.served_ms);
    if (truth.IsOverdue(since_ms, kProbeErrorMs + AllowedLagMs(i)))
      truth.Report("ready",
                   fmt::format("node {} is ready but does not serve{}", i, DescribeProbes()));
  }
}

std::optional<int> ServiceOracle::FindHealthyStatus() {
  const auto is_voter = [](const cluster::MemberStatus& one) { return one.member.voter; };
  for (int i = 0; i < cluster.size(); ++i) {
    const auto shards = cluster.ShardingOf(i);
    if (shards != nullptr && !shards->problems.empty()) continue;
    const ClusterStatus status = cluster.StatusOf(i);
    if (std::count_if(status.members.begin(), status.members.end(), is_voter) == cluster.size() &&
        service::DiagnoseCluster(status).healthy)
      return i;
  }
  return std::nullopt;
}

void ServiceOracle::ExpectOthersToServe(int stopped, int witness) {
  ++counts["stops_while_healthy"];
  for (int i = 0; i < cluster.size(); ++i) {
    while (i != stopped && !HasReacted(i)) {
      if (truth.IsOverdue(0, kProbeErrorMs)) {
        return truth.Report(
            "healthy",
            fmt::format("node {} said Healthy, but node {} does not serve without node {}{}",
                        witness, i, stopped, DescribeProbes()));
      }
      cluster.Pass(50);
    }
  }
}

void ServiceOracle::AwaitReaction() {
  // The additional time lets Judge see the outage before the next event excuses it.
  while (!HoldsForFitMajority([this](int i) { return HasReacted(i); }) &&
         !truth.IsOverdue(0, kProbeErrorMs + 200))
    cluster.Pass(50);
}

std::string ServiceOracle::DescribeProbes() const {
  std::string text;
  for (int i = 0; i < cluster.size(); ++i) {
    text += fmt::format("\n  node {} last served at {} ms {}", i, probes_.at(i).served_ms,
                        cluster.IsRunning(i) ? probes_.at(i).failure : "and is not running");
  }
  return text;
}

}  // namespace beachdb::cluster_test
