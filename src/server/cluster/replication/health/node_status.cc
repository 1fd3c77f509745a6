#include "replication/health/node_status.h"

#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "server_base/slots.h"
#include "service/errors.h"

namespace beachdb::cluster {

void NodeStatus::SetCondition(Condition condition, bool keeps_up) {
  using Serves = ConditionTraits::Serves;
  SharedState& shared = context_.shared;
  const ConditionTraits& traits = TraitsOf(condition);
  MutexLock lock(mu_);
  const std::uint64_t now = context_.Now();
  if (traits.serves == Serves::kYes) served_at_ = now;
  const bool refuses = traits.serves == Serves::kNo || now - served_at_ >= context_.StallNanos();
  std::string why;
  if (refuses) {
    why = condition == Condition::kDiverged ? "this node's data differs from that of the majority"
                                            : fmt::format("this node {}", traits.description);
    shared.serving.availability.Set(
        service::TryAgain(why + "; try another node, or see: beach cluster status"));
  }
  shared.serving.ready = keeps_up && !refuses;
  if (shared.serving.unavailable.exchange(refuses) == refuses) return;
  // The clients of a sharded node do not depend on any one of its groups.
  const LogLevel level = context_.service.is_sharded() ? LogLevel::kInfo : LogLevel::kWarning;
  // Each move adds one replica and removes another, while their nodes stay in the cluster.
  const bool is_moving = context_.shard.number != kRootShard &&
                         (condition == Condition::kJoining || condition == Condition::kRemoved);
  if (!refuses) {
    context_.logger.Info("this node serves clients again");
  } else if (!is_moving) {
    context_.logger.Log(level, "refusing reads and writes: " + why);
  }
  if (context_.callbacks.wake_readers) context_.callbacks.wake_readers();
}

void NodeStatus::PublishHangingLog() {
  ClusterStatus status = *context_.shared.serving.status.Get();
  // The clients of a sole member have nowhere else to go, so they wait, as on a standalone server.
  if (status.members.size() == 1) {
    context_.shared.serving.ready = false;
  } else {
    SetCondition(Condition::kLogHangs, false);
  }
  // The other nodes have not heard from this one for seconds, and may have elected another leader.
  status.leader = 0;
  if (status.role == Role::kLeader) status.role = Role::kFollower;
  for (MemberStatus& member : status.members) {
    if (member.member.id == status.self && member.report)
      member.report->health = NodeHealth{.condition = Condition::kLogHangs};
  }
  context_.shared.serving.status.Set(std::make_shared<const ClusterStatus>(std::move(status)));
}

void NodeStatus::NoteLeader(const ClusterStatus& status) {
  constexpr std::size_t kChangesKept = 32;
  const LeaderChange latest = recent_leaders_.empty() ? LeaderChange() : recent_leaders_.back();
  if (status.leader == latest.leader && (status.leader == 0 || status.term == latest.term)) return;
  if (recent_leaders_.size() == kChangesKept) recent_leaders_.erase(recent_leaders_.begin());
  recent_leaders_.push_back(
      {context_.service.clock.WallMicros() / 1000, status.term, status.leader});
}

void NodeStatus::Publish(ClusterStatus status) {
  SharedState& shared = context_.shared;
  leadership_ = {status.term, status.leader};
  if (status.leader != 0 && std::exchange(latest_leader_, leadership_) != leadership_) {
    ++leader_changes_;
    context_.logger.Info(fmt::format(
        "{} is the leader in term {}",
        status.leader == status.self ? "this node" : "node " + IdText(status.leader), status.term));
  }
  status.counters.leader_changes = leader_changes_;
  NoteLeader(status);
  status.recent_leaders = recent_leaders_;
  shared.serving.has_data =
      status.role != Role::kJoining && status.role != Role::kRemoved && !shared.loop.diverged;
  shared.serving.status.Set(std::make_shared<const ClusterStatus>(std::move(status)));
}

}  // namespace beachdb::cluster
