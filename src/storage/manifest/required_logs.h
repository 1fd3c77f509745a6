// RequiredLogs is the MANIFEST's record of the WAL. It lets recovery notice a WAL file that is
// missing, has lost durable writes, or belongs to another state of the database. The record states
// only facts that were already durable, so no crash can contradict it.
//
// It is plain data, which any thread may copy and read.
#pragma once

#include <cstdint>
#include <vector>

#include "kv/internal_key.h"

namespace beachdb {

// Describes a WAL file that has been given to a memtable.
struct UsedLog {
  std::uint64_t number = 0;
  std::uint64_t size = 0;  // The file has at least this many bytes.
  friend bool operator==(const UsedLog&, const UsedLog&) = default;
};

struct RequiredLogs {
  std::uint64_t newest = 0;  // No WAL file with a higher number holds a record.
  Seqno durable_seqno = 0;   // All writes up to this seqno are in synced WAL files or in tables.
  // The files that must exist, in ascending order. A file below the log number no longer counts.
  std::vector<UsedLog> used = {};
  friend bool operator==(const RequiredLogs&, const RequiredLogs&) = default;
};

}  // namespace beachdb
