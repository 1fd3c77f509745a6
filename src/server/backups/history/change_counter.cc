#include "history/change_counter.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "history/command_text.h"
#include "protocol/words.h"

namespace beachdb::history {
namespace {

constexpr std::uint64_t kMinuteMs = 60'000;
constexpr std::size_t kPrefixBytesMax = 64;

void CountIn(ChangeRow& row, std::uint64_t time_ms, Effect effect) {
  row.first_ms = std::min(row.first_ms, time_ms);
  row.last_ms = std::max(row.last_ms, time_ms);
  ++row.counts[static_cast<std::size_t>(effect)];
}

std::string CommonPrefixOf(const KeyFilter& filter) {
  std::string common = protocol::GlobPrefix(filter.pattern);
  for (const std::string& pattern : filter.other_patterns) {
    const std::string other = protocol::GlobPrefix(pattern);
    common.erase(std::ranges::mismatch(common, other).in1, common.end());
  }
  return common;
}

}  // namespace

void ChangeCounter::Steps::Add(const Prefix& prefix, std::uint64_t time_ms, Effect effect,
                               std::size_t rows_max) {
  if (time_ms >= omitted_from_ms.value_or(UINT64_MAX)) return;
  CountIn(rows[{time_ms / step_ms, prefix}], time_ms, effect);
  const std::uint64_t last_step = rows.rbegin()->first.first;
  if (rows.size() <= rows_max || rows.begin()->first.first == last_step) return;
  rows.erase(rows.lower_bound({last_step, {}}), rows.end());
  omitted_from_ms = last_step * step_ms;
}

ChangeCounter::ChangeCounter(const ChangeQuery& query, std::uint64_t timeline)
    : query_(query),
      timeline_(timeline),
      common_prefix_(CommonPrefixOf(query.filter)),
      steps_{query.step_ms != 0 ? query.step_ms : kMinuteMs} {
  if (query.step_ms == 0) seconds_ = Steps{1000};
}

// A prefix ends after the next separator, or before the next digit, which usually starts an ID.
ChangeCounter::Prefix ChangeCounter::PrefixOf(std::string_view stored_key) const {
  const std::string_view rest =
      service::ClientKey(stored_key).substr(common_prefix_.size(), kPrefixBytesMax);
  Prefix prefix = {service::DatabaseOf(stored_key), ""};
  if (const std::size_t end = rest.find_first_of(":/0123456789"); end != std::string_view::npos)
    prefix.second = rest.substr(0, rest[end] == ':' || rest[end] == '/' ? end + 1 : end);
  if (prefixes_.size() >= kPrefixesMax && !prefixes_.contains(prefix)) prefix.second.clear();
  return prefix;
}

void ChangeCounter::Add(const Commit& commit, std::string_view stored_key, Effect effect) {
  const std::uint64_t time_ms = commit.at.time_ms;
  const Prefix prefix = PrefixOf(stored_key);
  CountIn(total_, time_ms, effect);
  CountIn(prefixes_[prefix], time_ms, effect);
  steps_.Add(prefix, time_ms, effect, query_.rows_max);
  if (total_.last_ms - total_.first_ms > 2 * kMinuteMs) seconds_.reset();
  if (seconds_) seconds_->Add(prefix, time_ms, effect, query_.rows_max);
  if (query_.changes_max > 0) List(commit, stored_key, effect);
}

void ChangeCounter::List(const Commit& commit, std::string_view stored_key, Effect effect) {
  const std::uint64_t time_ms = commit.at.time_ms;
  if (changes_.size() > query_.changes_max) {
    if (time_ms >= changes_.rbegin()->first) return;
    changes_.erase(std::prev(changes_.end()));
  }
  changes_.emplace(time_ms, KeyChange{time_ms,
                                      {timeline_, {{commit.shard, commit.position}}},
                                      service::DatabaseOf(stored_key),
                                      std::string(service::ClientKey(stored_key)),
                                      effect});
}

ChangeRow ChangeCounter::Named(const Prefix& prefix, ChangeRow row) const {
  row.database = prefix.first;
  row.pattern = PatternOfKey(common_prefix_ + prefix.second) + '*';
  return row;
}

ChangeSummary ChangeCounter::Summary() const {
  ChangeSummary summary;
  summary.total = total_;
  for (const auto& [prefix, row] : prefixes_) summary.prefixes.push_back(Named(prefix, row));
  std::ranges::sort(summary.prefixes, [](const ChangeRow& a, const ChangeRow& b) {
    const auto weight = [](const ChangeRow& row) {
      return std::pair(row.count(Effect::kDeleted), row.total());
    };
    if (weight(a) != weight(b)) return weight(a) > weight(b);
    return std::tie(a.database, a.pattern) < std::tie(b.database, b.pattern);
  });
  const Steps& steps = seconds_ ? *seconds_ : steps_;
  summary.step_ms = steps.step_ms;
  for (const auto& [place, row] : steps.rows) summary.rows.push_back(Named(place.second, row));
  if (steps.omitted_from_ms) summary.rows_continue_ms = *steps.omitted_from_ms - 1;
  for (const auto& entry : changes_) summary.changes.push_back(entry.second);
  if (summary.changes.size() > query_.changes_max) {
    summary.changes_continue_ms = summary.changes.back().time_ms - 1;
    summary.changes.pop_back();
  }
  return summary;
}

}  // namespace beachdb::history
