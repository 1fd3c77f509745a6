// SharedAtomic is an atomic variable for lock-free code whose correctness depends on the order of
// its accesses. The simulation may switch threads before each access, which exposes ordering bugs
// without any annotations in the calling code. In builds without invariants, SharedAtomic is an
// alias of std::atomic.
//
// Like loom and PCT (Burckhardt et al. 2010), the simulation makes its scheduling choices at the
// accesses that other threads can observe.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/check.h"

namespace beachdb {

// Lets the simulation intercept lock-free synchronization between threads (see
// sim/sim_scheduler.h).
class MeetingHook {
 public:
  // Marks a point at which the scheduler may switch to another thread.
  virtual void Point() = 0;
  // Yields to other threads. The caller is spinning until another thread makes progress.
  virtual void GiveWay() = 0;
  // Simulates a futex wait. If `word` still holds `value`, sleeps until Woken is called for `word`.
  virtual void Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) = 0;
  virtual void Woken(const std::atomic<std::uint32_t>& word) = 0;

 protected:
  ~MeetingHook() = default;
};
// The calling thread's hook, or nullptr outside the simulation.
inline constinit thread_local MeetingHook* meeting_hook = nullptr;

// Lets the simulation switch to another thread. Does nothing outside the simulation.
inline void SwitchPoint() {
  if constexpr (kInvariants) {
    if (meeting_hook != nullptr) [[unlikely]]
      meeting_hook->Point();
  }
}

#if defined(BEACHDB_INVARIANTS) && BEACHDB_INVARIANTS

template <typename T>
class SharedAtomic : public std::atomic<T> {
 public:
  using Base = std::atomic<T>;
  using Order = std::memory_order;

  constexpr SharedAtomic() = default;
  constexpr SharedAtomic(T value) : Base(value) {}  // NOLINT(*-explicit-*): as the one below
  SharedAtomic(const SharedAtomic&) = delete;
  SharedAtomic& operator=(const SharedAtomic&) = delete;

  T load(Order order = std::memory_order_seq_cst) const {
    SwitchPoint();
    return Base::load(order);
  }
  void store(T value, Order order = std::memory_order_seq_cst) {
    SwitchPoint();
    Base::store(value, order);
  }
  T exchange(T value, Order order = std::memory_order_seq_cst) {
    SwitchPoint();
    return Base::exchange(value, order);
  }
  T fetch_add(T value, Order order = std::memory_order_seq_cst) {
    SwitchPoint();
    return Base::fetch_add(value, order);
  }
  T fetch_sub(T value, Order order = std::memory_order_seq_cst) {
    SwitchPoint();
    return Base::fetch_sub(value, order);
  }
  template <typename... Orders>
  bool compare_exchange_strong(T& expected, T wanted, Orders... orders) {
    SwitchPoint();
    return Base::compare_exchange_strong(expected, wanted, orders...);
  }
  template <typename... Orders>
  bool compare_exchange_weak(T& expected, T wanted, Orders... orders) {
    SwitchPoint();
    return Base::compare_exchange_weak(expected, wanted, orders...);
  }
};

#else

template <typename T>
using SharedAtomic = std::atomic<T>;

#endif

}  // namespace beachdb
