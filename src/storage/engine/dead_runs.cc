#include "engine/dead_runs.h"

#include <iterator>
#include <utility>

namespace beachdb {

void DeadRuns::Add(std::string begin, std::string end, Seqno since) {
  Run joined{std::move(end), since};
  if (!joined.EndsAfter(begin)) return;
  auto next = runs_.lower_bound(begin);
  if (next != runs_.begin() && std::prev(next)->second.Reaches(begin)) begin = (--next)->first;
  while (next != runs_.end() && (joined.end.empty() || next->first <= joined.end)) {
    if (next->second.Reaches(joined.end)) joined.end = std::move(next->second.end);
    next = runs_.erase(next);
  }
  runs_.emplace_hint(next, std::move(begin), std::move(joined));
}

void DeadRuns::TakeOut(std::string_view key) {
  const auto next = runs_.upper_bound(key);
  if (next == runs_.begin() || !std::prev(next)->second.EndsAfter(key)) return;
  auto split = runs_.extract(std::prev(next));
  Run& run = split.mapped();
  Add(std::move(split.key()), std::string(key), run.since);
  Add(std::string(key) + '\0', std::move(run.end), run.since);
}

std::optional<std::string_view> DeadRuns::EndFrom(std::string_view key, Seqno visible) const {
  const auto next = runs_.upper_bound(key);
  if (next == runs_.begin()) return std::nullopt;
  const Run& run = std::prev(next)->second;
  if (run.since > visible || !run.EndsAfter(key)) return std::nullopt;
  return run.end;
}

std::optional<std::string_view> DeadRuns::BeginBefore(std::string_view end, Seqno visible) const {
  const auto next = end.empty() ? runs_.end() : runs_.lower_bound(end);
  if (next == runs_.begin()) return std::nullopt;
  const auto& [begin, run] = *std::prev(next);
  if (run.since > visible || !run.Reaches(end)) return std::nullopt;
  return begin;
}

}  // namespace beachdb
