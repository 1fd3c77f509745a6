// The process in which an object was made.
//
// A child process begins with a copy of its parent's memory, but has none of its threads, and
// shares with it what lies outside of memory: files, locks, mappings of files, queues of the
// kernel. An object that works with any of these is of no use in a child and must do nothing there,
// in its destructor least of all. So it keeps a HomeProcess and asks it first.
//
// How: the number of the running process stands in a page that the kernel empties in every child
// (MADV_WIPEONFORK), however it is made. Where the kernel cannot, a handler of fork(2) does it.
//
// Thread safety: all of it. Cost: IsHere is one load.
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
// 0: nobody has asked in this process yet.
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
  // Why `what` cannot be used here. REQUIRES: it is another process.
  Error Refusal(std::string_view what) const;

 private:
  std::uint32_t number_;  // unlike that of every process before it in the line of descent
  int pid_;
};

// Lets go of an object of another process without destroying it. Its memory stays, and counts as
// reachable for tools that look for leaks.
template <typename T>
void LetBe(std::unique_ptr<T> object) noexcept {
  home_process_internal::KeepReachable(object.release());
}

// Destroys an object, or lets it be where it is of another process. T::IsHere tells.
template <typename T>
void DestroyAtHome(std::unique_ptr<T> object) noexcept {
  if (object != nullptr && !object->IsHere()) LetBe(std::move(object));
}

// Calls `forget` in every child that fork(2) makes from now on, before anything else runs there.
// For what a thread keeps to itself; REQUIRES: it only stores to memory.
void ForgetInChildren(void (*forget)());

}  // namespace beachdb
