#include "commands/destination.h"

#include <utility>

#include "base/try.h"
#include "beachdb/options.h"
#include "service/limits/write_limit.h"
#include "service/notify/overwrite_events.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service {

Status CheckCostOfStoring(Call& call, types::Type type, std::uint64_t count, std::uint64_t bytes) {
  if (call.records().inline_limits().Allow(count, bytes)) return OkStatus();
  if (type != types::Type::kSortedSet)
    return CheckCost(call, {.writes = count, .written_bytes = bytes});
  // Both records of a member hold its name, unless the name is too long for a key.
  const bool are_short = bytes <= count * (kMaxKeySize / 2);
  return CheckCost(call, {.writes = 2 * count, .written_bytes = are_short ? 2 * bytes : bytes});
}

Status ClearDestination(Call& call, std::string_view key, const Found& old, types::Type type,
                        std::uint64_t count) {
  if (!old) return OkStatus();
  if (count == 0) {
    RETURN_IF_ERROR(call.Remove(key, *old));
    return call.Notify(kGenericEvent, "del", key);
  }
  RETURN_IF_ERROR(NotifyBeforeOverwrite(call, key, type));
  if (!old->is_metadata) return OkStatus();
  // The sweeper deletes the body of metadata that cannot be decoded.
  Result<types::Metadata> metadata = types::DecodeMetadata(old->bytes);
  if (!metadata.ok()) return OkStatus();
  // A collection that does not count as stored leaves its key alone.
  types::Collection body(call.records(), key, metadata->type);
  body.metadata = *std::move(metadata);
  return body.Remove();
}

Status CopyCollection(Call& call, types::Collection& source, std::string_view key) {
  const types::Metadata& metadata = source.metadata;
  // The count of a string, a document or a Bloom filter is not a number of records.
  if (source.has_body() && metadata.type != types::Type::kString &&
      metadata.type != types::Type::kJson && metadata.type != types::Type::kBloom)
    RETURN_IF_ERROR(CheckCostOfStoring(call, metadata.type, metadata.count, 0));
  if (metadata.type != types::Type::kSortedSet || !metadata.has(types::kDeferredRemoval))
    return source.CopyTo(key);
  // The records of removed members may far outnumber the members, so they are not copied.
  types::Collection collection(call.records(), key, metadata.type);
  collection.expires_at_ms = source.expires_at_ms;
  types::SortedSet copy(collection);
  RETURN_IF_ERROR(
      types::SortedSet(source).Visit([&](std::string_view member, double score) -> Result<bool> {
        RETURN_IF_ERROR(copy.Add(member, score));
        return true;
      }));
  return copy.Save();
}

}  // namespace beachdb::service
