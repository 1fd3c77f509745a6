// Maps the keys that clients use in the 16 logical databases to the keys that are stored in the
// engine.
//
//   Stored key            Use
//   key                   A key of database 0. It is stored unchanged, so the library and the
//                         `beach` tool see the same key as the client.
//   \xff\xff d <n> key    A key of database n, from 1 to 15. The empty key of database 0 is also
//                         stored in this form.
//   \xff\xff a <time>     Never stored, but deleted as a time stamp (see server_base/time_stamp.h).
//   \xff\xff b ...        The values that BEACH.STAGE builds (see commands/keys/replace.cc).
//   \xff\xff c ...        Reserved for the cluster, and for server_base/clock_records.h.
//   \xff\xff e, i, o, w   The bodies of large collections (see types/body_keys.h).
//   \xff\xff k ...        The search indexes (see search/index_keys.h).
//   \xff\xff l, s ...     The libraries of functions, and the stored scripts.
//   \xff\xff n, x, y ...  The state of keyspace notifications (see key_events.h), and other state
//                         that followers read again after each change.
//   \xff\xff q ...        The receipts of job queues (see types/receipt.h).
//
// The ranges that this file returns include only the first two forms.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "types/records.h"

namespace beachdb::service {

inline constexpr int kDatabases = 16;
inline constexpr std::string_view kReservedPrefix = "\xff\xff";

// Says whether the keys in a command's arguments have the prefix of their database.
enum class KeyForm : std::uint8_t { kAsSent, kAsStored };

inline constexpr std::size_t kDatabasePrefixSize = 4;
std::string_view PrefixOfDatabase(int database);
// Returns the prefix that is stored before `key`. It is empty for the non-empty keys of database 0.
inline std::string_view PrefixOf(int database, std::string_view key) {
  return database == 0 && !key.empty() ? "" : PrefixOfDatabase(database);
}
inline std::string StoredKey(int database, std::string_view key) {
  return std::string(PrefixOf(database, key)).append(key);
}
// Returns the key as the client knows it, without the prefix of its database.
std::string_view ClientKey(std::string_view stored);
// Returns whether a stored key is the key of a client, and not one of the server's own records.
inline bool IsClientKey(std::string_view stored) {
  return !stored.starts_with(kReservedPrefix) ||
         (stored.size() >= 4 && stored[2] == 'd' &&
          static_cast<unsigned char>(stored[3]) < kDatabases);
}
// Returns the number of the database that a stored key of a client belongs to.
int DatabaseOf(std::string_view stored);
// Returns kInvalidArgument if the key is too long, or if it is in database 0 and starts with
// kReservedPrefix.
Status CheckUnusualKey(int database, std::string_view key);
inline Status CheckKey(int database, std::string_view key) {
  const bool is_usual = key.size() + kDatabasePrefixSize <= kMaxKeySize && !key.starts_with('\xff');
  return is_usual ? OkStatus() : CheckUnusualKey(database, key);
}

// The keys in [from, to). An empty `to` means that the range has no upper bound.
struct KeyRange {
  std::string from;
  std::string to;

  // Returns the range of all keys that start with `prefix`.
  static KeyRange OfPrefix(std::string_view prefix);
  // Reduces this range to its intersection with `other`.
  void NarrowTo(const KeyRange& other);
  bool Contains(const KeyRange& other) const {
    return from <= other.from && (to.empty() || (!other.to.empty() && other.to <= to));
  }
};

// Translates a range of client keys into the ranges of engine keys that store them, in the order of
// the client keys. No returned range is empty. The result has two ranges if `range` includes both
// the empty key and other keys of database 0, because the empty key is stored separately.
std::vector<KeyRange> StoredRanges(int database, const KeyRange& range);

// Iterates over a range of client keys in one database at a snapshot, and adds the cost of each
// move to `work`. A value that is skipped costs nothing, but one that is stored beside its key is
// loaded and charged in any case. Lifetime: the rules of Iterator apply, and `work` must outlive
// this object.
class KeyIterator {
 public:
  KeyIterator(const Db& db, const Snapshot& state, int database, const KeyRange& range,
              ScanOrder order, types::ScanValues values, std::uint64_t& work);

  bool Valid() const { return !parts_.empty() && parts_.back().Valid(); }
  void Next();
  // Moves forward to the first key at or after `key`. REQUIRES: the iterator is valid, it iterates
  // in ascending order, and `key` sorts after the current key.
  void Seek(std::string_view key);
  std::string_view key() const { return ClientKey(parts_.back().key()); }
  const Iterator& at() const { return parts_.back(); }
  Status status() const { return parts_.empty() ? OkStatus() : parts_.back().status(); }

 private:
  void FinishMove();

  int database_;
  ScanOrder order_;
  std::uint64_t& work_;
  // One engine iterator for each key range that is still to be read. The last element is the one in
  // use.
  std::vector<Iterator> parts_;
};

}  // namespace beachdb::service
