// Counts the work and the memory of one aggregation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

#include "beachdb/result.h"

namespace beachdb::search::aggregate {

// A subclass connects the meter to the limits of a command.
// Lifetime: a meter must outlive all values and pipelines that use it.
class Meter {
 public:
  // An aggregation pauses only between rows, so the work on one row has a limit.
  static constexpr std::uint64_t kRowWorkMax = 64u << 20;

  virtual ~Meter() = default;

  void BeginRow() { row_work_ = 0; }
  // Counts work on the current row. Returns kNotSupported beyond kRowWorkMax.
  Status Spend(std::uint64_t units);
  // Returns whether the aggregation should pause.
  virtual bool ShouldYield() = 0;

  std::size_t used_bytes() const { return used_bytes_; }

 private:
  friend class Allowance;

  virtual Status ChargeWork(std::uint64_t units) = 0;
  // Charges memory until the end of the command. The meter reuses memory that was freed, so the
  // sum of these calls is the peak of used_bytes().
  virtual Status ChargeMemory(std::size_t bytes) = 0;

  std::uint64_t row_work_ = 0;
  std::size_t used_bytes_ = 0;
  std::size_t charged_bytes_ = 0;
};

// The memory of one object. It counts in a meter until the allowance is destroyed.
class Allowance {
 public:
  Allowance() = default;
  Allowance(Allowance&& other) noexcept
      : meter_(other.meter_), bytes_(std::exchange(other.bytes_, 0)) {}
  Allowance& operator=(Allowance&& other) noexcept {
    std::swap(meter_, other.meter_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~Allowance() {
    if (bytes_ != 0) meter_->used_bytes_ -= bytes_;
  }

  // Counts memory that the caller is about to allocate. REQUIRES: all calls name the same meter.
  Status Grow(Meter& meter, std::size_t bytes);

 private:
  Meter* meter_ = nullptr;
  std::size_t bytes_ = 0;
};

// The memory of an allocation or of a node in a tree, beyond its contents.
inline constexpr std::size_t kNodeBytes = 48;
// The work of one operation on a value, beyond one unit for each of its bytes.
inline constexpr std::uint64_t kValueWork = 32;

}  // namespace beachdb::search::aggregate
