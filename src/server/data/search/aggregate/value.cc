#include "search/aggregate/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "base/try.h"
#include "search/source.h"

namespace beachdb::search::aggregate {

struct Value::ListBody {
  Allowance allowance;
  std::vector<Value> elements;
  std::uint64_t work = 0;
};

Result<Value> Value::Text(Meter& meter, std::string_view text) {
  Allowance allowance;
  RETURN_IF_ERROR(allowance.Grow(meter, kNodeBytes + sizeof(TextBody) + text.size()));
  return Value(std::make_shared<const TextBody>(TextBody{std::move(allowance), std::string(text)}));
}

Value Value::Literal(std::string text) {
  return Value(std::make_shared<const TextBody>(TextBody{{}, std::move(text)}));
}

std::span<const Value> Value::elements() const {
  if (kind() != Kind::kList) return {this, 1};
  return std::get<SharedList>(state_)->elements;
}

bool Value::IsTrue() const {
  if (is_absent()) return false;
  if (kind() == Kind::kNumber) return number() != 0;
  return kind() == Kind::kText ? !text().empty() : !elements().empty();
}

std::optional<double> Value::ToNumber() const {
  if (kind() == Kind::kNumber) return number();
  return kind() == Kind::kText ? ParseFieldNumber(text()) : std::nullopt;
}

std::uint64_t Value::work() const {
  if (kind() == Kind::kList) return kValueWork + std::get<SharedList>(state_)->work;
  return kValueWork + (kind() == Kind::kText ? text().size() : 0);
}

std::weak_ordering Value::operator<=>(const Value& other) const {
  if (kind() != other.kind() || is_absent()) return kind() <=> other.kind();
  if (kind() == Kind::kText) return text() <=> other.text();
  if (kind() == Kind::kNumber) {
    if (number() < other.number()) return std::weak_ordering::less;
    if (number() > other.number()) return std::weak_ordering::greater;
    return std::isnan(number()) <=> std::isnan(other.number());
  }
  return std::get<SharedList>(state_)->elements <=> std::get<SharedList>(other.state_)->elements;
}

Status ListBuilder::Append(Meter& meter, Value element) {
  RETURN_IF_ERROR(allowance_.Grow(meter, 2 * sizeof(Value)));  // A vector doubles its capacity.
  work_ += element.work();
  elements_.push_back(std::move(element));
  return OkStatus();
}

void ListBuilder::Replace(std::size_t i, Value element) {
  work_ = work_ - elements_[i].work() + element.work();
  elements_[i] = std::move(element);
}

Result<Value> ListBuilder::Finish(Meter& meter) && {
  RETURN_IF_ERROR(allowance_.Grow(meter, kNodeBytes + sizeof(Value::ListBody)));
  return Value(std::make_shared<const Value::ListBody>(
      Value::ListBody{std::move(allowance_), std::move(elements_), work_}));
}

std::string FormatNumber(double number) {
  if (std::isnan(number)) return "nan";
  if (number >= -0x1p63 && number < 0x1p63 && number == std::trunc(number))
    return std::to_string(static_cast<std::int64_t>(number));
  std::array<char, 32> text = {};
  char* const begin = text.data();
  return {begin,
          std::to_chars(begin, begin + text.size(), number, std::chars_format::general, 12).ptr};
}

}  // namespace beachdb::search::aggregate
