#include "background/failed_tables.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "format/file_names.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kSetAsideNanosMin = 1'000'000'000;
constexpr std::uint64_t kSetAsideNanosMax = 60 * kSetAsideNanosMin;
// A table is set aside for this fraction of the time that it has been failing. In an idle database,
// the limit above grows to this fraction of the idle time.
constexpr std::uint64_t kSetAsideShare = 8;

std::vector<std::uint64_t> TablesOfPlan(const CompactionPlan& plan) {
  std::vector<std::uint64_t> numbers;
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) numbers.push_back(file->number);
  }
  return numbers;
}

}  // namespace

std::uint64_t FailedTables::Failure::NanosLeft(Time time) const {
  if (pause_nanos_max == 0) return 0;
  const std::uint64_t pause =
      std::clamp((latest_nanos - first_nanos) / kSetAsideShare, kSetAsideNanosMin,
                 std::max(pause_nanos_max, time.idle_nanos / kSetAsideShare));
  return pause - std::min(pause, time.now_nanos - latest_nanos);
}

bool FailedTables::IsRetry(const CompactionPlan& plan) const {
  if (empty()) return false;
  const std::vector<std::uint64_t> tables = TablesOfPlan(plan);
  return std::any_of(tables.begin(), tables.end(),
                     [this](std::uint64_t table) { return failures_.contains(table); });
}

bool FailedTables::HasLastingFailure() const {
  return std::any_of(failures_.begin(), failures_.end(),
                     [](const auto& entry) { return entry.second.pause_nanos_max > 0; });
}

bool FailedTables::NoteFailure(const CompactionPlan& plan, const Error& error, Time time) {
  std::vector<std::uint64_t> blamed = TablesOfPlan(plan);
  std::erase_if(blamed, [&](std::uint64_t table) {
    return error.message().find(TableName(table)) == std::string::npos;
  });
  const bool named = !blamed.empty();
  if (!named) blamed = TablesOfPlan(plan);
  // The manifest refuses an inconsistent edit with one of these codes too.
  const bool damaged = error.code() == Code::kCorruption || error.code() == Code::kInvalidArgument;
  bool set_aside = true;
  for (const std::uint64_t table : blamed) {
    Failure& failure =
        failures_.try_emplace(table, Failure{.first_nanos = time.now_nanos}).first->second;
    failure.latest_nanos = time.now_nanos;
    failure.yields = true;
    const bool stays_unreadable =
        named && time.now_nanos - failure.first_nanos >= kSetAsideNanosMin;
    if (damaged || stays_unreadable) {
      failure.pause_nanos_max = kSetAsideNanosMax;
    } else {
      // Unlike a compaction, a garbage collection can wait, because no write stops for its debt.
      failure.pause_nanos_max = plan.work == PlanWork::kValueGc ? kSetAsideNanosMin : 0;
    }
    set_aside = set_aside && failure.pause_nanos_max > 0;
  }
  return set_aside;
}

void FailedTables::NoteSuccess(const CompactionPlan& plan) {
  for (const auto* files : {&plan.inputs, &plan.overlapping}) {
    for (const FileRef& file : *files) failures_.erase(file->number);
  }
  StartRound();
}

std::set<std::uint64_t> FailedTables::SetAside(Time time) const {
  std::set<std::uint64_t> tables;
  for (const auto& [table, failure] : failures_) {
    if (failure.NanosLeft(time) > 0) tables.insert(table);
  }
  return tables;
}

std::set<std::uint64_t> FailedTables::Yielding() const {
  std::set<std::uint64_t> tables;
  for (const auto& [table, failure] : failures_) {
    if (failure.yields) tables.insert(table);
  }
  return tables;
}

bool FailedTables::StartRound() {
  bool any = false;
  for (auto& [table, failure] : failures_) any = std::exchange(failure.yields, false) || any;
  return any;
}

std::optional<std::uint64_t> FailedTables::NanosUntilRetry(Time time) const {
  std::optional<std::uint64_t> soonest;
  for (const auto& [table, failure] : failures_) {
    const std::uint64_t left = failure.NanosLeft(time);
    if (left > 0) soonest = std::min(soonest.value_or(left), left);
  }
  return soonest;
}

}  // namespace beachdb
