// The report that a salvage returns. SRC is the corrupt database, and DST is the new one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace beachdb::tools {

// A byte range of a source file that could not be read.
struct Loss {
  std::string file;         // the file name without its directory
  std::uint64_t begin = 0;  // the offsets of the lost byte range
  std::uint64_t end = 0;
  std::string reason;  // what was expected, and what was found
  // Inclusive bounds of the lost keys. Each is the nearest readable key or the boundary key of the
  // table, and is nullopt if unknown.
  std::optional<std::string> from;
  std::optional<std::string> to;
  // the number of lost entries, including old versions and tombstones
  std::optional<std::uint64_t> entries;
};

struct SalvageReport {
  std::vector<Loss> losses;        // sorted by file name, then by offset
  std::vector<std::string> notes;  // workarounds that did not lose data
  // The reasons why deleted keys or overwritten values may reappear. Empty if they cannot.
  std::vector<std::string> may_reappear;

  std::uint64_t tables = 0;  // table files that were read, completely or in part
  std::uint64_t logs = 0;
  std::uint64_t blocks = 0;
  std::uint64_t entries = 0;  // entries read, including old versions and tombstones
  std::uint64_t keys = 0;     // keys written to DST

  bool complete() const { return losses.empty(); }
};

}  // namespace beachdb::tools
