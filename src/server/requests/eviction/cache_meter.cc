#include "eviction/cache_meter.h"

#include <algorithm>

#include "base/try.h"

namespace beachdb::eviction {

void CacheMeter::Apply(std::span<const service::CacheWrite> writes, const KeyScope& scope,
                       std::uint64_t now_ms) {
  for (const auto& [key, range_end, treatment, is_collection] : writes) {
    if (!range_end.empty()) {
      if (!sample_.RemoveRange(key.name, range_end)) has_lost_track_ = true;
    } else if (treatment != scope.treatment) {
      sample_.Remove(key.name);
    } else if (key.body_elements || (is_collection && scope.IsIndexed(key.name))) {
      sample_.Rescale(key);
      const auto [changed, is_new] = changed_bodies_.try_emplace(key.name);
      if (is_new) name_bytes_ += key.name.size();
      changed->second += key.bytes;
      unmeasured_bytes_ += key.bytes;
    } else {
      sample_.Set(key);
    }
  }
  sample_.RemoveExpired(now_ms);
}

Status CacheMeter::ContinuePass(CacheReader& reader) {
  return pass_.Step(reader, [&](const types::Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(const service::CachedKey key, reader.Measure(record));
    sample_.Set(key);
    return true;
  });
}

// The collections take turns, so that busy ones cannot keep the others unmeasured.
Status CacheMeter::MeasureChangedBodies(CacheReader& reader) {
  while (!changed_bodies_.empty() && !reader.is_step_over()) {
    auto next = changed_bodies_.upper_bound(last_measured_);
    if (next == changed_bodies_.end()) next = changed_bodies_.begin();
    last_measured_ = next->first;
    ASSIGN_OR_RETURN(const service::CachedKey key, reader.Find(next->first));
    sample_.Set(key);
    name_bytes_ -= next->first.size();
    unmeasured_bytes_ -= next->second;
    changed_bodies_.erase(next);
  }
  return OkStatus();
}

// A sample whose unit has just doubled stands for at least kEntriesMax / 2 units.
bool CacheMeter::IsAccurateFor(std::uint64_t limit) const {
  constexpr std::uint64_t kUnitsMin = KeySample::kEntriesMax * 3 / 8;
  return !has_lost_track_ &&
         (sample_.unit() == 1 || std::max(limit, sample_.bytes()) / sample_.unit() >= kUnitsMin);
}

bool CacheMeter::is_full() const {
  constexpr std::size_t kNodeBytes = 96, kMemoryMax = 8u << 20;
  return name_bytes_ + changed_bodies_.size() * kNodeBytes > kMemoryMax;
}

}  // namespace beachdb::eviction
