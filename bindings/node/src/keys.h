// Maps the keys of abstract-level to the keys of the engine.
//
// abstract-level allows the empty key, and the engine does not. A key that has only zero bytes is
// therefore stored with one more zero byte, and every other key is stored unchanged. The mapping
// preserves the order, because the keys that have only zero bytes sort before all other keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/options.h"
#include "js.h"

namespace beachdb::addon {

inline bool HasOnlyZeros(std::string_view key) {
  return key.find_first_not_of('\0') == std::string_view::npos;
}

// Returns the stored form of `key`. The result points into `key` or into `storage`.
inline std::string_view StoredKey(std::string_view key, std::string& storage) {
  if (!HasOnlyZeros(key)) return key;
  storage.assign(key.size() + 1, '\0');
  return storage;
}

inline std::string StoredKey(const Js& js, napi_value key) {
  std::string stored = js.ToBytes(key);
  if (HasOnlyZeros(stored)) stored.push_back('\0');
  return stored;
}

inline std::vector<std::string> StoredKeys(const Js& js, napi_value array) {
  std::vector<std::string> keys(js.Length(array));
  for (std::uint32_t i = 0; i < keys.size(); ++i) keys[i] = StoredKey(js, js.Element(array, i));
  return keys;
}

// Returns the key that JavaScript sees for a stored key, which is never empty.
inline std::string_view UserKey(std::string_view stored) {
  return HasOnlyZeros(stored) ? stored.substr(1) : stored;
}

// The stored keys in [lower, upper). An empty bound means that the range is unbounded on that side.
struct KeyRange {
  // Reads the options gt, gte, lt and lte. As abstract-level requires, gte overrides gt, and lte
  // overrides lt. Appending a zero byte to a key gives the next possible key.
  KeyRange(const Js& js, napi_value options) {
    if (const auto gte = js.Property(options, "gte")) {
      lower = StoredKey(js, *gte);
    } else if (const auto gt = js.Property(options, "gt")) {
      lower = StoredKey(js, *gt) + '\0';
    }
    if (const auto lte = js.Property(options, "lte")) {
      upper = StoredKey(js, *lte) + '\0';
    } else if (const auto lt = js.Property(options, "lt")) {
      upper = StoredKey(js, *lt);
    }
  }

  bool Contains(std::string_view key) const {
    return key >= lower && (upper.empty() || key < upper);
  }
  bool empty() const { return !upper.empty() && lower >= upper; }

  ScanOptions ToScan(const Snapshot* snapshot, bool fill_cache) const {
    return {.snapshot = snapshot, .fill_cache = fill_cache, .lower = lower, .upper = upper};
  }

  std::string lower;
  std::string upper;
};

}  // namespace beachdb::addon
