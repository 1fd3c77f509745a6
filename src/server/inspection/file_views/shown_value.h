// Keeps the hashes of passwords off all pages.
#pragma once

#include <string_view>

#include "server_base/option_keys.h"

namespace beachdb {

inline bool IsHiddenRecord(std::string_view key) { return key.starts_with(kUserPrefix); }

inline std::string_view ShownValue(std::string_view key, std::string_view value) {
  return IsHiddenRecord(key) ? "(hidden)" : value;
}

}  // namespace beachdb
