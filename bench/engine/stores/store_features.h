// Defines the features beyond plain reads and writes that the group "features" measures. Only some
// engines have them (Engine::has_features).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "beachdb/result.h"
#include "bench/engine/workloads/records.h"

namespace beachdb::bench {

// Names the feature that a workload uses, so that an engine can be opened with it.
enum class Feature : std::uint8_t { kNone, kTransactions, kLiveReader, kKeyspaces, kAdd, kAppend };

// Returns the 8 bytes that store an account's balance. Balances wrap around instead of overflowing.
inline std::string EncodeBalance(std::uint64_t balance) {
  std::string value(sizeof(balance), '\0');
  StoreFixed64(value.data(), balance);
  return value;
}

inline Result<std::uint64_t> DecodeBalance(std::string_view value) {
  if (value.size() == sizeof(std::uint64_t)) return LoadFixed64(value.data());
  return Error(Code::kCorruption, "a number is missing or does not have 8 bytes");
}

// Gives one thread access to several keyspaces of a store, which are numbered from 0. It must be
// destroyed before the store is closed.
class KeyspaceSet {
 public:
  virtual ~KeyspaceSet() = default;

  // These methods work like the methods of Session with the same names.
  virtual Status Put(std::size_t keyspace, std::string_view key, std::string_view value) = 0;
  virtual Result<bool> Get(std::size_t keyspace, std::string_view key, RecordChecker& checker) = 0;
  // Deletes all keys of the keyspace.
  virtual Status Clear(std::size_t keyspace) = 0;
};

}  // namespace beachdb::bench
