// Counts the work that databases have done on value tables. A randomised test uses the counts to
// show that it has reached that code.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "beachdb/db.h"

namespace beachdb {

struct ValueWork {
  std::uint64_t bytes_separated = 0;
  std::uint64_t collections = 0;  // includes the removals of tables without live values
  std::uint64_t bytes_copied = 0;

  // Returns the work that `db` has done since it was opened.
  static ValueWork Of(const Db& db) {
    const ValueStats stats = db.GetValueStats();
    return {stats.bytes_separated, stats.collections, stats.bytes_copied};
  }
  void Add(const ValueWork& other) {
    bytes_separated += other.bytes_separated;
    collections += other.collections;
    bytes_copied += other.bytes_copied;
  }
  // Returns true if value tables were written, and a collection has copied live values.
  bool IncludesCopies() const { return bytes_separated > 0 && bytes_copied > 0; }
};

// Returns the numbers of all tables that the MANIFEST of `db` lists, including value tables.
inline std::set<std::uint64_t> LiveTables(const Db& db) {
  std::set<std::uint64_t> live;
  for (const TableStats& table : db.GetStats().tables) live.insert(table.number);
  for (const ValueTableStats& table : db.GetValueStats().tables) live.insert(table.number);
  return live;
}

// Verifies `db`, and recounts all references if it has value tables. Returns the first problem, or
// an empty string if there is none.
inline std::string FirstProblem(const Db& db) {
  const bool deep = !db.GetValueStats().tables.empty();
  const auto report = db.Verify({.depth = deep ? VerifyDepth::kTree : VerifyDepth::kFiles});
  if (!report.ok()) return "verify: " + report.error().ToString();
  return report->problems.empty() ? "" : "verify: " + report->problems.front();
}

}  // namespace beachdb
