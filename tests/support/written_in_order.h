// Generates keys for a writer to put in order, so that a concurrent reader can check that it sees a
// prefix of the writes.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include <fmt/format.h>

#include "beachdb/db.h"

namespace beachdb {

inline std::string KeyInOrder(std::uint64_t i) { return fmt::format("key{:08}", i); }
inline std::string ValueInOrder(std::uint64_t i) {
  return fmt::format("value {} ", i) + std::string(i % 90, 'v');
}

// Returns the number of keys in the database. Throws unless they are a prefix of the generated
// keys, with the right values.
inline std::uint64_t PrefixIn(const Db& db) {
  std::uint64_t count = 0;
  Iterator it = db.NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next(), ++count) {
    if (it.key() != KeyInOrder(count) || it.value() != ValueInOrder(count)) {
      throw std::runtime_error(
          fmt::format("{} stands where {} should", it.key(), KeyInOrder(count)));
    }
  }
  if (!it.status().ok()) throw std::runtime_error(it.status().ToString());
  return count;
}

}  // namespace beachdb
