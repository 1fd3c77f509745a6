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
  std::uint64_t tag;  // the epoch in which it was retired
};

// Retire yields the CPU when kPendingMany objects are pending, and sleeps at kPendingTooMany.
constexpr std::uint64_t kPendingMany = 1024;
constexpr std::uint64_t kPendingTooMany = 16 * kPendingMany;

// The state shared by the threads that retire and collect objects. Creating a guard does not
// normally access it.
//
// Invariants:
//   1. `shared.epoch` changes only under `mu`. An object's tag is therefore never older than an
//      epoch that a reader could have seen before the object was unlinked.
//   2. `waiting` is sorted by tag. Objects are freed in that order, by one thread at a time.
struct Domain {
  Domain() { waiting.reserve(kPendingMany); }

  std::atomic<Slot*> slots{nullptr};  // head of the slot list, which only grows
  Mutex mu;
  // Capacity is reserved in advance, so that Retire rarely allocates.
  std::vector<Retired> waiting GUARDED_BY(mu);
  std::uint64_t retired GUARDED_BY(mu) = 0;  // total number of objects retired
  // The value of `retired` after the latest Retire call made by a `free` function.
  std::uint64_t retired_by_free GUARDED_BY(mu) = 0;
  std::size_t gathered_objects GUARDED_BY(mu) = 0;
  std::size_t gathered_bytes GUARDED_BY(mu) = 0;
  std::atomic<std::uint64_t> pending{0};  // retired and not yet freed
  std::atomic<std::uint64_t> freed{0};    // total number of objects freed
  // The number of unanswered Collect calls. The thread that raises it from 0 does the collection.
  std::atomic<std::uint32_t> requests{0};
};

constinit thread_local bool collecting = false;

// Applies backpressure to Retire. Many threads can retire objects faster than the single collector
// frees them, which would exhaust memory. This function only yields or sleeps briefly. It cannot
// wait for the collector, because the caller may hold a guard that delays the collection.
void GiveWay(std::uint64_t pending) {
  if (pending < kPendingMany || collecting) return;
  if (pending < kPendingTooMany) {
    std::this_thread::yield();
  } else {
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
}

// Returns the process's Domain. It is never destroyed, because threads may still end guards while
// the process exits.
Domain& TheDomain() {
  static constinit PerProcess<Domain> domain;
  return domain.Get();
}

// Resets the epoch state in a forked child. The slots of the parent's threads would otherwise block
// reclamation forever. The objects that the parent retired are never freed in the child.
void ForgetParent() {
  this_slot = nullptr;
  collecting = false;
  shared.awaited.store(0, std::memory_order_relaxed);
}

// Releases the thread's slot when the thread exits.
struct SlotOwner {
  SlotOwner() = default;
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  ~SlotOwner() {
    Slot* const slot = std::exchange(this_slot, nullptr);
    if (slot == nullptr) return;  // this thread has not used a guard since the process was forked
    CHECK(slot->depth == 0);
    slot->owned.store(false, std::memory_order_release);
  }
};

// Returns the oldest epoch in which an active guard began, or UINT64_MAX if there is no guard. A
// guard that this scan misses begins after everything that preceded the call, so it cannot reach an
// object that was unlinked before the call.
std::uint64_t OldestGuard(const Domain& domain) {
  std::uint64_t oldest = UINT64_MAX;
  Slot* slot = domain.slots.load(std::memory_order_seq_cst);
  for (; slot != nullptr; slot = slot->next) {
    // Use a read-modify-write, which is ordered with the guard's exchange. Either it comes later
    // and sees the guard, or it comes earlier and the guard sees all of this thread's writes.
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
  // Set `awaited` before reading the slots. A guard that ends from now on is then either seen as
  // ended, or sees `awaited` and calls Collect itself.
  shared.awaited.store(now - 1, std::memory_order_seq_cst);
  const std::uint64_t limit = std::min(now, OldestGuard(domain));
  // A fixed-size array avoids allocating when memory may be low.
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
      // Only the guards that delay the oldest object need to call Collect when they end.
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
  // Create the owner only now, because allocating the slot may have thrown.
  thread_local const SlotOwner owner;
  this_slot = slot;
  return slot;
}

// Only one thread collects at a time. A thread that finds a collection in progress increments
// `requests` and returns, and the collecting thread then runs another round. As a result, no caller
// blocks, `free` may call Retire, and no request is lost. If a `free` function throws because
// memory is exhausted, the process terminates, since a partly freed object cannot be recovered.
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
    domain.gathered_bytes += std::min(bytes, kRetireGatherBytes);  // capped to prevent overflow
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

// Collects until `target` objects have been freed in total, or until the deadline. Polling is
// acceptable because guards last only microseconds.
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
    // Repeat if a `free` function retired objects that come after the first `target` objects.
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
