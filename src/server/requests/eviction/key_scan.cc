#include "eviction/key_scan.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "search/write/document_size.h"
#include "service/eviction/cache_shares.h"
#include "service/service.h"
#include "service/sharded/ownership.h"
#include "types/body_size.h"

namespace beachdb::eviction {
namespace {

// The unit of these costs is one move of an iterator. A step takes a few milliseconds.
constexpr std::uint64_t kStepCost = 8192;
constexpr std::uint64_t kLookupCost = 4;

bool IndexCovers(const search::Index& index, std::string_view key) {
  return index.database == service::DatabaseOf(key) && index.schema.Covers(service::ClientKey(key));
}

}  // namespace

bool KeyScope::IsIndexed(std::string_view key) const {
  return std::ranges::any_of(indexes, [key](const auto& index) { return IndexCovers(index, key); });
}

bool CacheReader::is_step_over() const { return cost_ >= kStepCost; }

bool CacheReader::Covers(const types::Record& record) const {
  return (record.expires_at_ms == 0 || record.expires_at_ms > now_ms_) &&
         scope_.options.TreatmentOf(record) == scope_.treatment && shard_.Owns(record.key);
}

Status CacheReader::Scan(service::KeyRange& range, const types::RecordVisitor& visit) {
  Iterator at = db_->NewIterator(ScanOptions{.snapshot = &records_.snapshot(),
                                             .fill_cache = false,
                                             .lower = range.from,
                                             .upper = range.to});
  at.SkipValues();
  for (at.SeekToFirst(); at.Valid() && !is_step_over(); at.Next()) {
    const types::Record record{at.key(), at.value(), at.expires_at_ms(), at.marked()};
    ++cost_;
    ++keys_passed_;
    bytes_read_ += service::CachedSize(record.key, record.value.size());
    if (!Covers(record)) continue;
    ASSIGN_OR_RETURN(const bool wants_more, visit(record));
    if (!wants_more) cost_ = kStepCost;
  }
  RETURN_IF_ERROR(at.status());
  range.from = at.Valid() ? std::string(at.key()) : range.to;
  return OkStatus();
}

Status CacheReader::LookUp(KeyLookup& lookup) {
  cost_ += kLookupCost;
  db_->LookupKeys({&lookup, 1}, {.snapshot = &records_.snapshot()});
  return lookup.status;
}

// One large element among the samples can inflate an estimate far enough to empty the cache. So an
// estimate may exceed that of a larger sample only by a part of the limit. That much of the error
// stays, because it stands for the large elements that the samples of other collections miss.
Result<std::uint64_t> CacheReader::MeasureBody(const types::Collection& collection) {
  constexpr std::uint64_t kSamplesMax = 16384;
  const std::uint64_t tolerance =
      shard_.service.cache_shares->LimitOf(shard_.number, scope_.options.max_bytes) / 16;
  std::uint64_t samples = types::kDefaultSizeSamples;
  cost_ += kLookupCost * samples;
  ASSIGN_OR_RETURN(std::uint64_t bytes, types::EstimatePackedBodySize(collection, samples));
  while (bytes > tolerance && samples < std::min(collection.metadata.count, kSamplesMax)) {
    samples *= 4;
    cost_ += kLookupCost * samples;
    ASSIGN_OR_RETURN(const std::uint64_t closer,
                     types::EstimatePackedBodySize(collection, samples));
    if (bytes <= closer + tolerance) break;
    bytes = closer + tolerance;
  }
  return bytes;
}

Result<std::uint64_t> CacheReader::MeasureIndexRecords(std::string_view key) {
  std::uint64_t bytes = 0;
  for (const search::Index& index : scope_.indexes) {
    if (!IndexCovers(index, key)) continue;
    cost_ += 2 * kLookupCost;
    // A rebuild must not evict documents, so only one version counts.
    ASSIGN_OR_RETURN(
        const std::uint64_t in_index,
        search::EstimateIndexedSize(records_, index.serving().keys, service::ClientKey(key)));
    bytes += in_index;
  }
  return bytes;
}

Result<service::CachedKey> CacheReader::Measure(const types::Record& record) {
  service::CachedKey key = service::CachedKey::Of(record);
  std::uint64_t bytes_apart = 0;
  if (key.body_elements) {
    ASSIGN_OR_RETURN(const types::Collection collection, types::Collection::Open(records_, record));
    ASSIGN_OR_RETURN(bytes_apart, MeasureBody(collection));
  } else if (record.value.empty()) {
    KeyLookup lookup{record.key};
    RETURN_IF_ERROR(LookUp(lookup));
    bytes_apart = lookup.value_size();
  }
  if (record.is_metadata) {
    ASSIGN_OR_RETURN(const std::uint64_t index_bytes, MeasureIndexRecords(record.key));
    bytes_apart += index_bytes;
  }
  bytes_read_ += bytes_apart;
  key.bytes += bytes_apart;
  return key;
}

Result<service::CachedKey> CacheReader::Find(const std::string& name) {
  KeyLookup lookup{name};
  RETURN_IF_ERROR(LookUp(lookup));
  if (!lookup.value) return service::CachedKey{name};
  const types::Record record{name, lookup.value->view(), lookup.expires_at_ms, lookup.marked()};
  if (!Covers(record)) return service::CachedKey{name};
  return Measure(record);
}

Pass::Pass(const service::Shard& shard, const service::EvictionOptions& options) {
  for (int database = 0; database < service::kDatabases; ++database) {
    if (!options.HasDatabase(database) || !OwnsKeysOf(shard, database)) continue;
    for (service::KeyRange& range : service::StoredRanges(database, {}))
      ranges_.push_back(std::move(range));
  }
}

Status Pass::Step(CacheReader& reader, const types::RecordVisitor& visit) {
  while (!is_over() && !reader.is_step_over()) {
    service::KeyRange& range = ranges_.back();
    RETURN_IF_ERROR(reader.Scan(range, visit));
    if (range.from == range.to) ranges_.pop_back();
  }
  return OkStatus();
}

}  // namespace beachdb::eviction
