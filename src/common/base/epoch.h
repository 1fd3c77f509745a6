// Epoch-based memory reclamation (Fraser 2004), which lets readers use shared objects without locks
// or reference counts. A reader creates an EpochGuard (a "guard"), which costs one uncontended
// store to a per-thread record (a "slot"). A writer first makes an object unreachable, and then
// "retires" the object by passing it to Retire. The object is freed only after all guards that
// might still see it have ended. One guard protects everything that a database read uses: the list
// of memtables and tables, the tables themselves, and the cached blocks.
//
// A global epoch number increases over time. A guard records the current epoch in its thread's
// slot, and a retired object is tagged with the epoch of its retirement. The object is freed once
// the global epoch has advanced and no slot holds an epoch at or below the tag.
// docs/internals/decisions/0006-epochs.md explains the choice.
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

// The per-thread record that tells other threads whether this thread holds an EpochGuard, and in
// which epoch the guard began. These records are never freed. When a thread exits, a later thread
// reuses its record.
struct alignas(64) Slot {
  // The epoch in which the thread's outermost EpochGuard began, or 0 if the thread has no guard.
  std::atomic<std::uint64_t> epoch{0};
  std::uint32_t depth = 0;  // number of nested EpochGuards; only the owning thread uses it
  std::atomic<bool> owned{true};
  // The next thread's record in the linked list. The pointer is set before this record is added to
  // the list.
  Slot* next = nullptr;
};

struct alignas(64) Shared {
  std::atomic<std::uint64_t> epoch{1};
  // The epoch of the oldest object that cannot be freed yet because of an active EpochGuard, or 0
  // if there is no such object. A guard that began in this epoch or earlier must call Collect when
  // it ends, so that the object gets freed.
  std::atomic<std::uint64_t> awaited{0};
};

inline constinit Shared shared;
inline constinit thread_local Slot* this_slot = nullptr;

// Assigns an epoch record (Slot) to the calling thread and returns the record. The thread must not
// have one yet.
Slot* AcquireSlot();
// Frees every object that was passed to Retire and that no active EpochGuard can still see.
void Collect() noexcept;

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

  // Publishes the epoch of this thread's EpochGuard, or 0 if the guard has ended. The thread that
  // frees objects must be able to see the new value before this thread loads any shared pointer.
  // That requires a full memory barrier, which the atomic exchange provides.
  void Announce(std::uint64_t epoch) { slot_->epoch.exchange(epoch, std::memory_order_seq_cst); }

  epoch_internal::Slot* slot_;
};

// Ends an EpochGuard temporarily, and restarts it at the end of the scope. Use it around an
// operation that may block, so that other threads can free memory in the meantime. Pointers that
// were obtained under the guard become invalid, unless a counted reference keeps their objects
// alive.
class EpochPause {
 public:
  explicit EpochPause(EpochGuard& guard) : guard_(guard) { guard_.End(); }
  ~EpochPause() { guard_.Begin(); }
  EpochPause(const EpochPause&) = delete;
  EpochPause& operator=(const EpochPause&) = delete;

 private:
  EpochGuard& guard_;
};

// Retire schedules `free(object)` to run after all EpochGuards that exist now have ended. `free`
// runs on whichever thread later calls Retire, ends an EpochGuard or calls DrainRetired. `free`
// must not block, but may call Retire.
//
// By default, an object is freed as soon as the last guard that might see it ends. However,
// checking for active guards reads every thread's epoch record, which causes a cache miss for every
// reader. A caller that retires many small objects should therefore pass the object's size in
// `bytes`. The check is then deferred until 64 objects or 256 KiB have accumulated.
//
// When thousands of objects are pending, Retire yields or sleeps briefly. This backpressure keeps
// many threads from retiring objects faster than one thread can free them.
//
// REQUIRES: `object` is already unreachable for new readers.
inline constexpr std::size_t kRetireGatherBytes = 256u << 10;
inline constexpr std::size_t kRetireGatherObjects = 64;
void Retire(void* object, void (*free)(void*), std::size_t bytes = kRetireGatherBytes);

// Frees all objects that were passed to Retire before this call. If their `free` functions pass
// further objects to Retire, those are freed too. The call blocks until the EpochGuards that might
// see these objects have ended. Closing a database calls this function, so that no object outlives
// its database. Do not call this function while holding an EpochGuard or from a `free` function.
void DrainRetired();
// Works like DrainRetired, with two differences. It gives up after the time `longest`, and it does
// not wait for objects that are retired during the call.
void DrainRetiredWithin(std::chrono::milliseconds longest);
// Returns true if the calling thread holds an EpochGuard, or is running the `free` function of an
// object that was passed to Retire.
bool UnderEpochGuard();

// Returns the number of objects that have been passed to Retire but not yet freed.
std::uint64_t RetiredCount();

}  // namespace beachdb
