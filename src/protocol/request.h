// A request, by whichever door it came.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace beachdb::protocol {

using Arguments = std::span<const std::string_view>;

struct Request {
  std::vector<std::string_view> args;  // the command first; none: an empty line, which has no reply
  // What only a native frame can say.
  std::uint32_t id = 0;
  std::uint32_t deadline_ms = 0;  // 0: that of the connection
  bool buffered = false;          // it need not be synced
  bool unordered = false;         // later requests need not wait for it
  bool too_large = false;         // set with the error for a request that exceeds the size limit
};

inline constexpr std::size_t kArgumentsMax = 1u << 20;

}  // namespace beachdb::protocol
