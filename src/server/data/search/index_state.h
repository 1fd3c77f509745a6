// The three single records in which an index keeps its state. Each consists of varints and of
// strings with a varint size, in the order of the members below.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "search/index_keys.h"
#include "types/records.h"

namespace beachdb::search {

struct Counters {
  static Result<Counters> Read(types::Records& records, const IndexKeys& keys);
  Status Write(types::Records& records, const IndexKeys& keys) const;
  friend bool operator==(const Counters&, const Counters&) = default;

  DocumentId last_document = 0;
  // The next three numbers include the documents that have expired but are not yet swept.
  std::uint64_t documents = 0;
  std::uint64_t words = 0;
  std::uint64_t postings = 0;
  // No due record sorts before the next two numbers, and no row before the third. A scan starts
  // there, and so avoids the deleted records.
  std::uint64_t due_from_ms = 0;
  DocumentId due_from_document = 0;
  DocumentId first_document = 0;

  Due due_from() const { return {due_from_ms, due_from_document, 0}; }
};

// Counts the writes of documents that could not be indexed.
struct Failures {
  static Result<Failures> Read(types::Records& records, const IndexKeys& keys);
  Status Write(types::Records& records, const IndexKeys& keys) const;

  std::uint64_t count = 0;
  std::string last_key;
  std::string last_reason;
};

// The record exists until all keys that are older than the index have been indexed.
struct Backfill {
  static Result<std::optional<Backfill>> Read(types::Records& records, const IndexKeys& keys);
  Status Write(types::Records& records, const IndexKeys& keys) const;

  std::uint64_t keys_seen = 0;
  std::string next_key;  // as the client knows it
};

// Returns whether the engine key belongs to the counters or the cells of an index. Deleting a
// document writes to those, so such a put must be possible on a full disk.
bool IsRewrittenByDeletions(std::string_view key);

}  // namespace beachdb::search
