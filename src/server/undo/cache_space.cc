#include "undo/cache_space.h"

#include <cstddef>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/keyspace.h"
#include "service/settings.h"
#include "types/packed_size.h"

namespace beachdb::undo {
namespace {

Result<std::int64_t> AskForCacheSize(LiveServer& server) {
  constexpr std::string_view kField = "\nevictable_bytes:";
  ASSIGN_OR_RETURN(const Answer info, server.Ask(0, {{"INFO", "memory"}}));
  const std::string text = info.bytes.value_or("");
  const std::size_t at = text.find(kField);
  if (at == std::string::npos) return UnexpectedReply();
  const std::string_view rest = std::string_view(text).substr(at + kField.size());
  const std::optional<std::int64_t> size = protocol::ParseInteger(rest.substr(0, rest.find('\r')));
  if (!size) return UnexpectedReply();
  return *size;
}

}  // namespace

Result<CacheSpace> CacheSpace::Ask(LiveServer& server) {
  ASSIGN_OR_RETURN(const Answer options,
                   server.Ask(0, {{"CONFIG", "GET", "maxmemory", "maxmemory-policy",
                                   "maxmemory-databases", "job-queues"}}));
  service::Settings settings;
  for (std::size_t i = 0; i + 1 < options.items.size(); i += 2) {
    ASSIGN_OR_RETURN(const service::Setting* const setting,
                     service::FindSetting(options.items[i].bytes.value_or("")));
    RETURN_IF_ERROR(setting->Set(settings, options.items[i + 1].bytes.value_or("")));
  }
  CacheSpace space;
  space.options_ = service::EvictionOptions::Of(settings);
  if (!space.options_.is_on()) return space;
  ASSIGN_OR_RETURN(const std::int64_t used_bytes, AskForCacheSize(server));
  space.free_bytes_ = static_cast<std::int64_t>(space.options_.max_bytes) - used_bytes;
  return space;
}

Result<std::int64_t> CacheSpace::CountedBytes(const KeyChange& change,
                                              const types::Contents& value) const {
  const bool is_string = value.type == types::Type::kString;
  std::optional<std::string> start;  // is long enough to tell a string from an integer
  std::uint64_t bytes = 0;
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    if (!start) start = is_string ? row[0].substr(0, types::kIntegerTextBytesMax + 1) : "";
    for (const std::string_view text : row)
      bytes += is_string ? text.size() : types::PackedStringSize(value.type, text);
    return true;
  }));
  const std::string key = service::StoredKey(change.database, change.key);
  if (!start || options_.TreatmentOf({key, *start, value.expires_at_ms, !is_string}) !=
                    service::KeyTreatment::kEvictable)
    return std::int64_t{0};
  return static_cast<std::int64_t>(service::CachedSize(key, bytes));
}

Result<bool> CacheSpace::Take(const KeyChange& change, const types::Contents& value) {
  if (!options_.is_on()) return true;
  ASSIGN_OR_RETURN(const std::int64_t added, CountedBytes(change, value));
  ASSIGN_OR_RETURN(const std::int64_t removed, CountedBytes(change, change.after));
  if (added > removed && added - removed > free_bytes_) return false;
  free_bytes_ -= added - removed;
  return true;
}

std::string CacheSpace::Refusal() const {
  return fmt::format(
      "it would make the server evict keys: raise maxmemory, which is {}, or add --allow-eviction",
      FormatBytes(options_.max_bytes));
}

}  // namespace beachdb::undo
