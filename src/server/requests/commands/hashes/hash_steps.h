// Steps that the commands of hashes share, and that other commands need for the TTLs of fields.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "service/call.h"
#include "types/hash/hash.h"

namespace beachdb::service {

// Returns kHold if BEACH.FOLLOW runs the command. Redis may still extend a TTL that has passed
// here, and it deletes expired fields with commands of their own.
types::TtlHold TtlHoldOf(const Call& call);
// Returns the command's clock. The call must outlive it.
types::FieldClock FieldClockOf(Call& call);

// Returns the hash under the key in argument 1, or a new empty one.
Result<types::Hash> OpenHash(Call& call);
// Saves the hash and publishes `events`. It publishes "hexpired" before them if expired fields were
// deleted, and "del" after them if the hash is now empty.
Status SaveHash(Call& call, types::Hash& hash, std::initializer_list<std::string_view> events);
// Replies with the value of a field or with a null, and returns whether the field exists.
Result<bool> ReplyField(Call& call, const types::Hash& hash, std::string_view field,
                        std::string& buffer);

// Returns the time at which the next field of the key expires. Returns 0 if none will, or if the
// value is not a hash.
Result<std::uint64_t> NextFieldExpiry(Call& call, std::string_view key, const Value& value);
// Lets the fields of a scanned key expire again, if it is a hash whose TTLs are held.
Status ReleaseFieldTtls(Call& call, const types::Record& record);
// Runs one step of the cleanup that deletes expired fields (see commands/keys/sweep.cc).
Status CleanUpHash(Call& call, const types::Collection& collection);

}  // namespace beachdb::service
