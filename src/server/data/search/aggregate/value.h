// The values in the rows of an aggregation. Texts and lists are immutable and shared, so a copy is
// cheap, and their memory counts once, until the last copy is destroyed.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "beachdb/result.h"
#include "search/aggregate/meter.h"

namespace beachdb::search::aggregate {

class Value {
 public:
  // A reply omits a missing value, and shows a null.
  enum class Kind : std::uint8_t { kMissing, kNull, kNumber, kText, kList };

  Value() = default;  // It is missing.
  static Value Null() { return Value(nullptr); }
  static Value Number(double number) { return Value(number); }
  static Value Boolean(bool is_true) { return Number(is_true ? 1 : 0); }
  static Result<Value> Text(Meter& meter, std::string_view text);
  // Returns a text that no meter counts, for the literals of a plan.
  static Value Literal(std::string text);

  Kind kind() const { return static_cast<Kind>(state_.index()); }
  bool is_absent() const { return kind() <= Kind::kNull; }
  // Each of these functions requires that the value has its kind.
  double number() const { return std::get<double>(state_); }
  std::string_view text() const { return std::get<SharedText>(state_)->text; }
  // Returns the elements of a list, or else the value itself. An element is never a list.
  std::span<const Value> elements() const;

  // Returns whether the value is a number other than 0, or a text or list that is not empty.
  bool IsTrue() const;
  // Returns the number, or the number that a text spells.
  std::optional<double> ToNumber() const;
  // Returns the work of reading the whole value.
  std::uint64_t work() const;

  // Orders values by their kind, and then by their contents. NaN follows all other numbers.
  std::weak_ordering operator<=>(const Value& other) const;
  bool operator==(const Value& other) const { return std::is_eq(*this <=> other); }

 private:
  friend class ListBuilder;
  struct TextBody {
    Allowance allowance;
    std::string text;
  };
  struct ListBody;
  using SharedText = std::shared_ptr<const TextBody>;
  using SharedList = std::shared_ptr<const ListBody>;
  using State = std::variant<std::monostate, std::nullptr_t, double, SharedText, SharedList>;

  explicit Value(State state) : state_(std::move(state)) {}

  State state_;
};

// Collects the elements of a list, none of which may be a list.
class ListBuilder {
 public:
  Status Append(Meter& meter, Value element);
  void Replace(std::size_t i, Value element);
  std::size_t size() const { return elements_.size(); }
  // Returns the list, in constant time.
  Result<Value> Finish(Meter& meter) &&;

 private:
  Allowance allowance_;
  std::vector<Value> elements_;
  std::uint64_t work_ = 0;
};

// A plan gives each value of a row its position.
using Slot = std::uint32_t;
using Values = std::vector<Value>;

// Formats a number as Redis does in aggregations: an integer of up to 64 bits with all its digits,
// and any other number with 12 significant digits.
std::string FormatNumber(double number);

}  // namespace beachdb::search::aggregate
