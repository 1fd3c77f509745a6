#include "io/private_descriptors.h"

#include <unistd.h>

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/home_process.h"

namespace beachdb {
namespace {

constexpr std::size_t kWordBits = 64;
// The size of the descriptor bitmap, in 64-bit words. It covers 2^20 descriptors, which is the
// kernel's usual limit (fs.nr_open).
constexpr std::size_t kWords = (1u << 20) / kWordBits;

// A bitmap of the descriptors that must be closed in a forked child, indexed by descriptor number.
// The unused part of the array is never touched, so it uses no physical memory.
constinit std::array<std::atomic<std::uint64_t>, kWords> ours{};
constinit std::atomic<std::size_t> words_used{0};

void CloseAll() {
  for (std::size_t i = 0; i < words_used.load(); ++i) {
    for (std::uint64_t bits = ours[i].exchange(0); bits != 0; bits &= bits - 1) {
      ::close(static_cast<int>(i * kWordBits) + std::countr_zero(bits));
    }
  }
}

std::uint64_t BitOf(int fd) {
  return std::uint64_t{1} << (static_cast<std::size_t>(fd) % kWordBits);
}
std::size_t WordOf(int fd) { return static_cast<std::size_t>(fd) / kWordBits; }

}  // namespace

void KeepPrivate(int fd) {
  static std::once_flag prepared;
  std::call_once(prepared, ForgetInChildren, CloseAll);
  const std::size_t word = WordOf(fd);
  if (word >= kWords) return;
  std::size_t used = words_used.load();
  while (used <= word && !words_used.compare_exchange_weak(used, word + 1)) {
  }
  ours[word].fetch_or(BitOf(fd));
}

// Removes `fd` from the set of descriptors that are closed in forked children, and then closes
// `fd`. The order matters, because another thread may get the same descriptor number immediately
// after the close.
void ClosePrivate(int fd) {
  if (WordOf(fd) < kWords) ours[WordOf(fd)].fetch_and(~BitOf(fd));
  ::close(fd);
}

}  // namespace beachdb
