// The server's side of client-side caching (CLIENT TRACKING). It records which connections of this
// node may have cached which keys, and queues an invalidation when such a key changes or expires.
// As in Redis, keys are tracked by name, whatever their logical database.
//
// Three rules ensure that a client learns of every change to a value that it has read:
//   1. A key is registered before it is read, and a write is reported after it is applied. A write
//      that a read has missed therefore finds the registration.
//   2. A connection sends no invalidation while it waits for the reply of a read (see
//      client_tracking.h). The client would otherwise cache the value after its invalidation.
//   3. A limit never discards an invalidation. A full table invalidates its oldest keys, and a full
//      queue is replaced by one invalidation of all keys.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "service/limits/budget.h"
#include "service/notify/wanted_names.h"
#include "service/service.h"
#include "service/status/relaxed_atomic.h"
#include "service/write/write_set.h"

namespace beachdb::service {

// The table of the keys that clients may have in their caches. See tracking.h.
//
// Thread safety: none.
class TrackedKeys {
 public:
  static constexpr std::uint64_t kNever = UINT64_MAX;
  struct Record {
    std::vector<std::uint64_t> readers;  // the numbers of trackers, in ascending order
    std::uint64_t expires_at_ms = kNever;
  };

  // AddReader and NoteExpiry add the key if it is missing. A key keeps its earliest expiry time.
  // AddReader returns whether the reader is new.
  bool AddReader(std::string_view key, std::uint64_t reader);
  void NoteExpiry(std::string_view key, std::uint64_t expires_at_ms);
  // Removes the key and returns its record, which is empty if the key was missing.
  Record Remove(std::string_view key);

  bool contains(std::string_view key) const { return slots_.contains(key); }
  // Returns the key that was added first. REQUIRES: the table is not empty.
  std::string_view oldest() const { return by_age_.front(); }
  // Returns the earliest expiry time and its key. The time is kNever if no key has one.
  std::pair<std::uint64_t, std::string_view> first_expiry() const {
    return by_expiry_.empty() ? std::pair(kNever, std::string_view()) : *by_expiry_.begin();
  }
  bool empty() const { return slots_.empty(); }
  std::size_t size() const { return slots_.size(); }
  std::size_t readers() const { return readers_; }  // the total over all keys
  // Returns an estimate of the table's memory usage.
  std::size_t bytes() const;
  // Returns a filter that matches every key with a reader.
  cluster::NameFilter Filter() const;

 private:
  struct Slot {
    Record record;
    std::list<std::string_view>::iterator age;
  };
  // An ordered map never rehashes, so no single insertion is slow.
  using Slots = std::map<std::string, Slot, std::less<>>;

  Slots::iterator FindOrAdd(std::string_view key);

  Slots slots_;
  // The views in the next two containers point to the keys of slots_.
  std::list<std::string_view> by_age_;
  std::set<std::pair<std::uint64_t, std::string_view>> by_expiry_;
  std::size_t readers_ = 0;
  std::size_t key_bytes_ = 0;
};

// Returns whether a stored key belongs to a client, and not to the server's own records.
bool IsTrackable(std::string_view stored);

// One invalidation message. All connections that receive it share one object.
struct Invalidation {
  explicit Invalidation(Budget& budget) : charge(budget) {}
  void Add(std::string_view key, std::uint64_t writer);

  // Maps each key to the connection that has changed it, or to 0 if there is no single such
  // connection. A message without keys invalidates all keys.
  std::map<std::string, std::uint64_t, std::less<>> keys;
  Charge charge;
};
using Invalidations = std::vector<std::shared_ptr<const Invalidation>>;

// Represents a connection from CLIENT TRACKING ON until tracking is switched off.
class Tracker {
 public:
  Tracker(std::uint64_t connection, bool broadcast)
      : connection_(connection), broadcast_(broadcast) {}
  bool has_pending() const { return has_pending_; }

 private:
  friend class Tracking;
  const std::uint64_t connection_;
  const bool broadcast_;
  std::atomic<bool> has_pending_{false};
  // The mutex of Tracking guards the remaining fields.
  std::uint64_t number_ = 0;  // 0 unless the tracker is registered
  bool no_loop_ = false;
  Invalidations pending_;
  std::size_t pending_bytes_ = 0;
};

class Tracking {
 public:
  using Prefixes = std::set<std::string, std::less<>>;
  struct Counts {
    std::size_t clients, keys, readers, prefixes;
  };

  explicit Tracking(Service& service) : service_(service), charge_(service.memory) {}

  // Registers the tracker if it is new, and subscribes it to `prefixes`. The caller must call
  // Remove, with all of the tracker's prefixes, before it destroys the tracker.
  void Add(Tracker& tracker, bool no_loop, const Prefixes& prefixes) EXCLUDES(mu_);
  void Remove(Tracker& tracker, const Prefixes& prefixes) EXCLUDES(mu_);

  // Registers a key that the tracker's connection is about to read. Like all keys that are passed
  // to this class, it includes the prefix of its database. Returns whether it was not registered.
  bool NoteRead(const Tracker& tracker, std::string_view stored) EXCLUDES(mu_);
  // Records the expiry time that a read of a registered key has found.
  void NoteExpiry(const Tracker& tracker, std::string_view stored, std::uint64_t expires_at_ms)
      EXCLUDES(mu_);
  // Works like NoteExpiry for any client's read, if a BCAST client has a prefix of the key. That
  // client may cache the values that its other connections read.
  void NoteExpiryUnderPrefixes(std::string_view stored, std::uint64_t expires_at_ms) EXCLUDES(mu_);
  bool has_prefixes() const { return prefix_count_ != 0; }
  // Queue an invalidation of one key or of all keys, only for this tracker.
  void InvalidateKeyFor(Tracker& tracker, std::string_view stored) EXCLUDES(mu_);
  void InvalidateAllFor(Tracker& tracker) EXCLUDES(mu_);
  // Returns the tracker's queued invalidations, and empties its queue.
  Invalidations Take(Tracker& tracker) EXCLUDES(mu_);

  // Returns whether any connection tracks keys. The sequencer calls it after it has applied a
  // batch. If the result is true, it calls NoteWrite for each change, and then EndBatch.
  //
  // This is a read-modify-write operation, because a load could be reordered before the batch's
  // stores. It could then miss a new tracker whose first read has missed the batch.
  bool IsInUse() { return tracker_count_.fetch_add(0) > 0; }
  void NoteWrite(const Change& change) EXCLUDES(mu_);
  void EndBatch() EXCLUDES(mu_);
  // Invalidates all keys for all trackers.
  void InvalidateAll() EXCLUDES(mu_);

  // Returns the time until Maintain has work to do, or kForever.
  std::uint64_t NanosUntilDue() const;
  // Invalidates a limited number of keys that have expired or that exceed the table's limits, and
  // frees a part of the discarded tables.
  void Maintain() EXCLUDES(mu_);

  Counts counts() const EXCLUDES(mu_);
  // Returns the filter of the registered keys and prefixes, without the prefixes of databases.
  std::shared_ptr<const WantedNames::Snapshot> Wanted(std::uint64_t now) EXCLUDES(mu_);

 private:
  struct Prefix {
    std::map<std::uint64_t, Tracker*> trackers;  // by their numbers
    std::shared_ptr<Invalidation> unsent;        // collects the keys of the current batch
  };

  std::uint64_t NowMs() const;
  std::size_t QueueBytesMax() const;
  bool ExceedsLimits(std::uint64_t keys, std::uint64_t bytes) const;
  void Queue(Tracker& tracker, std::shared_ptr<const Invalidation> message) REQUIRES(mu_);
  // Removes the key from the table and notifies its readers. A NOLOOP reader that is the `writer`
  // is not notified, and stays registered. Returns the key's expiry time.
  std::uint64_t InvalidateReaders(std::string_view key, std::uint64_t writer) REQUIRES(mu_);
  // Calls `visit` with each entry of `prefixes_` that the key starts with. Returns whether there is
  // any.
  template <typename Visit>
  bool VisitPrefixesOf(std::string_view key, const Visit& visit) REQUIRES(mu_);
  // Adds the key to the next message of each prefix that it has. Returns whether it has any.
  bool AddToPrefixes(std::string_view key, std::uint64_t writer) REQUIRES(mu_);
  void SendPrefixMessages() REQUIRES(mu_);
  void Evict(const std::string& key) REQUIRES(mu_);
  void DiscardTable() REQUIRES(mu_);
  // Evicts a few keys if the table is too large, and publishes its size and its next expiry time.
  void FinishChange() REQUIRES(mu_);

  Service& service_;
  std::atomic<std::size_t> tracker_count_{0};
  RelaxedAtomic prefix_count_;  // the size of `prefixes_`
  // NanosUntilDue reads these copies of the table's state without the lock.
  RelaxedAtomic key_count_, table_bytes_;
  RelaxedAtomic due_ms_ = TrackedKeys::kNever;

  mutable Mutex mu_;
  std::uint64_t last_number_ GUARDED_BY(mu_) = 0;
  // The table may still contain the numbers of trackers that were removed from this map.
  std::map<std::uint64_t, Tracker*> trackers_ GUARDED_BY(mu_);
  TrackedKeys table_ GUARDED_BY(mu_);
  // Freeing a large table at once would stall the thread, so Maintain frees these in slices.
  std::list<TrackedKeys> discarded_ GUARDED_BY(mu_);
  std::size_t discarded_bytes_ GUARDED_BY(mu_) = 0;
  std::map<std::string, Prefix, std::less<>> prefixes_ GUARDED_BY(mu_);
  std::vector<std::string> prefixes_with_unsent_ GUARDED_BY(mu_);
  bool batch_deletes_range_ GUARDED_BY(mu_) = false;
  WantedNames wanted_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
