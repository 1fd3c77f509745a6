// Moves the expiry times of a database from one clock to another.
#pragma once

#include <cstdint>

#include "beachdb/db.h"

namespace beachdb::types {

// Adds `shift_ms` to the expiry times of keys, hash fields, producers' messages and receipts, and
// to the index for expiry events. It reads the whole database, and its memory does not grow with
// the data. The change is not atomic, so the database must be discarded after an error or a crash.
// The records of search indexes also hold times, so the caller must restart their backfills.
// REQUIRES: nothing else uses the database, and its clock lets no key expire.
Status ShiftExpiryTimes(Db& db, std::int64_t shift_ms);

}  // namespace beachdb::types
