// The two implementations of search::Store, which add the prefix of a database to its keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/db.h"
#include "search/store.h"
#include "types/snapshot_records.h"

namespace beachdb::service {

class Call;

// The keys of a database as one command sees them. Lifetime: it must not outlive the call.
class CallStore final : public search::Store {
 public:
  CallStore(Call& call, int database) : call_(call), database_(database) {}

  types::Records& records() override;
  Result<std::optional<types::Record>> Find(std::string_view key) override;
  Status ScanKeys(std::string_view from, std::string_view to,
                  const types::RecordVisitor& visit) override;
  std::uint64_t now_ms() const override;
  bool HasExpired(std::uint64_t expires_at_ms) override;

 private:
  Call& call_;
  const int database_;
  std::string stored_key_;
};

// The keys of a database at a snapshot, for checks. Lifetime: the records must outlive it.
class SnapshotStore final : public search::Store {
 public:
  SnapshotStore(types::Records& records, int database, std::uint64_t now_ms)
      : records_(records), database_(database), now_ms_(now_ms) {}

  types::Records& records() override { return records_; }
  Result<std::optional<types::Record>> Find(std::string_view key) override;
  Status ScanKeys(std::string_view from, std::string_view to,
                  const types::RecordVisitor& visit) override;
  std::uint64_t now_ms() const override { return now_ms_; }
  bool HasExpired(std::uint64_t expires_at_ms) override {
    return expires_at_ms != 0 && expires_at_ms <= now_ms_;
  }

 private:
  types::Records& records_;
  const int database_;
  const std::uint64_t now_ms_;
  std::string stored_key_;
  std::string value_;
};

}  // namespace beachdb::service
