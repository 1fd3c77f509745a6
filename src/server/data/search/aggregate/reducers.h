// The reducers of GROUPBY, which compute one value from the rows of a group.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/random.h"
#include "beachdb/result.h"
#include "search/aggregate/expression.h"
#include "search/aggregate/meter.h"
#include "search/aggregate/value.h"

namespace beachdb::search::aggregate {

struct SortKey {
  Slot slot = 0;
  bool is_descending = false;

  // Compares two values of the slot. A missing value or a null is last in both directions.
  std::weak_ordering Compare(const Value& left, const Value& right) const;
};

struct Reducer;

// The state of one reducer in one group.
class Accumulator {
 public:
  struct Context {
    const Reducer& reducer;
    Meter& meter;
    Random& random;
  };

  virtual ~Accumulator() = default;
  virtual Status Add(const Values& row, const Context& context) = 0;
  // Returns the result in constant time, so that even a large group needs no pause. Call it once.
  virtual Result<Value> Finish(const Context& context) = 0;
};

struct Reducer {
  static constexpr std::size_t kSampleSizeMax = 1000;
  // No accumulator is larger before its first row. Each one counts its further memory itself.
  static constexpr std::size_t kAccumulatorBytes = 128;

  // Parses the name and the counted arguments of REDUCE. Returns kInvalidArgument if they are
  // malformed, or if the reducer is not supported.
  static Result<Reducer> Parse(std::string_view name, std::span<const std::string_view> arguments,
                               Scope& scope);

  std::unique_ptr<Accumulator> (*new_accumulator)() = nullptr;
  Slot slot = 0;
  double number = 0;               // the quantile, or the size of a sample
  std::optional<SortKey> by = {};  // of FIRST_VALUE
};

// Returns the name of a property without its optional "@".
inline std::string_view PropertyName(std::string_view word) {
  return word.substr(word.starts_with('@') ? 1 : 0);
}

// Returns the work of finding a key in a tree of this size.
std::uint64_t SearchWork(std::uint64_t key_work, std::size_t tree_size);

}  // namespace beachdb::search::aggregate
