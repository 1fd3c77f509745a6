#include "replication/node_status.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "service/errors.h"

namespace beachdb::cluster {

std::string NodeStatus::WhyUnavailable(const ClusterStatus& status) const {
  if (context_.shared.diverged) return "this node's data differs from that of the majority";
  if (status.role == Role::kRemoved) return "this node was removed from the cluster";
  if (awaits_peers)
    return "this node has started a new cluster, and waits for one of cluster-peers to join";
  const std::uint64_t leader_timeout =
      std::max(3 * kSecond, 10 * context_.service.settings.election_timeout);
  if (context_.Now() - led_at_ < leader_timeout) return "";
  return status.role == Role::kJoining ? "this node has not joined the cluster yet"
                                       : "this node has no leader, or cannot keep up with it";
}

void NodeStatus::NoteLeader(const ClusterStatus& status) {
  constexpr std::size_t kChangesKept = 32;
  const LeaderChange latest = recent_leaders_.empty() ? LeaderChange() : recent_leaders_.back();
  if (status.leader == latest.leader && (status.leader == 0 || status.term == latest.term)) return;
  if (recent_leaders_.size() == kChangesKept) recent_leaders_.erase(recent_leaders_.begin());
  recent_leaders_.push_back(
      {context_.service.clock.WallMicros() / 1000, status.term, status.leader});
}

void NodeStatus::Publish(ClusterStatus status, bool keeps_up) {
  SharedState& shared = context_.shared;
  leadership_ = {status.term, status.leader};
  if (status.leader != 0 && std::exchange(latest_leader_, leadership_) != leadership_) {
    ++leader_changes_;
    context_.service.logger.Info(fmt::format(
        "{} is the leader in term {}",
        status.leader == status.self ? "this node" : "node " + IdText(status.leader), status.term));
  }
  status.counters.leader_changes = leader_changes_;
  NoteLeader(status);
  status.recent_leaders = recent_leaders_;
  if (keeps_up && status.role != Role::kJoining) led_at_ = context_.Now();
  // A node is not ready after its start until it has applied an entry of the current leader.
  caught_up_ = caught_up_ || (keeps_up && shared.applied_term == status.term);

  const std::string why = WhyUnavailable(status);
  if (!why.empty())
    shared.availability.Set(
        service::TryAgain(why + "; try another node, or see: beach cluster status"));
  if (shared.unavailable.exchange(!why.empty()) == why.empty()) {
    why.empty() ? context_.service.logger.Info("this node serves clients again")
                : context_.service.logger.Warning("refusing reads and writes: " + why);
    if (context_.callbacks.wake_readers) context_.callbacks.wake_readers();
  }
  shared.has_data =
      status.role != Role::kJoining && status.role != Role::kRemoved && !shared.diverged;
  shared.ready = caught_up_ && why.empty();
  shared.status.Set(std::make_shared<const ClusterStatus>(std::move(status)));
}

}  // namespace beachdb::cluster
