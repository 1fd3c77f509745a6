// The place where a shard's sequencer meets its evictor (eviction/evictor.h). The sequencer reports
// the committed writes here. The evictor offers victims, and grants the bytes that may be written.
//
// Invariants:
//   1. While eviction is on, each change of a key in the cache's databases either becomes a
//      CacheWrite after it is applied, or ends the epoch.
//   2. The evictor reads its victims after TakeUpdate, and takes no update while they are on offer.
//      So a victim without a waiting CacheWrite is still as the evictor has seen it.
//   3. An offer is void once the options or the epoch have changed.
//
// Thread safety: thread-safe. Only the sequencer calls the functions that take a WriteSet.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "service/eviction/eviction_options.h"
#include "service/pipeline.h"
#include "service/write/write_set.h"

namespace beachdb::service {

struct Shard;

// Describes a key that may be evicted, or one that is spared.
struct CachedKey {
  // The result's size includes neither the body nor the records of indexes.
  static CachedKey Of(const types::Record& record);

  std::string name;  // as it is stored
  std::uint64_t bytes = 0;
  std::uint64_t expires_at_ms = 0;
  std::optional<std::uint64_t> body_elements = {};  // is set for a collection with a body
};

struct CacheWrite {
  // The size is 0 if the key has left the cache. Of a body, it includes only the written bytes.
  CachedKey key;
  std::string range_end = {};  // If it is not empty, the keys in [key.name, range_end) are deleted.
  KeyTreatment treatment = KeyTreatment::kIgnored;
  bool is_collection = false;
};

class BoundedCache {
 public:
  // The state on which the evictor's knowledge rests.
  struct Basis {
    std::shared_ptr<const EvictionOptions> options;
    std::uint64_t epoch = 0;  // A measurement is valid within one epoch.

    friend bool operator==(const Basis&, const Basis&) = default;
  };
  struct Update {
    Basis basis;
    std::vector<CacheWrite> writes;
  };
  struct Offer {
    Basis basis;
    std::string ticket;  // the argument of BEACH.SWEEP EVICT, which is void on any other node
    std::vector<CachedKey> victims;
  };
  struct Progress {
    std::uint64_t limit = 0;                 // of this shard
    std::optional<std::uint64_t> size = {};  // an upper estimate, as of the latest update
    std::uint64_t earned_bytes = 0;          // may be written whatever the size
  };

  // Suspends eviction while several options change, so that no mixture of old and new values acts.
  class OptionChange {
   public:
    explicit OptionChange(BoundedCache& cache) : cache_(cache) { ++cache_.option_changes_; }
    OptionChange(const OptionChange&) = delete;
    OptionChange& operator=(const OptionChange&) = delete;
    ~OptionChange() { --cache_.option_changes_; }

   private:
    BoundedCache& cache_;
  };

  // Returns how many bytes are worth one step of the evictor.
  static std::uint64_t BatchBytes(std::uint64_t limit);

  explicit BoundedCache(Shard& shard);

  bool is_on() const { return is_on_; }
  bool are_options_changing() const { return option_changes_ != 0; }
  // Returns whether a migration or CLIENT PAUSE holds eviction back. No writer waits for it then.
  bool is_suspended() const;
  std::shared_ptr<const EvictionOptions> options() const EXCLUDES(mu_);
  void SetOptions(EvictionOptions options) EXCLUDES(mu_);
  // Returns the error of the evictor's latest step, or OK.
  Status failure() const EXCLUDES(mu_);

  // ---- for the sequencer ----

  // Returns false if the command that has made the changes since `mark` must be undone and wait.
  // The last admitted write may exceed the credit, so that a large value does not starve.
  bool Admit(WriteSet& writes, WriteSet::Mark mark) EXCLUDES(mu_);
  // Keeps a pipeline that was not admitted, until there is credit.
  void Hold(PipelineRef pipeline, const WriteSet& writes) EXCLUDES(mu_);
  void NoteCommitted(const WriteSet& writes) EXCLUDES(mu_);
  // Ends the epoch, because the leader has changed, or the data has changed outside a turn.
  void Invalidate() EXCLUDES(mu_);
  // Returns the victims of a valid offer. Those without a body are unchanged, and may be deleted
  // without a lookup. The others may have changed, or a busy collection could never be evicted.
  std::vector<CachedKey> VictimsOf(std::string_view ticket, WriteSet& writes) const EXCLUDES(mu_);

  // ---- for the evictor ----

  // Sets or clears the function that asks for a step. It is called under this object's lock. No
  // writer waits while there is none.
  void SetEvictor(std::function<void()> wake) EXCLUDES(mu_);
  Update TakeUpdate() EXCLUDES(mu_);
  void BeginOffer(Offer offer) EXCLUDES(mu_);
  // Any thread calls this when the offer's command has ended.
  void EndOffer(Status outcome) EXCLUDES(mu_);
  // Returns nullopt while an offer is open, and then its outcome once.
  std::optional<Status> TakeOutcome() EXCLUDES(mu_);
  // Renews the credit, and releases the writers if there is some.
  void Grant(const Progress& progress) EXCLUDES(mu_);
  // Returns the held pipelines to the sequencer.
  void ReleaseWriters() EXCLUDES(mu_);
  void SetFailure(Status failure) EXCLUDES(mu_);

 private:
  void EndEpoch() REQUIRES(mu_);
  void Wake() const REQUIRES(mu_);

  Shard& shard_;
  std::atomic<bool> is_on_{false};
  std::atomic<int> option_changes_{0};

  mutable Mutex mu_;
  std::function<void()> wake_ GUARDED_BY(mu_);
  Basis basis_ GUARDED_BY(mu_);
  struct Backlog {
    std::vector<CacheWrite> writes;
    std::size_t memory = 0;
    std::uint64_t admitted_bytes = 0;
  } backlog_ GUARDED_BY(mu_);
  std::uint64_t limit_ GUARDED_BY(mu_) = 0;
  std::int64_t credit_ GUARDED_BY(mu_) = 0;  // in bytes; a turn pays when it commits
  std::vector<PipelineRef> held_ GUARDED_BY(mu_);
  std::optional<Offer> offer_ GUARDED_BY(mu_);
  Status outcome_ GUARDED_BY(mu_);
  Status failure_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
