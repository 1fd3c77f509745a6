#include "replication/health/health_monitor.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace beachdb::cluster {
namespace {

bool HasExpiredCertificate(const service::Service& service) {
  const service::Metrics& metrics = service.metrics;
  const std::uint64_t expiry =
      std::min<std::uint64_t>(metrics.peer_ca_expiry, metrics.tls_cert_expiry);
  return expiry != 0 && expiry < service.clock.WallMicros() / 1'000'000;
}

}  // namespace

void HealthMonitor::Update(Role role, bool awaits_peers) {
  const SharedState& shared = context_.shared;
  const CoreState& state = group_.state();
  const std::uint64_t now = context_.Now();
  const NodeReport* const leader =
      state.leader != context_.id ? peers_.LiveReport(state.leader) : nullptr;
  const bool is_unheard = leader != nullptr && leader->health &&
                          std::ranges::count(leader->health->silent_voters, context_.id) > 0;
  const bool has_leader = state.leader != 0 && peers_.IsLive(state.leader) && !is_unheard;
  if (has_leader) had_leader_at_ = now;

  // A follower's own commit index covers only the entries that have reached it.
  std::optional<std::uint64_t> committed;
  if (state.leader == context_.id) {
    committed = state.commit;
  } else if (leader != nullptr) {
    committed = std::max(state.commit, leader->applied_index);
  }
  backlog_.Update(now, committed, shared.sequencer.applied_index);
  // A leader's entries wait to be applied while it runs a script, which is no reason to avoid it.
  if (state.leader == context_.id) delay_.Update(now, state.last_index, state.commit);
  if (leader != nullptr) delay_.Update(now, leader->last_index, shared.sequencer.applied_index);
  // The wait for a leader lasts until that leader has committed something.
  if (!has_leader) delay_.Update(now, state.commit + 1, shared.sequencer.applied_index);
  // A sealed group gets no further entry that would end these waits.
  if (has_leader && group_.life() != ShardLife::kOpen &&
      shared.sequencer.applied_index >= state.commit)
    delay_.Update(now, std::nullopt, UINT64_MAX);
  syncs_.Update(now, group_.counters(), PeersSyncMicros());
  const bool has_applied_term = has_leader && shared.sequencer.applied_term == state.term;
  has_caught_up_ = has_caught_up_ || (has_applied_term && backlog_.has_caught_up());

  // A leader that runs commands is not behind. Its entries wait only while it runs a long one.
  const bool runs_commands = role == Role::kLeader && has_applied_term;
  facts_ = {.role = role,
            .has_leader = has_leader,
            .diverged = shared.loop.diverged,
            .awaits_peers = awaits_peers,
            .stopping = shared.handing_over,
            .is_damaged = !context_.shard.health.damage().ok(),
            .has_intact_peer = HasIntactPeer(),
            .engine_hangs = shared.engine_hangs,
            .disk_is_full = !group_.log_space().ok() || !shared.sequencer.apply_error.Get().ok() ||
                            snapshots_.awaits_space(),
            .fetches_snapshot = snapshots_.progress().active,
            .has_backlog = backlog_.has_backlog() && !runs_commands,
            .is_starting = !has_caught_up_ || !group_.has_stored_members(),
            .has_expired_certificate = HasExpiredCertificate(context_.service),
            .is_low_on_space = shared.loop.low_on_space,
            .has_slow_syncs = syncs_.is_slow()};
}

NodeHealth HealthMonitor::health() const {
  NodeHealth health{.condition = ConditionFor(facts_),
                    .sync_micros = syncs_.median_micros(),
                    .free_bytes = context_.shared.loop.free_bytes,
                    .is_damaged = facts_.is_damaged};
  for (const Member& member : group_.members().members) {
    if (member.voter && !peers_.IsLive(member.id)) health.silent_voters.push_back(member.id);
  }
  return health;
}

bool HealthMonitor::may_campaign() const {
  const bool is_overdue = context_.Now() - had_leader_at_ > context_.StallNanos();
  return MayCampaign(facts_, is_overdue || group_.members().voters() == 1);
}

bool HealthMonitor::HasIntactPeer() const {
  const std::vector<Member>& members = group_.members().members;
  return std::any_of(members.begin(), members.end(), [this](const Member& member) {
    const NodeReport* const report = peers_.LatestReport(member.id);
    const bool is_damaged = report != nullptr && report->health && report->health->is_damaged;
    return member.voter && member.id != context_.id && !is_damaged;
  });
}

std::uint64_t HealthMonitor::PeersSyncMicros() const {
  std::vector<std::uint64_t> micros;
  for (const Member& member : group_.members().members) {
    const NodeReport* const report = peers_.LiveReport(member.id);
    if (member.voter && member.id != context_.id && report != nullptr && report->health &&
        report->health->sync_micros != 0)
      micros.push_back(report->health->sync_micros);
  }
  std::sort(micros.begin(), micros.end());
  return micros.empty() ? 0 : micros[micros.size() / 2];
}

}  // namespace beachdb::cluster
