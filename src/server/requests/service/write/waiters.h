// The pipelines whose next command is blocked, in one queue for each key.
//
// A blocking command that finds no data is parked here. When a later command writes one of its
// keys, the sequencer runs it again in the same turn, so a push and the pop that it serves share
// one sync. Running a waiter again is always safe: it either finishes or stays in its place.
//
// The connection keeps the timer. It ends a wait with Interrupt, and the sequencer then answers the
// command in a turn. A wait therefore ends in exactly one way, also in a cluster.
//
// Thread safety: any thread may call Interrupt, FirstAwaited and next_retry_ms. Only the sequencer
// calls the other functions.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "service/pipeline.h"
#include "service/write/write_set.h"

namespace beachdb::service {

class Waiters {
 public:
  // The memory that a waiter needs for each of its keys.
  static constexpr std::size_t kBytesPerKey = 128;

  // `blocked_clients` counts the parked pipelines of this server's own clients.
  Waiters(Budget& budget, RelaxedAtomic& blocked_clients)
      : blocked_clients_(blocked_clients), charge_(budget) {}

  // Ends the pipeline's wait, or keeps it from beginning. The caller must then wake the sequencer.
  void Interrupt(const PipelineRef& pipeline, WaitEnd why) EXCLUDES(mu_);
  // Returns the pipelines for which Interrupt was called since the previous call, and whose waits
  // are still to be ended.
  std::vector<PipelineRef> TakeInterrupted() EXCLUDES(mu_);

  struct Awaited {
    std::string key;
    types::Type type;  // the type that one of the waiters expects
    std::uint64_t waiters = 0;
  };
  // Returns the first engine key at or after `from` that has waiters, or nullopt.
  std::optional<Awaited> FirstAwaited(std::string_view from) const EXCLUDES(queues_mu_);
  // These two functions return the number of distinct awaited keys, and of those whose removal ends
  // a wait. Any thread may call them.
  std::uint64_t awaited_keys() const { return awaited_keys_; }
  std::uint64_t keys_awaiting_removal() const { return keys_awaiting_removal_; }

  bool empty() const { return queues_.empty(); }
  // Returns whether a waiter may be able to finish, so that the sequencer must begin a turn.
  bool has_ready() const { return !ready_.empty(); }

  // Adds a pipeline to the queues of its keys. A pipeline that has waited before keeps its place.
  void Park(const PipelineRef& pipeline);
  // Removes a pipeline from all queues. Returns false if it was not parked. The caller must hold a
  // reference to it.
  bool Remove(const Pipeline& pipeline);
  // Removes and returns the pipelines that `selects` chooses, in the order in which they began.
  std::vector<PipelineRef> RemoveIf(const std::function<bool(const Pipeline&)>& selects);

  // Marks the queues that a write may concern as ready. A write that leaves the signature of a
  // stream unchanged, such as an acknowledgement, concerns no waiter.
  void NoteWrite(const Change& change);
  // Makes the next write of the stream `key` concern its waiters, because one of its groups may
  // have entries to deliver again.
  void NoteGroupMoved(std::string_view key) { ForgetSignature(key); }
  // Marks all queues as ready. The sequencer calls it when writes that waiters have seen are
  // undone.
  void NoteAllChanged();
  // Notes a new WaitFor::retry_at_ms before it is stored in the pipeline's wait. Returns whether
  // next_retry_ms has changed.
  bool NoteRetry(const Pipeline& pipeline, std::uint64_t at_ms);
  // Returns a time before which no waiter wants to run again (see daemon/sweeper.h).
  std::uint64_t next_retry_ms() const { return next_retry_ms_; }
  // Marks the queues of the waiters that want to run again by `now_ms` as ready.
  void NoteTime(std::uint64_t now_ms);
  // Returns the next waiter of a ready queue, which stays parked, or null if there is none.
  PipelineRef NextReady(WriteSet& writes);

 private:
  using Place = std::tuple<std::string_view, types::Type, std::uint64_t>;  // key, type and order
  struct Ready {
    std::string key;
    types::Type type;
    std::uint64_t next_order = 0;
  };

  void MarkReady(std::string_view from, std::optional<std::string_view> to);
  void AddRetry(const Pipeline& pipeline, std::uint64_t at_ms);
  bool AwaitsStream(std::string_view key) const;
  bool IsAwaited(std::string_view key) const;
  bool IsRemovalAwaited(std::string_view key) const;
  void ForgetSignature(std::string_view key);

  // The sequencer holds this lock to change queues_, and other threads hold it to read them.
  mutable Mutex queues_mu_;
  std::map<Place, PipelineRef> queues_;  // The keys point into the pipelines.
  // The key and the order of each place in queues_ whose waiter has WaitFor::or_removal.
  std::set<std::pair<std::string_view, std::uint64_t>> removal_places_;
  // For each waiter, the value of changes_ when it last ran. A waiter with many keys thus runs once
  // after a transaction that writes all of them.
  std::unordered_map<const Pipeline*, std::uint64_t> parked_;
  std::uint64_t changes_ = 0;
  // The waiters that have a WaitFor::retry_at_ms, by that time and their order.
  std::map<std::pair<std::uint64_t, std::uint64_t>, const Pipeline*> retries_;
  std::deque<Ready> ready_;
  // The queues in ready_ of which no waiter has been returned yet.
  std::set<std::pair<std::string, types::Type>> untouched_;
  // For some awaited streams, the signature (see types/stream/stream.h) that all their waiters have
  // seen or are about to see.
  std::map<std::string, std::string, std::less<>> signatures_;
  std::uint64_t last_order_ = 0;
  RelaxedAtomic& blocked_clients_;
  RelaxedAtomic awaited_keys_, keys_awaiting_removal_;
  Charge charge_;

  std::atomic<std::uint64_t> next_retry_ms_{kForever};
  std::atomic<bool> has_interrupted_{false};
  Mutex mu_;
  std::vector<PipelineRef> interrupted_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
