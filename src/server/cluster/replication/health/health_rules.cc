#include "replication/health/health_rules.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "service/time_units.h"

namespace beachdb::cluster {

Condition ConditionFor(const HealthFacts& facts) {
  const std::pair<bool, Condition> by_urgency[] = {
      {facts.diverged, Condition::kDiverged},
      {facts.role == Role::kRemoved, Condition::kRemoved},
      {facts.awaits_peers, Condition::kAwaitsPeers},
      {facts.role == Role::kJoining, Condition::kJoining},
      {facts.engine_hangs, Condition::kEngineHangs},
      {facts.is_damaged && facts.has_intact_peer, Condition::kDamaged},
      {facts.disk_is_full, Condition::kDiskFull},
      {!facts.has_leader, Condition::kNoLeader},
      {facts.fetches_snapshot, Condition::kNeedsSnapshot},
      {facts.stopping, Condition::kStopping},
      {facts.has_backlog, Condition::kBacklog},
      {facts.is_starting, Condition::kStarting},
      {facts.is_damaged, Condition::kDamagedLikeAll},
      {facts.has_expired_certificate, Condition::kCertificateExpired},
      {facts.is_low_on_space, Condition::kLowOnSpace},
      {facts.has_slow_syncs, Condition::kSlowSyncs}};
  for (const auto& [applies, condition] : by_urgency) {
    if (applies) return condition;
  }
  return Condition::kFit;
}

bool MayCampaign(const HealthFacts& facts, bool is_overdue) {
  if (facts.diverged || facts.stopping) return false;
  return is_overdue || !((facts.is_damaged && facts.has_intact_peer) || facts.engine_hangs ||
                         facts.disk_is_full || facts.fetches_snapshot);
}

void BacklogMeter::Update(std::uint64_t now, std::optional<std::uint64_t> committed,
                          std::uint64_t applied) {
  // Samples that are overdue need not be told apart, so the newest one stands for the others.
  const auto is_overdue = [this, now](const Sample& sample) {
    return now - sample.at > limit_nanos_;
  };
  if (committed) unapplied_.push_back({now, *committed});
  if (!first_committed_) first_committed_ = committed;
  has_caught_up_ = first_committed_ && *first_committed_ <= applied;
  while (unapplied_.size() > 1 && is_overdue(unapplied_[1])) unapplied_.pop_front();
  while (!unapplied_.empty() && unapplied_.front().committed <= applied) unapplied_.pop_front();
  has_backlog_ = !unapplied_.empty() && is_overdue(unapplied_.front());
}

void SyncMeter::Update(std::uint64_t now, const ClusterCounters& counters,
                       std::uint64_t peers_micros) {
  constexpr std::size_t kSamples = 10;
  constexpr std::uint64_t kSlowMicrosMin = 20'000;
  is_slow_ = now < slow_until_;
  if (now < next_sample_at_ || counters.log_syncs == syncs_) return;
  next_sample_at_ = now + service::kSecond;
  const std::uint64_t nanos = counters.log_sync_nanos - sync_nanos_;
  micros_.push_back(nanos / (counters.log_syncs - syncs_) / 1000);
  syncs_ = counters.log_syncs;
  sync_nanos_ = counters.log_sync_nanos;
  if (micros_.size() > kSamples) micros_.pop_front();
  if (micros_.size() < kSamples) return;

  std::vector<std::uint64_t> sorted(micros_.begin(), micros_.end());
  std::sort(sorted.begin(), sorted.end());
  median_micros_ = std::max<std::uint64_t>(sorted[(kSamples - 1) / 2], 1);
  if (peers_micros != 0 && median_micros_ > std::max(kSlowMicrosMin, 5 * peers_micros)) {
    slow_until_ = now + 60 * service::kSecond;
    is_slow_ = true;
  }
}

}  // namespace beachdb::cluster
