// Parses the arguments of the commands for the TTLs of fields. The errors are those of Redis 8,
// which also accepts the options after the fields.
#pragma once

#include <cstdint>
#include <optional>

#include "commands/keys/expiry.h"
#include "service/call.h"

namespace beachdb::service {

// The condition of HEXPIRE on the present TTL of a field.
enum class TtlCondition : std::uint8_t { kNone, kAbsent, kPresent, kEarlier, kLater };

struct FieldOptions {
  Arguments fields;  // For HSETEX, each field is followed by its value.
  // The new expiry time on the server's clock, 0 for PERSIST, or Hash::kKeepTtl for KEEPTTL.
  std::optional<std::uint64_t> expires_at_ms;
  TtlCondition condition = TtlCondition::kNone;
  // The conditions of HSETEX say whether all fields, or the key, must or must not exist.
  std::optional<bool> fields_exist;
  std::optional<bool> key_exists;
};

// Parses HEXPIRE or one of its variants, whose time is written in `form`.
Result<FieldOptions> ParseFieldExpire(const Call& call, TimeForm form);
Result<FieldOptions> ParseFieldGet(const Call& call);
Result<FieldOptions> ParseFieldSet(const Call& call);
// Returns the fields of a command that has no options, such as HTTL.
Result<Arguments> ParseFieldList(const Call& call);

}  // namespace beachdb::service
