// Divides a string that a server can store, but cannot receive in one request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/result.h"

namespace beachdb::tools {

inline constexpr std::size_t kStringPieceBytes = 1u << 20;

struct SizeLimits {
  std::uint64_t value = 0;
  std::uint64_t request = 0;  // follows from max-request-size and client-memory

  static Client::Words Request();
  // Parses the answer to Request. An option that the user may not see sets no limit.
  static Result<SizeLimits> Of(const Answer& answer);
};

// Returns the value for SET, followed by those for APPEND. A string that fits into a request
// stays whole. One above max-value-size is refused here, before a part of it replaces the key.
Result<std::vector<std::string_view>> PiecesOfString(std::string_view value,
                                                     const SizeLimits& limits);

}  // namespace beachdb::tools
