#include "archive/restore/shard_tree.h"

#include <algorithm>
#include <set>
#include <utility>

#include "archive/shard_logs.h"

namespace beachdb::archive {
namespace {

using cluster::ShardNumber;

std::vector<TimeSpan> MergeSpans(std::vector<TimeSpan> spans) {
  std::ranges::sort(spans, {}, &TimeSpan::from_ms);
  std::vector<TimeSpan> merged;
  for (const TimeSpan& span : spans) {
    if (merged.empty() || span.from_ms > merged.back().to_ms) merged.push_back(span);
    merged.back().to_ms = std::max(merged.back().to_ms, span.to_ms);
  }
  return merged;
}

std::vector<TimeSpan> IntersectSpans(const std::vector<TimeSpan>& first,
                                     const std::vector<TimeSpan>& second) {
  std::vector<TimeSpan> common;
  for (const TimeSpan& a : first) {
    for (const TimeSpan& b : second) {
      const TimeSpan both{std::max(a.from_ms, b.from_ms), std::min(a.to_ms, b.to_ms)};
      if (both.from_ms <= both.to_ms) common.push_back(both);
    }
  }
  return common;
}

}  // namespace

ShardTree::ShardTree(std::span<const LogSurvey> logs, std::uint64_t timeline)
    : timeline_(timeline) {
  for (const LogSurvey& log : logs) {
    const LogId id = log.description.id;
    if (log.is_shard_of_backups()) continue;
    if (id.timeline == timeline && (id.log == 0 || IsLogOfChild(id))) logs_[ShardOfLog(id)] = &log;
  }
}

bool ShardTree::HasSplit(ShardNumber shard) const {
  return std::ranges::any_of(
      logs_, [shard](const auto& log) { return cluster::DescendsFrom(log.first, shard); });
}

const LogSurvey* ShardTree::Find(ShardNumber shard) const {
  const auto found = logs_.find(shard);
  return found == logs_.end() ? nullptr : found->second;
}

const LogDescription* ShardTree::FindSettings() const {
  for (const auto& [shard, log] : logs_) {
    if (log->description.layout) return &log->description;
  }
  return nullptr;
}

std::vector<TimeSpan> ShardTree::SpansOf(ShardNumber shard) const {
  const bool has_split = HasSplit(shard);
  std::vector<TimeSpan> spans;
  if (has_split)
    spans = IntersectSpans(SpansOf(cluster::LowerChildOf(shard)),
                           SpansOf(cluster::UpperChildOf(shard)));
  if (const LogSurvey* const log = Find(shard)) {
    // An idle shard archives nothing, so its log has no end until it has split.
    for (const RestorableRange& range : log->ranges)
      spans.push_back({range.from_ms, range.gap || has_split ? range.to_ms : TimeSpan::kNoEnd});
  }
  return MergeSpans(std::move(spans));
}

std::vector<ShardNumber> ShardTree::Leaves() const {
  std::vector<ShardNumber> leaves;
  for (std::vector<ShardNumber> open = {cluster::kRootShard}; !open.empty();) {
    const ShardNumber shard = open.back();
    open.pop_back();
    if (HasSplit(shard)) {
      open.push_back(cluster::UpperChildOf(shard));
      open.push_back(cluster::LowerChildOf(shard));
    } else {
      leaves.push_back(shard);
    }
  }
  return leaves;
}

std::vector<Occurrence> ShardTree::OccurrencesOf(ShardNumber shard, std::uint64_t time_ms,
                                                 std::size_t count) const {
  std::vector<const LogSurvey*> lineage;
  for (; shard >= cluster::kRootShard; shard = cluster::ParentOf(shard))
    lineage.push_back(Find(shard));
  std::ranges::reverse(lineage);
  return FindAlignedOccurrences(lineage, time_ms, count);
}

std::size_t ShardTree::CountOccurrences(std::uint64_t time_ms) const {
  std::size_t count = 0;
  for (const ShardNumber leaf : Leaves())
    count = std::max(count, OccurrencesOf(leaf, time_ms).size());
  return count;
}

LogSurvey ShardTree::Summary() const {
  LogSurvey summary;
  LogDescription& description = summary.description;
  description = {{timeline_, 0}, SourceKind::kCluster, "", UINT64_MAX};
  if (const LogDescription* const settings = FindSettings()) description.layout = settings->layout;
  std::uint64_t end_ms = 0;
  std::uint64_t reached_ms = 0;  // is later than the end if a clock has gone back
  for (const auto& [shard, log] : logs_) {
    if (description.database.empty()) description.database = log->description.database;
    // A log that has lost both its description and its bases has no time.
    if (log->description.created_ms != 0)
      description.created_ms = std::min(description.created_ms, log->description.created_ms);
    const LogSurvey* const child = Find(cluster::LowerChildOf(shard));
    if (child == nullptr || child->bases.empty()) end_ms = std::max(end_ms, log->end_ms());
    for (const RestorableRange& range : log->ranges) reached_ms = std::max(reached_ms, range.to_ms);
  }
  description.created_ms = std::min(description.created_ms, std::max(end_ms, reached_ms));
  summary.head = SegmentHeader{.log = description.id, .last_time_ms = end_ms};
  for (const TimeSpan& span : SpansOf(cluster::kRootShard)) {
    const std::uint64_t number = summary.bases.size() + 1;
    const bool is_open = span.to_ms == TimeSpan::kNoEnd;
    summary.bases.push_back({.number = number, .time_ms = span.from_ms});
    summary.ranges.push_back({span.from_ms, is_open ? std::max(end_ms, reached_ms) : span.to_ms,
                              number, number, is_open ? std::nullopt : std::optional(number)});
  }
  return summary;
}

std::vector<LogSurvey> SummarizeTimelines(std::span<const LogSurvey> logs) {
  std::vector<LogSurvey> summaries;
  std::set<std::uint64_t> summarized;
  for (const LogSurvey& log : logs) {
    const std::uint64_t timeline = log.description.id.timeline;
    if (summarized.contains(timeline) || log.is_shard_of_backups()) continue;
    const ShardTree tree(logs, timeline);
    if (tree.is_sharded()) summarized.insert(timeline);
    summaries.push_back(tree.is_sharded() ? tree.Summary() : log);
  }
  return summaries;
}

}  // namespace beachdb::archive
