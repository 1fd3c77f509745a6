#include "sharding/sleep_supervisor.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "base/try.h"
#include "raft_store/member_directory.h"
#include "replication/time/time_keeper.h"
#include "service/time_units.h"

namespace beachdb::sharding {
namespace {

using cluster::SleepPermit;

constexpr std::uint64_t kProbeInterval = service::kSecond;

// Returns whether this node is fit, and all nodes hear each other.
bool IsClusterWhole(const cluster::ClusterStatus& root) {
  return std::ranges::all_of(root.members, [&root](const cluster::MemberStatus& node) {
    return node.live && node.report && node.report->health &&
           node.report->health->silent_voters.empty() &&
           (node.member.id != root.self || node.report->condition() == cluster::Condition::kFit);
  });
}

Status WriteProbe(const service::Shard& root) {
  const std::string path = cluster::RaftDirectory(root.directory) + "/PROBE.tmp";
  FileSystem& fs = root.db.fs();
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReplace));
  RETURN_IF_ERROR(file->WriteAt(0, "probe\n"));
  RETURN_IF_ERROR(file->Sync());
  return fs.RemoveFile(path);
}

}  // namespace

void SleepSupervisor::Advance(const Holdings& holdings) {
  const std::shared_ptr<const cluster::ClusterStatus> root = context_.root.status();
  Readings readings = Read(*root, holdings);
  const bool has_changed = !readings.IsCloseTo(readings_);
  if (has_changed) readings_ = std::move(readings);
  const bool is_normal = IsClusterWhole(*root) && IsDiskSound();

  bool needs_probe = has_probe_failed_;
  for (const auto& [shard, open] : holdings.open) {
    cluster::Replica& replica = open->replica();
    const SleepPermit permit = PermitFor(shard);
    replica.Supervise(permit == SleepPermit::kGranted && !is_normal ? SleepPermit::kDenied
                                                                    : permit);
    if (has_changed) replica.Wake();
    needs_probe = needs_probe || replica.is_asleep();
  }
  if (needs_probe) ProbeDisk();
}

// ---- the members --------------------------------------------------------------------------------

bool SleepSupervisor::IsHeard(cluster::NodeId node) const {
  constexpr std::uint64_t kSilenceNanosMin = 300 * service::kMillisecond;  // three heartbeats
  const ShardMap::Node* const known = map_.FindNode(node);
  return known != nullptr &&
         map_.now() - known->heard_at <
             std::max<std::uint64_t>(kSilenceNanosMin, context_.service.settings.election_timeout);
}

SleepPermit SleepSupervisor::PermitFor(cluster::ShardNumber number) const {
  const ShardMap::Shard* const shard = map_.FindShard(number);
  const cluster::ShardMember* const self = shard != nullptr ? shard->Find(map_.self()) : nullptr;
  const cluster::ReplicaReport* const own =
      self != nullptr ? map_.ReportOf(*shard, *self) : nullptr;
  if (own == nullptr || own->leader == 0) return SleepPermit::kDenied;
  if (!IsHeard(own->leader)) return SleepPermit::kLeaderIsSilent;
  const bool all_agree =
      std::ranges::all_of(shard->members, [&](const cluster::ShardMember& member) {
        const cluster::ReplicaReport* const other = map_.ReportOf(*shard, member);
        return other != nullptr && IsHeard(member.node) && other->term == own->term &&
               other->leader == own->leader && other->condition == cluster::Condition::kFit;
      });
  return all_agree ? SleepPermit::kGranted : SleepPermit::kDenied;
}

// ---- the clocks, the options and the free space -------------------------------------------------

SleepSupervisor::Readings SleepSupervisor::Read(const cluster::ClusterStatus& root,
                                                const Holdings& holdings) const {
  Clock& clock = context_.TtlClock();
  const std::uint64_t wall_ms = clock.WallMicros() / 1000;
  const std::uint64_t monotonic_ms = clock.MonotonicNanos() / service::kMillisecond;
  Readings readings{.version = root.version,
                    .replicas = holdings.open.size(),
                    .options = context_.service.shard().stored_options.ValuesFrom(
                        service::StoredOptions::Source::kNode),
                    .own_clock_ms = static_cast<std::int64_t>(wall_ms - monotonic_ms)};
  const auto self =
      std::ranges::find(root.members, root.self, [](const auto& node) { return node.member.id; });
  if (self == root.members.end()) return readings;
  if (self->report && self->report->health) readings.free_bytes = self->report->health->free_bytes;
  for (const cluster::MemberStatus& node : root.members)
    readings.clocks_ms[node.member.id] = node.clock_offset_ms - self->clock_offset_ms;
  return readings;
}

bool SleepSupervisor::Readings::IsCloseTo(const Readings& other) const {
  // The clock of another node is known only as exactly as the delay of its reports.
  const auto is_close_clock = [](const auto& a, const auto& b) {
    constexpr std::int64_t kPeerDriftMsMax = 100;
    return a.first == b.first && std::abs(a.second - b.second) <= kPeerDriftMsMax;
  };
  const auto [less_free, more_free] = std::minmax(free_bytes, other.free_bytes);
  // A replica may have fallen asleep at either end of the tolerated range of the own clock.
  return version == other.version && replicas == other.replicas && options == other.options &&
         more_free - less_free <= more_free / 8 &&
         2 * std::abs(own_clock_ms - other.own_clock_ms) <= cluster::TimeKeeper::kRestErrorMsMax &&
         std::ranges::equal(clocks_ms, other.clocks_ms, is_close_clock);
}

// ---- the disk -----------------------------------------------------------------------------------

bool SleepSupervisor::IsDiskSound() const {
  return !has_probe_failed_ && (map_.now() - probed_at_ < kProbeInterval / 2 || prober_.idle());
}

void SleepSupervisor::ProbeDisk() {
  if (map_.now() - probed_at_ < kProbeInterval || !prober_.idle()) return;
  probed_at_ = map_.now();
  prober_.Post([this] {
    const Status written = WriteProbe(context_.service.shard());
    if (!has_probe_failed_.exchange(!written.ok()) && !written.ok()) {
      context_.service.logger.Warning("idle shards stay awake, because a test write has failed: " +
                                      written.error().message());
    }
  });
}

}  // namespace beachdb::sharding
