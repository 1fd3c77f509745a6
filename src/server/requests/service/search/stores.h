// The two implementations of search::Store, which add the prefix of a database to its keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "search/store.h"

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

// The keys of a database at a snapshot, for checks. It hides only the keys that the engine hides as
// expired. Lifetime: the records must outlive it.
class SnapshotStore final : public search::Store {
 public:
  SnapshotStore(types::Records& records, int database) : records_(records), database_(database) {}

  types::Records& records() override { return records_; }
  Result<std::optional<types::Record>> Find(std::string_view key) override;
  Status ScanKeys(std::string_view from, std::string_view to,
                  const types::RecordVisitor& visit) override;
  std::uint64_t now_ms() const override { return 0; }
  bool HasExpired(std::uint64_t /*expires_at_ms*/) override { return false; }

 private:
  types::Records& records_;
  const int database_;
  std::string stored_key_;
  std::string value_;
};

}  // namespace beachdb::service
