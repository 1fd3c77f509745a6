// A parsed request. RESP and the native protocol share this representation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace beachdb::protocol {

using Arguments = std::span<const std::string_view>;

struct Request {
  // The command's name, followed by its arguments. An empty line has no arguments and gets no
  // reply.
  std::vector<std::string_view> args;
  // Only the native protocol sets the next four fields.
  std::uint32_t id = 0;
  std::uint32_t deadline_ms = 0;  // 0 selects the connection's default
  bool buffered = false;          // The reply may be sent before the WAL is synced.
  bool unordered = false;         // Later requests need not wait for this one.
  bool too_large = false;         // set if parsing failed because of the size limit
};

inline constexpr std::size_t kArgumentsMax = 1u << 20;

}  // namespace beachdb::protocol
