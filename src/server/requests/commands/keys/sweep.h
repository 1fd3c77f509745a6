// The limits of one BEACH.SWEEP, which the sweeper (daemon/sweeper.h) needs to divide its work.
#pragma once

#include <cstdint>

namespace beachdb::service {

inline constexpr std::uint64_t kBodiesPerSweep = 256;
inline constexpr std::uint64_t kKeysPerSweep = 512;

}  // namespace beachdb::service
