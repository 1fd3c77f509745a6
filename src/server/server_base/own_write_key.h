// The key of the record with which a standalone server marks its own batches. The header
// service/write/own_writes.h describes it. The record refers to the seqnos of its database, so a
// program that continues the data under other seqnos must delete it.
#pragma once

#include <string_view>

#include "base/try.h"
#include "beachdb/db.h"

namespace beachdb {

inline constexpr std::string_view kOwnWriteKey =
    "\xff\xff"
    "cown";

// Deletes the record if it exists.
inline Status ForgetOwnWrites(Db& db) {
  ASSIGN_OR_RETURN(const auto record, db.Get(kOwnWriteKey));
  return record ? db.Delete(kOwnWriteKey) : OkStatus();
}

}  // namespace beachdb
