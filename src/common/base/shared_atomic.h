// SharedAtomic is an atomic variable for lock-free code whose correctness depends on the order of
// its accesses. In simulation tests, the scheduler may switch threads before each access to a
// SharedAtomic. This exposes ordering bugs without any annotations in the calling code. In
// production builds (without BEACHDB_INVARIANTS), SharedAtomic is an alias of std::atomic.
//
// Like loom and PCT (Burckhardt et al. 2010), the simulation makes its scheduling choices at the
// accesses that other threads can observe.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/check.h"

namespace beachdb {

// An interface through which the deterministic test scheduler (sim/sim_scheduler.h) intercepts
// atomic accesses, spin loops and futex calls, so that it can switch threads there.
class MeetingHook {
 public:
  // Marks a point at which the scheduler may switch to another thread.
  virtual void Point() = 0;
  // Lets other simulated threads run. Call it from a spin loop that waits for another thread.
  virtual void GiveWay() = 0;
  // Simulates a futex wait. If `word` still holds `value`, sleeps until Woken is called for `word`.
  virtual void Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) = 0;
  virtual void Woken(const std::atomic<std::uint32_t>& word) = 0;

 protected:
  ~MeetingHook() = default;
};
// Points to the test scheduler if the calling thread is a simulated thread. It is nullptr on all
// other threads.
inline constinit thread_local MeetingHook* meeting_hook = nullptr;

// In a simulation test, lets the scheduler switch to another thread at this point. Otherwise does
// nothing.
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
