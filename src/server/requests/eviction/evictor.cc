#include "eviction/evictor.h"

#include <algorithm>
#include <memory>

#include "base/try.h"
#include "service/eviction/cache_shares.h"
#include "service/service.h"

namespace beachdb::eviction {
namespace {

using enum service::KeyTreatment;

// Writers that have used up their credit may add this fraction of the cache during each pass. A
// pass evicts twice as much, so the cache shrinks, and no writer waits for a whole pass.
constexpr std::uint64_t kScannedPerWritten = 16;

}  // namespace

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

bool Evictor::leads() const { return !shard_.sealed && (shard_.group == nullptr || shard_.leads); }

std::uint64_t Evictor::limit() const {
  return shard_.service.cache_shares->LimitOf(shard_.number, basis_.options->max_bytes);
}

KeyScope Evictor::ScopeOf(service::KeyTreatment treatment) const {
  return {*basis_.options, measurement_->indexes, treatment};
}

CacheMeter Evictor::NewMeter() const {
  return {Pass(shard_, *basis_.options), shard_.service.environment.Seed()};
}

Status Evictor::BeginMeasurement() {
  const std::shared_ptr<Db> db = shard_.db.Current();
  types::SnapshotRecords records(*db);
  ASSIGN_OR_RETURN(std::vector<search::Index> indexes, search::ListIndexes(records, std::nullopt));
  measurement_.emplace(Measurement{std::move(indexes), NewMeter(), VictimFinder(shard_)});
  return OkStatus();
}

void Evictor::NoteExcess(bool is_too_large) {
  if (std::exchange(is_too_large_, is_too_large) == is_too_large) return;
  service::ExcessTime& time = shard_.service.metrics.info.cache_excess;
  const std::uint64_t now = shard_.service.clock.MonotonicNanos();
  if (is_too_large) {
    time.Begin(now);
  } else {
    time.End(now);
  }
}

Result<bool> Evictor::Step() {
  const std::optional<Status> outcome = cache_.TakeOutcome();
  if (!leads() || !cache_.is_on()) {
    measurement_.reset();
    NoteExcess(/*is_too_large=*/false);
    if (leads()) {
      shard_.service.cache_shares->NoteSize(shard_.number, 0);
      shard_.service.cache_shares->NoteSpared(shard_.number, 0);
    }
    cache_.ReleaseWriters();
    return false;
  }
  if (!outcome) return false;
  RETURN_IF_ERROR(*outcome);
  if (measurement_ && measurement_->meter.is_full()) {
    RETURN_IF_ERROR(MeasureChangedBodies(measurement_->meter, ScopeOf(kEvictable)));
    return true;
  }

  CatchUp();
  if (!measurement_) RETURN_IF_ERROR(BeginMeasurement());
  CacheMeter& meter = measurement_->meter;
  RETURN_IF_ERROR(MeasureChangedBodies(meter, ScopeOf(kEvictable)));
  if (meter.is_complete()) {
    ASSIGN_OR_RETURN(const bool evicts_more, Evict(*measurement_));
    if (!measurement_) return evicts_more;
    ASSIGN_OR_RETURN(const bool measures_more, MeasureSparedKeys(measurement_->spared));
    return evicts_more || measures_more;
  }
  CacheReader reader(shard_, ScopeOf(kEvictable));
  RETURN_IF_ERROR(meter.ContinuePass(reader));
  cache_.Grant({.limit = limit(), .earned_bytes = reader.bytes_read() / kScannedPerWritten});
  return true;
}

void Evictor::CatchUp() {
  const service::BoundedCache::Update update = cache_.TakeUpdate();
  if (std::exchange(basis_, update.basis).epoch != update.basis.epoch) measurement_.reset();
  if (!measurement_) return;
  const std::uint64_t now_ms = shard_.log.EstimatedMs();
  if (std::optional<CacheMeter>& spared = measurement_->spared) {
    spared->Apply(update.writes, ScopeOf(kSpared), now_ms);
    if (spared->is_full() || !spared->IsAccurateFor(limit())) spared.reset();
  }
  measurement_->meter.Apply(update.writes, ScopeOf(kEvictable), now_ms);
  if (!measurement_->meter.IsAccurateFor(limit())) measurement_.reset();
}

Status Evictor::MeasureChangedBodies(CacheMeter& meter, const KeyScope& scope) const {
  if (meter.unmeasured_bytes() == 0) return OkStatus();
  CacheReader reader(shard_, scope);
  return meter.MeasureChangedBodies(reader);
}

Result<bool> Evictor::MeasureSparedKeys(std::optional<CacheMeter>& meter) const {
  service::CacheShares& shares = *shard_.service.cache_shares;
  if (!basis_.options->spares()) {
    shares.NoteSpared(shard_.number, 0);
    return false;
  }
  if (!meter) meter.emplace(NewMeter());
  RETURN_IF_ERROR(MeasureChangedBodies(*meter, ScopeOf(kSpared)));
  if (meter->is_complete()) {
    shares.NoteSpared(shard_.number, meter->sample().bytes());
    return meter->unmeasured_bytes() > limit() / 32;
  }
  CacheReader reader(shard_, ScopeOf(kSpared));
  RETURN_IF_ERROR(meter->ContinuePass(reader));
  // A flood of collections can restart the pass again and again, and must be reported all the same.
  shares.NoteSpared(shard_.number,
                    std::max(meter->sample().bytes(), shares.SparedOf(shard_.number)));
  return true;
}

Result<bool> Evictor::Evict(Measurement& measurement) {
  const CacheMeter& meter = measurement.meter;
  const std::uint64_t size = meter.sample().bytes();
  shard_.service.cache_shares->NoteSize(shard_.number, size);
  service::BoundedCache::Progress progress{limit(), size + meter.unmeasured_bytes()};
  const std::uint64_t batch = service::BoundedCache::BatchBytes(progress.limit);
  NoteExcess(size > progress.limit);
  if (cache_.is_suspended()) {
    cache_.ReleaseWriters();
    return false;
  }
  if (size <= progress.limit) {
    cache_.Grant(progress);
    // Unmeasured bytes must not use up the credit. Fewer wait, so that writes share a measurement.
    return meter.unmeasured_bytes() > progress.limit / 32;
  }

  // A key that can never stay must not take space from other shards either.
  const auto oversized = meter.sample().LargerThan(progress.limit);
  std::uint64_t claimed = size;
  for (const KeySample::Entry* const entry : oversized) claimed -= entry->key.bytes;
  shard_.service.cache_shares->NoteSize(shard_.number, claimed);
  ASSIGN_OR_RETURN(VictimFinder::Findings findings,
                   measurement.finder.Step(ScopeOf(kEvictable), meter.sample(), oversized,
                                           size - progress.limit + batch));
  const bool has_victims = !findings.victims.empty();
  if (has_victims) {
    std::string ticket = std::to_string(shard_.service.environment.Seed());
    cache_.BeginOffer({basis_, ticket, std::move(findings.victims)});
    send_(std::move(ticket));
  }
  progress.earned_bytes =
      static_cast<std::uint64_t>(findings.part_of_pass * static_cast<double>(size)) /
      kScannedPerWritten;
  cache_.Grant(progress);
  if (findings.is_futile) measurement_.reset();
  return !has_victims;
}

}  // namespace beachdb::eviction
