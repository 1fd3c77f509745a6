// Lets an object detect that it is being used in a forked child of the process that created it.
//
// A child starts with a copy of its parent's memory but without the parent's other threads. It
// shares files, locks, file mappings and kernel queues with the parent. An object that uses any of
// these must do nothing in the child, especially in its destructor. Such an object keeps a
// HomeProcess and checks IsHere first.
//
// Each process stores its own generation number in a page that the kernel zeroes in every child
// (MADV_WIPEONFORK), however the child is created. If the kernel does not support that, a fork
// handler zeroes the number.
//
// All functions are thread-safe. IsHere costs one load.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "beachdb/result.h"

namespace beachdb {

namespace home_process_internal {

inline constexpr std::size_t kPageBytes = 4096;
// Holds the generation number of this process, or 0 if none has been assigned yet.
struct alignas(kPageBytes) Page {
  std::atomic<std::uint32_t> running{0};
};
inline constinit Page page;

std::uint32_t RunningProcess();
void KeepReachable(void* object) noexcept;

}  // namespace home_process_internal

class HomeProcess {
 public:
  HomeProcess();

  bool IsHere() const {
    return home_process_internal::page.running.load(std::memory_order_relaxed) == number_;
  }
  // Returns the error which explains that `what` cannot be used in a forked child. REQUIRES:
  // !IsHere().
  Error Refusal(std::string_view what) const;

 private:
  std::uint32_t number_;  // generation of the creating process; unique among its ancestors
  int pid_;
};

// Releases an object that was inherited from the parent process without destroying it. The memory
// stays reachable, so that leak checkers do not report it.
template <typename T>
void LetBe(std::unique_ptr<T> object) noexcept {
  home_process_internal::KeepReachable(object.release());
}

// Destroys `object` if its IsHere method returns true. Otherwise passes it to LetBe.
template <typename T>
void DestroyAtHome(std::unique_ptr<T> object) noexcept {
  if (object != nullptr && !object->IsHere()) LetBe(std::move(object));
}

// Registers `forget` to run first in every child that fork(2) creates from now on. It is meant for
// resetting thread-local state. REQUIRES: `forget` does nothing but store to memory.
void ForgetInChildren(void (*forget)());

}  // namespace beachdb
