// A hash whose fields have all expired does not exist, although its metadata is still stored. Every
// lookup and every scan of keys passes the metadata through one of these functions.
#pragma once

#include <string_view>

#include "service/call.h"
#include "types/hash/hash_expiry.h"
#include "types/records.h"

namespace beachdb::service {

// Returns whether the key of a scanned record has expired, by its own TTL or by those of its
// fields.
inline bool HasKeyExpired(Call& call, const types::Record& record) {
  return call.HasExpired(record.expires_at_ms) ||
         (record.is_metadata && call.HasExpired(types::ExpiryOfHash(record.value).all_fields_ms));
}

// Returns the metadata that was found under `key`, or nullopt if all its fields have expired. A
// command that writes then also deletes the hash, and publishes "hexpired" and "del".
Result<Found> UnlessFieldsExpired(Call& call, std::string_view key, Value metadata);

}  // namespace beachdb::service
