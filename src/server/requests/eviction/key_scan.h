// Reads the evictable or the spared keys of a shard, in short steps. Each step has its own
// snapshot, so a scan pins nothing in between. Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "search/catalog.h"
#include "service/eviction/bounded_cache.h"
#include "service/keyspace.h"
#include "service/shard.h"
#include "types/collection.h"
#include "types/snapshot_records.h"

namespace beachdb::eviction {

// Says which keys are read, and what counts towards their sizes.
struct KeyScope {
  // Returns whether an index may have records of the stored key.
  bool IsIndexed(std::string_view key) const;

  const service::EvictionOptions& options;
  std::span<const search::Index> indexes;
  service::KeyTreatment treatment = service::KeyTreatment::kEvictable;
};

// Reads one state of the shard, and counts the cost of one step.
class CacheReader {
 public:
  CacheReader(const service::Shard& shard, const KeyScope& scope) : shard_(shard), scope_(scope) {}

  bool is_step_over() const;
  // Returns the total size of the records that Scan has passed and of the keys that were measured.
  std::uint64_t bytes_read() const { return bytes_read_; }
  std::uint64_t keys_passed() const { return keys_passed_; }

  // Calls `visit` for each key in `range` that is in the scope, until it returns false or the step
  // is over. A large value is left unread. Moves range.from to the first key that is left.
  Status Scan(service::KeyRange& range, const types::RecordVisitor& visit);
  // Returns the key of a record from Scan, with its whole size, which includes its index records.
  Result<service::CachedKey> Measure(const types::Record& record);
  // Looks the key up and measures it. The size is 0 unless the key is in the scope.
  Result<service::CachedKey> Find(const std::string& name);

 private:
  bool Covers(const types::Record& record) const;
  Result<std::uint64_t> MeasureBody(const types::Collection& collection);
  Result<std::uint64_t> MeasureIndexRecords(std::string_view key);
  Status LookUp(KeyLookup& lookup);

  const service::Shard& shard_;
  const KeyScope scope_;
  const std::shared_ptr<Db> db_ = shard_.db.Current();
  types::SnapshotRecords records_{*db_};
  const std::uint64_t now_ms_ = shard_.log.EstimatedMs();
  std::uint64_t cost_ = 0;
  std::uint64_t bytes_read_ = 0;
  std::uint64_t keys_passed_ = 0;
};

// One pass over the cache's databases, or over some ranges of them.
class Pass {
 public:
  Pass(const service::Shard& shard, const service::EvictionOptions& options);
  explicit Pass(std::vector<service::KeyRange> ranges) : ranges_(std::move(ranges)) {}

  bool is_over() const { return ranges_.empty(); }
  // Continues the pass (see CacheReader::Scan).
  Status Step(CacheReader& reader, const types::RecordVisitor& visit);

 private:
  std::vector<service::KeyRange> ranges_;  // The last one is read first.
};

}  // namespace beachdb::eviction
