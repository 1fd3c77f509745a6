#include "service/notify/remote_subscribers.h"

#include <algorithm>
#include <string>
#include <utility>

#include "service/keyspace.h"
#include "service/limits/work.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kEntryBytes = 96;
constexpr std::size_t kExpiryBytesMax = 4u << 20;  // for each node, between two reports

bool HasPrefixOf(const std::map<Subscription, std::uint64_t>& counts, std::string_view key) {
  constexpr auto kKind = Subscription::Kind::kCachedPrefix;
  for (Subscription rest{kKind, std::string(key)};;) {
    auto below = counts.upper_bound(rest);
    if (below == counts.begin() || (--below)->first.kind != kKind) return false;
    if (rest.name.starts_with(below->first.name)) return true;
    // Any prefix of the key is also one of the part that it shares with this name.
    rest.name.erase(std::ranges::mismatch(rest.name, below->first.name).in1, rest.name.end());
  }
}

}  // namespace

void RemoteSubscribers::Update(cluster::NodeId node, std::span<const SubscriberCount> counts) {
  MutexLock lock(mu_);
  Table& table = tables_[node];
  const std::size_t bytes_of_others = charge_.bytes() - table.bytes;
  for (const auto& [subscription, connections] : counts) {
    const std::size_t bytes = kEntryBytes + subscription.name.size();
    if (connections == 0) {
      table.bytes -= table.counts.erase(subscription) * bytes;
    } else if (table.counts.insert_or_assign(subscription, connections).second) {
      table.bytes += bytes;
    }
  }
  charge_.Set(bytes_of_others + table.bytes);
  UpdateHasPrefixes();
}

void RemoteSubscribers::Forget(cluster::NodeId node) {
  decltype(tables_)::node_type forgotten;  // It is freed without the lock.
  MutexLock lock(mu_);
  forgotten = tables_.extract(node);
  if (forgotten) charge_.Set(charge_.bytes() - forgotten.mapped().bytes);
  UpdateHasPrefixes();
}

void RemoteSubscribers::UpdateHasPrefixes() {
  has_prefixes_ = std::ranges::any_of(tables_, [](const auto& entry) {
    const auto& counts = entry.second.counts;
    return counts.lower_bound({Subscription::Kind::kCachedPrefix}) != counts.end();
  });
}

void RemoteSubscribers::NoteExpiry(std::string_view stored_key, std::uint64_t expires_at_ms) {
  MutexLock lock(mu_);
  for (auto& [node, table] : tables_) {
    if (const auto known = table.expiries.find(stored_key); known != table.expiries.end()) {
      known->second = std::min(known->second, expires_at_ms);
    } else if (HasPrefixOf(table.counts, ClientKey(stored_key))) {
      table.expiry_bytes += kEntryBytes + stored_key.size();
      if (table.expiry_bytes <= kExpiryBytesMax) table.expiries.emplace(stored_key, expires_at_ms);
    }
  }
}

ReadExpiries RemoteSubscribers::TakeExpiries(cluster::NodeId node) {
  decltype(Table::expiries) taken;
  ReadExpiries expiries;
  {
    MutexLock lock(mu_);
    const auto found = tables_.find(node);
    if (found == tables_.end()) return expiries;
    taken.swap(found->second.expiries);
    expiries.is_incomplete = std::exchange(found->second.expiry_bytes, 0) > kExpiryBytesMax;
  }
  for (const auto& [key, expires_at_ms] : taken) expiries.keys.push_back({key, expires_at_ms});
  return expiries;
}

std::uint64_t RemoteSubscribers::CountReceivers(std::string_view channel, bool is_sharded,
                                                std::uint64_t& work, std::uint64_t work_max) const {
  using enum Subscription::Kind;
  std::uint64_t receivers = CountOf({is_sharded ? kShardChannel : kChannel, std::string(channel)});
  if (is_sharded) return receivers;
  // Matching can take long, and the Raft loop needs the lock, so it is not held meanwhile.
  for (auto pattern = From({kPattern}); pattern && pattern->kind == kPattern && work <= work_max;
       pattern = From({kPattern, pattern->name + '\0'})) {
    work += kEntryWork;
    if (work <= work_max && MatchesChannel(pattern->name, channel, work, work_max))
      receivers += CountOf(*pattern);
  }
  return receivers;
}

std::uint64_t RemoteSubscribers::CountOf(const Subscription& subscription) const {
  MutexLock lock(mu_);
  std::uint64_t count = 0;
  for (const auto& [node, table] : tables_) {
    if (const auto found = table.counts.find(subscription); found != table.counts.end())
      count += found->second;
  }
  return count;
}

std::optional<Subscription> RemoteSubscribers::From(const Subscription& first) const {
  MutexLock lock(mu_);
  std::optional<Subscription> least;
  for (const auto& [node, table] : tables_) {
    const auto found = table.counts.lower_bound(first);
    if (found != table.counts.end() && (!least || found->first < *least)) least = found->first;
  }
  return least;
}

}  // namespace beachdb::service
