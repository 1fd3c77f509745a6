// A thread of execution that runs only between explicit switches, which need no system call.
//
// All fibers that switch to each other run on one kernel thread. Unlike the fibers of most
// libraries, each also has its own thread-local variables, which the engine, Rust, malloc and C++
// exceptions rely on. A fiber gets them by borrowing a real thread:
//   1. The new thread moves to a small spare stack and sleeps there. It thereby lends its own
//      stack, with the guard page, and its thread-local storage.
//   2. A switch exchanges the registers and the stack, with Boost.Context, and also the register
//      that points to the thread-local storage.
//   3. When the body has returned, the thread wakes on its own stack and exits as usual, which
//      destroys its thread-local objects.
//
// The sanitizers find their state of a thread through the same register. They therefore see
// ordinary threads, and need no annotations. The kernel sees only one, so fibers share its signal
// mask, priority and ID, and a debugger shows the stack of only the running fiber.
//
// Only the running fiber may use a Fiber. x86-64 and ARM64 are supported.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include <boost/context/detail/fcontext.hpp>

namespace beachdb {

class Fiber {
 public:
  // Represents the calling thread, on whose kernel thread the other fibers will run.
  Fiber();
  // Creates a fiber that runs `body` after the first switch to it. `body` returns the fiber that
  // runs after this one has ended.
  explicit Fiber(std::function<Fiber&()> body);
  // Waits until the borrowed thread has exited.
  // REQUIRES: the body, if there is one, has returned.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs `next`, and returns when a fiber switches back to this one.
  // REQUIRES: this fiber is running, and `next` is another one that has not ended.
  void SwitchTo(Fiber& next);

 private:
  enum class Loan : std::uint32_t { kRequested, kGranted, kReturned };
  struct SpareStack;

  void Main(const std::function<Fiber&()>& body);
  void Lend(void* spare_stack_top);
  static void SleepDuringLoan(boost::context::detail::transfer_t from);
  void Jump(Fiber& next);
  static void Arrive(boost::context::detail::transfer_t from);
  void SetLoan(Loan loan);
  void AwaitEndOf(Loan loan);

  boost::context::detail::fcontext_t context_ = nullptr;  // valid while the fiber is not running
  void* thread_pointer_ = nullptr;
  // This is a futex word. It is no std::atomic, whose methods the sanitizers would instrument.
  Loan loan_ = Loan::kRequested;
  bool ended_ = false;
  // A release and an acquire of this variable show ThreadSanitizer that a switch orders accesses.
  std::atomic<bool> resumed_{false};
  std::unique_ptr<SpareStack> spare_stack_;
  std::thread thread_;
};

}  // namespace beachdb
