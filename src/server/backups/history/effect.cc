#include "history/effect.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/try.h"
#include "kv/expiry.h"
#include "types/body_keys.h"
#include "types/hash/hash_expiry.h"
#include "types/metadata.h"
#include "types/stream/stream.h"

namespace beachdb::history {

std::string_view NameOf(Effect effect) {
  constexpr std::array kNames = {"created", "changed", "deleted", "expired", "swept"};
  return kNames[static_cast<std::size_t>(effect)];
}

KeyRecord RecordOf(const BatchOp& op) {
  if (op.kind == Kind::kPut) return types::Record{op.key, op.value};
  if (!IsExpiring(op.kind)) return std::nullopt;
  return types::Record{op.key, ValueBehindExpiry(op.value), EndOf(op.kind, op.value).Ms(),
                       op.kind == Kind::kPutMarked};
}

KeyRecord RecordOf(const KeyLookup& lookup) {
  if (!lookup.value) return std::nullopt;
  return types::Record{lookup.key, lookup.value->view(), lookup.expires_at_ms, lookup.marked()};
}

std::uint64_t EndOfLife(const KeyRecord& record) {
  if (!record) return 0;
  const auto or_never = [](std::uint64_t ms) { return ms == 0 ? UINT64_MAX : ms; };
  const std::uint64_t fields_ms =
      record->is_metadata ? types::ExpiryOfHash(record->value).all_fields_ms : 0;
  return std::min(or_never(record->expires_at_ms), or_never(fields_ms));
}

bool IsLive(const KeyRecord& record, std::uint64_t now_ms) { return EndOfLife(record) > now_ms; }

EffectJudge::EffectJudge(std::string_view batch, std::uint64_t expiry_now_ms)
    : now_ms_(expiry_now_ms) {
  constexpr std::size_t kNumberSize = sizeof(std::uint64_t);
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (!op.key.starts_with(types::kCleanupPrefix)) continue;
    const std::string_view numbers = op.key.substr(types::kCleanupPrefix.size());
    if (numbers.size() == 2 * kNumberSize && types::ReadBigEndian(numbers) <= now_ms_)
      due_cleanups_[types::ReadBigEndian(numbers.substr(kNumberSize))] = op.kind;
  }
}

Result<std::optional<Effect>> EffectJudge::Judge(const KeyRecord& before,
                                                 const KeyRecord& after) const {
  // A server stores no expired record, although the batch's time may be a little past its expiry.
  if (!IsLive(before, now_ms_)) {
    if (after) return std::optional(Effect::kCreated);
    return before ? std::optional(Effect::kExpired) : std::nullopt;
  }
  if (!after) return std::optional(Effect::kDeleted);
  ASSIGN_OR_RETURN(const bool is_sweep, IsSweep(*before, *after));
  return std::optional(is_sweep ? Effect::kSwept : Effect::kChanged);
}

bool EffectJudge::MayBeUpkeep(const types::Record& record) const {
  if (!record.is_metadata) return false;
  const Result<types::Metadata> metadata = types::DecodeMetadata(record.value);
  return metadata.ok() &&
         (metadata->type == types::Type::kStream || due_cleanups_.contains(metadata->id));
}

// A batch does not name its commands. A step of the sweeper takes a due request, and may renew it.
Result<bool> EffectJudge::IsSweep(const types::Record& before, const types::Record& after) const {
  if (due_cleanups_.empty() || !before.is_metadata || !after.is_metadata ||
      before.expires_at_ms != after.expires_at_ms) {
    return false;
  }
  ASSIGN_OR_RETURN(const types::Metadata old, types::DecodeMetadata(before.value));
  ASSIGN_OR_RETURN(const types::Metadata now, types::DecodeMetadata(after.value));
  const auto request = due_cleanups_.find(old.id);
  if (request == due_cleanups_.end() || old.id != now.id) return false;
  if (old.type == types::Type::kHash)
    return now.count == old.count ? request->second == Kind::kDelete && before.value == after.value
                                  : now.count < old.count;
  // An append that trims can keep the count.
  if (types::StreamSignature(before.value) != types::StreamSignature(after.value)) return false;
  // A client that removes a stream's consumer also makes a request without changing the count.
  return now.count == old.count &&
         (request->second == Kind::kDelete || old.type == types::Type::kSortedSet);
}

}  // namespace beachdb::history
