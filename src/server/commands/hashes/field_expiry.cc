// The commands for the TTLs of fields: HEXPIRE, HTTL, HPERSIST, HGETEX, HSETEX and their variants.
// As in Redis, a key of another type is reported before any error in the arguments.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/try.h"
#include "commands/hashes/field_options.h"
#include "commands/hashes/hash_steps.h"
#include "commands/table.h"

namespace beachdb::service {
namespace {

constexpr std::int64_t kNoSuchField = -2, kFieldHasNoTtl = -1;

bool MeetsTtlCondition(TtlCondition condition, std::uint64_t old_ms, std::uint64_t new_ms) {
  switch (condition) {
    case TtlCondition::kAbsent:
      return old_ms == 0;
    case TtlCondition::kPresent:
      return old_ms != 0;
    case TtlCondition::kEarlier:
      return old_ms != 0 && old_ms < new_ms;
    case TtlCondition::kLater:
      return old_ms == 0 || old_ms > new_ms;
    case TtlCondition::kNone:
      break;
  }
  return true;
}

// Gives an existing field an expiry time, or none for 0. A time that has passed deletes the field.
Status ChangeFieldExpiry(types::Hash& hash, std::string_view field, types::FieldTtl old,
                         std::uint64_t expires_at_ms) {
  if (!hash.HasExpired(expires_at_ms)) return hash.SetExpiry(field, old, expires_at_ms);
  RETURN_IF_ERROR(hash.Remove(field));
  return OkStatus();
}

std::string_view EventOfFieldExpiry(const types::Hash& hash, std::uint64_t expires_at_ms) {
  if (expires_at_ms == 0) return "hpersist";
  return hash.HasExpired(expires_at_ms) ? "hdel" : "hexpire";
}

template <const TimeForm& kForm>
Status HExpire(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldExpire(call, kForm));
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  bool has_changed = false;
  call.reply.Array(options.fields.size());
  for (const std::string_view field : options.fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> old, hash.TtlOf(field));
    if (!old || !MeetsTtlCondition(options.condition, old->expires_at_ms, expires_at_ms)) {
      call.reply.Integer(old ? 0 : kNoSuchField);
      continue;
    }
    RETURN_IF_ERROR(ChangeFieldExpiry(hash, field, *old, expires_at_ms));
    call.reply.Integer(hash.HasExpired(expires_at_ms) ? 2 : 1);
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {EventOfFieldExpiry(hash, expires_at_ms)}) : OkStatus();
}

// Unlike TTL, these commands round up to whole seconds.
template <const TimeForm& kForm>
Status HTtl(Call& call) {
  ASSIGN_OR_RETURN(const types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const Arguments fields, ParseFieldList(call));
  const std::int64_t origin_ms = kForm.from_now ? call.now_ms() : call.shard().log.ClockLeadMs();
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> ttl, hash.TtlOf(field));
    if (!ttl || ttl->expires_at_ms == 0) {
      call.reply.Integer(ttl ? kFieldHasNoTtl : kNoSuchField);
      continue;
    }
    std::int64_t ms = 0;
    if (__builtin_sub_overflow(ttl->expires_at_ms, origin_ms, &ms)) ms = INT64_MAX;
    call.reply.Integer(ms <= 0 ? 0 : (ms - 1) / kForm.unit_ms + 1);  // A held time may have passed.
  }
  return OkStatus();
}

Status HPersist(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const Arguments fields, ParseFieldList(call));
  bool has_changed = false;
  call.reply.Array(fields.size());
  for (const std::string_view field : fields) {
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> ttl, hash.TtlOf(field));
    if (!ttl || ttl->expires_at_ms == 0) {
      call.reply.Integer(ttl ? kFieldHasNoTtl : kNoSuchField);
      continue;
    }
    RETURN_IF_ERROR(hash.SetExpiry(field, *ttl, 0));
    call.reply.Integer(1);
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {"hpersist"}) : OkStatus();
}

Status HGetEx(Call& call) {
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldGet(call));
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  bool has_changed = false;
  std::string buffer;
  call.reply.Array(options.fields.size());
  for (const std::string_view field : options.fields) {
    ASSIGN_OR_RETURN(const bool exists, ReplyField(call, hash, field, buffer));
    if (!exists || !options.expires_at_ms) continue;
    ASSIGN_OR_RETURN(const std::optional<types::FieldTtl> old, hash.TtlOf(field));
    if (!old || (old->expires_at_ms == 0 && expires_at_ms == 0)) continue;
    RETURN_IF_ERROR(ChangeFieldExpiry(hash, field, *old, expires_at_ms));
    has_changed = true;
  }
  return has_changed ? SaveHash(call, hash, {EventOfFieldExpiry(hash, expires_at_ms)}) : OkStatus();
}

Result<bool> MeetsSetConditions(const types::Hash& hash, const FieldOptions& options) {
  if (options.key_exists && *options.key_exists != hash.collection().is_stored()) return false;
  for (std::size_t i = 0; options.fields_exist && i < options.fields.size(); i += 2) {
    ASSIGN_OR_RETURN(const bool exists, hash.Contains(options.fields[i]));
    if (exists != *options.fields_exist) return false;
  }
  return true;
}

Status HSetEx(Call& call) {
  ASSIGN_OR_RETURN(const FieldOptions options, ParseFieldSet(call));
  ASSIGN_OR_RETURN(types::Hash hash, OpenHash(call));
  ASSIGN_OR_RETURN(const bool may_set, MeetsSetConditions(hash, options));
  if (!may_set) return call.ReplyInteger(0);
  const std::uint64_t expires_at_ms = options.expires_at_ms.value_or(0);
  for (std::size_t i = 0; i < options.fields.size(); i += 2) {
    RETURN_IF_ERROR(hash.HasExpired(expires_at_ms)
                        ? hash.Remove(options.fields[i])
                        : hash.Put(options.fields[i], options.fields[i + 1], expires_at_ms));
  }
  call.reply.Integer(1);
  if (expires_at_ms == 0 || expires_at_ms == types::Hash::kKeepTtl)
    return SaveHash(call, hash, {"hset"});
  return SaveHash(call, hash, {"hset", EventOfFieldExpiry(hash, expires_at_ms)});
}

}  // namespace

std::span<const CommandRow> FieldExpiryCommands() {
  using enum Route;
  constexpr const char* kFields = "key FIELDS numfields field [field ...]";
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"hexpire", -6, kWrite, kOneKey, HExpire<kEx>, "key seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"}, {"hash", kFastWrite, "Sets the TTLs of fields in seconds.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
      {{"hpexpire", -6, kWrite, kOneKey, HExpire<kPx>, "key ms [NX|XX|GT|LT] FIELDS numfields field [field ...]"}, {"hash", kFastWrite, "Sets the TTLs of fields in milliseconds.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
      {{"hexpireat", -6, kWrite, kOneKey, HExpire<kExAt>, "key unix-seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]"}, {"hash", kFastWrite, "Sets the expiry times of fields in Unix seconds.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
      {{"hpexpireat", -6, kWrite, kOneKey, HExpire<kPxAt>, "key unix-ms [NX|XX|GT|LT] FIELDS numfields field [field ...]"}, {"hash", kFastWrite, "Sets the expiry times of fields in Unix milliseconds.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
      {{"httl", -5, kRead, kOneKey, HTtl<kEx>, kFields}, {"hash", kFastRead, "Returns the remaining TTLs of fields in seconds.", "O(m) for m given fields", kReadsValue}},
      {{"hpttl", -5, kRead, kOneKey, HTtl<kPx>, kFields}, {"hash", kFastRead, "Returns the remaining TTLs of fields in milliseconds.", "O(m) for m given fields", kReadsValue}},
      {{"hexpiretime", -5, kRead, kOneKey, HTtl<kExAt>, kFields}, {"hash", kFastRead, "Returns the expiry times of fields in Unix seconds.", "O(m) for m given fields", kReadsValue}},
      {{"hpexpiretime", -5, kRead, kOneKey, HTtl<kPxAt>, kFields}, {"hash", kFastRead, "Returns the expiry times of fields in Unix milliseconds.", "O(m) for m given fields", kReadsValue}},
      {{"hpersist", -5, kWrite, kOneKey, HPersist, kFields}, {"hash", kFastWrite, "Removes the TTLs of fields.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
      {{"hgetex", -5, kWrite, kOneKey, HGetEx, "key [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms|PERSIST] FIELDS numfields field [field ...]"}, {"hash", kFastWrite, "Returns the values of fields, and can set or remove their TTLs.", "O(m log t) for m given fields and t distinct expiry times in the hash", kExchangesValue}},
      {{"hsetex", -6, kWrite, kOneKey, HSetEx, "key [NX|XX] [FNX|FXX] [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms|KEEPTTL] FIELDS numfields field value [field value ...]"}, {"hash", kFastWrite, "Stores fields, with a TTL or under a condition.", "O(m log t) for m given fields and t distinct expiry times in the hash", kEditsValue}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
