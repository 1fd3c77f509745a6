#include "search/aggregate/pipeline.h"

#include <algorithm>
#include <compare>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <variant>

#include "base/try.h"

namespace beachdb::search::aggregate {

// The state of a step that needs all its input before it can produce a row.
class Pipeline::Buffer {
 public:
  virtual ~Buffer() = default;
  virtual Status Add(Values row) = 0;
  // Removes the next row and returns it, or nullopt after the last one.
  virtual Result<std::optional<Values>> Take() = 0;
};

// Keeps the first SortStep::rows_max rows of the order. Equal rows stay in their order of arrival.
class Pipeline::Sorter final : public Buffer {
 public:
  Sorter(const SortStep& step, Meter& meter) : step_(step), meter_(meter), rows_(Order{&step}) {}

  Status Add(Values row) override {
    std::uint64_t key_work = 0;
    for (const SortKey& key : step_.keys) key_work += row[key.slot].work();
    RETURN_IF_ERROR(meter_.Spend(SearchWork(key_work, rows_.size())));
    Entry entry = {std::move(row)};
    if (rows_.size() == step_.rows_max) {
      if (rows_.empty() || !rows_.key_comp()(entry, *rows_.rbegin())) return OkStatus();
      rows_.erase(std::prev(rows_.end()));
    }
    RETURN_IF_ERROR(entry.allowance.Grow(
        meter_, 2 * kNodeBytes + sizeof(Entry) + entry.row.capacity() * sizeof(Value)));
    rows_.insert(std::move(entry));
    return OkStatus();
  }

  Result<std::optional<Values>> Take() override {
    if (rows_.empty()) return std::optional<Values>();
    return std::optional(std::move(rows_.extract(rows_.begin()).value().row));
  }

 private:
  struct Entry {
    Values row;
    Allowance allowance = {};
  };
  struct Order {
    bool operator()(const Entry& left, const Entry& right) const {
      for (const SortKey& key : step->keys) {
        const std::weak_ordering order = key.Compare(left.row[key.slot], right.row[key.slot]);
        if (std::is_neq(order)) return std::is_lt(order);
      }
      return false;
    }
    const SortStep* step;
  };

  const SortStep& step_;
  Meter& meter_;
  std::multiset<Entry, Order> rows_;
};

// Produces the groups in the order of their keys.
class Pipeline::Grouper final : public Buffer {
 public:
  Grouper(const GroupStep& step, Meter& meter, Random& random, std::uint64_t& total)
      : step_(step), meter_(meter), random_(random), total_(total) {}

  // Adds the row to a group for each combination of the elements of its keys.
  Status Add(Values row) override {
    std::vector<std::size_t> positions(step_.keys.size());
    do {
      Values key(positions.size(), Value::Null());
      for (std::size_t i = 0; i < key.size(); ++i) {
        const std::span<const Value> elements = row[step_.keys[i]].elements();
        if (!elements.empty() && !elements[positions[i]].is_absent())
          key[i] = elements[positions[i]];
      }
      RETURN_IF_ERROR(AddToGroup(std::move(key), row));
    } while (Advance(positions, row));
    return OkStatus();
  }

  Result<std::optional<Values>> Take() override {
    if (!std::exchange(has_all_rows_, true)) total_ = groups_.size();
    if (groups_.empty()) return std::optional<Values>();
    const auto group = groups_.extract(groups_.begin());
    Values row(step_.width);
    auto next = std::ranges::move(group.key(), row.begin()).out;
    for (std::size_t i = 0; i < step_.reducers.size(); ++i) {
      ASSIGN_OR_RETURN(*next++, group.mapped().accumulators[i]->Finish(ContextOf(i)));
    }
    return std::optional(std::move(row));
  }

 private:
  struct Group {
    Allowance allowance;
    std::vector<std::unique_ptr<Accumulator>> accumulators;
  };

  // Moves to the next combination. Returns false after the last one.
  bool Advance(std::vector<std::size_t>& positions, const Values& row) const {
    for (std::size_t i = 0; i < positions.size(); ++i) {
      if (++positions[i] < row[step_.keys[i]].elements().size()) return true;
      positions[i] = 0;
    }
    return false;
  }

  Status AddToGroup(Values key, const Values& row) {
    std::uint64_t key_work = 0;
    for (const Value& value : key) key_work += value.work();
    const std::size_t reducers = step_.reducers.size();
    RETURN_IF_ERROR(
        meter_.Spend(SearchWork(key_work, groups_.size()) + (key.size() + reducers) * kValueWork));
    auto place = groups_.lower_bound(key);
    if (place == groups_.end() || place->first != key) {
      Group group;
      RETURN_IF_ERROR(
          group.allowance.Grow(meter_, 3 * kNodeBytes + sizeof(Group) + key.size() * sizeof(Value) +
                                           reducers * (kNodeBytes + Reducer::kAccumulatorBytes)));
      group.accumulators.reserve(reducers);
      for (const Reducer& reducer : step_.reducers)
        group.accumulators.push_back(reducer.new_accumulator());
      place = groups_.emplace_hint(place, std::move(key), std::move(group));
    }
    for (std::size_t i = 0; i < reducers; ++i)
      RETURN_IF_ERROR(place->second.accumulators[i]->Add(row, ContextOf(i)));
    return OkStatus();
  }

  Accumulator::Context ContextOf(std::size_t i) { return {step_.reducers[i], meter_, random_}; }

  const GroupStep& step_;
  Meter& meter_;
  Random& random_;
  std::uint64_t& total_;
  std::map<Values, Group> groups_;
  bool has_all_rows_ = false;
};

Pipeline::Pipeline(const Plan& plan, Values parameters, Meter& meter, std::uint64_t seed, Sink sink)
    : plan_(plan),
      parameters_(std::move(parameters)),
      meter_(meter),
      random_(seed),
      sink_(std::move(sink)),
      stages_(plan.steps.size()) {
  for (std::size_t i = 0; i < stages_.size(); ++i) {
    if (const auto* sort = std::get_if<SortStep>(&plan.steps[i]))
      stages_[i].buffer = std::make_unique<Sorter>(*sort, meter);
    if (const auto* group = std::get_if<GroupStep>(&plan.steps[i]))
      stages_[i].buffer = std::make_unique<Grouper>(*group, meter, random_, total_);
  }
}

Pipeline::~Pipeline() = default;

Status Pipeline::Push(Values row) {
  ++total_;
  return Run(std::move(row), 0);
}

Result<bool> Pipeline::Finish() {
  is_pausing_ = false;
  for (; finished_stages_ < stages_.size(); ++finished_stages_) {
    Buffer* const buffer = stages_[finished_stages_].buffer.get();
    while (buffer != nullptr) {
      ASSIGN_OR_RETURN(std::optional<Values> row, buffer->Take());
      if (!row) break;
      RETURN_IF_ERROR(Run(std::move(*row), finished_stages_ + 1));
      if (is_pausing_ || meter_.ShouldYield()) return false;
    }
  }
  return true;
}

Status Pipeline::Run(Values row, std::size_t first_step) {
  meter_.BeginRow();
  RETURN_IF_ERROR(meter_.Spend(kValueWork * (4 + row.size())));
  for (std::size_t i = first_step; i < stages_.size(); ++i) {
    Stage& stage = stages_[i];
    if (stage.buffer) return stage.buffer->Add(std::move(row));
    if (const auto* apply = std::get_if<ApplyStep>(&plan_.steps[i])) {
      ASSIGN_OR_RETURN(row[apply->slot], apply->expression.Evaluate(row, parameters_, meter_));
    } else if (const auto* filter = std::get_if<FilterStep>(&plan_.steps[i])) {
      ASSIGN_OR_RETURN(const Value keeps, filter->expression.Evaluate(row, parameters_, meter_));
      if (keeps.IsTrue()) continue;
      --total_;
      return OkStatus();
    } else {
      const auto& [offset, count] = std::get<LimitStep>(plan_.steps[i]);
      ++stage.rows;
      if (count > 0 && stage.rows == offset + count) is_satisfied_ = true;
      if (stage.rows <= offset || stage.rows > offset + count) return OkStatus();
    }
  }
  return sink_(row);
}

}  // namespace beachdb::search::aggregate
