// Keeps the cache of one shard within its limit, on a standalone server or on the shard's leader.
// Each step applies the committed writes to the measurement, offers some victims if the cache is
// too large, and renews the writers' credit (see service/eviction/bounded_cache.h). It
// then measures the spared keys, for which no writer ever waits.
//
// Thread safety: one thread at a time calls Step, which may wait for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "eviction/key_sample.h"
#include "eviction/key_scan.h"
#include "eviction/victim_finder.h"

namespace beachdb::eviction {

// Measures the keys of one KeyScope, such as a shard's cache. One pass fills a sample of the keys,
// and the committed writes keep it current. A write may be older than a state that the meter has
// read, but the newer write then follows it.
//
// A write does not reveal the size of a body or of index records, so the meter reads such
// collections again. Thread safety: none.
class CacheMeter {
 public:
  CacheMeter(Pass pass, std::uint64_t seed) : pass_(std::move(pass)), sample_(seed) {}

  void Apply(std::span<const service::CacheWrite> writes, const KeyScope& scope,
             std::uint64_t now_ms);
  // These functions each do one step of their work.
  Status ContinuePass(CacheReader& reader);
  Status MeasureChangedBodies(CacheReader& reader);

  const KeySample& sample() const { return sample_; }
  bool is_complete() const { return pass_.is_over(); }
  // Returns whether the sample can still be compared with the limit. Otherwise the caller needs a
  // new meter, for example after the limit and the cache have shrunk to a fraction.
  bool IsAccurateFor(std::uint64_t limit) const;
  // Returns the bytes that were written to collections since they were last measured.
  std::uint64_t unmeasured_bytes() const { return unmeasured_bytes_; }
  // Returns whether the names of those collections take so much memory that Apply must wait.
  bool is_full() const;

 private:
  Pass pass_;
  KeySample sample_;
  bool has_lost_track_ = false;
  std::map<std::string, std::uint64_t> changed_bodies_;  // the unmeasured bytes of each collection
  std::string last_measured_;
  std::uint64_t unmeasured_bytes_ = 0;
  std::size_t name_bytes_ = 0;
};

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
