// Helpers for the tests of collections on a simulated server.
#pragma once

#include <string>

#include "tests/server/simulated/sim_server.h"
#include "types/checker.h"
#include "types/snapshot_records.h"

namespace beachdb::server_test {

// Runs the checker of `verify`, expects no problem, and returns its report.
inline types::CollectionsReport ExpectSoundCollections(const Db& db) {
  types::SnapshotRecords records(db);
  const Result<types::CollectionsReport> report = types::CheckAllCollections(records);
  EXPECT_TRUE(report.ok());
  if (!report.ok()) return {};
  EXPECT_THAT(report->problems, testing::IsEmpty());
  return *report;
}

// Returns the number of records whose keys start with `prefix`.
inline int CountRecords(const Db& db, std::string_view prefix) {
  int count = 0;
  Iterator at = db.NewIterator(ScanOptions{.prefix = prefix});
  for (at.SeekToFirst(); at.Valid(); at.Next()) ++count;
  return count;
}

// Returns " 0 1 2 ...", with `count` numbers.
inline std::string Numbers(int count) {
  std::string words;
  for (int i = 0; i < count; ++i) words += " " + std::to_string(i);
  return words;
}

}  // namespace beachdb::server_test
