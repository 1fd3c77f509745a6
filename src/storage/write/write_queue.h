// Implements group commit, in which threads that write at the same time share one WAL write and one
// sync.
//
// A group is a linked list of writers, and each writer joins it with one compare-and-swap. A writer
// that finds the commit lock free takes it and becomes the leader. The leader closes the group to
// new writers and commits it for all members. Only the first writer of each group waits for the
// lock, which guarantees that every group gets a leader. The list head also holds the group's
// number, so a writer learns which group it is in when it joins.
//
// Any member can become the leader, so the work is usually done by a thread that is already running
// and has the WAL and the memtable in its CPU caches. This avoids handing the lock from thread to
// thread.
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
//   3. Group numbers have 16 bits, so they can wrap around while a writer's thread is not running.
//      A writer therefore trusts a matching number only if its own `finished` flag is still false
//      afterwards. For the same reason, each writer waits for that flag and not for a number.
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

class ReadCheck;
struct PendingUpdate;

enum class WriterKind : std::uint8_t {
  kBatch,
  kSync,    // Makes all earlier writes durable.
  kFlush,   // Queues the active memtable, which holds the earlier writes, for flushing.
  kIngest,  // Adds the tables in Writer::tables to the database.
};

// Describes one write that is waiting to be committed. It is stored on the stack of the calling
// thread.
struct Writer {
  WriterKind kind = WriterKind::kBatch;
  bool ends_call = true;  // False if another writer from the same WriteMany call follows this one.
  bool counts_as_deletion = false;  // see WriteBatch::CountAsDeletion
  std::uint32_t features = 0;       // the feature flags that `batch` needs
  std::string_view batch;           // the encoded batch, already validated (kv/batch_format.h)
  std::uint32_t count = 0;
  Durability durability = Durability::kSync;
  std::uint64_t applied_index = 0;
  std::vector<FileMetadata>* tables = nullptr;  // only for kIngest
  ReadCheck* reads = nullptr;       // if set, the batch commits only if these reads are still valid
  PendingUpdate* update = nullptr;  // if set, the leader computes `batch` and `count` from it

  Seqno first_seqno = 0;  // the seqno of the batch's first operation; set by the group's leader
  Status result;          // the result of the write; set by the group's leader
  // True if the leader has left this writer for a later group (WritePath::WriteMany).
  bool postponed = false;
  Writer* next = nullptr;
  SharedAtomic<bool> finished{false};  // true once `result` is final
};

// Returns whether the writer has to wait only for CPU work or for the disk. A buffered batch needs
// only CPU work, and every other request needs the disk. The result ignores the other writers in
// the same commit group, which may still need the disk.
inline WaitFor WaitForOf(const Writer& writer) {
  const bool buffered =
      writer.kind == WriterKind::kBatch && writer.durability == Durability::kBuffered;
  return buffered ? WaitFor::kProcessor : WaitFor::kDevice;
}

class WriteQueue {
 public:
  explicit WriteQueue(Executor& executor) : executor_(executor) {}

  // Adds the writer to the commit group that is currently collecting writers. Returns true if the
  // calling thread has become the group's leader. The caller then holds the commit lock, and must
  // call LeadGroup and Finish. Otherwise, the function waits until another thread has stored the
  // writer's result, and returns false.
  bool Join(Writer& writer) { return Join(writer, writer, WaitForOf(writer)); }
  // Adds several writers of one thread to the commit group that is currently collecting writers.
  // Returns true if the calling thread has become the group's leader. Otherwise, waits until
  // another thread has stored the results, and returns false. The writers must be linked through
  // `next`, from the newest (`writer`) back to `oldest`. They stay adjacent in the group, and count
  // as one member.
  bool Join(Writer& oldest, Writer& writer, WaitFor wait);

  // Closes the current commit group to new writers, and returns the group's writers, oldest first.
  // `wait` says whether the calling thread's own request needs a disk sync (see WaitForOf). In that
  // case, the function first waits briefly for more threads to join, so that they can share the
  // sync.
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
  // Pairs a futex word with the number of threads that are sleeping on it. The system call that
  // wakes them can be skipped if the number is 0.
  struct alignas(64) Gate {
    SharedAtomic<std::uint32_t> word{0};
    SharedAtomic<std::uint32_t> sleepers{0};
  };
  // Returns true if the writer's commit group still accepts new writers, which means that no thread
  // has started to commit the group.
  bool IsOpen(const Writer& writer, std::uint32_t group) const;
  // Tries to take the commit lock in order to commit the writer's group. Returns false if the lock
  // is held, or if another thread has already started to commit the group.
  bool TakeCommitLock(const Writer& writer, std::uint32_t group);
  // Waits until the commit lock is released. The function may wake spuriously, so the caller must
  // check the lock again.
  void AwaitCommitLock(WaitFor wait);
  void AwaitFinished(Gate& gate, const Writer& writer, WaitFor wait);
  // Returns the number of members in the open group.
  // REQUIRES: the caller holds the commit lock, so that the group cannot be closed during the
  // count.
  std::uint32_t CountMembers() const;
  // Waits briefly for more threads to join the current commit group, until the group has the
  // expected size (expected_).
  void AwaitMembers();

  // The number of futexes on which writers sleep while another thread commits their group.
  // Successive groups use the futexes in rotation. The number is large enough that a group's
  // writers have woken up before their futex is used again.
  static constexpr std::uint32_t kFollowerGates = 8;
  // The maximum number of times that the committing thread yields the CPU while waiting for more
  // writers to join its group. In total, these yields take a few microseconds on an idle CPU, and a
  // few scheduler time slices on a busy CPU.
  static constexpr int kYieldsForMembers = 20;
  // On a busy CPU, yielding to let more writers join a commit group can take milliseconds. After
  // such a slow yield, the next kHastyGroups groups are committed at once, without waiting for more
  // writers.
  static constexpr std::uint32_t kHastyGroups = 1000;

  // These are the states of the commit lock. kAwaited means that the lock is held, and that another
  // thread may be sleeping until the lock is released.
  static constexpr std::uint32_t kFree = 0, kTaken = 1, kAwaited = 2;

  Executor& executor_;
  // The low 48 bits point to the newest writer of the open group, and the high 16 bits hold the
  // group's number.
  alignas(64) SharedAtomic<std::uint64_t> head_{std::uint64_t{1} << 48};
  // The commit lock protects the next four fields.
  std::uint32_t closed_ = 0;    // the number of the group that was closed last
  std::uint32_t expected_ = 0;  // the expected number of members of the next group
  // How many more groups will be committed without waiting for more writers to join.
  std::uint32_t hasty_groups_ = 0;
  bool synced_ = false;  // true if the thread that commits the current group needs a disk sync
  alignas(64) SharedAtomic<std::uint32_t> commit_lock_{kFree};
  // The futexes on which writers sleep while another thread commits their group. Group number n
  // uses element n % kFollowerGates, and increments that element's futex word when the group
  // finishes.
  Gate followers_[kFollowerGates];
};

}  // namespace beachdb
