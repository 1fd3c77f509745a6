// Divides maxmemory among the shards. Each node computes the parts by itself, from the sizes that
// the shards' leaders report, so the division needs no leader of the root.
//
// The division is max-min fair, weighted by slots. A shard is entitled to the fraction of the limit
// that it has of the slots, and the space that it leaves unused goes to the others. So:
// 1. No shard is above its part while the sizes add up to at most the limit.
// 2. No report, however outdated, pushes a shard below its entitlement.
//
// A shard counts as empty until it is measured, and keeps its size while its leader is silent.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "server_base/slots.h"

namespace beachdb::service {

class CacheShares {
 public:
  // Sets the shards that exist. At first there is only the root.
  void SetShards(const std::vector<cluster::ShardNumber>& shards) EXCLUDES(mu_);
  // Notes the evictable bytes of a shard, which may be one that SetShards has yet to name.
  void NoteSize(cluster::ShardNumber shard, std::uint64_t bytes) EXCLUDES(mu_);
  // Notes the bytes of a shard's spared keys. They do not affect the division.
  void NoteSpared(cluster::ShardNumber shard, std::uint64_t bytes) EXCLUDES(mu_);

  // Returns nullopt if the shard has never had evictable or spared bytes.
  std::optional<std::uint64_t> SizeOf(cluster::ShardNumber shard) const EXCLUDES(mu_);
  bool has_sizes() const EXCLUDES(mu_);
  std::uint64_t total() const EXCLUDES(mu_);
  std::uint64_t SparedOf(cluster::ShardNumber shard) const EXCLUDES(mu_);
  std::uint64_t spared_total() const EXCLUDES(mu_);
  // Returns the shard's part of `limit`, which is 0 only if `limit` is. The part depends on the
  // shard's own size, so note a new size first.
  std::uint64_t LimitOf(cluster::ShardNumber shard, std::uint64_t limit) const EXCLUDES(mu_);

 private:
  struct Claim {
    cluster::ShardNumber shard = cluster::kRootShard;
    std::uint64_t slots = cluster::kSlots;
    std::uint64_t bytes = 0;
  };

  struct Sizes {
    std::uint64_t evictable = 0;
    std::uint64_t spared = 0;
  };

  void Note(cluster::ShardNumber shard, std::uint64_t Sizes::*kind, std::uint64_t bytes)
      EXCLUDES(mu_);
  void UpdateClaims() REQUIRES(mu_);

  mutable Mutex mu_;
  std::map<cluster::ShardNumber, Sizes> sizes_ GUARDED_BY(mu_);
  // The shards that exist, in ascending order of their bytes per slot.
  std::vector<Claim> claims_ GUARDED_BY(mu_) = std::vector<Claim>(1);
  std::uint64_t total_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::service
