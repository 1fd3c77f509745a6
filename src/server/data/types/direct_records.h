// Reads the latest state of a database, and writes to it at once. It serves programs that change a
// database which no server is using.
//
// Lifetime: the database must outlive this object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "types/records.h"
#include "types/snapshot_records.h"

namespace beachdb::types {

class DirectRecords final : public Records {
 public:
  // With kReserve, a full disk accepts the puts as it accepts deletions.
  enum class Space : std::uint8_t { kFree, kReserve };

  explicit DirectRecords(Db& db, Space space = Space::kFree) : db_(db), space_(space) {}

  Result<bool> Get(std::string_view key, std::string& value) override {
    return SnapshotRecords(db_).Get(key, value);
  }
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    return SnapshotRecords(db_).Scan(from, to, order, visit);
  }
  Status Put(const Record& record) override {
    WriteBatch batch;
    RETURN_IF_ERROR(record.is_metadata
                        ? batch.PutMarked(record.key, record.value, record.expires_at_ms)
                        : batch.PutExpiringMs(record.key, record.value, record.expires_at_ms));
    if (space_ == Space::kReserve) batch.CountAsDeletion();
    return db_.Write(batch);
  }
  Status Delete(std::string_view key) override { return db_.Delete(key); }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    return db_.DeleteRange(from, to);
  }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  InlineLimits inline_limits() const override { return {}; }

 private:
  Db& db_;
  const Space space_;
  Random random_{0};
};

}  // namespace beachdb::types
