// Provides the pause for one iteration of a spin loop.
#pragma once

namespace beachdb {

// Delays the calling thread for a few dozen cycles, without a system call.
inline void CpuRelax() {
#if defined(__x86_64__)
  __builtin_ia32_pause();
#elif defined(__aarch64__)
  asm volatile("isb");  // the instruction yield causes no delay on most ARM64 processors
#endif
}

}  // namespace beachdb
