// Writes records into a new BeachDB database, and verifies them by reading the database again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/db.h"
#include "importer/source.h"

namespace beachdb::importer {

// Summarises a set of records. The checksum does not depend on their order.
struct Totals {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;

  void Add(const Record& record);
  std::string ToString() const;
  bool operator==(const Totals&) const = default;
};

enum class WritePath : std::uint8_t {
  kBulkLoad,  // needs ascending keys, and cannot store expiry times
  kBatches,
};

// A database that is being filled. It is not thread-safe.
class Target {
 public:
  // The database's clock stays at `now_s`, so that no record expires before it is verified.
  Target(std::string directory, std::uint64_t now_s);

  Status Open(WritePath path);
  Status Add(const Record& record);

  // Commits the records, reopens the database and reads all of it. Returns the totals, or
  // kCorruption if they differ from the totals of the added records. Closes the database.
  Result<Totals> FinishAndVerify();

  const Totals& added() const { return added_; }

 private:
  Status OpenDatabase();
  Status WriteBatchOut();
  Result<Totals> ReadTotals() const;

  const std::string directory_;
  const std::uint64_t now_s_;
  std::optional<Db> db_;
  std::optional<BulkLoad> load_;  // declared after db_, because it must be destroyed first
  WriteBatch batch_;
  Totals added_;
};

}  // namespace beachdb::importer
