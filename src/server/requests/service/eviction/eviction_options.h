// The options that decide which keys may be evicted, in their parsed form.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/jobs/job_options.h"
#include "types/records.h"

namespace beachdb::service {

struct Settings;

// Settings::maxmemory_policy is an index into these words. The allkeys policies and the volatile
// policies each have the order of EvictionOrder.
inline constexpr const char* kEvictionPolicies =
    "noeviction|allkeys-lru|allkeys-lfu|allkeys-lrm|allkeys-random|"
    "volatile-lru|volatile-lfu|volatile-lrm|volatile-random|volatile-ttl";
enum class EvictionOrder : std::uint8_t { kNone, kLru, kLfu, kLrm, kRandom, kTtl };

// Parses maxmemory-databases, and returns one bit for each database. An empty text selects all.
Result<std::uint16_t> ParseEvictedDatabases(std::string_view text);

// Returns the bytes that a key counts towards maxmemory (see types/packed_size.h for its value).
std::uint64_t CachedSize(std::string_view stored_key, std::uint64_t value_bytes);

enum class KeyTreatment : std::uint8_t {
  kIgnored,
  // The key would be evictable if maxmemory-databases named its database. It may hold jobs.
  kSpared,
  kEvictable,  // Only these keys count towards the limit.
};

struct EvictionOptions {
  // REQUIRES: the settings are valid, as they are after Setting::Set.
  static EvictionOptions Of(const Settings& settings);

  bool is_on() const { return max_bytes != 0; }
  bool HasDatabase(int database) const { return (databases >> database & 1) != 0; }
  // Returns whether the stored key is a client's key in one of the databases.
  bool IsInDatabases(std::string_view key) const;
  // Returns whether any key can be KeyTreatment::kSpared.
  bool spares() const { return is_on() && !needs_ttl && !names_databases; }
  // Decides on a stored key. The record may lack the value of a large plain string.
  KeyTreatment TreatmentOf(const types::Record& record) const;
  // Returns whether both options treat every key alike.
  bool CoversSameKeys(const EvictionOptions& other) const;

  std::uint64_t max_bytes = 0;  // of all shards together; it is 0 under noeviction
  std::string policy;
  EvictionOrder order = EvictionOrder::kNone;
  bool needs_ttl = false;
  std::uint16_t databases = 0;
  bool names_databases = false;  // If false, `databases` has all of them.
  JobQueues exempt;
};

}  // namespace beachdb::service
