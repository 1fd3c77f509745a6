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
  // Resets all fields other than `args`.
  void ResetOptions() {
    id = deadline_ms = 0;
    buffered = unordered = too_large = false;
  }

  // The command's name, followed by its arguments. The vector is empty if the client sent an empty
  // line, which gets no reply.
  std::vector<std::string_view> args;
  // Only the native protocol sets the next four fields.
  std::uint32_t id = 0;
  std::uint32_t deadline_ms = 0;  // the request's timeout; 0 for the connection's default
  bool buffered = false;          // If true, the reply may be sent before the WAL is synced.
  bool unordered = false;         // If true, later requests need not wait for this one.
  bool too_large = false;         // true if parsing failed because the request is too large
};

inline constexpr std::size_t kArgumentsMax = 1u << 20;

}  // namespace beachdb::protocol
