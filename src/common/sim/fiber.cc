#include "sim/fiber.h"

#include <linux/futex.h>
#include <pthread.h>
#include <sys/auxv.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <utility>

#include "base/check.h"

#ifdef __x86_64__
#include <asm/hwcap2.h>
#include <asm/prctl.h>
#endif

// Marks a function that runs while the thread-local storage changes, or while it is lent to a
// fiber. Such a function must not touch that storage, in which the sanitizers keep their state.
#ifdef __clang__
#define WITHOUT_THREAD_LOCALS \
  __attribute__((noinline, no_sanitize("address", "undefined"), disable_sanitizer_instrumentation))
#else
#define WITHOUT_THREAD_LOCALS \
  __attribute__((noinline, no_sanitize("address", "undefined", "thread")))
#endif

namespace beachdb {
namespace {

namespace fcontext = boost::context::detail;

// A lending thread only calls syscall(), but the dynamic linker saves all registers at a first
// call.
constexpr std::size_t kSpareStackBytes = 32u << 10;

#ifdef __x86_64__
// Valgrind and kernels before 5.9 do not allow the instruction.
const bool kMayWriteFsBase = (::getauxval(AT_HWCAP2) & HWCAP2_FSGSBASE) != 0;
#endif

WITHOUT_THREAD_LOCALS void SetThreadPointer(void* pointer) {
#ifdef __x86_64__
  if (kMayWriteFsBase) {
    asm volatile("wrfsbase %0" : : "r"(pointer) : "memory");
  } else {
    ::syscall(SYS_arch_prctl, ARCH_SET_FS, pointer);
  }
#elif defined(__aarch64__)
  asm volatile("msr tpidr_el0, %0" : : "r"(pointer) : "memory");
#else
#error "Add the instruction that sets the thread pointer on this architecture."
#endif
}

}  // namespace

struct Fiber::SpareStack {
  alignas(16) char bytes[kSpareStackBytes];
};

Fiber::Fiber() : thread_pointer_(__builtin_thread_pointer()), loan_(Loan::kGranted) {}

Fiber::Fiber(std::function<Fiber&()> body)
    : spare_stack_(std::make_unique_for_overwrite<SpareStack>()),
      thread_([this, run = std::move(body)] { Main(run); }) {}

Fiber::~Fiber() {
  if (!thread_.joinable()) return;
  CHECK(ended_);
  thread_.join();
}

void Fiber::SwitchTo(Fiber& next) {
  const int own_errno = errno;  // The wait for a new fiber's thread may set it.
  next.resumed_.store(true, std::memory_order_release);
  Jump(next);
  errno = own_errno;
  CHECK(resumed_.exchange(false, std::memory_order_acquire));
}

// Starts and ends on the borrowed thread. The part between Lend and Jump runs as a fiber.
void Fiber::Main(const std::function<Fiber&()>& body) {
  // A signal handler on the sleeping thread would use the thread-local storage of the fiber.
  sigset_t all;
  ::sigfillset(&all);
  CHECK(::pthread_sigmask(SIG_BLOCK, &all, nullptr) == 0);
  Lend(spare_stack_->bytes + kSpareStackBytes);

  CHECK(resumed_.exchange(false, std::memory_order_acquire));
  Fiber& next = body();
  ended_ = true;
  next.resumed_.store(true, std::memory_order_release);
  Jump(next);
}

// Moves the calling thread to its spare stack. Returns at the first switch to this fiber.
WITHOUT_THREAD_LOCALS void Fiber::Lend(void* spare_stack_top) {
  thread_pointer_ = __builtin_thread_pointer();
  Arrive(fcontext::jump_fcontext(
      fcontext::make_fcontext(spare_stack_top, kSpareStackBytes, SleepDuringLoan), this));
}

WITHOUT_THREAD_LOCALS void Fiber::SleepDuringLoan(fcontext::transfer_t from) {
  Fiber& self = *static_cast<Fiber*>(from.data);
  self.context_ = from.fctx;
  self.SetLoan(Loan::kGranted);
  self.AwaitEndOf(Loan::kGranted);
  fcontext::jump_fcontext(self.context_, nullptr);
}

WITHOUT_THREAD_LOCALS void Fiber::Jump(Fiber& next) {
  next.AwaitEndOf(Loan::kRequested);
  SetThreadPointer(next.thread_pointer_);
  Arrive(fcontext::jump_fcontext(next.context_, this));
}

// Completes a switch for the fiber that has stopped, which could not save its own context.
WITHOUT_THREAD_LOCALS void Fiber::Arrive(fcontext::transfer_t from) {
  auto* const previous = static_cast<Fiber*>(from.data);
  if (previous == nullptr) return;  // A thread has come back from its spare stack.
  previous->context_ = from.fctx;
  if (previous->ended_) previous->SetLoan(Loan::kReturned);
}

WITHOUT_THREAD_LOCALS void Fiber::SetLoan(Loan loan) {
  __atomic_store(&loan_, &loan, __ATOMIC_RELEASE);
  ::syscall(SYS_futex, &loan_, FUTEX_WAKE_PRIVATE, 1, nullptr, nullptr, 0);
}

// A lending thread's wait fails, and thus sets errno, only after the loan has ended.
WITHOUT_THREAD_LOCALS void Fiber::AwaitEndOf(Loan loan) {
  for (;;) {
    Loan now = loan;
    __atomic_load(&loan_, &now, __ATOMIC_ACQUIRE);
    if (now != loan) return;
    ::syscall(SYS_futex, &loan_, FUTEX_WAIT_PRIVATE, loan, nullptr, nullptr, 0);
  }
}

}  // namespace beachdb

#undef WITHOUT_THREAD_LOCALS
