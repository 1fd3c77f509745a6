// Decodes a serialized WriteBatch from a client into the steps that the server must perform.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::protocol {

struct BatchStep {
  enum class What : std::uint8_t { kRequireAbsent, kRequireEqual, kPut, kDelete, kDeleteRange };
  What what = What::kPut;
  std::string_view key;
  std::string_view value;           // for kDeleteRange, the end of the range
  std::uint64_t expires_at_ms = 0;  // 0 if the key does not expire
};

// Calls `visit` for each step of the batch, starting with the preconditions, and stops at the first
// error that `visit` returns. Returns kInvalidArgument if `bytes` is not a valid batch. A
// precondition on a sequence number is also rejected, because the client can only have taken that
// number from a database other than the server's.
Status VisitBatch(std::string_view bytes, const std::function<Status(const BatchStep&)>& visit);

// Calls `visit` for each put, delete and range delete of a batch that a database has accepted.
// Marked puts are reported as puts.
void VisitWrites(std::string_view validated, const std::function<void(const BatchStep&)>& visit);

}  // namespace beachdb::protocol
