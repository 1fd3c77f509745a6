// Describes the functions that a library registers with redis.register_function.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb::scripts {

// The flag at index i has the bit 1 << i. The bits are stored, so the order must not change.
inline constexpr std::array<std::string_view, 5> kFlagNames = {
    "no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};
inline constexpr std::uint8_t kNoWritesFlag = 1;  // The other flags have no effect.

struct Function {
  std::uint8_t flags = 0;
  std::optional<std::string> description = std::nullopt;
};
using Functions = std::map<std::string, Function, std::less<>>;

}  // namespace beachdb::scripts
