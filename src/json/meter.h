// The interface through which this layer reports its work and its memory to the caller's limits.
#pragma once

#include <cstddef>
#include <cstdint>

#include "beachdb/result.h"

namespace beachdb::json {

// The work for one value, in addition to its bytes.
inline constexpr std::uint64_t kValueWork = 16;

// A function that gets an error from its meter stops, and returns that error unchanged.
class Meter {
 public:
  virtual ~Meter() = default;
  // Counts work, at roughly one unit per nanosecond or byte.
  virtual Status Spend(std::uint64_t units) = 0;
  // Counts memory that is about to be allocated.
  virtual Status Hold(std::size_t bytes) = 0;
};

// A meter without limits.
class Unmetered final : public Meter {
 public:
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
};

// Reports to any object that has the functions Spend and Hold, and that outlives the meter.
template <typename Account>
class MeterOf final : public Meter {
 public:
  explicit MeterOf(Account& account) : account_(account) {}
  Status Spend(std::uint64_t units) override { return account_.Spend(units); }
  Status Hold(std::size_t bytes) override { return account_.Hold(bytes); }

 private:
  Account& account_;
};

// Makes room for `more` further items in a vector or string, and counts the memory first.
template <typename Container>
Status MakeRoom(Container& items, std::size_t more, Meter& meter) {
  if (items.size() + more <= items.capacity()) return OkStatus();
  const std::size_t capacity = more + 2 * items.size();
  Status held = meter.Hold((capacity - items.capacity()) * sizeof(typename Container::value_type));
  if (held.ok()) items.reserve(capacity);
  return held;
}

}  // namespace beachdb::json
