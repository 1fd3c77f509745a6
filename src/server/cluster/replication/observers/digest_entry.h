// Reduces a log entry to the part that one observer needs, and decodes the result. A reduced entry
// has the encoding of a whole one (see raft_store/entry.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "beachdb/result.h"
#include "raft_store/entry.h"

namespace beachdb::service {
struct Shard;
}  // namespace beachdb::service

namespace beachdb::cluster {

struct NameFilters;

struct DigestFilter {
  std::uint64_t process = 0;  // Only the forwards and the watched keys of this process remain.
  // If true, the batch keeps its writes of the shard's own client keys, without their values.
  bool wants_keys = false;
  const NameFilters* names = nullptr;  // If it is set, only the matching messages and keys remain.
};

// Returns whether the entry may have a message or a key that the observer wants.
bool HasWantedName(const Entry& entry, DigestFilter filter);
// Returns the reduced entry, or null if the observer needs none of it.
Result<Payload> ReduceEntry(Entry entry, DigestFilter filter, const service::Shard& shard);

// Works like DecodeEntry, and also checks the batch, which no database has accepted.
Result<Entry> DecodeReducedEntry(std::string_view payload);

}  // namespace beachdb::cluster
