#include "service/eviction/eviction_options.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/settings.h"
#include "types/packed_size.h"
#include "types/string/string.h"

namespace beachdb::service {
namespace {

constexpr std::uint16_t kEveryDatabase = (1u << kDatabases) - 1;

// Job queues keep their state in collections and counters, and give those no TTL.
bool LooksLikeCachedValue(const types::Record& record) {
  if (!record.is_metadata) return !types::IsIntegerText(record.value);
  if (!types::IsChunkedString(record)) return false;
  // A tiny inline-size can put an integer into chunks.
  std::string_view bytes = record.value;
  const Result<types::Metadata> metadata = types::DecodeMetadataHeader(bytes);
  return metadata.ok() && metadata->count > types::kIntegerTextBytesMax;
}

}  // namespace

Result<std::uint16_t> ParseEvictedDatabases(std::string_view text) {
  if (text.empty()) return kEveryDatabase;
  std::uint16_t databases = 0;
  for (std::size_t at = 0; at <= text.size();) {
    std::string_view entry = text.substr(at, text.find(',', at) - at);
    at += entry.size() + 1;
    entry.remove_prefix(std::min(entry.find_first_not_of(' '), entry.size()));
    const std::int64_t number = protocol::ParseInteger(entry).value_or(-1);
    if (number < 0 || number >= kDatabases) {
      return InvalidArgument(fmt::format(
          "maxmemory-databases: expected numbers from 0 to {}, separated by commas, found '{}'",
          kDatabases - 1, EscapeBytes(text)));
    }
    databases |= static_cast<std::uint16_t>(1u << number);
  }
  return databases;
}

std::uint64_t CachedSize(std::string_view stored_key, std::uint64_t value_bytes) {
  // Redis and Valkey need at least this much for a key's object and its place in their table.
  constexpr std::uint64_t kOverheadBytes = 24;
  return ClientKey(stored_key).size() + value_bytes + kOverheadBytes;
}

EvictionOptions EvictionOptions::Of(const Settings& settings) {
  constexpr auto kAllKeysPolicies = static_cast<std::uint64_t>(EvictionOrder::kRandom);
  const std::uint64_t index = settings.maxmemory_policy;
  const bool is_volatile = index > kAllKeysPolicies;
  return {.max_bytes = index == 0 ? 0 : std::uint64_t{settings.maxmemory},
          .policy = FindSetting("maxmemory-policy").value()->Get(settings),
          .order = static_cast<EvictionOrder>(is_volatile ? index - kAllKeysPolicies : index),
          .needs_ttl = is_volatile,
          .databases = ParseEvictedDatabases(settings.maxmemory_databases).value(),
          .names_databases = !settings.maxmemory_databases.empty(),
          .exempt = JobOptions::Of(settings).queues};
}

bool EvictionOptions::IsInDatabases(std::string_view key) const {
  return IsClientKey(key) && HasDatabase(DatabaseOf(key));
}

KeyTreatment EvictionOptions::TreatmentOf(const types::Record& record) const {
  const bool has_ttl = record.expires_at_ms != 0;
  if (!is_on() || !IsInDatabases(record.key) || (needs_ttl && !has_ttl) ||
      exempt.Matches(ClientKey(record.key)))
    return KeyTreatment::kIgnored;
  return has_ttl || names_databases || LooksLikeCachedValue(record) ? KeyTreatment::kEvictable
                                                                    : KeyTreatment::kSpared;
}

bool EvictionOptions::CoversSameKeys(const EvictionOptions& other) const {
  return is_on() == other.is_on() && needs_ttl == other.needs_ttl && databases == other.databases &&
         names_databases == other.names_databases && exempt.text() == other.exempt.text();
}

}  // namespace beachdb::service
