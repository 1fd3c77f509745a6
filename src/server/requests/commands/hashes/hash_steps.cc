#include "commands/hashes/hash_steps.h"

#include <utility>

#include "base/try.h"
#include "service/write/follow_guard.h"

namespace beachdb::service {

types::TtlHold TtlHoldOf(const Call& call) {
  return IsFollowed(call) ? types::TtlHold::kHold : types::TtlHold::kRelease;
}

// In a cluster, HasExpired also makes the command wait until the log has reached that time.
types::FieldClock FieldClockOf(Call& call) {
  return {static_cast<std::uint64_t>(call.now_ms()),
          [&call](std::uint64_t expires_at_ms) { call.HasExpired(expires_at_ms); },
          TtlHoldOf(call)};
}

Result<types::Hash> OpenHash(Call& call) {
  ASSIGN_OR_RETURN(types::Collection && collection, call.Open(1, types::Type::kHash));
  return types::Hash::Open(std::move(collection), FieldClockOf(call));
}

Status SaveHash(Call& call, types::Hash& hash, std::initializer_list<std::string_view> events) {
  RETURN_IF_ERROR(hash.Save());
  const std::string_view key = hash.collection().name();
  if (hash.reclaimed() > 0) {
    RETURN_IF_ERROR(call.Notify(kHashEvent, "hexpired", key));
    call.service.metrics.info.Add(InfoCounters::Name::kExpiredFields, hash.reclaimed());
  }
  for (const std::string_view event : events) RETURN_IF_ERROR(call.Notify(kHashEvent, event, key));
  return hash.collection().is_stored() ? OkStatus() : call.Notify(kGenericEvent, "del", key);
}

Result<bool> ReplyField(Call& call, const types::Hash& hash, std::string_view field,
                        std::string& buffer) {
  ASSIGN_OR_RETURN(const bool exists, hash.Get(field, buffer));
  if (exists) {
    call.reply.Bytes(buffer);
  } else {
    call.reply.Null();
  }
  return exists;
}

Result<std::uint64_t> NextFieldExpiry(Call& call, std::string_view key, const Value& value) {
  if (!value.is_metadata || types::ExpiryOfHash(value.bytes).first_field_ms == 0)
    return std::uint64_t{0};
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(key, value, types::Type::kHash));
  ASSIGN_OR_RETURN(types::Hash hash, types::Hash::Open(std::move(collection), FieldClockOf(call)));
  return hash.NextExpiry();
}

Status ReleaseFieldTtls(Call& call, const types::Record& record) {
  if (!record.is_metadata || !types::ExpiryOfHash(record.value).is_held) return OkStatus();
  ASSIGN_OR_RETURN(types::Collection collection, types::Collection::Open(call.records(), record));
  ASSIGN_OR_RETURN(types::Hash hash, types::Hash::Open(std::move(collection)));
  return hash.Save();
}

Status CleanUpHash(Call& call, const types::Collection& collection) {
  // The sweeper runs each request once in a round, so a backlog gets several. Their times are in
  // the past.
  constexpr std::uint64_t kStepsPerRound = 16;
  ASSIGN_OR_RETURN(types::Hash hash, types::Hash::Open(collection, FieldClockOf(call)));
  if (hash.HasExpired(hash.ttls().earliest_ms)) {
    RETURN_IF_ERROR(hash.Reclaim());
    RETURN_IF_ERROR(SaveHash(call, hash, {}));
  }
  if (hash.ttls().count == 0 || hash.ttls().is_held) return OkStatus();
  if (!hash.HasExpired(hash.ttls().earliest_ms))
    return collection.ScheduleCleanup(hash.ttls().earliest_ms);
  for (std::uint64_t due_ms = 0; due_ms < kStepsPerRound; ++due_ms)
    RETURN_IF_ERROR(collection.ScheduleCleanup(due_ms));
  return OkStatus();
}

}  // namespace beachdb::service
