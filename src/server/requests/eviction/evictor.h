// Keeps the cache of one shard within its limit, on a standalone server or on the shard's leader.
// Each step applies the committed writes to the measurement, offers some victims if the cache is
// too large, and renews the writers' credit (see service/eviction/bounded_cache.h). It
// then measures the spared keys, for which no writer ever waits.
//
// Thread safety: one thread at a time calls Step, which may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "eviction/cache_meter.h"
#include "eviction/victim_finder.h"

namespace beachdb::eviction {

class Evictor {
 public:
  // Sends BEACH.SWEEP EVICT with the ticket, and later calls BoundedCache::EndOffer.
  using SendTicket = std::function<void(std::string)>;

  Evictor(service::Shard& shard, SendTicket send) : shard_(shard), send_(std::move(send)) {}
  Evictor(const Evictor&) = delete;
  Evictor& operator=(const Evictor&) = delete;
  ~Evictor() { NoteExcess(/*is_too_large=*/false); }

  // Returns whether another step should follow at once. After an error, a later step tries again.
  Result<bool> Step();

 private:
  struct Measurement {
    std::vector<search::Index> indexes;  // A change of their definitions ends the epoch.
    CacheMeter meter;
    VictimFinder finder;
    std::optional<CacheMeter> spared = {};
  };

  bool leads() const;
  std::uint64_t limit() const;
  // REQUIRES: there is a measurement.
  KeyScope ScopeOf(service::KeyTreatment treatment) const;
  CacheMeter NewMeter() const;
  Status BeginMeasurement();
  void NoteExcess(bool is_too_large);
  // Applies the committed writes, and discards a measurement that is no longer valid.
  void CatchUp();
  Status MeasureChangedBodies(CacheMeter& meter, const KeyScope& scope) const;
  // Does the rest of a step whose measurement is complete.
  Result<bool> Evict(Measurement& measurement);
  // Does one step of the measurement of the spared keys, and returns whether more should follow.
  Result<bool> MeasureSparedKeys(std::optional<CacheMeter>& meter) const;

  service::Shard& shard_;
  service::BoundedCache& cache_ = *shard_.cache;
  const SendTicket send_;
  service::BoundedCache::Basis basis_;
  std::optional<Measurement> measurement_;
  bool is_too_large_ = false;  // as INFO knows it
};

}  // namespace beachdb::eviction
