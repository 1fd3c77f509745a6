// Collects writes in one batch, and reads a database as if that batch had been written. `beach
// load` builds collections with it, so that a crash never leaves a metadata record and its body
// inconsistent.
//
// Lifetime: the database must outlive this object, and must not be written in the meantime.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "types/collection.h"
#include "types/records.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {

class BatchRecords final : public types::Records {
 public:
  // `seed` determines the hash seeds of new bodies.
  BatchRecords(const Db& db, std::uint64_t seed) : stored_(db), random_(seed) {}

  // Reads do not see the operations that the caller adds to the batch directly.
  WriteBatch& batch() { return batch_; }
  // Returns the collection that was last saved under `name`, which must outlive the result.
  Result<types::Collection> Reopen(std::string_view name);

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override;
  Status Put(const types::Record& record) override;
  Status Delete(std::string_view key) override;
  Status DeleteRange(std::string_view from, std::string_view to) override;
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  types::InlineLimits inline_limits() const override { return {}; }

 private:
  types::SnapshotRecords stored_;
  WriteBatch batch_;
  std::map<std::string, std::optional<std::string>, std::less<>> written_;  // nullopt if deleted
  Random random_;
};

}  // namespace beachdb::tools
