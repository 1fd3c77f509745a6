// The TTLs of the fields of a hash that has a body. The caller maintains the fields themselves. See
// docs/internals/formats/collections-hash.md.
//
//   payload = summary (hash_expiry.h), root of the count tree
//
// Invariants:
//   1. Each TTL has two records. One is found by the name of the field, and is in the same order as
//      the fields. The other is in the order of time, and holds the name.
//   2. The count tree has one leaf for each distinct time, which counts the TTLs that end then. So
//      neither counting nor finding the earliest and latest time scans any records.
//   3. The extension kFieldTtls is set exactly if there is a TTL. Otherwise the payload is empty.
//   4. Unless the TTLs are held, a cleanup is scheduled at or before the earliest time.
//
// Every function must get the collection from which the object was decoded. That collection may
// move between calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "types/body_cache.h"
#include "types/collection.h"
#include "types/count_tree/count_tree.h"
#include "types/hash/hash_expiry.h"

namespace beachdb::types {

struct FieldTtl {
  std::uint64_t expires_at_ms = 0;  // 0 if the field has no TTL
  std::uint64_t number = 0;         // distinguishes the TTLs that end at the same time
};

class FieldTtls {
 public:
  // Describes the TTLs at one moment. A time is 0 if there is no such TTL.
  struct Census {
    std::uint64_t expired = 0;
    std::uint64_t last_expiry_ms = 0;
    std::uint64_t next_expiry_ms = 0;
  };

  // Decodes the summary. Call it first, if the collection has the extension.
  Status Open(const Collection& collection);
  const TtlSummary& summary() const { return summary_; }

  Result<FieldTtl> Find(const Collection& collection, std::string_view name) const;
  Result<Census> CensusAt(Collection& collection, std::uint64_t now_ms);

  // Replaces `old`, which Find has returned. A time of 0 removes the TTL.
  // REQUIRES: expires_at_ms <= INT64_MAX.
  Status Replace(Collection& collection, std::string_view name, FieldTtl old,
                 std::uint64_t expires_at_ms);
  // Removes the earliest TTLs that have ended at `now_ms`, for less than 1 MiB of work unless a
  // name is larger. It passes the name of each field to `remove`.
  Status RemoveExpired(Collection& collection, std::uint64_t now_ms,
                       const std::function<Status(std::string_view)>& remove);
  // Updates the payload and the extension bit, and schedules a cleanup if invariant 4 needs one.
  // Call it after the last write to the body. The caller then saves the metadata.
  Status Flush(Collection& collection, TtlHold hold);

  // Checks invariants 1 and 2, and that each TTL belongs to a field.
  Status Check(Collection& collection);

 private:
  struct State final : BodyState {
    explicit State(CountTree decoded_tree) : tree(std::move(decoded_tree)) {}
    CountTree tree;
  };

  // Takes the tree from the BodyCache, or decodes it. The functions below require this call.
  Status OpenTree(Collection& collection);
  Result<std::uint64_t> TimeOfLeaf(const Collection& collection) const;
  Status CountIn(std::uint64_t ms);
  Status CountOut(const Collection& collection, std::uint64_t ms, std::uint64_t count);
  void SetEarliest(std::uint64_t ms);

  TtlSummary summary_;
  std::uint64_t scheduled_ms_ = 0;  // A cleanup is due at or before this time, unless it is 0.
  std::size_t root_offset_ = 0;     // in the payload
  std::unique_ptr<State> state_;
};

// Finds the TTLs of fields that are visited in their stored order, with one seek for many fields.
// Lifetime: the collection must outlive the cursor, and must not change.
class FieldTtlCursor {
 public:
  explicit FieldTtlCursor(const Collection& collection) : collection_(collection) {}

  // Returns the expiry time of the field, or 0 if it has none.
  Result<std::uint64_t> ExpiryOf(std::string_view name);

 private:
  Status LoadFrom(const std::string& key);

  const Collection& collection_;
  // The batch has the keys and times of all TTL records in [from_, to_).
  std::string from_;
  std::string to_;
  std::vector<std::pair<std::string, std::uint64_t>> batch_;
};

}  // namespace beachdb::types
