// The report that `beach salvage SRC DST` produces. SRC is the corrupt database, and DST is the new
// one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace beachdb::tools {

// A byte range of a source file that could not be read, or a large value that is lost. For a value,
// `from` and `to` are both its key, and the byte range is empty if it is unknown.
struct Loss {
  std::string file;         // the file name without its directory
  std::uint64_t begin = 0;  // the lost bytes are at the offsets [begin, end)
  std::uint64_t end = 0;
  std::string reason;  // why the bytes are unreadable: what was expected and what was found
  // The lost keys are between `from` and `to`, inclusive. Each bound is the nearest readable key on
  // that side of the damage, or the table's smallest or largest key if there is no readable one. A
  // bound is nullopt if it is unknown.
  std::optional<std::string> from;
  std::optional<std::string> to;
  // The number of lost entries, including old versions and tombstones, or nullopt if it is unknown.
  std::optional<std::uint64_t> entries;
};

struct SalvageReport {
  std::vector<Loss> losses;        // the unreadable byte ranges, sorted by file name and offset
  std::vector<std::string> notes;  // problems that were worked around without data loss
  // The reasons why deleted keys or overwritten values may reappear in the new database. The list
  // is empty if that cannot happen.
  std::vector<std::string> may_reappear;

  std::uint64_t tables = 0;  // number of table files that were read, completely or in part
  std::uint64_t logs = 0;
  std::uint64_t blocks = 0;
  std::uint64_t entries = 0;  // entries read, including old versions, tombstones and large values
  std::uint64_t keys = 0;     // keys written to the new database
  std::uint64_t internal_records = 0;  // the records of a server that were written beside them

  bool complete() const { return losses.empty(); }
};

}  // namespace beachdb::tools
