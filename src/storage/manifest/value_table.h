// The metadata that the manifest records for a value table, which holds large values outside the
// levels (kv/reference.h).
//
// Every value table serves an interval of origins. A new table serves only its own file number. A
// garbage collection replaces neighbouring tables with one table that serves all of their origins.
#pragma once

#include <cstdint>
#include <span>

#include "beachdb/options.h"
#include "kv/reference.h"
#include "manifest/file_metadata.h"

namespace beachdb {

struct ValueTable {
  FileRef file;
  std::uint64_t first_origin = 0;
  std::uint64_t last_origin = 0;  // inclusive
  Compression compression = Compression::kNone;
  ValueCount total;
  ValueCount dead;  // the part of `total` that no table of a level refers to any more

  ValueCount live() const { return {total.values - dead.values, total.bytes - dead.bytes}; }

  friend bool operator==(const ValueTable& a, const ValueTable& b) {
    return *a.file == *b.file && a.first_origin == b.first_origin &&
           a.last_origin == b.last_origin && a.compression == b.compression && a.total == b.total &&
           a.dead == b.dead;
  }
};

// The sums over a list of value tables.
struct ValueTotals {
  static ValueTotals Of(std::span<const ValueTable> tables) {
    ValueTotals sums;
    for (const ValueTable& table : tables) {
      sums.file_bytes += table.file->size;
      sums.live += table.live();
      sums.dead += table.dead;
    }
    return sums;
  }

  std::uint64_t file_bytes = 0;
  ValueCount live;
  ValueCount dead;
};

}  // namespace beachdb
