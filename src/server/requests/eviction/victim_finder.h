// Chooses the keys to evict. It continues a scan over the cache, and takes the keys that belong to
// the coldest eighth, judged by the sample. So it passes at most about eight keys for each victim.
// Oversized keys, which exceed the limit by themselves, are taken before any other key.
// Thread safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "eviction/key_sample.h"
#include "eviction/key_scan.h"

namespace beachdb::eviction {

class VictimFinder {
 public:
  struct Findings {
    std::vector<service::CachedKey> victims;
    double part_of_pass = 0;  // estimates the fraction of a pass that the step has covered
    bool is_futile = false;   // A whole pass has found no victim, which contradicts the sample.
  };

  explicit VictimFinder(const service::Shard& shard) : shard_(shard) {}

  // Does one step, which ends early once its victims have `wanted_bytes`. If the sample has
  // `oversized` entries, the step looks only for their keys.
  // REQUIRES: the sample is not empty, and all calls have scopes with the same keys.
  Result<Findings> Step(const KeyScope& scope, const KeySample& sample,
                        std::span<const KeySample::Entry* const> oversized,
                        std::uint64_t wanted_bytes);

 private:
  Result<Findings> FindOversized(const KeyScope& scope,
                                 std::span<const KeySample::Entry* const> oversized,
                                 std::uint64_t wanted_bytes);
  // Continues the pass, and returns as many of the keys that `selects` as one command can delete.
  Result<Findings> Collect(Pass& pass, CacheReader& reader, std::uint64_t wanted_bytes,
                           const auto& selects) const;

  const service::Shard& shard_;
  std::optional<Pass> pass_;
  // The next three fields belong to that pass.
  std::uint64_t seed_ = 0;
  std::uint64_t keys_passed_ = 0;
  bool has_found_victim_ = false;
  std::uint64_t keys_of_previous_pass_ = 0;
  std::optional<Pass> oversized_pass_;
  bool has_found_oversized_ = false;  // in that pass
};

}  // namespace beachdb::eviction
