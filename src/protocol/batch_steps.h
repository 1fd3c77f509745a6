// The bytes of a WriteBatch that has come over the wire, as what a server has to do for it.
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
  std::string_view value;           // kDeleteRange: its end
  std::uint64_t expires_at_ms = 0;  // 0: never
};

// Preconditions come first. Ends with the first error of `visit`. kInvalidArgument: it is no batch,
// or has a precondition on a seqno, which means nothing to another database.
Status VisitBatch(std::string_view bytes, const std::function<Status(const BatchStep&)>& visit);

}  // namespace beachdb::protocol
