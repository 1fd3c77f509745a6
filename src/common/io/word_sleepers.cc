#include "io/word_sleepers.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>

namespace beachdb {
namespace {

// Sleeps on a futex if `word` still holds `value`. The kernel repeats that comparison under its own
// lock, so the thread cannot miss a change that happens just before it goes to sleep.
void Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) {
  if (meeting_hook != nullptr) return meeting_hook->Sleep(word, value);
  ::syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, value, nullptr, nullptr, 0);
}

void Wake(const std::atomic<std::uint32_t>& word) {
  if (meeting_hook != nullptr) return meeting_hook->Woken(word);
  ::syscall(SYS_futex, &word, FUTEX_WAKE_PRIVATE, INT_MAX, nullptr, nullptr, 0);
}

}  // namespace

void WordSleepers::SleepWhile(const std::atomic<std::uint32_t>& word, std::uint32_t value) {
  SharedAtomic<std::uint32_t>& sleepers = SleepersOf(word);
  sleepers.fetch_add(1, std::memory_order_seq_cst);
  SwitchPoint();
  while (word.load(std::memory_order_seq_cst) == value) Sleep(word, value);
  sleepers.fetch_sub(1, std::memory_order_relaxed);
}

// Wakes the threads that wait on `word`, but skips the futex system call if there are none. The
// number of waiters is read with fetch_add(0), which orders the read after the caller's store to
// `word`. As a result, no wake-up is lost. Either this function sees the waiter, or the waiter sees
// the new value of `word`.
void WordSleepers::WakeAll(const std::atomic<std::uint32_t>& word) {
  if (SleepersOf(word).fetch_add(0, std::memory_order_seq_cst) == 0) return;
  Wake(word);
}

}  // namespace beachdb
