// Iterates in ascending order over the keys of a range that a request's user may read, at one
// snapshot. It never reads or estimates any other key, so all routes that scan keys must use it.
// It skips large values, and does not fill the block cache.
//
// Lifetime: the call must outlive the scanner. Errors: after a failed read, the scanner is invalid
// and status() returns the error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/db.h"
#include "inspector/call.h"
#include "service/auth/users.h"
#include "service/keyspace.h"
#include "types/metadata.h"
#include "types/snapshot_records.h"

namespace beachdb::inspector {

// Returns the prefixes of the keys that the user may read, in ascending order.
std::vector<std::string> ReadablePrefixes(const service::User& user);

class KeyScanner;

// The keys that the parameters "db", "prefix", "pattern", "or_pattern", "type" and "cursor" select,
// and their grouping.
struct KeySelection {
  static Result<KeySelection> Of(const Call& call);

  // Returns whether the current key has the type, and matches one of the patterns.
  bool Matches(const KeyScanner& keys) const;
  // Returns the start of `key` up to and including the first delimiter after the prefix, or nullopt
  // if there is no such delimiter.
  std::optional<std::string> GroupOf(std::string_view key) const;

  LogicalDb database;
  service::KeyRange range;
  std::size_t prefix_size = 0;
  std::string delimiter;
  std::vector<std::string> patterns;  // If there is none, all keys match.
  std::optional<types::Type> type;
};

class KeyScanner {
 public:
  KeyScanner(const Call& call, LogicalDb database, service::KeyRange range);

  bool Valid() const { return at_ && at_->Valid(); }
  Status status() const { return at_ ? at_->status() : OkStatus(); }
  // Passes the keys of other shards, which count against the budget. Returns whether the scanner is
  // then at a key that the budget allows to examine. Call it before each use of a key.
  bool FindOwnKey(ScanBudget& budget);
  // Returns the current key as the cursor of the next page, or nullopt at the end of the range.
  std::optional<std::string> Cursor() const;
  // Returns the records at the scanner's snapshot.
  types::SnapshotRecords& records() { return records_; }
  // Returns the engine's estimate for the scanner's keys in `within`. It includes overwritten keys.
  Result<std::uint64_t> EstimateStored(const service::KeyRange& within) const;

  // REQUIRES for the remaining functions: Valid().
  void Next();
  // Moves past all keys that begin with `prefix`. REQUIRES: it is a non-empty prefix of key().
  void SkipPrefix(std::string_view prefix);

  // Returns the key as the user knows it.
  std::string_view key() const { return database_ ? service::ClientKey(at_->key()) : at_->key(); }
  // Returns the engine's iterator, whose value is empty if it is a large one.
  const Iterator& at() const { return *at_; }
  // Returns the metadata of a collection or of a string in chunks, and nullopt for a plain string.
  std::optional<types::Metadata> metadata() const;

  // Returns the last key of the range as the user knows it, which may belong to another shard.
  Result<std::string> LastKey() const;
  // Estimates how many keys of `within` remain, including the current one. The caller has found
  // `found` keys from the key `first` up to the current one.
  Result<std::uint64_t> EstimateRemaining(const service::KeyRange& within, const std::string& first,
                                          std::uint64_t found) const;

 private:
  // Returns the disjoint ranges of engine keys that hold the readable keys of `within`, in order.
  std::vector<service::KeyRange> StoredParts(const service::KeyRange& within) const;
  Iterator IteratorOver(const service::KeyRange& part) const;
  // Moves to the next part that has a key, if the current part is exhausted. The engine keys below
  // `floor` are skipped.
  void EnterNextPart(std::string_view floor);

  const Call& call_;
  const Db& db_;
  const LogicalDb database_;
  const service::KeyRange range_;
  const std::vector<std::string> readable_;
  const std::vector<service::KeyRange> parts_ = StoredParts(range_);
  std::size_t next_part_ = 0;
  types::SnapshotRecords records_{db_};
  std::optional<Iterator> at_;
};

}  // namespace beachdb::inspector
