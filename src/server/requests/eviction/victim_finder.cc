#include "eviction/victim_finder.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "base/try.h"
#include "service/eviction/access_table.h"
#include "service/limits/write_limit.h"
#include "service/service.h"

namespace beachdb::eviction {
namespace {

constexpr double kColdFraction = 1.0 / 8;
// These limits keep the command that deletes the victims short.
constexpr std::size_t kDeletionCostMax = 4096;
constexpr std::size_t kVictimNameBytesMax = 256u << 10;

// Returns a cost whose unit is the deletion of one element. A small body is deleted record by
// record, and a large one as a range.
std::uint64_t DeletionCost(const service::CachedKey& victim) {
  constexpr std::uint64_t kKeyCost = 4, kBodyCost = 32;
  if (!victim.body_elements) return kKeyCost;
  return kBodyCost + std::min(*victim.body_elements, types::Collection::kFewRecords);
}

// Returns a generous estimate of what the deletion counts towards CommandWriteBytes. The key's name
// is also in two events and in the index of expiry times. A member's name may be in two keys.
std::uint64_t DeletionBytes(const service::CachedKey& victim) {
  constexpr std::uint64_t kBytesPerCost = 256;
  const bool has_small_body =
      victim.body_elements && *victim.body_elements < types::Collection::kFewRecords;
  return DeletionCost(victim) * kBytesPerCost + 4 * victim.name.size() +
         (has_small_body ? 2 * victim.bytes : 0);
}

// Keys with lower ranks are evicted first. The second number is random, and breaks ties.
using Rank = std::pair<std::uint64_t, std::uint64_t>;

struct Ranking {
  Rank Of(std::uint64_t hash, std::uint64_t expires_at_ms) const {
    const std::uint64_t random = Rehash(hash, seed);
    if (order == service::EvictionOrder::kRandom) return {0, random};
    if (order == service::EvictionOrder::kTtl) return {expires_at_ms, random};
    return {accesses.RankOf(hash, now), random};
  }

  const service::AccessTable& accesses;
  service::EvictionOrder order;
  std::uint64_t now;
  std::uint64_t seed;
};

// Returns the highest rank that may be evicted. The keys up to it have at most kColdFraction of all
// bytes, unless more are wanted. Each step ranks the sample again, because reads change the ranks.
Rank HighestColdRank(const KeySample& sample, const Ranking& ranking, std::uint64_t wanted_bytes) {
  constexpr double kRankedKeys = 1024;
  const auto size = static_cast<double>(sample.bytes());
  const double unit = std::max(size / kRankedKeys, static_cast<double>(sample.unit()));
  std::vector<std::pair<Rank, double>> ranked;
  double total = 0;
  for (const KeySample::Entry& entry : sample.entries()) {
    if (entry.priority < unit) continue;
    const double weight = std::max(static_cast<double>(entry.key.bytes), unit);
    ranked.emplace_back(ranking.Of(entry.hash, entry.key.expires_at_ms), weight);
    total += weight;
  }
  std::sort(ranked.begin(), ranked.end());
  const double wanted = total * static_cast<double>(wanted_bytes) / size;
  Rank highest;
  double cold = 0;
  for (const auto& [rank, weight] : ranked) {
    if (cold >= wanted && cold + weight > total * kColdFraction) break;
    cold += weight;
    highest = rank;
  }
  return highest;
}

// Returns disjoint ranges that contain the keys of the entries. A name that is cut off stands for
// all keys that begin with it.
std::vector<service::KeyRange> RangesOf(std::span<const KeySample::Entry* const> entries) {
  std::set<std::string> names;
  for (const KeySample::Entry* const entry : entries) names.insert(entry->key.name);
  std::vector<service::KeyRange> ranges;
  ranges.reserve(names.size());
  for (const std::string& name : names) {
    ranges.push_back(name.size() < KeySample::kNameBytesMax ? service::KeyRange{name, name + '\0'}
                                                            : service::KeyRange::OfPrefix(name));
  }
  return ranges;
}

}  // namespace

Result<VictimFinder::Findings> VictimFinder::Collect(Pass& pass, CacheReader& reader,
                                                     std::uint64_t wanted_bytes,
                                                     const auto& selects) const {
  Findings findings;
  std::uint64_t bytes = 0;
  std::uint64_t cost = 0;
  std::size_t name_bytes = 0;
  std::uint64_t written = 0;
  // The other half is left for the last victim.
  const std::uint64_t written_max = service::CommandWriteBytes(shard_.service.settings) / 2;
  const auto visit = [&](const types::Record& record) -> Result<bool> {
    if (!selects(service::AccessTable::HashOf(record.key), record.expires_at_ms)) return true;
    ASSIGN_OR_RETURN(service::CachedKey victim, reader.Measure(record));
    bytes += victim.bytes;
    cost += DeletionCost(victim);
    name_bytes += victim.name.size();
    written += DeletionBytes(victim);
    findings.victims.push_back(std::move(victim));
    return bytes < wanted_bytes && cost < kDeletionCostMax && name_bytes < kVictimNameBytesMax &&
           written < written_max;
  };
  RETURN_IF_ERROR(pass.Step(reader, visit));
  return findings;
}

Result<VictimFinder::Findings> VictimFinder::FindOversized(
    const KeyScope& scope, std::span<const KeySample::Entry* const> oversized,
    std::uint64_t wanted_bytes) {
  if (!oversized_pass_ || oversized_pass_->is_over()) {
    oversized_pass_.emplace(RangesOf(oversized));
    has_found_oversized_ = false;
  }
  std::set<std::uint64_t> hashes;
  for (const KeySample::Entry* const entry : oversized) hashes.insert(entry->hash);
  const auto is_oversized = [&](std::uint64_t hash, std::uint64_t) {
    return hashes.contains(hash);
  };
  CacheReader reader(shard_, scope);
  ASSIGN_OR_RETURN(Findings findings,
                   Collect(*oversized_pass_, reader, wanted_bytes, is_oversized));
  has_found_oversized_ = has_found_oversized_ || !findings.victims.empty();
  findings.is_futile = oversized_pass_->is_over() && !has_found_oversized_;
  return findings;
}

Result<VictimFinder::Findings> VictimFinder::Step(
    const KeyScope& scope, const KeySample& sample,
    std::span<const KeySample::Entry* const> oversized, std::uint64_t wanted_bytes) {
  if (!oversized.empty()) return FindOversized(scope, oversized, wanted_bytes);
  oversized_pass_.reset();

  const service::Service& service = shard_.service;
  if (!pass_ || pass_->is_over()) {
    pass_.emplace(shard_, scope.options);
    seed_ = service.environment.Seed();
    keys_of_previous_pass_ = std::exchange(keys_passed_, 0);
    has_found_victim_ = false;
  }
  const Ranking ranking{*service.accesses, scope.options.order, service.clock.MonotonicNanos(),
                        seed_};
  const Rank highest = HighestColdRank(sample, ranking, wanted_bytes);

  const auto is_cold = [&](std::uint64_t hash, std::uint64_t expires_at_ms) {
    return ranking.Of(hash, expires_at_ms) <= highest;
  };
  CacheReader reader(shard_, scope);
  ASSIGN_OR_RETURN(Findings findings, Collect(*pass_, reader, wanted_bytes, is_cold));

  keys_passed_ += reader.keys_passed();
  has_found_victim_ = has_found_victim_ || !findings.victims.empty();
  findings.is_futile = pass_->is_over() && !has_found_victim_;
  findings.part_of_pass =
      static_cast<double>(reader.keys_passed()) /
      static_cast<double>(std::max({keys_passed_, keys_of_previous_pass_, sample.keys()}));
  return findings;
}

}  // namespace beachdb::eviction
