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

// Objects that wait before those who retire more of them are slowed down, a little or much.
constexpr std::uint64_t kPendingMany = 1024;
constexpr std::uint64_t kPendingTooMany = 16 * kPendingMany;

// What retirers and collectors share; readers never touch it.
//
// Invariants:
//   1. `shared.epoch` changes under `mu` only, so that a tag is never older than the epoch that a
//      reader can have found before the object was unlinked.
//   2. `waiting` is in order of tag, and objects are freed in that order, by one thread at a time.
struct Domain {
  Domain() { waiting.reserve(kPendingMany); }

  std::atomic<Slot*> slots{nullptr};  // a list that only grows
  Mutex mu;
  std::vector<Retired> waiting GUARDED_BY(mu);       // to retire takes no memory, as a rule
  std::uint64_t retired GUARDED_BY(mu) = 0;          // objects ever
  std::uint64_t retired_by_free GUARDED_BY(mu) = 0;  // the number of the last one by a `free`
  std::size_t gathered_objects GUARDED_BY(mu) = 0;
  std::size_t gathered_bytes GUARDED_BY(mu) = 0;
  std::atomic<std::uint64_t> pending{0};   // retired and not yet freed
  std::atomic<std::uint64_t> freed{0};     // objects ever
  std::atomic<std::uint32_t> requests{0};  // to collect; whoever makes it 1 does the work
};

constinit thread_local bool collecting = false;

// Nobody waits for a collection to end, but many threads retire faster than one frees: without this
// they would fill the memory. It waits for nothing either, as the caller may be under a guard.
void GiveWay(std::uint64_t pending) {
  if (pending < kPendingMany || collecting) return;
  if (pending < kPendingTooMany) {
    std::this_thread::yield();
  } else {
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
}

// Lives for ever: threads may still leave guards while the process ends.
Domain& TheDomain() {
  static constinit PerProcess<Domain> domain;
  return domain.Get();
}

// In a child the slots of the parent's threads would delay everything for ever. What waits there is
// the parent's, and stays in memory.
void ForgetParent() {
  this_slot = nullptr;
  collecting = false;
  shared.awaited.store(0, std::memory_order_relaxed);
}

// Gives the slot back when its thread ends.
struct SlotOwner {
  SlotOwner() = default;
  SlotOwner(const SlotOwner&) = delete;
  SlotOwner& operator=(const SlotOwner&) = delete;
  ~SlotOwner() {
    Slot* const slot = std::exchange(this_slot, nullptr);
    if (slot == nullptr) return;  // in a child process, where this thread had no guard yet
    CHECK(slot->depth == 0);
    slot->owned.store(false, std::memory_order_release);
  }
};

// The oldest epoch in which a living guard began, or UINT64_MAX. Every guard that this misses
// begins after all that happened before the call, so it cannot find what was unlinked by then.
std::uint64_t OldestGuard(const Domain& domain) {
  std::uint64_t oldest = UINT64_MAX;
  Slot* slot = domain.slots.load(std::memory_order_seq_cst);
  for (; slot != nullptr; slot = slot->next) {
    // A read-modify-write comes either after the guard's exchange and sees it, or before it, and
    // then the guard sees all that we did.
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
  // Before the slots are read: a guard that leaves from here on either shows as gone, or finds this
  // and collects.
  shared.awaited.store(now - 1, std::memory_order_seq_cst);
  const std::uint64_t limit = std::min(now, OldestGuard(domain));
  std::array<Retired, kRetireGatherObjects> unseen;  // no vector: memory may be short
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
      // Only the guards that delay the oldest object need to knock.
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
  thread_local const SlotOwner owner;  // only now: there may have been no memory for one
  this_slot = slot;
  return slot;
}

// One thread at a time; whoever finds it busy leaves a note, and the busy one goes round again. So
// nobody waits, `free` may retire, and no request is lost. Does not throw: where memory is so short
// that `free` cannot do its work, the process ends, as what is half freed is of no use to anybody.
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
    domain.gathered_bytes += std::min(bytes, kRetireGatherBytes);  // cannot overflow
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

// Guards last microseconds.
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
    // Objects are freed in order: what the first `target` of them retired comes behind them.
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
