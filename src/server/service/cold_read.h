// A read that a write command could not serve from memory. The sequencer undoes the command, a
// worker pool repeats the read to load its blocks, and the command then runs again. Other writers
// do not wait for the disk in the meantime.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/db.h"
#include "types/records.h"

namespace beachdb::service {

struct ColdRead {
  // After this many misses, a command waits for the disk on the sequencer. A write to a large
  // sorted set needs about ten records, each of which it finds through the one before.
  static constexpr std::uint8_t kTriesMax = 16;
  // A miss of an expensive command counts this many times, because more work is repeated.
  static constexpr std::uint8_t kLongWorkTries = 8;

  std::string from;
  std::string to = {};  // empty for the lookup of the key `from`
  ScanOrder order = ScanOrder::kForward;
  std::uint64_t records = 1;  // the number of records that the scan is known to need
  types::ScanValues values = types::ScanValues::kRead;

  // Reads the records. Errors are ignored, because the command meets and reports them.
  void Fetch(const Db& db) const {
    if (to.empty()) {
      KeyLookup lookup{from};
      if (values == types::ScanValues::kRead) return db.LookupMany({&lookup, 1});
      db.LookupKeys({&lookup, 1});
      return;
    }
    Iterator iterator = db.NewIterator(ScanOptions{.lower = from, .upper = to});
    if (values == types::ScanValues::kSkip) iterator.SkipValues();
    const bool forward = order == ScanOrder::kForward;
    forward ? iterator.SeekToFirst() : iterator.SeekToLast();
    // Each try reads further ahead, so a long scan needs few tries.
    for (std::uint64_t left = 4 * records + 16; left > 0 && iterator.Valid(); --left)
      forward ? iterator.Next() : iterator.Prev();
  }
};

}  // namespace beachdb::service
