// A sample of a changing set of keys, which estimates their total size. A key of at least unit()
// bytes is always in it. A smaller key is in it with a probability in proportion to its size, and
// then stands for unit() bytes (threshold sampling). The key's hash decides, so an overwrite or a
// deletion needs no knowledge of the old value.
//
// The unit doubles whenever the sample is full, and the estimate is exact before that. Its standard
// error is at most sqrt(unit() * bytes()). Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "service/eviction/bounded_cache.h"

namespace beachdb::eviction {

// Returns a number that is independent of `hash` for each seed.
std::uint64_t Rehash(std::uint64_t hash, std::uint64_t seed);

class KeySample {
 public:
  static constexpr std::size_t kEntriesMax = 16384;
  static constexpr std::size_t kNameBytesMax = 256;

  struct Entry {
    std::uint64_t hash = 0;  // see AccessTable::HashOf
    double priority = 0;     // The key belongs to a sample with any unit up to this one.
    service::CachedKey key;  // Its name is cut off after kNameBytesMax.
  };

  explicit KeySample(std::uint64_t seed) : seed_(seed) {}

  // Notes the present state of a key. A size of 0 removes it.
  void Set(const service::CachedKey& key);
  void Remove(std::string_view name);
  // Notes a write to a collection whose new size is not known yet. The old size stays, but shrinks
  // with the number of elements in the body.
  void Rescale(service::CachedKey key);
  // Removes the keys in [from, to). Returns false if a name is cut off too early to decide.
  bool RemoveRange(std::string_view from, std::string_view to);
  void RemoveExpired(std::uint64_t now_ms);

  std::uint64_t unit() const { return unit_; }
  // These two functions return estimates for all keys.
  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t keys() const { return keys_; }
  std::span<const Entry> entries() const { return entries_; }
  // Returns the entries of the keys that are larger than `limit`, until the sample changes. It
  // omits keys below unit(), because deleting just the sampled ones would falsify the estimate.
  std::vector<const Entry*> LargerThan(std::uint64_t limit) const;

 private:
  std::uint64_t WeightOf(const Entry& entry) const;
  void Add(Entry entry);
  void RemoveAt(std::size_t position);
  void RemoveIf(const auto& removes);
  void DoubleUnit();

  std::uint64_t seed_;
  std::uint64_t unit_ = 1;
  std::uint64_t bytes_ = 0;
  std::uint64_t keys_ = 0;
  std::uint64_t first_expiry_ms_ = UINT64_MAX;  // No entry expires earlier.
  std::vector<Entry> entries_;
  std::unordered_map<std::uint64_t, std::size_t> positions_;  // by hash
};

}  // namespace beachdb::eviction
