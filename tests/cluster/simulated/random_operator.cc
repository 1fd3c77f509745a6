#include "tests/cluster/simulated/random_operator.h"

#include <algorithm>

#include <fmt/format.h>

namespace beachdb::cluster_test {

RandomOperator::RandomOperator(SimCluster& cluster, RandomFaults& faults, std::uint64_t seed,
                               EventCounts& counts, Policy policy)
    : cluster_(cluster),
      faults_(faults),
      random_(seed),
      counts_(counts),
      policy_(policy),
      shrinks_(random_.OneIn(4)) {
  for (int i = 0; i < cluster_.size(); ++i) members_.push_back({i, cluster_.IdOf(i)});
  had_one_voter_ = voters() == 1;
  thread_ = cluster_.Spawn([this] { Run(); });
}

void RandomOperator::Run() {
  const std::uint64_t pause_ms_max = shrinks_ || random_.OneIn(2) ? 600 : 5000;
  while (!stopping_) {
    const std::uint64_t due_ms = cluster_.NowMs() + random_.Uniform(pause_ms_max);
    Retry([&] { return stopping_ || cluster_.NowMs() >= due_ms; });
    if (!stopping_) Change();
  }
  done_ = true;
}

void RandomOperator::Note(const std::string& change, int node) {
  ++counts_[change];
  cluster_.Note(fmt::format("operator: {} with node {}", change, node));
}

void RandomOperator::Retry(const std::function<bool()>& attempt) {
  while (!abandoned_ && !attempt()) cluster_.Pass(50);
}

void RandomOperator::Change() {
  const std::uint64_t choice = random_.Uniform(8);
  if (choice < 2 && voters() > 1) {
    const Voter& target = members_[random_.Uniform(members_.size())];
    Note("transfers", target.node);
    const std::string command = "BEACH.CLUSTER TRANSFER " + (choice == 0 ? target.id : "");
    cluster_.Note("operator: " + cluster_.Connect(DrawMember(), kSecond).Ask(command));
  } else if (choice == 2 && voters() >= 3) {
    const Voter lost = TakeVoter();
    Note("replacements", lost.node);
    Wipe(lost.node);
    Join();
    Remove(lost, policy_.replace_command);
  } else if (voters() > std::max(policy_.voters_min, shrinks_ ? 1 : 2) &&
             (shrinks_ || voters() >= policy_.voters_max || choice < 6)) {
    const Voter leaving = TakeVoter();
    Note("removals", leaving.node);
    had_one_voter_ = had_one_voter_ || voters() == 1;
    Remove(leaving, "REMOVE");
    // The process of a removed node may run on for a while, and must not disturb the others.
    if (random_.OneIn(2)) cluster_.Pass(random_.Uniform(1000));
    Wipe(leaving.node);
  } else {
    Join();
  }
}

RandomOperator::Voter RandomOperator::TakeVoter() {
  std::swap(members_[random_.Uniform(members_.size())], members_.back());
  const Voter taken = members_.back();
  members_.pop_back();
  return taken;
}

void RandomOperator::Wipe(int node) {
  faults_.Decommission(node);
  Retry([&] { return faults_.IsWiped(node); });
}

void RandomOperator::Join() {
  if (abandoned_) return;
  const int node = faults_.Commission();
  Note("joins", node);
  ClusterStatus status;
  Retry([&] {
    status = cluster_.StatusOf(node);
    return status.role == Role::kFollower || status.role == Role::kLeader;
  });
  members_.push_back({node, cluster::IdText(status.self)});
}

void RandomOperator::Remove(const Voter& voter, const std::string& command) {
  bool was_sent = false;
  Retry([&] {
    // A member that lags behind may not know the node yet, and would answer "names no member".
    const int asked =
        cluster_.IdOf(voter.node) == voter.id && random_.OneIn(4) ? voter.node : DrawMember();
    const bool asks_leader = cluster_.FindLeader() == asked;
    const std::string reply =
        cluster_.Connect(asked, 2 * kSecond).Ask("BEACH.CLUSTER " + command + " " + voter.id);
    cluster_.Note(fmt::format("operator: node {} answers {}", asked, reply));
    return reply.find("removed. Stop its process") != std::string::npos ||
           (std::exchange(was_sent, true) && asks_leader &&
            reply.find("names no member") != std::string::npos);
  });
}

}  // namespace beachdb::cluster_test
