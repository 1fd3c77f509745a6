// Forms commit groups: threads that write at the same time share one log write and one sync.
//
// A group is a list that writers push themselves onto with one compare-and-swap. One of them leads:
// it takes the turn, closes the group, and does the work for all. That is whoever comes by while
// the turn is free; the first of the group waits for that moment, so it will come. The head of the
// list carries the group's number, so a writer learns by its push which group it is in.
//
// So a thread that is running, with the log and the memtable in its caches, commits what others
// have pushed meanwhile, instead of handing the turn to and fro.
//
// Stages of a group, and the function that moves it on:
//
//   open      writers join                     Join; one of them takes the turn
//   closed    its leader works for all of it   LeadGroup
//   finished  results stand in the writers     Finish passes the turn on, and wakes the group with
//                                              one futex word
//
// So one group at a time is written and synced, while the next one grows.
//
// Invariants:
//   1. Groups are closed and finished in the order of their numbers: that is the commit order.
//   2. Once a follower is finished, the leader does not touch it: it lives on its thread's stack.
//   3. Numbers have 16 bits, and a writer may be kept from running for as long as the scheduler
//      likes. So an equal number means its group only if the writer finds itself not finished after
//      that; and it waits for a flag of its own.
//
// Thread safety: Join from any thread; the rest from the leader of the group.
// Source: LevelDB's writer queue, with the leader's list of MySQL's binlog group commit, and the
// combining of Hendler, Incze, Shavit and Tzafrir, "Flat Combining and the
// Synchronization-Parallelism Tradeoff" (SPAA 2010).
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/shared_atomic.h"
#include "beachdb/options.h"
#include "beachdb/result.h"
#include "io/executor.h"
#include "kv/internal_key.h"
#include "manifest/file_metadata.h"

namespace beachdb {

enum class WriterKind : std::uint8_t {
  kBatch,
  kSync,    // nothing to write: everything before it becomes durable
  kFlush,   // nothing to write: the memtable of everything before it is sealed
  kIngest,  // tables join
};

// One write that waits to be committed. Lives on the stack of the thread that wrote.
struct Writer {
  WriterKind kind = WriterKind::kBatch;
  bool ends_call = true;   // false: its thread has brought further ones behind it
  std::string_view batch;  // validated bytes (kv/batch_format.h)
  std::uint32_t count = 0;
  Durability durability = Durability::kSync;
  std::uint64_t applied_index = 0;
  std::vector<FileMetadata>* tables = nullptr;  // kIngest

  Seqno first_seqno = 0;  // set by the leader
  Status result;          // set by the leader, or by the thread that led a group that failed
  Writer* next = nullptr;
  SharedAtomic<bool> finished{false};  // its result is final
};

// What the writer waits for, as far as it is up to itself.
inline WaitFor WaitForOf(const Writer& writer) {
  const bool buffered =
      writer.kind == WriterKind::kBatch && writer.durability == Durability::kBuffered;
  return buffered ? WaitFor::kProcessor : WaitFor::kDevice;
}

class WriteQueue {
 public:
  explicit WriteQueue(Executor& executor) : executor_(executor) {}

  // Enqueues the writer. True: it leads its group, has the turn, and must call LeadGroup. False:
  // its result is final.
  bool Join(Writer& writer) { return Join(writer, writer, WaitForOf(writer)); }
  // The same for several of one thread, which are linked from `writer`, the last, back to `oldest`.
  // They stand together in one group, and count as one member.
  bool Join(Writer& oldest, Writer& writer, WaitFor wait);

  // Closes the group and returns its writers, oldest first. `wait`: of the leader. One that syncs
  // waits a little for those that are about to write again.
  Writer* LeadGroup(WaitFor wait);

  // Hands the results to the group and lets the next one lead. `writers`: of LeadGroup; gone
  // afterwards, but for the leader's own.
  void Finish(Writer* writers);

  // The turn without a group. False: it is not free.
  bool TryCommitLock() {
    std::uint32_t free = kFree;
    return commit_lock_.load(std::memory_order_relaxed) == kFree &&
           commit_lock_.compare_exchange_strong(free, kTaken, std::memory_order_acquire);
  }
  void ReleaseCommitLock();

 private:
  // A futex word that knows whether anybody sleeps on it, so that nobody to wake costs no call.
  struct alignas(64) Gate {
    SharedAtomic<std::uint32_t> word{0};
    SharedAtomic<std::uint32_t> sleepers{0};
  };
  // Whether the writer still waits for somebody to lead its group.
  bool IsOpen(const Writer& writer, std::uint32_t group) const;
  // Takes the turn if it is free and the writer's group is open.
  bool TakeCommitLock(const Writer& writer, std::uint32_t group);
  // Returns when the turn was passed on, or earlier.
  void AwaitCommitLock(WaitFor wait);
  void AwaitFinished(Gate& gate, const Writer& writer, WaitFor wait);
  // Of the open group. REQUIRES: the turn, or the group could be closed meanwhile.
  std::uint32_t CountMembers() const;
  // Gives the open group some time to get all members that it can expect.
  void AwaitMembers();

  static constexpr std::uint32_t kFollowerGates = 8;  // more than groups that are still waking up
  // Some microseconds on an idle processor, a few turns of the others on a busy one.
  static constexpr int kYieldsForMembers = 20;
  // On a busy one the leader may lose a slice of milliseconds: so many groups do not try again.
  static constexpr std::uint32_t kHastyGroups = 1000;

  // The states of the turn. kAwaited: taken, and somebody may sleep until it is passed on.
  static constexpr std::uint32_t kFree = 0, kTaken = 1, kAwaited = 2;

  Executor& executor_;
  // Newest writer of the open group in the low 48 bits, the group's number in the high 16.
  alignas(64) SharedAtomic<std::uint64_t> head_{std::uint64_t{1} << 48};
  // Touched with the turn.
  std::uint32_t closed_ = 0;        // number of the last group to be closed
  std::uint32_t expected_ = 0;      // members that the next group may have
  std::uint32_t hasty_groups_ = 0;  // that do not wait for members
  bool synced_ = false;             // the closed group is
  alignas(64) SharedAtomic<std::uint32_t> commit_lock_{kFree};
  // By group, for its followers to sleep on: how many groups with followers have finished.
  Gate followers_[kFollowerGates];
};

}  // namespace beachdb
