// The part of a collection that all types share: its metadata, and the lifetime of its body. Each
// type wraps a Collection, changes `count` and `payload` in the metadata and the records of the
// body, and finally calls Save.
//
// Invariants:
//   1. Only the metadata has a TTL. A body that no metadata record names is unreachable, and the
//      sweeper deletes it.
//   2. A body has exactly one owner record, which holds the key of its metadata.
//   3. An ID is never used twice.
//   4. Every change of a body also writes the metadata. Watches, blocked clients and client-side
//      caches rely on that.
//
// Lifetime: a Collection serves one command. The records and the name must outlive it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/records.h"

namespace beachdb::types {

class Collection {
 public:
  // A body into which fewer records were ever put is deleted record by record. Any other body is
  // deleted as one range.
  static constexpr std::uint64_t kFewRecords = 256;

  // Creates an empty collection that is not stored yet. `name` is the engine key of its metadata.
  Collection(Records& records, std::string_view name, Type type)
      : metadata{type}, records_(&records), name_(name) {}
  // Decodes a stored collection. The name is `stored.key`.
  static Result<Collection> Open(Records& records, const Record& stored);

  Records& records() const { return *records_; }
  std::string_view name() const { return name_; }
  bool is_stored() const { return is_stored_; }
  bool has_body() const { return metadata.id != 0; }

  // Gives the collection an empty body. The caller then moves the packed elements into it.
  Status AddBody();
  // Return the prefix of all keys of one part of the body, and the first key after them.
  std::string KeyOf(Part part) const;
  std::string EndOf(Part part) const;
  // Writes a record of the body. Always use this instead of Records::Put.
  Status Put(std::string_view key, std::string_view value);

  // Writes the metadata. A collection without elements is removed instead, unless it is a stream.
  Status Save();
  // Deletes the metadata, the owner record and the body. The object then is an empty collection.
  Status Remove();
  // Moves the collection to the key `name`, whose former value the caller has removed.
  Status MoveTo(std::string_view name);
  // Stores a copy with its own body under `name`, whose former value the caller has removed.
  Status CopyTo(std::string_view name) const;

  // Asks the sweeper to call CleanUp (commands/keys/sweep.cc) for this collection at `due_ms`, or
  // at once if that is 0. Each request leads to one call, so make one only if no earlier request
  // will do. REQUIRES: the collection has a body and an extension.
  Status ScheduleCleanup(std::uint64_t due_ms) const;
  // Withdraws the request for `due_ms`.
  Status CancelCleanup(std::uint64_t due_ms) const;

  // Returns a kCorruption error that names this collection. `what` says what is wrong with it.
  Error Damaged(std::string_view what) const;

  Metadata metadata;
  std::uint64_t expires_at_ms = 0;

 private:
  Status DeleteBody();

  Records* records_;
  std::string_view name_;
  bool is_stored_ = false;
};

// Deletes the owner record of a body, and the body as one range.
Status DeleteWholeBody(Records& records, std::uint64_t id);

}  // namespace beachdb::types
