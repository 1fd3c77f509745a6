// Reads compact text, the result of Parse. A "value" is a view of exactly one value in such text.
//
// Each function makes at most one pass over its argument, and the caller counts that work. Text
// that is not compact gives meaningless results, but no function reads beyond its argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace beachdb::json {

// The number of arrays and objects that may enclose each other.
inline constexpr std::size_t kDepthMax = 128;

enum class Kind : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

// Returns the kind of the value at the start of `text`.
Kind KindOf(std::string_view text);
inline bool IsContainer(std::string_view text) {
  return text.starts_with('[') || text.starts_with('{');
}
// Returns the name that JSON.TYPE reports, which tells an "integer" from any other "number".
std::string_view TypeName(std::string_view value);

// Returns the value at the start of `text`, which may continue after it.
std::string_view FirstValue(std::string_view text);
// Returns how deeply the arrays and objects of a value nest. It is 0 for a scalar.
std::size_t DepthOf(std::string_view value);

// An element of an array, or a member of an object.
struct Item {
  std::string_view name;  // a string value, with its quotes; empty for an element
  std::string_view value;
};

// Iterates over the items of an array or object. A scalar has none.
//
//   for (const Item& item : Items(object)) use(Unquote(item.name), item.value);
class Items {
 public:
  struct End {};

  explicit Items(std::string_view container) {
    if (!IsContainer(container)) return;
    has_names_ = container.front() == '{';
    rest_ = container;
    ++*this;
  }

  Items begin() const { return *this; }
  static End end() { return {}; }
  bool operator==(End /*end*/) const { return item_.value.empty(); }
  const Item& operator*() const { return item_; }
  Items& operator++();

 private:
  std::string_view rest_;  // It starts with the bracket or comma before the next item.
  Item item_;
  bool has_names_ = false;
};

// Returns the number of items of an array or object.
std::size_t CountItems(std::string_view container);

// Returns the UTF-8 bytes of a string value.
std::string Unquote(std::string_view string);
// Returns the string value for these bytes. REQUIRES: they are valid UTF-8.
std::string Quote(std::string_view bytes);
// Appends one byte of a string in its only spelling: quotes, backslashes and control characters
// have their shortest escape, and all other bytes have none.
void AppendEscaped(std::string& out, char byte);

// Returns the double that is nearest to a number value.
double ToDouble(std::string_view number);
// Returns nullopt unless the value is a number without a fraction or exponent that fits 64 bits.
std::optional<std::int64_t> ToInteger(std::string_view value);
// Returns the shortest number value for a double. It has a fraction or an exponent, as in "3.0".
// REQUIRES: the number is finite.
std::string FromDouble(double number);

}  // namespace beachdb::json
