// Keeps records in a map, for the tests of the types. It has no limits on work or memory.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "types/body_cache.h"
#include "types/collection.h"
#include "types/records.h"

namespace beachdb::types {

class MemoryRecords : public Records {
 public:
  struct Stored {
    std::string value;
    std::uint64_t expires_at_ms = 0;
    bool is_metadata = false;
  };

  explicit MemoryRecords(std::uint64_t seed, InlineLimits its_limits = {})
      : limits(its_limits), random_(seed) {}

  // Returns the stored collection `name`, or a new empty one. `name` must outlive the result.
  Result<Collection> Open(std::string_view name, Type type);

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override;
  Status Put(const Record& record) override;
  Status Delete(std::string_view key) override;
  Status DeleteRange(std::string_view from, std::string_view to) override;
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  InlineLimits inline_limits() const override { return limits; }
  BodyCache* body_cache() override { return has_cache ? &cache : nullptr; }
  bool is_snapshot() const override { return is_frozen; }

  std::map<std::string, Stored, std::less<>> all;
  InlineLimits limits;
  bool has_cache = false;
  bool is_frozen = false;  // The test promises not to write.
  BodyCache cache;         // It does not follow direct changes of `all`.
  // The number of records that were read, visited or written. Tests use it to check costs.
  std::uint64_t accesses = 0;
  std::uint64_t scans = 0;

 private:
  Random random_;
};

}  // namespace beachdb::types
