// Decides which tables can have their index and filter loaded in parts, and how large the parts
// are. docs/internals/decisions/0040-partitioned-indexes.md explains the design.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>

namespace beachdb {

// How an open table holds its index and its Bloom filter.
enum class IndexForm : std::uint8_t {
  kResident,     // both are in memory for as long as the table is open
  kPartitioned,  // both are read in parts on demand, and the parts are kept in the block cache
};

struct PartRules {
  // Returns the default rules, or the rules for tests while a ScopedTinyParts exists.
  static PartRules Current();

  // The target size of a part, in bytes. A filter part of this size and its header in the block
  // cache fill one page of memory.
  std::uint32_t part_size = 4032;
  // A table is always resident if its index and filter together have at most this many bytes.
  std::uint64_t resident_max = 8u << 10;
  // A table stores its part directory only if the index and filter are at least this many times as
  // large as the directory. Only separators of about a kilobyte or more fail this test.
  std::uint64_t reduction_min = 4;
  // If true, a database uses IndexForm::kPartitioned however much memory it has.
  bool always = false;
};

// Makes small test databases behave like huge ones. While this object exists, every new table in
// the process gets a directory of 64-byte parts, and databases open all tables as partitioned.
class ScopedTinyParts {
 public:
  ScopedTinyParts();
  ~ScopedTinyParts();
  ScopedTinyParts(const ScopedTinyParts&) = delete;
  ScopedTinyParts& operator=(const ScopedTinyParts&) = delete;
};

}  // namespace beachdb
