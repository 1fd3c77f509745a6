#include "io/guarded_copy.h"

#include <sys/uio.h>
#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <type_traits>

#include "base/crc32c.h"
#include "base/crc32c_joiner.h"

#if defined(__x86_64__) || defined(__aarch64__)

namespace beachdb::guarded_copy_internal {

// Copy is the assembly routine defined below. If the routine raises SIGBUS, the signal handler
// jumps to the label kFailed, which makes the routine return false. That jump is safe from any
// instruction, because the routine has no stack frame.
[[gnu::visibility("hidden")]] bool Copy(char* to, const char* from,
                                        std::size_t size) asm("beachdb_copy");
// CopyLanes exists only on x86-64, and is guarded in the same way. It copies three consecutive
// lanes of kLane bytes, and extends `states` by them. A state is the complement of a CRC-32C. It
// prefetches the source `ahead` bytes in advance.
constexpr std::size_t kLane = 4096;
[[gnu::visibility("hidden")]] bool CopyLanes(char* to, const char* from, std::uint32_t* states,
                                             std::size_t ahead) asm("beachdb_copy_lanes");
[[gnu::visibility("hidden")]] extern const char kBegin[] asm("beachdb_copy_begin");
[[gnu::visibility("hidden")]] extern const char kEnd[] asm("beachdb_copy_end");
[[gnu::visibility("hidden")]] extern const char kFailed[] asm("beachdb_copy_failed");

}  // namespace beachdb::guarded_copy_internal

// Copies the data from front to back, in 64-byte chunks and then in 16-byte chunks. The last chunk
// is positioned to finish exactly at the last byte, so it may overlap bytes that are already
// copied. Inputs of fewer than 16 bytes are copied byte by byte.
#if defined(__x86_64__)
asm(R"(
  .pushsection .text
  .hidden beachdb_copy, beachdb_copy_begin, beachdb_copy_end, beachdb_copy_failed
  .globl beachdb_copy, beachdb_copy_begin, beachdb_copy_end, beachdb_copy_failed
  .hidden beachdb_copy_lanes
  .globl beachdb_copy_lanes
  .type beachdb_copy, @function
  .balign 64
beachdb_copy:
beachdb_copy_begin:
  .cfi_startproc
  endbr64
  cmpq $16, %rdx
  jb 5f
  leaq -16(%rsi,%rdx), %r8
  leaq -16(%rdi,%rdx), %r9
  subq $64, %rdx
  jb 2f
  .balign 16
1:
  movups (%rsi), %xmm0
  movups 16(%rsi), %xmm1
  movups 32(%rsi), %xmm2
  movups 48(%rsi), %xmm3
  movups %xmm0, (%rdi)
  movups %xmm1, 16(%rdi)
  movups %xmm2, 32(%rdi)
  movups %xmm3, 48(%rdi)
  addq $64, %rsi
  addq $64, %rdi
  subq $64, %rdx
  jae 1b
2:
  addq $48, %rdx
  js 4f
3:
  movups (%rsi), %xmm0
  movups %xmm0, (%rdi)
  addq $16, %rsi
  addq $16, %rdi
  subq $16, %rdx
  jns 3b
4:
  movups (%r8), %xmm0
  movups %xmm0, (%r9)
  movl $1, %eax
  ret
5:
  subq $1, %rdx
  jb 6f
  movzbl (%rsi,%rdx), %eax
  movb %al, (%rdi,%rdx)
  jmp 5b
6:
  movl $1, %eax
  ret

  .macro beachdb_lane_step offset, state
  movups \offset(%rsi), %xmm0
  crc32q \offset(%rsi), \state
  crc32q \offset+8(%rsi), \state
  movups %xmm0, \offset(%rdi)
  .endm
beachdb_copy_lanes:
  endbr64
  movl (%rdx), %r8d
  movl 4(%rdx), %r9d
  movl 8(%rdx), %r10d
  movq %rcx, %r11
  leaq 4096(%rsi), %rcx
  .balign 16
7:
  prefetcht0 (%rsi,%r11)
  prefetcht0 4096(%rsi,%r11)
  prefetcht0 8192(%rsi,%r11)
  .irp step, 0, 16, 32, 48
  beachdb_lane_step \step, %r8
  beachdb_lane_step 4096+\step, %r9
  beachdb_lane_step 8192+\step, %r10
  .endr
  addq $64, %rsi
  addq $64, %rdi
  cmpq %rcx, %rsi
  jne 7b
  .purgem beachdb_lane_step
  movl %r8d, (%rdx)
  movl %r9d, 4(%rdx)
  movl %r10d, 8(%rdx)
  movl $1, %eax
  ret
beachdb_copy_end:
beachdb_copy_failed:
  xorl %eax, %eax
  ret
  .cfi_endproc
  .size beachdb_copy, . - beachdb_copy
  .popsection
)");
#else
asm(R"(
  .pushsection .text
  .hidden beachdb_copy, beachdb_copy_begin, beachdb_copy_end, beachdb_copy_failed
  .globl beachdb_copy, beachdb_copy_begin, beachdb_copy_end, beachdb_copy_failed
  .type beachdb_copy, %function
  .balign 64
beachdb_copy:
beachdb_copy_begin:
  .cfi_startproc
  hint #34  // bti c, in a form that assemblers for ARMv8.0 accept
  cmp x2, #16
  b.lo 5f
  add x3, x1, x2
  add x4, x0, x2
  subs x2, x2, #64
  b.lo 2f
1:
  ldp q0, q1, [x1], #32
  ldp q2, q3, [x1], #32
  stp q0, q1, [x0], #32
  stp q2, q3, [x0], #32
  subs x2, x2, #64
  b.hs 1b
2:
  adds x2, x2, #48
  b.mi 4f
3:
  ldr q0, [x1], #16
  str q0, [x0], #16
  subs x2, x2, #16
  b.pl 3b
4:
  ldur q0, [x3, #-16]
  stur q0, [x4, #-16]
  b 6f
5:
  subs x2, x2, #1
  b.lo 6f
  ldrb w3, [x1, x2]
  strb w3, [x0, x2]
  b 5b
6:
  mov w0, #1
  ret
beachdb_copy_end:
beachdb_copy_failed:
  mov w0, #0
  ret
  .cfi_endproc
  .size beachdb_copy, . - beachdb_copy
  .popsection
)");
#endif

namespace beachdb {
namespace {

// ProgramCounter returns the address at which a signal handler resumes. Ticks reads a cheap counter
// of time. TicksBetweenLooks returns the interval at which each thread calls IsHeard, which is 50
// to 130 microseconds.
#if defined(__x86_64__)
auto& ProgramCounter(ucontext_t& context) { return context.uc_mcontext.gregs[REG_RIP]; }
std::uint64_t Ticks() { return __builtin_ia32_rdtsc(); }
constexpr std::uint64_t TicksBetweenLooks() { return 1u << 18; }
#else
auto& ProgramCounter(ucontext_t& context) { return context.uc_mcontext.pc; }
std::uint64_t Ticks() {
  std::uint64_t ticks = 0;
  asm volatile("mrs %0, cntvct_el0" : "=r"(ticks));
  return ticks;
}
std::uint64_t TicksBetweenLooks() {
  std::uint64_t per_second = 0;
  asm("mrs %0, cntfrq_el0" : "=r"(per_second));
  return per_second >> 14;
}
#endif

struct sigaction before;  // the SIGBUS action that was in place before we installed our handler

bool HasHandler(const struct sigaction& action) {
  return action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN;
}

// Returns whether the signal was sent asynchronously, rather than caused by a failed memory access.
bool IsSent(const siginfo_t& info) { return info.si_code <= 0 || info.si_code == BUS_MCEERR_AO; }

// Handles a SIGBUS that our copy routine did not cause, by forwarding the signal to the previously
// installed handler or action. The application then behaves as if our handler had not been
// installed.
void PassOn(int signal, siginfo_t* info, void* context) {
  if (before.sa_handler == SIG_IGN && IsSent(*info)) return;
  if (!HasHandler(before) || (before.sa_flags & SA_RESETHAND) != 0) {
    struct sigaction none {};
    none.sa_handler = SIG_DFL;
    ::sigaction(signal, &none, nullptr);
  }
  if (!HasHandler(before)) {
    // If the signal was sent by kill(2) or a similar call, raise the signal again. When this
    // handler returns, the kernel delivers the new signal and takes the default action.
    if (IsSent(*info)) ::raise(signal);
    // If a memory access caused the signal, returning from the handler repeats the access. The
    // access faults again, and this time the default action ends the process.
    return;
  }
  if ((before.sa_flags & SA_SIGINFO) == 0) return before.sa_handler(signal);
  before.sa_sigaction(signal, info, context);
}

void OnBusError(int signal, siginfo_t* info, void* context) {
  auto& instruction = ProgramCounter(*static_cast<ucontext_t*>(context));
  const auto within = static_cast<std::uintptr_t>(instruction) -
                      reinterpret_cast<std::uintptr_t>(guarded_copy_internal::kBegin);
  const auto size =
      static_cast<std::uintptr_t>(guarded_copy_internal::kEnd - guarded_copy_internal::kBegin);
  if (IsSent(*info) || within >= size) return PassOn(signal, info, context);
  instruction = static_cast<std::remove_reference_t<decltype(instruction)>>(
      reinterpret_cast<std::uintptr_t>(guarded_copy_internal::kFailed));
}

bool HandleBusErrors() {
  if (::sigaction(SIGBUS, nullptr, &before) != 0) return false;
  struct sigaction action {};
  action.sa_sigaction = OnBusError;
  // Give our SIGBUS handler the signal mask and flags of the previous handler. When we forward a
  // signal, the previous handler then runs under the conditions that it expects.
  action.sa_mask = before.sa_mask;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK |
                    (HasHandler(before) ? before.sa_flags & (SA_RESTART | SA_NODEFER) : SA_RESTART);
  return ::sigaction(SIGBUS, &action, nullptr) == 0;
}

// Returns whether a SIGBUS in this thread would reach our handler. The first call installs the
// handler.
bool IsHeard() {
  static const bool handled = HandleBusErrors();
  if (!handled) return false;
  struct sigaction now {};
  sigset_t blocked;
  return ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked) == 0 &&
         sigismember(&blocked, SIGBUS) == 0 && ::sigaction(SIGBUS, nullptr, &now) == 0 &&
         (now.sa_flags & SA_SIGINFO) != 0 && now.sa_sigaction == OnBusError;
}

struct Look {
  std::uint64_t at = 0;
  bool heard = false;
};
constinit thread_local Look last_look;

bool IsGuarded() {
  const std::uint64_t now = Ticks();
  if (now - last_look.at > TicksBetweenLooks()) [[unlikely]]
    last_look = {now, IsHeard()};
  return last_look.heard;
}

}  // namespace

bool GuardedCopy(char* to, const char* from, std::size_t size) {
  return IsGuarded() && guarded_copy_internal::Copy(to, from, size);
}

bool GuardedCopyWithCrc(char* to, const char* from, std::size_t size, std::uint32_t* crc) {
  if (!IsGuarded()) return false;
#if defined(__x86_64__)
  using guarded_copy_internal::kLane;
  static const crc32c::Joiner kJoiner(kLane);
  for (; size >= 3 * kLane; size -= 3 * kLane, from += 3 * kLane, to += 3 * kLane) {
    std::array<std::uint32_t, 3> states{~*crc, ~0u, ~0u};
    // Prefetch the next three lanes, or as much as is left to copy. The CPU's own prefetching stops
    // at the end of each page.
    const std::size_t ahead = std::min(size - 3 * kLane, 3 * kLane);
    if (!guarded_copy_internal::CopyLanes(to, from, states.data(), ahead)) return false;
    *crc = kJoiner.Join(kJoiner.Join(~states[0], ~states[1]), ~states[2]);
  }
#endif
  if (!guarded_copy_internal::Copy(to, from, size)) return false;
  *crc = crc32c::Extend(*crc, {to, size});
  return true;
}

#else

namespace beachdb {

bool GuardedCopy(char* /*to*/, const char* /*from*/, std::size_t /*size*/) { return false; }

bool GuardedCopyWithCrc(char* to, const char* from, std::size_t size, std::uint32_t* crc) {
  if (!GuardedCopy(to, from, size)) return false;
  *crc = crc32c::Extend(*crc, {to, size});
  return true;
}

#endif

// NOLINTNEXTLINE(readability-non-const-parameter): the kernel writes there
bool CopyByKernel(char* to, const char* from, std::size_t size) {
  const iovec into{to, size};
  const iovec out_of{const_cast<char*>(from), size};
  return ::process_vm_readv(::getpid(), &into, 1, &out_of, 1, 0) == static_cast<ssize_t>(size);
}

}  // namespace beachdb
