#include "base/epoch.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/home_process.h"
#include "base/mutex.h"
#include "base/per_process.h"
#include "base/shared_atomic.h"

namespace beachdb {

namespace epoch_internal {

namespace {

struct Retired {
  void* object;
  void (*free)(void*);
  std::uint64_t tag;  // the global epoch number when the object was passed to Retire
};

// Limits on the number of objects that have been passed to Retire but not yet freed. When
// kPendingMany objects are waiting, Retire slows its caller down by yielding the CPU. When
// kPendingTooMany objects are waiting, Retire sleeps instead.
constexpr std::uint64_t kPendingMany = 1024;
constexpr std::uint64_t kPendingTooMany = 16 * kPendingMany;

// The process-wide state of epoch-based reclamation. It holds the record (Slot) of each thread and
// the objects that wait to be freed. Creating an EpochGuard normally does not access this state.
//
// Invariants:
//   1. `shared.epoch` changes only under `mu`, and Retire tags each object with the epoch under
//      `mu` too. A reader that can still see an object therefore never has a later epoch than the
//      object's tag.
//   2. `waiting` is sorted by tag. Objects are freed in that order, by one thread at a time.
struct Domain {
  Domain() { waiting.reserve(kPendingMany); }

  // The head of the linked list of per-thread epoch records (Slot). The list only ever grows.
  std::atomic<Slot*> slots{nullptr};
  Mutex mu;
  // The objects that were passed to Retire and wait to be freed, oldest first. The constructor
  // reserves capacity in this vector, so that Retire rarely allocates.
  std::vector<Retired> waiting GUARDED_BY(mu);
  std::uint64_t retired GUARDED_BY(mu) = 0;  // total number of objects passed to Retire
  // Freeing an object can call Retire for further objects. This field holds the value of the
  // counter `retired` just after the most recent such call. DrainRetired reads the field to find
  // out whether it has to wait for more objects.
  std::uint64_t retired_by_free GUARDED_BY(mu) = 0;
  std::size_t gathered_objects GUARDED_BY(mu) = 0;
  std::size_t gathered_bytes GUARDED_BY(mu) = 0;
  std::atomic<std::uint64_t> pending{0};  // the number of objects that wait to be freed
  std::atomic<std::uint64_t> freed{0};    // total number of objects freed
  // The number of Collect calls whose request to free objects is still outstanding. The thread that
  // increments this count from 0 does the freeing for all of these calls.
  std::atomic<std::uint32_t> requests{0};
};

constinit thread_local bool collecting = false;

// Slows down a caller of Retire if many objects (`pending`) are waiting to be freed. Only one
// thread frees objects at a time. Without this delay, many threads could retire objects faster than
// one thread frees them, and memory would run out.
//
// The function only yields or sleeps briefly, and does not wait for the backlog to shrink. Such a
// wait could deadlock, because the caller's own EpochGuard may be preventing the objects from being
// freed.
void GiveWay(std::uint64_t pending) {
  if (pending < kPendingMany || collecting) return;
  if (pending < kPendingTooMany) {
    std::this_thread::yield();
  } else {
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
}

// Returns the process-wide reclamation state. It is never destroyed, because other threads may
// still use it to end their EpochGuards while the process exits.
Domain& TheDomain() {
  static constinit PerProcess<Domain> domain;
  return domain.Get();
}

// Resets the epoch state in a forked child. The parent's other threads do not exist in the child.
// Without the reset, their EpochGuards would never end, and the child could never free an object.
// The child does not free the objects that the parent passed to Retire.
void ForgetParent() {
  this_slot = nullptr;
  collecting = false;
  shared.awaited.store(0, std::memory_order_relaxed);
}

// A thread-local object whose destructor runs when the thread exits. The destructor releases the
// thread's epoch record (Slot), so that another thread can reuse the record.
struct SlotOwner {
  SlotOwner() = default;
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  ~SlotOwner() {
    Slot* const slot = std::exchange(this_slot, nullptr);
    // There may be no epoch record to release. A fork resets the thread's record pointer to null in
    // the child, and the pointer stays null until the thread creates another EpochGuard.
    if (slot == nullptr) return;
    CHECK(slot->depth == 0);
    slot->owned.store(false, std::memory_order_release);
  }
};

// Returns the epoch in which the oldest active EpochGuard of any thread began, or UINT64_MAX if no
// EpochGuard is active. The function may miss an EpochGuard that begins during the call, which is
// safe. That guard's thread sees all writes made before this call, so the thread cannot reach an
// object that was already unlinked.
std::uint64_t OldestGuard(Domain& domain) {
  std::uint64_t oldest = UINT64_MAX;
  // With fetch_add(0), a thread that adds its record later sees all of our earlier writes.
  Slot* slot = domain.slots.fetch_add(0, std::memory_order_seq_cst);
  for (; slot != nullptr; slot = slot->next) {
    // Read the other thread's epoch with fetch_add(0) rather than with a plain load. This orders
    // the read with the atomic exchange that starts an EpochGuard. If the exchange comes first, we
    // see the guard. If the exchange comes second, the guard's thread sees all of our earlier
    // writes.
    const std::uint64_t epoch = slot->epoch.fetch_add(0, std::memory_order_seq_cst);
    if (epoch != 0) oldest = std::min(oldest, epoch);
  }
  return oldest;
}

void CollectOnce(Domain& domain) {
  std::uint64_t now = 0;
  {
    MutexLock lock(domain.mu);
    if (domain.waiting.empty()) return;
    now = shared.epoch.load(std::memory_order_relaxed);
  }
  // Setting `awaited` asks every EpochGuard from an earlier epoch to call Collect when the guard
  // ends. Set `awaited` before OldestGuard looks for active guards, so that a guard that is just
  // ending cannot be missed. Either OldestGuard sees that the guard has ended, or the guard sees
  // `awaited` and calls Collect itself.
  shared.awaited.store(now - 1, std::memory_order_seq_cst);
  const std::uint64_t limit = std::min(now, OldestGuard(domain));
  // Free the objects in batches, using an array on the stack. A vector would have to allocate, and
  // memory may be low.
  std::array<Retired, kRetireGatherObjects> unseen;
  std::size_t count = 0;
  do {
    count = 0;
    {
      MutexLock lock(domain.mu);
      while (count < std::min(unseen.size(), domain.waiting.size()) &&
             domain.waiting[count].tag < limit) {
        unseen[count] = domain.waiting[count];
        ++count;
      }
      domain.waiting.erase(domain.waiting.begin(),
                           domain.waiting.begin() + static_cast<std::ptrdiff_t>(count));
      // If an EpochGuard still prevents the oldest waiting object from being freed, store that
      // object's epoch in `awaited`. Only the guards that began in that epoch or earlier will then
      // call Collect when they end. Wait for the last batch, because until then the oldest object
      // may be older than the guard that has set `limit`.
      const bool delayed = !domain.waiting.empty() && domain.waiting.front().tag < now;
      if (count < unseen.size())
        shared.awaited.store(delayed ? domain.waiting.front().tag : 0, std::memory_order_seq_cst);
    }
    for (std::size_t i = 0; i < count; ++i) {
      unseen[i].free(unseen[i].object);
      domain.pending.fetch_sub(1, std::memory_order_relaxed);
      domain.freed.fetch_add(1, std::memory_order_release);
    }
  } while (count == unseen.size());
}

void AdvanceEpoch(Domain& domain) REQUIRES(domain.mu) {
  domain.gathered_objects = 0;
  domain.gathered_bytes = 0;
  shared.epoch.store(shared.epoch.load(std::memory_order_relaxed) + 1, std::memory_order_release);
}

}  // namespace

Slot* AcquireSlot() {
  static std::once_flag prepared;
  std::call_once(prepared, ForgetInChildren, ForgetParent);
  Domain& domain = TheDomain();
  Slot* slot = domain.slots.load(std::memory_order_acquire);
  for (; slot != nullptr; slot = slot->next) {
    bool owned = slot->owned.load(std::memory_order_relaxed);
    if (!owned && slot->owned.compare_exchange_strong(owned, true, std::memory_order_acquire))
      break;
  }
  if (slot == nullptr) {
    slot = new Slot;
    slot->next = domain.slots.load(std::memory_order_relaxed);
    while (!domain.slots.compare_exchange_weak(slot->next, slot, std::memory_order_seq_cst)) {
    }
  }
  // SlotOwner releases the thread's epoch record (`slot`) when the thread exits. Create the
  // SlotOwner only now, because allocating the record above can throw.
  thread_local const SlotOwner owner;
  this_slot = slot;
  return slot;
}

// Frees the objects that were passed to Retire and that no EpochGuard can still see. Only one
// thread frees objects at a time. If another thread is already doing so, the caller just increments
// `requests` and returns, and the other thread repeats its work once more. As a result, no caller
// blocks, no request is lost, and an object's `free` function may call Retire.
//
// If a `free` function throws because memory is exhausted, the process terminates, since a partly
// freed object cannot be recovered.
void Collect() noexcept {
  Domain& domain = TheDomain();
  if (domain.requests.fetch_add(1, std::memory_order_acq_rel) != 0) return;
  std::uint32_t answered = 1;
  collecting = true;
  do {
    answered = domain.requests.load(std::memory_order_acquire);
    CollectOnce(domain);
  } while (domain.requests.fetch_sub(answered, std::memory_order_acq_rel) != answered);
  collecting = false;
}

}  // namespace epoch_internal

void Retire(void* object, void (*free)(void*), std::size_t bytes) {
  using namespace epoch_internal;
  Domain& domain = TheDomain();
  GiveWay(domain.pending.load(std::memory_order_relaxed));
  {
    MutexLock lock(domain.mu);
    domain.waiting.push_back({object, free, shared.epoch.load(std::memory_order_relaxed)});
    domain.pending.fetch_add(1, std::memory_order_relaxed);
    domain.retired += 1;
    if (collecting) domain.retired_by_free = domain.retired;
    domain.gathered_objects += 1;
    // Cap the object's size at the threshold, so that the sum cannot overflow.
    domain.gathered_bytes += std::min(bytes, kRetireGatherBytes);
    if (domain.gathered_objects < kRetireGatherObjects &&
        domain.gathered_bytes < kRetireGatherBytes) {
      return;
    }
    AdvanceEpoch(domain);
  }
  Collect();
}

namespace {

using Deadline = std::chrono::steady_clock::time_point;

// Calls Collect repeatedly until the total number of freed objects reaches `target`, or until the
// deadline `until`. Polling is acceptable here, because an EpochGuard delays the freeing of an
// object for only microseconds.
void AwaitFreed(epoch_internal::Domain& domain, std::uint64_t target,
                Deadline until = Deadline::max()) {
  for (int round = 0;; ++round) {
    epoch_internal::Collect();
    if (domain.freed.load(std::memory_order_acquire) >= target) return;
    if (until != Deadline::max() && std::chrono::steady_clock::now() > until) return;
    if (meeting_hook != nullptr) {
      meeting_hook->GiveWay();
    } else if (round < 100) {
      std::this_thread::yield();
    } else {
      std::this_thread::sleep_for(std::chrono::microseconds(100));
    }
  }
}

}  // namespace

void DrainRetired() {
  using namespace epoch_internal;
  Domain& domain = TheDomain();
  CHECK(this_slot == nullptr || this_slot->depth == 0);
  bool more = true;
  while (more) {
    std::uint64_t target = 0;
    {
      MutexLock lock(domain.mu);
      target = domain.retired;
      AdvanceEpoch(domain);
    }
    AwaitFreed(domain, target);
    MutexLock lock(domain.mu);
    // Freeing an object can pass further objects to Retire. If that happened after `target` was
    // read, repeat the loop to wait for the new objects too.
    more = domain.retired_by_free > target;
  }
}

void DrainRetiredWithin(std::chrono::milliseconds longest) {
  using namespace epoch_internal;
  CHECK(!UnderEpochGuard());
  Domain& domain = TheDomain();
  std::uint64_t target = 0;
  {
    MutexLock lock(domain.mu);
    target = domain.retired;
    AdvanceEpoch(domain);
  }
  AwaitFreed(domain, target, std::chrono::steady_clock::now() + longest);
}

bool UnderEpochGuard() {
  using namespace epoch_internal;
  return collecting || (this_slot != nullptr && this_slot->depth > 0);
}

std::uint64_t RetiredCount() {
  return epoch_internal::TheDomain().pending.load(std::memory_order_relaxed);
}

}  // namespace beachdb
