// Copies the readable data of a corrupt database (SRC) into a new database (DST).
//
// For each key, the readable version with the highest seqno is copied, unless it is a tombstone.
// A key is left out if that version refers to a large value that cannot be read.
// The new database is built as DST.unfinished and renamed to DST when it is complete.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "beachdb/result.h"
#include "tools/salvage/report.h"

namespace beachdb::tools {

struct SalvageOptions {
  std::string source;
  std::string destination;
  // An optional callback that receives the number of entries processed so far, and the total.
  std::function<void(std::uint64_t done, std::uint64_t whole)> progress;
};

// Runs the salvage and returns its report. Fails with kInvalidArgument if the source holds no
// database, or if the destination or DESTINATION.unfinished already exists. Fails with kBusy if a
// process has the source open. After an error, there is no usable destination database.
Result<SalvageReport> Salvage(const SalvageOptions& options);

}  // namespace beachdb::tools
