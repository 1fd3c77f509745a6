// An atomic at which threads meet and the order of steps matters: which of two is loaded first,
// what is counted before a word changes. In a simulated world another thread may go on before each
// access, so that a wrong order shows; there is nothing to mark where it is used.
//
// In builds without invariants it is std::atomic and nothing else.
//
// Technique: that of loom and of PCT (Burckhardt et al. 2010): a schedule has its choices at the
// accesses that threads can see of each other.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/check.h"

namespace beachdb {

// What a thread of a simulated world does where threads meet without a lock (sim/sim_scheduler.h).
class MeetingHook {
 public:
  // Another thread may go on here.
  virtual void Point() = 0;
  // The caller goes round in a loop until another thread has done something.
  virtual void GiveWay() = 0;
  // A futex: sleeps if `word` still holds `value`, until somebody says that it was woken.
  virtual void Sleep(const std::atomic<std::uint32_t>& word, std::uint32_t value) = 0;
  virtual void Woken(const std::atomic<std::uint32_t>& word) = 0;

 protected:
  ~MeetingHook() = default;
};
// Of this thread; nullptr in the real world.
inline constinit thread_local MeetingHook* meeting_hook = nullptr;

// Another thread may go on here, in a simulated world.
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
