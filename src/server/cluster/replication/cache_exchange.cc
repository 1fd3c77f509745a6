#include "replication/cache_exchange.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "service/eviction/access_outbox.h"
#include "service/eviction/access_table.h"
#include "service/eviction/cache_shares.h"

namespace beachdb::cluster {

CacheExchange::Groups CacheExchange::LocalGroups() const {
  const std::shared_ptr<const service::ShardView> view = context_.service.shard_view();
  if (view == nullptr) return {{kRootShard, context_.service.cluster->status()}};
  Groups groups;
  for (const service::ShardRoute& route : view->shards) {
    if (route.replica != nullptr) groups[route.number] = route.replica->group->status();
  }
  return groups;
}

std::map<NodeId, std::vector<Warmth>> CacheExchange::TakeKeys(const Groups& groups) const {
  std::vector<service::AccessOutbox::Item> items = context_.service.access_outbox->Take();
  const std::uint64_t now = context_.Now();
  std::map<NodeId, std::vector<Warmth>> keys;
  for (auto& [shard, noted_at, warmth] : items) {
    const auto group = groups.find(shard);
    if (group == groups.end()) continue;
    warmth.idle_ticks = static_cast<std::uint32_t>(std::min<std::uint64_t>(
        warmth.idle_ticks + (now - noted_at) / service::AccessTable::kTickNanos, UINT32_MAX));
    for (const MemberStatus& other : group->second->members) {
      if (other.member.id != context_.id) keys[other.member.id].push_back(warmth);
    }
  }
  return keys;
}

void CacheExchange::SendReports() {
  constexpr std::size_t kQueuedBytesMax = 4u << 20;
  const service::Service& service = context_.service;
  if (!service.accesses->is_on() && !service.cache_shares->has_sizes()) return;

  const Groups groups = LocalGroups();
  CacheReport common{.requested = service.accesses->requested(),
                     .evicted = service.metrics.keys_evicted};
  for (const auto& [shard, status] : groups) {
    const auto bytes = service.cache_shares->SizeOf(shard);
    if (!bytes || status->role != Role::kLeader) continue;
    common.sizes.push_back({shard, *bytes});
    if (const std::uint64_t spared = service.cache_shares->SparedOf(shard); spared != 0)
      common.spared.push_back({shard, spared});
  }
  const bool is_due = common.requested != common_.requested || common.sizes != common_.sizes ||
                      common.spared != common_.spared || common.evicted != common_.evicted ||
                      context_.Now() >= repeat_at_;
  if (is_due) repeat_at_ = context_.Now() + service::kSecond;
  common_ = std::move(common);

  std::map<NodeId, std::vector<Warmth>> keys = TakeKeys(groups);
  for (const NodeId node : peers_.Linked()) {
    if ((!is_due && keys[node].empty()) || transport_.Queued(node) > kQueuedBytesMax) continue;
    CacheReport report = common_;
    if (peers_.VersionOf(node) < CacheReport::kSparedVersion) report.spared.clear();
    report.keys = std::move(keys[node]);
    transport_.Send(node, Transport::Priority::kBulk, EncodeMessage(std::move(report)));
  }
}

void CacheExchange::CountEvictions(NodeId node, std::uint64_t evicted) {
  const std::uint64_t before = std::exchange(evicted_by_[node], evicted);
  // A count falls only if its node has restarted.
  evicted_by_others_ += evicted >= before ? evicted - before : evicted;
  context_.service.metrics.keys_evicted_by_other_nodes = evicted_by_others_;
}

void CacheExchange::OnReport(NodeId from, const CacheReport& report) {
  CountEvictions(from, report.evicted);
  const service::Service& service = context_.service;
  service.accesses->Request(report.requested);
  const std::uint64_t now = context_.Now();
  for (const Warmth& warmth : report.keys) service.accesses->Merge(warmth, now);
  for (const CacheReport::Size& size : report.sizes) {
    // A deposed leader must not overwrite this node's own measurement.
    if (std::ranges::count(common_.sizes, size.shard, &CacheReport::Size::shard) != 0) continue;
    service.cache_shares->NoteSize(size.shard, size.bytes);
    const auto spared = std::ranges::find(report.spared, size.shard, &CacheReport::Size::shard);
    service.cache_shares->NoteSpared(size.shard, spared != report.spared.end() ? spared->bytes : 0);
  }
}

}  // namespace beachdb::cluster
