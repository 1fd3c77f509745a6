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
  std::uint64_t tag;  // the global epoch number at the time when the object was retired
};

// Limits on the number of objects that are retired but not yet freed. To slow its callers down,
// Retire yields the CPU once there are kPendingMany such objects, and sleeps at kPendingTooMany.
constexpr std::uint64_t kPendingMany = 1024;
constexpr std::uint64_t kPendingTooMany = 16 * kPendingMany;

// The process-wide state of epoch-based reclamation. It holds the list of per-thread slots and the
// objects that wait to be freed. Readers normally do not access it when they create an EpochGuard.
//
// Invariants:
//   1. `shared.epoch` changes only under `mu`, and Retire tags each object with the epoch under
//      `mu` too. A reader that can still see an object therefore never has a later epoch than the
//      object's tag.
//   2. `waiting` is sorted by tag. Objects are freed in that order, by one thread at a time.
struct Domain {
  Domain() { waiting.reserve(kPendingMany); }

  // The head of the linked list of all threads' slots. Slots are added but never removed.
  std::atomic<Slot*> slots{nullptr};
  Mutex mu;
  // The retired objects that wait to be freed, oldest first. The constructor reserves capacity, so
  // that Retire rarely allocates.
  std::vector<Retired> waiting GUARDED_BY(mu);
  std::uint64_t retired GUARDED_BY(mu) = 0;  // total number of objects retired
  // The value that `retired` had after the most recent nested Retire call, meaning a call from
  // inside the `free` function of another object. DrainRetired uses it to find out whether freeing
  // objects has retired new ones.
  std::uint64_t retired_by_free GUARDED_BY(mu) = 0;
  std::size_t gathered_objects GUARDED_BY(mu) = 0;
  std::size_t gathered_bytes GUARDED_BY(mu) = 0;
  std::atomic<std::uint64_t> pending{0};  // the number of objects that wait to be freed
  std::atomic<std::uint64_t> freed{0};    // total number of objects freed
  // The number of Collect calls that have not been served yet. The thread that raises the count
  // from 0 frees objects on behalf of all these callers.
  std::atomic<std::uint32_t> requests{0};
};

constinit thread_local bool collecting = false;

// Slows down a caller of Retire if many objects (`pending`) are waiting to be freed. Only one
// thread frees objects at a time, so many threads could otherwise retire them faster than that and
// exhaust memory. The function only yields or sleeps briefly. Waiting for the backlog to shrink
// could deadlock, because the caller's own EpochGuard may be what keeps the objects from being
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

// Resets the epoch state in a forked child. The parent's other threads do not exist in the child,
// so their guards would never end and no object could ever be freed. The objects that the parent
// retired are never freed in the child.
void ForgetParent() {
  this_slot = nullptr;
  collecting = false;
  shared.awaited.store(0, std::memory_order_relaxed);
}

// A thread-local object whose destructor frees the thread's epoch slot for reuse when the thread
// exits.
struct SlotOwner {
  SlotOwner() = default;
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  ~SlotOwner() {
    Slot* const slot = std::exchange(this_slot, nullptr);
    // The slot is null in a forked child, unless this thread has created an EpochGuard since the
    // fork.
    if (slot == nullptr) return;
    CHECK(slot->depth == 0);
    slot->owned.store(false, std::memory_order_release);
  }
};

// Scans the slots of all threads, and returns the oldest epoch in which an active EpochGuard began,
// or UINT64_MAX if there is no guard. The scan may miss a guard that begins concurrently. That is
// safe, because such a guard sees all writes made before this call, and so cannot reach an object
// that was already unlinked.
std::uint64_t OldestGuard(const Domain& domain) {
  std::uint64_t oldest = UINT64_MAX;
  Slot* slot = domain.slots.load(std::memory_order_seq_cst);
  for (; slot != nullptr; slot = slot->next) {
    // Read the slot with fetch_add(0) rather than a load, which orders this access with the
    // exchange that starts a guard. If the exchange comes first, this thread sees the guard. If it
    // comes second, the guard's thread sees all earlier writes of this thread.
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
  // Ask all older guards to call Collect when they end, by setting `awaited` before the slots are
  // scanned. This order ensures that no guard is overlooked. A guard that ends concurrently is
  // either seen as ended by the scan, or sees `awaited` and calls Collect itself.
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
      // If the oldest remaining object is still blocked by guards, publish its epoch in `awaited`.
      // Those guards then call Collect when they end, and newer guards skip that work.
      const bool delayed = !domain.waiting.empty() && domain.waiting.front().tag < now;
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
  // SlotOwner releases the slot when the thread exits. Create it only after the slot has been
  // obtained, because the allocation above can throw.
  thread_local const SlotOwner owner;
  this_slot = slot;
  return slot;
}

// Frees the retired objects that no guard can still see. Only one thread does this at a time. A
// thread that finds a collection in progress increments `requests` and returns, and the collecting
// thread then runs another round for it. As a result, no caller blocks, no request is lost, and an
// object's `free` function may call Retire.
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
// deadline `until`. Polling is acceptable because the guards that block the objects last only
// microseconds.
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
    // Freeing an object can retire further objects. Run another round if that has added objects
    // which this round did not wait for.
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
