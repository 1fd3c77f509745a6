// The records of a database at one snapshot, for tools and checks. It cannot write, and it has no
// limits on work or memory. Lifetime: the database must outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "types/collection.h"
#include "types/records.h"

namespace beachdb::types {

class SnapshotRecords final : public Records {
 public:
  explicit SnapshotRecords(const Db& db) : db_(db), own_snapshot_(db.GetSnapshot()) {}
  // Reads from a snapshot of `db` that outlives this object.
  SnapshotRecords(const Db& db, const Snapshot& shared) : db_(db), shared_snapshot_(&shared) {}

  const Snapshot& snapshot() const { return own_snapshot_ ? *own_snapshot_ : *shared_snapshot_; }
  // Returns the collection under `name`, or nullopt if the key is absent or holds a plain string.
  // `name` must outlive the result.
  Result<std::optional<Collection>> Open(std::string_view name);

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    return ScanWith(ScanValues::kRead, from, to, order, visit);
  }
  Status ScanKeys(std::string_view from, std::string_view to, ScanOrder order,
                  const RecordVisitor& visit) override {
    return ScanWith(ScanValues::kSkip, from, to, order, visit);
  }
  Status Put(const Record& /*record*/) override { return ReadOnly(); }
  Status Delete(std::string_view /*key*/) override { return ReadOnly(); }
  Status DeleteRange(std::string_view /*from*/, std::string_view /*to*/) override {
    return ReadOnly();
  }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  InlineLimits inline_limits() const override { return {}; }

 private:
  static Error ReadOnly() { return {Code::kNotSupported, "a snapshot cannot be written"}; }
  Status ScanWith(ScanValues values, std::string_view from, std::string_view to, ScanOrder order,
                  const RecordVisitor& visit) const;

  const Db& db_;
  const std::optional<Snapshot> own_snapshot_;
  const Snapshot* const shared_snapshot_ = nullptr;
  Random random_{0};
};

}  // namespace beachdb::types
