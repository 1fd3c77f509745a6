#include "base/home_process.h"

#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <mutex>
#include <new>
#include <string>

namespace beachdb {

namespace home_process_internal {
namespace {

// The most recently assigned generation number. A generation number distinguishes a forked child
// from its ancestor processes. The child inherits this counter and increments it to get its own
// number, which therefore differs from the number of every ancestor.
constinit std::atomic<std::uint32_t> last_number{0};

void EmptyInChildren() {
  // Ask the kernel to zero `page`, which holds this process's generation number, in every forked
  // child. madvise fails before Linux 4.14, or if the page is not private anonymous memory. As a
  // fallback, the fork handler below also zeroes the number.
  //
  // Some ARM64 kernels have larger pages. The advice would then also zero neighbouring variables.
  if (static_cast<std::size_t>(::getpagesize()) == sizeof page) {
    ::madvise(&page, sizeof page, MADV_WIPEONFORK);
  }
  ForgetInChildren([] { page.running.store(0, std::memory_order_relaxed); });
}

struct Kept {
  void* object;
  Kept* next;
};
constinit std::atomic<Kept*> newest_kept{nullptr};

}  // namespace

std::uint32_t RunningProcess() {
  std::uint32_t running = page.running.load(std::memory_order_acquire);
  if (running != 0) return running;
  static std::once_flag prepared;
  std::call_once(prepared, EmptyInChildren);
  const std::uint32_t fresh = last_number.fetch_add(1) + 1;
  return page.running.compare_exchange_strong(running, fresh) ? fresh : running;
}

void KeepReachable(void* object) noexcept {
  auto* const kept = new (std::nothrow) Kept{object, newest_kept.load()};
  if (kept == nullptr) return;
  while (!newest_kept.compare_exchange_weak(kept->next, kept)) {
  }
}

}  // namespace home_process_internal

HomeProcess::HomeProcess() : number_(home_process_internal::RunningProcess()), pid_(::getpid()) {}

Error HomeProcess::Refusal(std::string_view what) const {
  return {Code::kShutDown, std::string(what) + " belongs to process " + std::to_string(pid_) +
                               ", and this one (" + std::to_string(::getpid()) +
                               ") was forked from it: open it here, after the fork"};
}

void ForgetInChildren(void (*forget)()) {
  if (::pthread_atfork(nullptr, nullptr, forget) != 0) throw std::bad_alloc();
}

}  // namespace beachdb
