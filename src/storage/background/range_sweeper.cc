#include "background/range_sweeper.h"

#include <algorithm>
#include <utility>

namespace beachdb {

void RangeSweeper::NoteVersion(const Version& version) {
  const auto has_ranges = [](const FileRef& file) { return file->range_tombstones > 0; };
  for (const auto& files : version.levels) {
    if (std::any_of(files.begin(), files.end(), has_ranges)) search_due_.store(true);
  }
}

bool RangeSweeper::NoteReleased(Seqno snapshot) {
  const Seqno held_by = held_by_.load(std::memory_order_relaxed);
  if (held_by == 0 || snapshot > held_by) return false;
  search_due_.store(true);
  return true;
}

void RangeSweeper::Search() {
  search_due_.store(false);
  const ReadStateRef state = jobs_.tree.TakeCurrent();
  RangeDeletedTables found = FindRangeDeleted(*state, jobs_.engine.snapshots.Live());
  LookAgainLater(*state, *jobs_.tree.TakeCurrent());
  held_by_.store(found.held_by, std::memory_order_relaxed);
  MutexLock lock(mu_);
  to_drop_ = std::move(found.gone);
  to_rewrite_ = std::move(found.range_deleted);
}

std::optional<CompactionPlan> RangeSweeper::PickDrop(const std::set<std::uint64_t>& busy) {
  MutexLock lock(mu_);
  if (to_drop_.empty()) return std::nullopt;
  // Take the version under the lock, so that it is no older than the search.
  const VersionRef version = jobs_.tree.version();
  std::erase_if(to_drop_, [&](const RangeDeletedTable& table) {
    return !version->Holds(table.level, *table.file);
  });
  CompactionPlan plan;
  for (const RangeDeletedTable& table : to_drop_) {
    if (busy.contains(table.file->number)) continue;
    if (plan.inputs.empty()) plan.input_level = plan.output_level = table.level;
    if (table.level == plan.input_level) plan.inputs.push_back(table.file);
  }
  if (plan.inputs.empty()) return std::nullopt;
  plan.work = PlanWork::kDrop;
  plan.reason = "deleted ranges";
  return plan;
}

std::optional<CompactionPlan> RangeSweeper::PickRewrite(const std::set<std::uint64_t>& busy) {
  const auto is_busy = [&](const FileRef& file) { return busy.contains(file->number); };
  MutexLock lock(mu_);
  while (!to_rewrite_.empty()) {
    const VersionRef version = jobs_.tree.version();
    RangeDeletedTable table = std::move(to_rewrite_.back());
    to_rewrite_.pop_back();
    if (is_busy(table.file) || !version->Holds(table.level, *table.file)) continue;
    // Skip a level 0 table if any table of level 0 is being compacted. A rewrite removes its input
    // table from level 0, and only one job at a time may remove tables from that level.
    const std::vector<FileRef>& runs = version->levels[0];
    if (table.level == 0 && std::any_of(runs.begin(), runs.end(), is_busy)) continue;
    CompactionPlan plan;
    plan.input_level = plan.output_level = table.level;
    plan.inputs = {std::move(table.file)};
    plan.deleted = std::move(table.deleted);
    plan.reason = "deleted ranges";
    return plan;
  }
  return std::nullopt;
}

}  // namespace beachdb
