#include "write/write_queue.h"

#include "base/check.h"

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

// Waits until the leader has marked `writer` as finished. The leader sets `finished` first and then
// increments the futex word, while this function reads them in the opposite order. If it finds
// `finished` still false, the increment is yet to come, so the wake-up cannot be missed.
void WriteQueue::AwaitFinished(Gate& gate, const Writer& writer, WaitFor wait) {
  for (;;) {
    const std::uint32_t word = gate.word.load(std::memory_order_acquire);
    if (writer.finished.load(std::memory_order_acquire)) return;
    for (int spin = 0; spin < kSpins; ++spin) {
      if (gate.word.load(std::memory_order_acquire) != word) break;
      __builtin_ia32_pause();
    }
    gate.sleepers.fetch_add(1, std::memory_order_seq_cst);
    if (gate.word.load(std::memory_order_seq_cst) == word) {
      executor_.WaitWhile(gate.word, word, wait);
    }
    gate.sleepers.fetch_sub(1, std::memory_order_relaxed);
  }
}

// The order of the two loads matters, because group numbers have 16 bits and wrap around. The
// number can only wrap back to `group` after the writer's own group has finished. So if the writer
// is still unfinished after the number was read, an equal number really means the same group.
bool WriteQueue::IsOpen(const Writer& writer, std::uint32_t group) const {
  return GroupOf(head_.load(std::memory_order_acquire)) == group &&
         !writer.finished.load(std::memory_order_acquire);
}

bool WriteQueue::TakeCommitLock(const Writer& writer, std::uint32_t group) {
  if (!TryCommitLock()) return false;
  // Check that no other leader has closed the writer's group. If the group is open, it stays open,
  // because closing it requires the commit lock that this thread now holds.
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

// Traversing the list is safe while other threads join it. Each writer sets its `next` pointer
// before it joins, and its Writer object stays alive until the group has been committed.
std::uint32_t WriteQueue::CountMembers() const {
  std::uint32_t count = 0;
  for (const Writer* writer = PointerOf(head_.load(std::memory_order_acquire)); writer != nullptr;
       writer = writer->next) {
    count += writer->ends_call ? 1 : 0;
  }
  return count;
}

// Yields the CPU a few times so that more writers can join before the leader syncs. The threads of
// the previous group are just waking up, and most of them will write again at once. Without this
// wait, they would miss this sync and need another one.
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
  // Estimate the size of the next group for AwaitMembers. expected_ already counts this group's
  // members, which will probably write again. Add the writers that joined the next group during
  // this group's sync.
  if (synced) expected_ += CountMembers();
  Gate* const gate = writers->next != nullptr ? &followers_[closed_ % kFollowerGates] : nullptr;
  while (writers != nullptr) {
    Writer* next = writers->next;
    writers->finished.store(true, std::memory_order_release);
    writers = next;
  }
  // If the leader did not need a sync, release the commit lock before waking the other members, so
  // that any running thread can lead the next group at once. After a sync, wake the members first,
  // so that they can join the next group and share its sync.
  if (!synced) ReleaseCommitLock();
  if (gate != nullptr) {
    gate->word.fetch_add(1, std::memory_order_seq_cst);
    if (gate->sleepers.load(std::memory_order_seq_cst) > 0) executor_.WakeAll(gate->word);
  }
  if (synced) ReleaseCommitLock();
}

}  // namespace beachdb
