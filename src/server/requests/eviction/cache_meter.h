// Measures the keys of one KeyScope, such as a shard's cache. One pass fills a sample of the keys,
// and the committed writes keep it current. A write may be older than a state that the meter has
// read, but the newer write then follows it.
//
// A write does not reveal the size of a body or of index records, so the meter reads such
// collections again. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "eviction/key_sample.h"
#include "eviction/key_scan.h"

namespace beachdb::eviction {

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

}  // namespace beachdb::eviction
