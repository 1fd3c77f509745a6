// Lets an object detect that it is being used in a forked child of the process that created it.
//
// A child starts with a copy of its parent's memory but without the parent's other threads. It
// shares files, locks, file mappings and kernel queues with the parent. An object that uses any of
// these must do nothing in the child, especially in its destructor. Such an object keeps a
// HomeProcess and checks IsHere first.
//
// To tell processes apart, each one is assigned a generation number that differs from those of its
// ancestors. The number is stored in a page that the kernel zeroes in every child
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
// A memory page that holds the process's generation number, which distinguishes a forked child from
// its parent. The number is 0 until one is assigned, and is reset to 0 in a forked child.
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
  // Returns a kShutDown error which says that the object named `what` belongs to the parent process
  // and cannot be used in this forked child. REQUIRES: !IsHere().
  Error Refusal(std::string_view what) const;

 private:
  // The generation number of the process that created this object. A forked child has a different
  // number.
  std::uint32_t number_;
  int pid_;
};

// Deliberately leaks an object that a forked child inherited from its parent, so that its
// destructor never runs. The memory stays reachable, so that leak checkers do not report it.
template <typename T>
void LetBe(std::unique_ptr<T> object) noexcept {
  home_process_internal::KeepReachable(object.release());
}

// Destroys `object` if this process created it. In a forked child, leaks the object instead (see
// LetBe), because its destructor could affect the parent's files. T must have an IsHere method.
template <typename T>
void DestroyAtHome(std::unique_ptr<T> object) noexcept {
  if (object != nullptr && !object->IsHere()) LetBe(std::move(object));
}

// Registers `forget` as a fork handler, which runs in each child process immediately after fork(2).
// Use the handler to reset thread-local state. REQUIRES: `forget` does nothing except write to
// memory.
void ForgetInChildren(void (*forget)());

}  // namespace beachdb
