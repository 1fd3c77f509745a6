// Builds a database of many small tables, to test limits that only a large database would normally
// reach.
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "beachdb/db.h"

namespace beachdb {

// Returns options that produce 64 KiB tables and disable logging.
inline Options SmallTables() {
  Options options;
  options.memory_budget = 4u << 20;
  options.write_buffer = 64u << 10;
  options.table_size = 64u << 10;
  options.compression = options.bottom_compression = Compression::kNone;
  options.log = [](LogLevel, std::string_view) {};
  return options;
}

inline std::string SmallKey(int i) { return fmt::format("key{:06}", i); }
inline std::string SmallValue(int i) { return fmt::format("{} ", i) + std::string(4000, 'v'); }

// Creates a database in `directory` and bulk-loads `records` records, 16 per table.
inline Status FillTables(const std::string& directory, int records) {
  auto db = Db::Open(directory, SmallTables());
  if (!db.ok()) return db.error();
  {
    auto load = db->NewBulkLoad();
    if (!load.ok()) return load.error();
    for (int i = 0; i < records; ++i) {
      if (Status added = load->Add(SmallKey(i), SmallValue(i)); !added.ok()) return added;
    }
    if (Status committed = load->Commit(); !committed.ok()) return committed;
  }
  return db->Close();
}

// Checks every `step`-th record that FillTables wrote. Returns a description of the first problem,
// or an empty string if there is none.
inline std::string WhatIsMissing(const Db& db, int records, int step = 1) {
  for (int i = 0; i < records; i += step) {
    const auto value = db.Get(SmallKey(i));
    if (!value.ok()) return value.error().ToString();
    if (*value != SmallValue(i)) return SmallKey(i) + " is not what was written";
  }
  return "";
}

}  // namespace beachdb
