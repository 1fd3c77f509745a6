#include "write/value_update.h"

#include <optional>
#include <string>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb {
namespace {

Error CannotUpdate(const ValueUpdate& update, std::string_view why) {
  return {Code::kInvalidArgument, fmt::format("cannot {} to key '{}': {}",
                                              update.op == ValueUpdate::Op::kAdd ? "add" : "append",
                                              EscapeBytes(update.key), why)};
}

// Whole seconds use the encoding that every release can read.
Status PutKeepingTtl(std::string_view key, std::string_view value, Moment expires_at,
                     WriteBatch& batch) {
  return expires_at.milli == 0 ? batch.PutExpiring(key, value, expires_at.second)
                               : batch.PutExpiringMs(key, value, expires_at.Ms());
}

Result<std::int64_t> PutSum(const ValueUpdate& update, const KeyState& old, WriteBatch& batch) {
  const std::optional<std::int64_t> before =
      old.exists ? ParseCanonicalNumber<std::int64_t>(old.value) : 0;
  if (!before.has_value()) {
    return CannotUpdate(update, "its value '" + EscapeBytes(old.value) +
                                    "' is not a signed 64-bit decimal integer: overwrite it with "
                                    "one, or delete it");
  }
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*before, update.delta, &sum)) {
    return CannotUpdate(update, fmt::format("{} + {} would overflow a signed 64-bit integer",
                                            *before, update.delta));
  }
  const fmt::format_int text(sum);
  RETURN_IF_ERROR(PutKeepingTtl(update.key, {text.data(), text.size()}, old.expires_at, batch));
  return sum;
}

Result<std::int64_t> PutJoined(const ValueUpdate& update, const KeyState& old, WriteBatch& batch) {
  const std::size_t size = old.value.size() + update.suffix.size();
  if (size > kMaxValueSize) {
    return CannotUpdate(update, fmt::format("its value would have {} bytes, but the limit is {}",
                                            size, kMaxValueSize));
  }
  std::string joined;
  joined.reserve(size);
  joined.append(old.value).append(update.suffix);
  RETURN_IF_ERROR(PutKeepingTtl(update.key, joined, old.expires_at, batch));
  return static_cast<std::int64_t>(size);
}

}  // namespace

Result<std::int64_t> PutUpdated(const ValueUpdate& update, const KeyState& current,
                                WriteBatch& batch) {
  // An expired value leaves neither its bytes nor its TTL to the new one.
  const KeyState old = current.exists ? current : KeyState();
  if (old.marked) {
    return CannotUpdate(update, "its value was written by a marked put: overwrite or delete it");
  }
  return update.op == ValueUpdate::Op::kAdd ? PutSum(update, old, batch)
                                            : PutJoined(update, old, batch);
}

}  // namespace beachdb
