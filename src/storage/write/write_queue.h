// Implements group commit, in which threads that write at the same time share one WAL write and one
// sync.
//
// A group is a linked list that each writer joins with one compare-and-swap. A writer that finds
// the commit lock free takes it and becomes the leader. The leader closes the group and commits it
// for all members. The first writer of each group waits for the lock, which guarantees that every
// group gets a leader. The list head also holds the group's number, so a writer learns its group
// when it joins.
//
// A thread that is already running, with the WAL and the memtable in its CPU caches, can therefore
// commit the writes of others. This avoids handing the lock from thread to thread.
//
// A group goes through three stages:
//
//   open       Writers join the group, until one of them takes the commit lock (Join).
//   closed     The leader does the work for all members (LeadGroup).
//   finished   The results are stored in the writers. The leader releases the commit lock and
//              wakes all members through one futex (Finish).
//
// One group at a time is written and synced, while the next group collects writers.
//
// Invariants:
//   1. Groups are closed and finished in the order of their numbers, which is the commit order.
//   2. The leader does not access a Writer after marking it finished, because the Writer is on the
//      stack of another thread, which may then return.
//   3. Group numbers have 16 bits, so they can wrap while a writer is descheduled. A matching
//      number identifies the writer's group only if the writer is still unfinished afterwards. For
//      the same reason, each writer waits for its own `finished` flag and not for a number.
//
// Thread safety: any thread may call Join and TryCommitLock. The other functions require the commit
// lock.
//
// The design combines LevelDB's writer queue, the leader's list from MySQL's binlog group commit,
// and flat combining (Hendler, Incze, Shavit and Tzafrir, "Flat Combining and the
// Synchronization-Parallelism Tradeoff", SPAA 2010).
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
  kSync,    // Makes all earlier writes durable.
  kFlush,   // Seals the memtable that holds the earlier writes.
  kIngest,  // Adds the tables in Writer::tables to the database.
};

// Describes one write that is waiting to be committed. It is stored on the stack of the calling
// thread.
struct Writer {
  WriterKind kind = WriterKind::kBatch;
  bool ends_call = true;   // false if more writers of the same call follow
  std::string_view batch;  // validated bytes (kv/batch_format.h)
  std::uint32_t count = 0;
  Durability durability = Durability::kSync;
  std::uint64_t applied_index = 0;
  std::vector<FileMetadata>* tables = nullptr;  // only for kIngest

  Seqno first_seqno = 0;  // set by the leader
  Status result;          // set by the leader
  Writer* next = nullptr;
  SharedAtomic<bool> finished{false};  // true once `result` is final
};

// Returns whether the writer's own request needs the disk or only the CPU. Other members of its
// group may still need the disk.
inline WaitFor WaitForOf(const Writer& writer) {
  const bool buffered =
      writer.kind == WriterKind::kBatch && writer.durability == Durability::kBuffered;
  return buffered ? WaitFor::kProcessor : WaitFor::kDevice;
}

class WriteQueue {
 public:
  explicit WriteQueue(Executor& executor) : executor_(executor) {}

  // Adds the writer to the open group. Returns true if the caller is the leader, in which case it
  // holds the commit lock and must call LeadGroup and Finish. Returns false once another thread has
  // stored the writer's final result.
  bool Join(Writer& writer) { return Join(writer, writer, WaitForOf(writer)); }
  // Adds several writers of one thread, and returns like the function above. They must be linked
  // through `next` from `writer`, the newest, back to `oldest`. They stay adjacent in one group,
  // and count as one member.
  bool Join(Writer& oldest, Writer& writer, WaitFor wait);

  // Closes the group and returns its writers, oldest first. `wait` is WaitForOf the leader's own
  // request. A leader that will sync first waits briefly for other threads that are likely to write
  // again.
  Writer* LeadGroup(WaitFor wait);

  // Marks the writers as finished, wakes their threads, and releases the commit lock. `writers` is
  // the result of LeadGroup. Afterwards the leader may access only its own writers.
  void Finish(Writer* writers);

  // Tries to take the commit lock without joining a group. Returns false if the lock is taken.
  bool TryCommitLock() {
    std::uint32_t free = kFree;
    return commit_lock_.load(std::memory_order_relaxed) == kFree &&
           commit_lock_.compare_exchange_strong(free, kTaken, std::memory_order_acquire);
  }
  void ReleaseCommitLock();

 private:
  // Pairs a futex word with a count of its sleepers, so that the wake-up system call can be skipped
  // when there are none.
  struct alignas(64) Gate {
    SharedAtomic<std::uint32_t> word{0};
    SharedAtomic<std::uint32_t> sleepers{0};
  };
  // Returns true if the writer's group is still open, which means that it has no leader yet.
  bool IsOpen(const Writer& writer, std::uint32_t group) const;
  // Takes the commit lock and returns true if the lock is free and the writer's group is still
  // open.
  bool TakeCommitLock(const Writer& writer, std::uint32_t group);
  // Waits until the commit lock is released. It may return earlier.
  void AwaitCommitLock(WaitFor wait);
  void AwaitFinished(Gate& gate, const Writer& writer, WaitFor wait);
  // Returns the number of members in the open group.
  // REQUIRES: the caller holds the commit lock, so that the group cannot be closed during the
  // count.
  std::uint32_t CountMembers() const;
  // Waits briefly until the open group has the expected number of members.
  void AwaitMembers();

  // This exceeds the number of groups whose members are still waking up at any time.
  static constexpr std::uint32_t kFollowerGates = 8;
  // The leader yields at most this often while it waits for members. That takes a few microseconds
  // on an idle CPU, and a few time slices on a busy one.
  static constexpr int kYieldsForMembers = 20;
  // On a busy CPU, a yield can cost the leader milliseconds. After such a yield, this many groups
  // do not wait for members.
  static constexpr std::uint32_t kHastyGroups = 1000;

  // These are the states of the commit lock. kAwaited means that it is taken and that a thread may
  // be sleeping until it is released.
  static constexpr std::uint32_t kFree = 0, kTaken = 1, kAwaited = 2;

  Executor& executor_;
  // The low 48 bits point to the newest writer of the open group, and the high 16 bits hold the
  // group's number.
  alignas(64) SharedAtomic<std::uint64_t> head_{std::uint64_t{1} << 48};
  // The commit lock protects the next four fields.
  std::uint32_t closed_ = 0;        // the number of the group that was closed last
  std::uint32_t expected_ = 0;      // the expected number of members of the next group
  std::uint32_t hasty_groups_ = 0;  // remaining groups that will not wait for members
  bool synced_ = false;             // true if the leader of the closed group needs the disk
  alignas(64) SharedAtomic<std::uint32_t> commit_lock_{kFree};
  // The followers of a group sleep on the gate at the group's number modulo kFollowerGates. The
  // gate's word is incremented each time such a group finishes.
  Gate followers_[kFollowerGates];
};

}  // namespace beachdb
