// Where the keys of clients stand in the engine.
//
//   key                   database 0: as it was sent, so the library and `beach` see the same
//   \xff\xff d <n> key    databases 1 to 15, and the empty key of database 0
//   \xff\xff c ...        the cluster's: no range of this file reaches it
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"

namespace beachdb::service {

inline constexpr int kDatabases = 16;
inline constexpr std::string_view kReservedPrefix = "\xff\xff";

// What stands before the key in the engine.
std::string_view PrefixOf(int database, std::string_view key);
inline std::string StoredKey(int database, std::string_view key) {
  return std::string(PrefixOf(database, key)).append(key);
}
std::string_view ClientKey(std::string_view stored);
// kInvalidArgument: it is too long, or one of the server's own.
Status CheckKey(int database, std::string_view key);

// The keys in [from, to). `to` empty: no end.
struct KeyRange {
  std::string from;
  std::string to;

  static KeyRange OfPrefix(std::string_view prefix);
  void NarrowTo(const KeyRange& other);
  bool Contains(const KeyRange& other) const {
    return from <= other.from && (to.empty() || (!other.to.empty() && other.to <= to));
  }
};

// The ranges of the engine that hold those keys of the database, in the keys' order. None is empty.
std::vector<KeyRange> StoredRanges(int database, const KeyRange& range);

// Iterates over a range of a client's keys at one state, and adds the cost of each move to `work`.
// Lifetime: as an Iterator; `work` outlives it.
class KeyIterator {
 public:
  KeyIterator(const Db& db, const Snapshot& state, int database, const KeyRange& range,
              ScanOrder order, std::uint64_t& work);

  bool Valid() const { return !parts_.empty() && parts_.back().Valid(); }
  void Next();
  // Moves forward to the first key at or after `key`. REQUIRES: Valid, and `key` is after key().
  void Seek(std::string_view key);
  std::string_view key() const { return ClientKey(parts_.back().key()); }
  const Iterator& at() const { return parts_.back(); }
  Status status() const { return parts_.empty() ? OkStatus() : parts_.back().status(); }

 private:
  void FinishMove();

  int database_;
  ScanOrder order_;
  std::uint64_t& work_;
  std::vector<Iterator> parts_;  // the next one last
};

}  // namespace beachdb::service
