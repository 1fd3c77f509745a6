#include "search/aggregate/reducers.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <iterator>
#include <limits>
#include <queue>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "search/source.h"

namespace beachdb::search::aggregate {
namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
constexpr double kNotANumber = std::numeric_limits<double>::quiet_NaN();

class Count final : public Accumulator {
  Status Add(const Values& /*row*/, const Context& /*context*/) override {
    ++count_;
    return OkStatus();
  }
  Result<Value> Finish(const Context& /*context*/) override { return Value::Number(count_); }

  double count_ = 0;
};

// Reduces each element of a list by itself, and ignores missing values and nulls.
class OfElements : public Accumulator {
  Status Add(const Values& row, const Context& context) final {
    const Value& value = row[context.reducer.slot];
    RETURN_IF_ERROR(context.meter.Spend(value.work()));
    for (const Value& element : value.elements())
      if (!element.is_absent()) RETURN_IF_ERROR(AddElement(element, context));
    return OkStatus();
  }
  virtual Status AddElement(const Value& element, const Context& context) = 0;
};

struct Moments {
  double Sum() const { return sum; }
  double Minimum() const { return minimum; }
  double Maximum() const { return maximum; }
  double Average() const { return count > 0 ? sum / count : kNotANumber; }
  double Deviation() const { return count > 1 ? std::sqrt(squares / (count - 1)) : 0; }

  double count = 0;
  double sum = 0;
  double minimum = kInfinity;
  double maximum = -kInfinity;
  // Welford's method keeps the mean, and the sum of the squared distances from it.
  double mean = 0;
  double squares = 0;
};

template <double (Moments::*Select)() const>
class Statistic final : public OfElements {
  Status AddElement(const Value& element, const Context& /*context*/) override {
    const std::optional<double> number = element.ToNumber();
    if (!number) return OkStatus();
    moments_.sum += *number;
    moments_.minimum = std::min(moments_.minimum, *number);
    moments_.maximum = std::max(moments_.maximum, *number);
    const double distance = *number - moments_.mean;
    moments_.mean += distance / ++moments_.count;
    moments_.squares += distance * (*number - moments_.mean);
    return OkStatus();
  }
  Result<Value> Finish(const Context& /*context*/) override {
    return Value::Number((moments_.*Select)());
  }

  Moments moments_;
};

// Finds the number of rank ceil(quantile * count). It is the largest number in `lower_`.
class Quantile final : public OfElements {
  Status AddElement(const Value& element, const Context& context) override {
    const double number = element.ToNumber().value_or(kNotANumber);
    if (std::isnan(number)) return OkStatus();
    const std::size_t count = lower_.size() + upper_.size() + 1;
    RETURN_IF_ERROR(context.meter.Spend(SearchWork(kValueWork, count)));
    RETURN_IF_ERROR(allowance_.Grow(context.meter, 2 * sizeof(double)));
    lower_.push(number);
    upper_.push(lower_.top());
    lower_.pop();
    const double rank = std::ceil(context.reducer.number * static_cast<double>(count));
    while (static_cast<double>(lower_.size()) < std::max(rank, 1.0)) {
      lower_.push(upper_.top());
      upper_.pop();
    }
    return OkStatus();
  }
  Result<Value> Finish(const Context& /*context*/) override {
    return Value::Number(lower_.empty() ? kNotANumber : lower_.top());
  }

  Allowance allowance_;
  std::priority_queue<double> lower_;
  std::priority_queue<double, std::vector<double>, std::greater<>> upper_;
};

class DistinctValues {
 public:
  // Returns whether the value is new.
  Result<bool> Insert(const Value& value, Meter& meter) {
    RETURN_IF_ERROR(meter.Spend(SearchWork(value.work(), values_.size())));
    const auto place = values_.lower_bound(value);
    if (place != values_.end() && *place == value) return false;
    RETURN_IF_ERROR(allowance_.Grow(meter, kNodeBytes + sizeof(Value)));
    values_.insert(place, value);
    return true;
  }
  std::size_t size() const { return values_.size(); }

 private:
  Allowance allowance_;
  std::set<Value> values_;
};

class CountDistinct final : public OfElements {
  Status AddElement(const Value& element, const Context& context) override {
    RETURN_IF_ERROR(values_.Insert(element, context.meter));
    return OkStatus();
  }
  Result<Value> Finish(const Context& /*context*/) override {
    return Value::Number(static_cast<double>(values_.size()));
  }

  DistinctValues values_;
};

class ToList final : public OfElements {
  Status AddElement(const Value& element, const Context& context) override {
    ASSIGN_OR_RETURN(const bool is_new, values_.Insert(element, context.meter));
    return is_new ? list_.Append(context.meter, element) : OkStatus();
  }
  Result<Value> Finish(const Context& context) override {
    return std::move(list_).Finish(context.meter);
  }

  DistinctValues values_;
  ListBuilder list_;
};

// Keeps a reservoir sample, which holds each element with the same probability.
class RandomSample final : public OfElements {
  Status AddElement(const Value& element, const Context& context) override {
    if (static_cast<double>(++seen_) <= context.reducer.number)
      return sample_.Append(context.meter, element);
    const std::uint64_t place = context.random.Uniform(seen_);
    if (place < sample_.size()) sample_.Replace(place, element);
    return OkStatus();
  }
  Result<Value> Finish(const Context& context) override {
    return std::move(sample_).Finish(context.meter);
  }

  std::uint64_t seen_ = 0;
  ListBuilder sample_;
};

class FirstValue final : public Accumulator {
  Status Add(const Values& row, const Context& context) override {
    const std::optional<SortKey>& by = context.reducer.by;
    if (by) RETURN_IF_ERROR(context.meter.Spend(row[by->slot].work()));
    if (value_ && !(by && std::is_lt(by->Compare(row[by->slot], key_)))) return OkStatus();
    value_ = row[context.reducer.slot];
    if (by) key_ = row[by->slot];
    return OkStatus();
  }
  Result<Value> Finish(const Context& /*context*/) override {
    return value_ && !value_->is_absent() ? *value_ : Value::Null();
  }

  std::optional<Value> value_;
  Value key_;
};

template <typename T>
std::unique_ptr<Accumulator> NewAccumulator() {
  static_assert(sizeof(T) <= Reducer::kAccumulatorBytes);
  return std::make_unique<T>();
}

// The arguments that a reducer takes.
enum class Form : std::uint8_t { kNothing, kProperty, kQuantile, kSample, kOrdered };

struct ReducerKind {
  std::string_view name;
  Form form;
  std::unique_ptr<Accumulator> (*new_accumulator)();
};

constexpr ReducerKind kReducerKinds[] = {
    {"count", Form::kNothing, NewAccumulator<Count>},
    {"sum", Form::kProperty, NewAccumulator<Statistic<&Moments::Sum>>},
    {"min", Form::kProperty, NewAccumulator<Statistic<&Moments::Minimum>>},
    {"max", Form::kProperty, NewAccumulator<Statistic<&Moments::Maximum>>},
    {"avg", Form::kProperty, NewAccumulator<Statistic<&Moments::Average>>},
    {"stddev", Form::kProperty, NewAccumulator<Statistic<&Moments::Deviation>>},
    {"quantile", Form::kQuantile, NewAccumulator<Quantile>},
    {"count_distinct", Form::kProperty, NewAccumulator<CountDistinct>},
    {"count_distinctish", Form::kProperty, NewAccumulator<CountDistinct>},
    {"tolist", Form::kProperty, NewAccumulator<ToList>},
    {"random_sample", Form::kSample, NewAccumulator<RandomSample>},
    {"first_value", Form::kOrdered, NewAccumulator<FirstValue>},
};

// Returns nullopt if the arguments have the form, and otherwise a description of the form.
std::optional<std::string> Mismatch(Form form, std::span<const std::string_view> arguments) {
  const std::size_t count = arguments.size();
  const double number = count == 2 ? ParseFieldNumber(arguments[1]).value_or(-1) : -1;
  switch (form) {
    case Form::kNothing:
      if (count != 0) return "no arguments";
      break;
    case Form::kProperty:
      if (count != 1) return "one property";
      break;
    case Form::kQuantile:
      if (number < 0 || number > 1) return "a property and a number from 0 to 1";
      break;
    case Form::kSample:
      if (number < 0 || number > Reducer::kSampleSizeMax || number != std::trunc(number))
        return "a property and a size from 0 to " + std::to_string(Reducer::kSampleSizeMax);
      break;
    case Form::kOrdered:
      const bool has_order =
          count == 3 ||
          (count == 4 && (protocol::Is(arguments[3], "asc") || protocol::Is(arguments[3], "desc")));
      if (count != 1 && !(has_order && protocol::Is(arguments[1], "by")))
        return "property [BY property [ASC|DESC]]";
      break;
  }
  return std::nullopt;
}

}  // namespace

std::weak_ordering SortKey::Compare(const Value& left, const Value& right) const {
  if (left.is_absent() || right.is_absent()) return left.is_absent() <=> right.is_absent();
  return is_descending ? right <=> left : left <=> right;
}

Result<Reducer> Reducer::Parse(std::string_view name, std::span<const std::string_view> arguments,
                               Scope& scope) {
  const auto* const kind = std::ranges::find_if(
      kReducerKinds, [&](const ReducerKind& each) { return protocol::Is(name, each.name); });
  const std::string subject = "the reducer '" + EscapeBytes(name) + "'";
  if (kind == std::end(kReducerKinds))
    return Error(Code::kInvalidArgument, subject + " is not supported");
  if (const auto form = Mismatch(kind->form, arguments))
    return Error(Code::kInvalidArgument, subject + " takes " + *form);

  Reducer reducer = {kind->new_accumulator};
  if (arguments.empty()) return reducer;
  ASSIGN_OR_RETURN(reducer.slot, scope.FindProperty(PropertyName(arguments[0])));
  if (arguments.size() == 2) reducer.number = ParseFieldNumber(arguments[1]).value_or(0);
  if (arguments.size() > 2) {
    ASSIGN_OR_RETURN(const Slot slot, scope.FindProperty(PropertyName(arguments[2])));
    reducer.by = {slot, arguments.size() == 4 && protocol::Is(arguments[3], "desc")};
  }
  return reducer;
}

std::uint64_t SearchWork(std::uint64_t key_work, std::size_t tree_size) {
  // A comparison reads several bytes in the time of one unit.
  return (kValueWork + key_work / 8) * (1 + static_cast<std::uint64_t>(std::bit_width(tree_size)));
}

}  // namespace beachdb::search::aggregate
