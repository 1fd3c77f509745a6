// The keys of the index of expiry times, which service/notify/key_events.h describes and maintains.
#pragma once

#include <string_view>

namespace beachdb::types {

inline constexpr std::string_view kExpiryIndexStateKey = "\xff\xffni";
inline constexpr std::string_view kExpiryByTimePrefix = "\xff\xffx";
inline constexpr std::string_view kExpiryByKeyPrefix = "\xff\xffy";
inline constexpr std::string_view kExpiryIndexEnd = "\xff\xffz";

}  // namespace beachdb::types
