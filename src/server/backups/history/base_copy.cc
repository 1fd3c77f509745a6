#include "history/base_copy.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"
#include "history/effect.h"
#include "history/scratch.h"

namespace beachdb::history {
namespace {

// The choice between lookups and a scan is made for each run of keys of this size.
constexpr std::size_t kKeyRunBytes = 2u << 20;
// An estimate takes dozens of requests, so fewer keys are always looked up.
constexpr std::size_t kScannedKeysMin = 1024;
constexpr std::size_t kBytesPerLookup = 4096;
constexpr std::size_t kLookupsPerTask = 32;
constexpr std::size_t kRecordsPerReport = 256;

}  // namespace

Status BaseCopy::AddKey(std::string_view key) {
  keys_.emplace_back(key);
  key_bytes_ += sizeof(std::string) + key.size();
  return key_bytes_ < kKeyRunBytes ? OkStatus() : StartKeys();
}

Status BaseCopy::AddRange(const service::KeyRange& range, const KeyTest& is_wanted) {
  return Start(0, [this, range, is_wanted] { return Scan(range, is_wanted); });
}

Status BaseCopy::Finish() {
  RETURN_IF_ERROR(StartKeys());
  while (!window_.empty()) RETURN_IF_ERROR(AwaitOne());
  return OkStatus();
}

Status BaseCopy::StartKeys() {
  std::vector<std::string> keys = std::exchange(keys_, {});
  const std::size_t bytes = std::exchange(key_bytes_, 0);
  if (keys.size() >= kScannedKeysMin) {
    ASSIGN_OR_RETURN(const RangeEstimate range, base_.EstimateRange(keys.front(), keys.back()));
    if (range.bytes <= keys.size() * kBytesPerLookup) {
      return Start(bytes, [this, run = std::move(keys)] {
        return Scan({run.front(), run.back() + '\0'}, [&run](std::string_view key) {
          return std::binary_search(run.begin(), run.end(), key);
        });
      });
    }
  }
  for (std::span<const std::string> left = keys; !left.empty();) {
    const auto some = left.first(std::min(left.size(), kLookupsPerTask));
    left = left.subspan(some.size());
    RETURN_IF_ERROR(
        Start(bytes / keys.size() * some.size(),
              [this, run = std::vector(some.begin(), some.end())] { return LookUp(run); }));
  }
  return OkStatus();
}

Status BaseCopy::Start(std::size_t bytes, std::function<Status()> task) {
  while (!window_.Accepts(bytes)) RETURN_IF_ERROR(AwaitOne());
  return window_.Add(bytes, [task = std::move(task)]() -> archive::RequestWindow::Reply {
    RETURN_IF_ERROR(task());
    return std::optional<std::string>();
  });
}

Status BaseCopy::AwaitOne() {
  while (!window_.AwaitOldest()) RETURN_IF_ERROR(reading_.Report());
  RETURN_IF_ERROR(window_.Take());
  return reading_.Report();
}

types::Record BaseCopy::Reduced(types::Record record) const {
  if (values_ == types::ScanValues::kSkip && !record.is_metadata) record.value = "";
  return record;
}

Status BaseCopy::LookUp(std::span<const std::string> keys) const {
  // A lookup that fills the cache would also read the blocks around its own.
  constexpr LookupOptions kUncached{.fill_cache = false};
  std::vector<KeyLookup> lookups;
  lookups.reserve(keys.size());
  for (const std::string& key : keys) lookups.push_back({key});
  base_.LookupKeys(lookups, kUncached);
  BatchingWriter writer(target_);
  for (KeyLookup& found : lookups) {
    // Large values are read and released one at a time.
    KeyLookup lookup = std::move(found);
    if (values_ == types::ScanValues::kRead && lookup.value &&
        lookup.value->view().size() != lookup.value_size()) {
      lookup.value.reset();
      base_.LookupMany({&lookup, 1}, kUncached);
    }
    RETURN_IF_ERROR(lookup.status);
    if (const KeyRecord record = RecordOf(lookup)) RETURN_IF_ERROR(writer.Put(Reduced(*record)));
  }
  return writer.Flush();
}

Status BaseCopy::Scan(const service::KeyRange& range, const KeyTest& is_wanted) {
  BatchingWriter writer(target_);
  Iterator at = base_.NewIterator({.lower = range.from, .upper = range.to});
  if (values_ == types::ScanValues::kSkip) at.SkipValues();
  std::size_t records = 0;
  for (at.SeekToFirst(); at.Valid() && !stops_; at.Next()) {
    if (++records % kRecordsPerReport == 0) window_.Wake();
    if (!is_wanted(at.key())) continue;
    RETURN_IF_ERROR(writer.Put(Reduced({at.key(), at.value(), at.expires_at_ms(), at.marked()})));
  }
  RETURN_IF_ERROR(at.status());
  return writer.Flush();
}

}  // namespace beachdb::history
