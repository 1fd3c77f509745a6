// An atomic number for counters and for settings that can change at run time.
#pragma once

#include <atomic>
#include <cstdint>

namespace beachdb::service {

// An atomic 64-bit integer whose operations all use relaxed memory order. It is thread-safe, but it
// must not be used to publish other data to another thread. Unlike std::atomic, it can be copied.
class RelaxedAtomic {
 public:
  RelaxedAtomic(std::uint64_t value = 0) : value_(value) {}  // NOLINT(*-explicit-*)
  RelaxedAtomic(const RelaxedAtomic& other) : value_(other) {}
  RelaxedAtomic& operator=(const RelaxedAtomic& other) {
    value_.store(other, std::memory_order_relaxed);
    return *this;
  }
  RelaxedAtomic& operator=(std::uint64_t value) {
    value_.store(value, std::memory_order_relaxed);
    return *this;
  }
  // NOLINTNEXTLINE(*-explicit-*)
  operator std::uint64_t() const { return value_.load(std::memory_order_relaxed); }
  // Adds `n` and returns the new value.
  std::uint64_t Add(std::uint64_t n = 1) {
    return value_.fetch_add(n, std::memory_order_relaxed) + n;
  }
  // Subtracts one.
  void Subtract() { Add(UINT64_MAX); }

 private:
  std::atomic<std::uint64_t> value_;
};

}  // namespace beachdb::service
