// Assertion macros that abort the process. Use them only to detect bugs, never for bad input or
// disk errors.
//
// CHECK is enabled in every build, so its condition must be cheap. INVARIANT is for expensive
// conditions and is evaluated only in test, fuzz and simulation builds. Its condition is still
// compiled in every build, so that it stays valid code.
#pragma once

namespace beachdb {

[[noreturn]] void CheckFailed(const char* file, int line, const char* condition);

#if defined(BEACHDB_INVARIANTS) && BEACHDB_INVARIANTS
inline constexpr bool kInvariants = true;
#else
inline constexpr bool kInvariants = false;
#endif

}  // namespace beachdb

#define CHECK(condition)                                                                      \
  (__builtin_expect(!(condition), 0) ? ::beachdb::CheckFailed(__FILE__, __LINE__, #condition) \
                                     : static_cast<void>(0))

#define INVARIANT(condition)                                \
  do {                                                      \
    if constexpr (::beachdb::kInvariants) CHECK(condition); \
  } while (false)
