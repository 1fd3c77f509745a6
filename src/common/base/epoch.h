// Epoch-based memory reclamation (Fraser 2004). A reader creates an EpochGuard, which costs one
// uncontended store to a per-thread slot. An object that has been unlinked and passed to Retire is
// freed only after all guards that might still see it have ended. One guard thus protects the read
// state, the tables and the cached blocks that a read uses, without locks or reference counts.
//
// A global epoch number increases over time. A guard records the current epoch in its thread's
// slot, and a retired object is tagged with the epoch of its retirement. The object is freed once
// the global epoch has advanced and no slot holds an epoch at or below the tag.
// docs/internals/decisions/0006-epochs.md has the measurements.
//
// All functions are thread-safe. A guard belongs to the thread that created it, and guards may be
// nested. Do not use guards in the destructors of thread-local objects.
//
// Hold a guard only for microseconds, and never across I/O or user code. While a guard exists, no
// object retired after its start is freed, in any database of the process. To keep an object
// longer, take a counted reference to it under the guard, and then end or pause the guard (see
// EpochPause).
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace beachdb {

namespace epoch_internal {

// Each thread that uses guards owns one slot. Slots are never freed. When a thread exits, a later
// thread reuses its slot.
struct alignas(64) Slot {
  // epoch in which the outermost guard began; 0 if there is none
  std::atomic<std::uint64_t> epoch{0};
  std::uint32_t depth = 0;  // number of nested guards; accessed only by the owning thread
  std::atomic<bool> owned{true};
  Slot* next = nullptr;  // set before the slot is published
};

struct alignas(64) Shared {
  std::atomic<std::uint64_t> epoch{1};
  // A guard that began in this epoch or earlier is delaying a retired object, and must call Collect
  // when it ends.
  std::atomic<std::uint64_t> awaited{0};
};

inline constinit Shared shared;
inline constinit thread_local Slot* this_slot = nullptr;

// Assigns a slot to the calling thread, which must not have one yet, and returns it.
Slot* AcquireSlot();
void Collect() noexcept;  // Frees the retired objects that no guard can still see.

}  // namespace epoch_internal

class EpochGuard {
 public:
  EpochGuard() : slot_(epoch_internal::this_slot) {
    if (slot_ == nullptr) [[unlikely]]
      slot_ = epoch_internal::AcquireSlot();
    Begin();
  }
  ~EpochGuard() { End(); }
  EpochGuard(const EpochGuard&) = delete;
  EpochGuard& operator=(const EpochGuard&) = delete;

 private:
  friend class EpochPause;

  void Begin() {
    if (slot_->depth++ == 0) Enter();
  }
  void End() {
    if (--slot_->depth == 0) Leave();
  }
  void Enter() { Announce(epoch_internal::shared.epoch.load(std::memory_order_acquire)); }
  void Leave() {
    using epoch_internal::shared;
    const std::uint64_t epoch = slot_->epoch.load(std::memory_order_relaxed);
    Announce(0);
    if (epoch <= shared.awaited.load(std::memory_order_relaxed)) [[unlikely]] {
      epoch_internal::Collect();
    }
  }

  // Publishes `epoch` in the thread's slot. It uses an exchange as a full barrier, because the
  // store must be visible to the collector before this thread performs any later load.
  void Announce(std::uint64_t epoch) { slot_->epoch.exchange(epoch, std::memory_order_seq_cst); }

  epoch_internal::Slot* slot_;
};

// Suspends a guard for a scope, around an operation that may block. Pointers that were obtained
// under the guard become invalid, unless a counted reference keeps their objects alive.
class EpochPause {
 public:
  explicit EpochPause(EpochGuard& guard) : guard_(guard) { guard_.End(); }
  ~EpochPause() { guard_.Begin(); }
  EpochPause(const EpochPause&) = delete;
  EpochPause& operator=(const EpochPause&) = delete;

 private:
  EpochGuard& guard_;
};

// Retire schedules `free(object)` to run after all guards that exist now have ended. The call
// happens on some thread that later retires an object, ends a guard or calls DrainRetired. `free`
// must not block, but may call Retire.
//
// By default, an object is freed as soon as the last guard that might see it ends. However, each
// collection reads every slot, which causes a cache miss for every reader. A caller that retires
// many small objects should therefore pass the object's size in `bytes`. Collection is then
// deferred until 64 objects or 256 KiB have accumulated.
//
// When thousands of objects are pending, Retire yields or sleeps briefly. This backpressure keeps
// many threads from retiring objects faster than one thread can free them.
//
// REQUIRES: `object` is already unreachable for new readers.
inline constexpr std::size_t kRetireGatherBytes = 256u << 10;
inline constexpr std::size_t kRetireGatherObjects = 64;
void Retire(void* object, void (*free)(void*), std::size_t bytes = kRetireGatherBytes);

// Frees all objects that were retired before the call, and all objects that their `free` functions
// retire. Waits for the guards that delay them. Closing a database calls this function, so that
// none of its objects outlives it. It must not be called under a guard or from a `free` function.
void DrainRetired();
// Works like DrainRetired, but waits only for the objects that were retired before the call, and
// for at most `longest`.
void DrainRetiredWithin(std::chrono::milliseconds longest);
// Returns whether the calling thread holds a guard or is running a `free` function.
bool UnderEpochGuard();

// Returns the number of objects that have been retired but not yet freed.
std::uint64_t RetiredCount();

}  // namespace beachdb
