#include "service/eviction/cache_shares.h"

#include <algorithm>
#include <utility>

namespace beachdb::service {
namespace {

// Returns bytes * slots / all_slots, without an overflow.
std::uint64_t PartForSlots(std::uint64_t bytes, std::uint64_t slots, std::uint64_t all_slots) {
  return bytes / all_slots * slots + bytes % all_slots * slots / all_slots;
}

}  // namespace

void CacheShares::SetShards(const std::vector<cluster::ShardNumber>& shards) {
  MutexLock lock(mu_);
  claims_.clear();
  for (const cluster::ShardNumber shard : shards)
    claims_.push_back({shard, cluster::SlotsOf(shard).size()});
  UpdateClaims();
}

void CacheShares::NoteSize(cluster::ShardNumber shard, std::uint64_t bytes) {
  Note(shard, &Sizes::evictable, bytes);
}

void CacheShares::NoteSpared(cluster::ShardNumber shard, std::uint64_t bytes) {
  Note(shard, &Sizes::spared, bytes);
}

void CacheShares::Note(cluster::ShardNumber shard, std::uint64_t Sizes::*kind,
                       std::uint64_t bytes) {
  MutexLock lock(mu_);
  if (!cluster::IsShardNumber(shard) || (bytes == 0 && !sizes_.contains(shard))) return;
  bytes = std::min(bytes, UINT64_MAX / cluster::kSlots);  // The sums and products then fit.
  if (std::exchange(sizes_[shard].*kind, bytes) != bytes) UpdateClaims();
}

void CacheShares::UpdateClaims() {
  total_ = 0;
  for (Claim& claim : claims_) {
    if (const auto size = sizes_.find(claim.shard); size != sizes_.end())
      claim.bytes = size->second.evictable;
    total_ += claim.bytes;
  }
  std::ranges::sort(claims_, [](const Claim& a, const Claim& b) {
    return a.bytes * b.slots < b.bytes * a.slots;
  });
}

std::optional<std::uint64_t> CacheShares::SizeOf(cluster::ShardNumber shard) const {
  MutexLock lock(mu_);
  const auto size = sizes_.find(shard);
  return size != sizes_.end() ? std::optional(size->second.evictable) : std::nullopt;
}

bool CacheShares::has_sizes() const {
  MutexLock lock(mu_);
  return !sizes_.empty();
}

std::uint64_t CacheShares::total() const {
  MutexLock lock(mu_);
  return total_;
}

std::uint64_t CacheShares::SparedOf(cluster::ShardNumber shard) const {
  MutexLock lock(mu_);
  const auto size = sizes_.find(shard);
  return size != sizes_.end() ? size->second.spared : 0;
}

std::uint64_t CacheShares::spared_total() const {
  MutexLock lock(mu_);
  std::uint64_t bytes = 0;
  for (const Claim& claim : claims_) {
    if (const auto size = sizes_.find(claim.shard); size != sizes_.end())
      bytes += size->second.spared;
  }
  return bytes;
}

std::uint64_t CacheShares::LimitOf(cluster::ShardNumber shard, std::uint64_t limit) const {
  MutexLock lock(mu_);
  std::uint64_t bytes_left = limit;
  std::uint64_t slots_left = cluster::kSlots;
  for (const Claim& claim : claims_) {
    // Free space is divided too, or all shards could fill it at the same time.
    const std::uint64_t part =
        total_ <= limit ? claim.bytes + PartForSlots(limit - total_, claim.slots, cluster::kSlots)
                        : std::min(claim.bytes, PartForSlots(bytes_left, claim.slots, slots_left));
    // An empty shard needs some space in which to grow until its next measurement.
    if (claim.shard == shard)
      return std::clamp(PartForSlots(limit / 32, claim.slots, cluster::kSlots) + 1, part, limit);
    bytes_left -= part;
    slots_left -= claim.slots;
  }
  return limit;  // The shard is in the middle of a split.
}

}  // namespace beachdb::service
