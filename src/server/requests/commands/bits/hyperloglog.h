// A HyperLogLog estimates the number of distinct elements that were added to it, with a standard
// error of 0.81%. It is stored as a string in the format of Redis, and uses the same hash function
// and estimator, so both servers can read each other's values and give the same counts.
//
//   offset  size  field
//        0     4  "HYLL"
//        4     1  encoding: 0 for dense, 1 for sparse
//        5     3  zeros
//        8     8  the cached count, little-endian; its highest bit is set if it is out of date
//       16        the 16,384 registers
//
// The dense encoding has six bits for each register, starting at the least significant bit of each
// byte. The sparse encoding is a sequence of runs that together cover all registers:
//
//   00nnnnnn           n + 1 registers are 0
//   01nnnnnn nnnnnnnn  n + 1 registers are 0
//   1vvvvvnn           n + 1 registers are v + 1
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::service {

class HyperLogLog {
 public:
  static constexpr std::size_t kRegisters = 16384;

  // The effect of one element: register `index` must be at least `rank`.
  struct Observation {
    std::size_t index = 0;
    std::uint8_t rank = 0;
  };
  static Observation Observe(std::string_view element);

  // Returns WRONGTYPE unless `stored` has a valid header, and the right size if it is dense.
  static Status CheckHeader(std::string_view stored);
  // The next four functions access a stored value without decoding it. REQUIRES: CheckHeader has
  // accepted the value. Covers and AddToDense also require the dense encoding.
  static bool IsDense(std::string_view stored);
  static std::optional<std::int64_t> CachedCount(std::string_view stored);
  static bool Covers(std::string_view stored, Observation observation);
  static void AddToDense(std::string& stored, Observation observation);

  // Adds all elements of a stored value. Returns WRONGTYPE or INVALIDOBJ if the value is malformed.
  Status Merge(std::string_view stored);
  // Adds an element, and returns whether a register has changed.
  bool Add(Observation observation);
  std::int64_t Count() const;
  // Returns the stored form, without a cached count. It is sparse if that takes at most 3,000 bytes
  // and no merged value was dense.
  std::string Encode() const;

 private:
  using Histogram = std::array<std::uint32_t, 64>;  // the number of registers with each rank

  Histogram CountRanks() const;
  Status MergeSparse(std::string_view runs);
  // Appends the runs to a header. Returns false if the registers need the dense encoding.
  bool AppendSparse(std::string& out) const;

  std::array<std::uint8_t, kRegisters> registers_ = {};
  // One bit for each register that Add has raised. A sparse value then need not search for them.
  std::array<std::uint64_t, kRegisters / 64> raised_ = {};
  bool is_dense_ = false;
};

}  // namespace beachdb::service
