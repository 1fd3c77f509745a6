#include "write/write_queue.h"

#include "base/check.h"
#include "base/cpu_relax.h"

namespace beachdb {
namespace {

constexpr int kPointerBits = 48;
constexpr std::uint64_t kPointerMask = (std::uint64_t{1} << kPointerBits) - 1;
// How many times a waiting writer spins before it sleeps. The spins take about a microsecond, which
// is less than the cost of sleeping and being woken.
constexpr int kSpins = 40;

std::uint32_t GroupOf(std::uint64_t head) {
  return static_cast<std::uint32_t>(head >> kPointerBits);
}
Writer* PointerOf(std::uint64_t head) { return reinterpret_cast<Writer*>(head & kPointerMask); }

}  // namespace

// Waits until the leader of the commit group has marked `writer` as finished. The leader sets
// `finished` first and then increments the futex word, while this function reads the two in the
// opposite order. If `finished` is still false here, the futex word has not been incremented yet,
// so the wake-up cannot be missed.
void WriteQueue::AwaitFinished(Gate& gate, const Writer& writer, WaitFor wait) {
  for (;;) {
    const std::uint32_t word = gate.word.load(std::memory_order_acquire);
    if (writer.finished.load(std::memory_order_acquire)) return;
    for (int spin = 0; spin < kSpins; ++spin) {
      if (gate.word.load(std::memory_order_acquire) != word) break;
      CpuRelax();
    }
    gate.sleepers.fetch_add(1, std::memory_order_seq_cst);
    if (gate.word.load(std::memory_order_seq_cst) == word) {
      executor_.WaitWhile(gate.word, word, wait);
    }
    gate.sleepers.fetch_sub(1, std::memory_order_relaxed);
  }
}

// Load the current group number first, and the writer's `finished` flag second. Group numbers have
// only 16 bits, so a much later group can have the same number as the writer's group. By then,
// however, the writer has finished. If the writer is still unfinished after the number was loaded,
// an equal number therefore means the same group.
bool WriteQueue::IsOpen(const Writer& writer, std::uint32_t group) const {
  return GroupOf(head_.load(std::memory_order_acquire)) == group &&
         !writer.finished.load(std::memory_order_acquire);
}

bool WriteQueue::TakeCommitLock(const Writer& writer, std::uint32_t group) {
  if (!TryCommitLock()) return false;
  // Check that no other thread has already closed the writer's commit group. An open group now
  // stays open, because closing a group requires the commit lock, which this thread holds.
  if (IsOpen(writer, group)) return true;
  ReleaseCommitLock();
  return false;
}

void WriteQueue::ReleaseCommitLock() {
  if (commit_lock_.exchange(kFree, std::memory_order_seq_cst) == kAwaited)
    executor_.WakeAll(commit_lock_);
}

void WriteQueue::AwaitCommitLock(WaitFor wait) {
  std::uint32_t state = commit_lock_.load(std::memory_order_relaxed);
  if (state == kFree) return;
  if (state == kTaken && !commit_lock_.compare_exchange_strong(state, kAwaited)) return;
  executor_.WaitWhile(commit_lock_, kAwaited, wait);
}

bool WriteQueue::Join(Writer& oldest, Writer& writer, WaitFor wait) {
  const auto self = reinterpret_cast<std::uint64_t>(&writer);
  CHECK((self & ~kPointerMask) == 0);
  std::uint64_t head = head_.load(std::memory_order_acquire);
  do {
    oldest.next = PointerOf(head);
  } while (!head_.compare_exchange_weak(head, (head & ~kPointerMask) | self,
                                        std::memory_order_acq_rel, std::memory_order_acquire));
  const std::uint32_t group = GroupOf(head);
  if (TakeCommitLock(writer, group)) return true;
  const bool first = PointerOf(head) == nullptr;
  while (first && IsOpen(writer, group)) {
    AwaitCommitLock(wait);
    if (TakeCommitLock(writer, group)) return true;
  }
  AwaitFinished(followers_[group % kFollowerGates], writer, wait);
  return false;
}

// It is safe to traverse the list of writers while other threads add to it. Each writer sets its
// `next` pointer before joining the list, and stays alive until its group has been committed.
std::uint32_t WriteQueue::CountMembers() const {
  std::uint32_t count = 0;
  for (const Writer* writer = PointerOf(head_.load(std::memory_order_acquire)); writer != nullptr;
       writer = writer->next) {
    count += writer->ends_call ? 1 : 0;
  }
  return count;
}

// Yields the CPU a few times so that more writers can join the commit group before the WAL is
// synced. The threads of the previous group are just waking up, and most of them will write again
// at once. Without this wait, those threads would miss this sync and need another one.
void WriteQueue::AwaitMembers() {
  if (hasty_groups_ > 0) {
    --hasty_groups_;
    return;
  }
  for (int i = 0; i < kYieldsForMembers && CountMembers() < expected_; ++i) {
    if (!executor_.Yield()) {
      hasty_groups_ = kHastyGroups;
      return;
    }
  }
}

Writer* WriteQueue::LeadGroup(WaitFor wait) {
  synced_ = wait == WaitFor::kDevice;
  if (synced_) AwaitMembers();
  closed_ = GroupOf(head_.load(std::memory_order_relaxed));
  const std::uint64_t next = std::uint64_t{static_cast<std::uint16_t>(closed_ + 1)} << kPointerBits;
  Writer* newest = PointerOf(head_.exchange(next, std::memory_order_acq_rel));
  Writer* oldest = nullptr;
  expected_ = 0;
  while (newest != nullptr) {
    expected_ += newest->ends_call ? 1 : 0;
    Writer* older = newest->next;
    newest->next = oldest;
    oldest = newest;
    newest = older;
  }
  return oldest;
}

void WriteQueue::Finish(Writer* writers) {
  const bool synced = synced_;
  // Estimate how many threads will join the next commit group, so that its leader knows how long to
  // wait for them (AwaitMembers). expected_ already counts this group's threads, which will
  // probably write again. Add the threads that joined the next group during this group's sync.
  if (synced) expected_ += CountMembers();
  Gate* const gate = writers->next != nullptr ? &followers_[closed_ % kFollowerGates] : nullptr;
  while (writers != nullptr) {
    Writer* next = writers->next;
    writers->finished.store(true, std::memory_order_release);
    writers = next;
  }
  // If this commit did not sync the WAL, release the commit lock before waking the group's other
  // threads. Any running thread can then commit the next group at once. After a sync, wake the
  // other threads first, so that they can join the next group and share its sync.
  if (!synced) ReleaseCommitLock();
  if (gate != nullptr) {
    gate->word.fetch_add(1, std::memory_order_seq_cst);
    if (gate->sleepers.load(std::memory_order_seq_cst) > 0) executor_.WakeAll(gate->word);
  }
  if (synced) ReleaseCommitLock();
}

}  // namespace beachdb
