#include "compaction/compaction_picker.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace beachdb {
namespace {

using Busy = std::set<std::uint64_t>;

// The picker normally compacts the file that overlaps the least data in the next level. Once every
// kTurnEvery compactions of a level, the picker chooses the next file in key order instead. This
// ensures that every file is compacted eventually.
constexpr unsigned kTurnEvery = 8;
constexpr std::uint64_t kPlanTables = 12;  // maximum size of a plan, in multiples of table_size
// The most data that OutOfLevel0 takes from level 0 for one compaction, in multiples of base_size.
constexpr std::uint64_t kLevel0BaseSizes = 4;
// Level 0 tables are merged with each other (see SmallRuns) only if they are small. Their total
// size must be at most 1/kSmallInMerge of the combined size of level 0 and the level below it.
constexpr std::uint64_t kSmallInMerge = 8;
constexpr std::size_t kIdleRunsMin = 4;
// An idle compaction of level 0 rewrites at most this many bytes of the next level per input byte.
constexpr std::uint64_t kIdleOverlapMax = 3;

bool IsBusy(const Busy& busy, const std::vector<FileRef>& files) {
  return std::any_of(files.begin(), files.end(),
                     [&](const FileRef& file) { return busy.contains(file->number); });
}

// The smallest user key range that contains a set of files.
struct KeyHull {
  std::string_view smallest;
  std::string_view largest;

  explicit KeyHull(const FileMetadata& file) : smallest(file.smallest), largest(file.largest) {}

  bool Meets(const FileMetadata& file) const {
    return file.smallest <= largest && smallest <= file.largest;
  }
  void Include(const FileMetadata& file) {
    smallest = std::min(smallest, std::string_view(file.smallest));
    largest = std::max(largest, std::string_view(file.largest));
  }
};

// Returns the level 0 tables that overlap the key range `hull`, either directly or through a chain
// of overlapping tables. The result keeps the order of `runs`. No other level 0 table overlaps the
// returned tables, so they can be compacted into a deeper level on their own.
std::vector<FileRef> OverlappingRuns(const std::vector<FileRef>& runs, KeyHull hull) {
  std::vector<bool> chosen(runs.size(), false);
  for (bool grown = true; grown;) {
    grown = false;
    for (std::size_t i = 0; i < runs.size(); ++i) {
      if (chosen[i] || !hull.Meets(*runs[i])) continue;
      chosen[i] = grown = true;
      hull.Include(*runs[i]);
    }
  }
  std::vector<FileRef> result;
  for (std::size_t i = 0; i < runs.size(); ++i) {
    if (chosen[i]) result.push_back(runs[i]);
  }
  return result;
}

// Returns the oldest level 0 tables whose total size fits in `bytes_max`, and always at least one
// table. These tables can safely be compacted into a deeper level even if they overlap other level
// 0 tables, because the other tables are all newer.
std::vector<FileRef> OldestRuns(const std::vector<FileRef>& runs, std::uint64_t bytes_max) {
  std::size_t first = runs.size() - 1;
  std::uint64_t bytes = runs[first]->size;
  while (first > 0 && bytes + runs[first - 1]->size <= bytes_max) bytes += runs[--first]->size;
  return {runs.begin() + static_cast<std::ptrdiff_t>(first), runs.end()};
}

// Returns the newest level 0 tables whose total size fits in `bytes_max`. No table in the result
// makes up more than half of the total. Without this rule, the same large table would be rewritten
// in every idle period, even if the application had written very little in between.
std::vector<FileRef> NewestRunsAlike(const std::vector<FileRef>& runs, std::uint64_t bytes_max) {
  auto end = runs.begin();
  std::uint64_t bytes = 0;
  std::uint64_t largest = 0;
  for (auto run = runs.begin(); run != runs.end(); ++run) {
    bytes += (*run)->size;
    largest = std::max(largest, (*run)->size);
    if (bytes <= bytes_max && largest <= bytes / 2) end = run + 1;
  }
  return {runs.begin(), end};
}

// Returns the newest level 0 tables up to the first one that is too large to have come from a
// flush.
std::vector<FileRef> FlushedRuns(const std::vector<FileRef>& runs, const CompactionLimits& limits) {
  const std::uint64_t flush_max =
      2 * limits.base_size / static_cast<std::uint64_t>(limits.level0_files);
  return {runs.begin(), std::find_if(runs.begin(), runs.end(),
                                     [&](const FileRef& run) { return run->size > flush_max; })};
}

// Finds the files of the next level that each file of a level overlaps, in one pass over both
// levels.
class Overlaps {
 public:
  Overlaps(const std::vector<FileRef>& files, const std::vector<FileRef>& below, const Busy& busy)
      : files_(files) {
    std::size_t first = 0;
    for (const FileRef& file : files) {
      while (first < below.size() && below[first]->largest < file->smallest) ++first;
      std::size_t end = first;
      bool free = !busy.contains(file->number);
      for (; end < below.size() && below[end]->smallest <= file->largest; ++end) {
        free = free && !busy.contains(below[end]->number);
      }
      spans_.push_back({first, end, free});
    }
    bytes_before_.push_back(0);
    for (const FileRef& file : below) {
      bytes_before_.push_back(bytes_before_.back() + file->size);
    }
  }

  bool Free(std::size_t i) const { return spans_[i].free; }
  // Returns whether files i - 1 and i both overlap the same file in the next level. Neighbouring
  // files may be compacted together only in that case. The shared file spans the keys between the
  // two files, and is marked busy during the compaction. No other compaction can therefore write a
  // file between them.
  bool SharesBelow(std::size_t i) const { return spans_[i].first < spans_[i - 1].end; }
  // Returns the total size of the next level's files that overlap any of the files [i, end).
  std::uint64_t BytesBelow(std::size_t i, std::size_t end) const {
    const std::size_t first = spans_[i].first;
    return bytes_before_[spans_[end - 1].end] - bytes_before_[first];
  }
  // Returns the cost of compacting file i, measured as the overlapping bytes in the next level
  // divided by the size of file i. A file with tombstones gets a lower cost, because compacting the
  // file also frees the space of the deleted data.
  double Cost(std::size_t i) const {
    const FileMetadata& file = *files_[i];
    const double dead = file.entries == 0 ? 0
                                          : static_cast<double>(file.tombstones) /
                                                static_cast<double>(file.entries);
    return static_cast<double>(BytesBelow(i, i + 1)) /
           (static_cast<double>(file.size) * (1 + 2 * dead));
  }

 private:
  struct Span {
    std::size_t first;
    std::size_t end;
    bool free;  // neither the file nor any file that it overlaps is busy
  };
  const std::vector<FileRef>& files_;
  std::vector<Span> spans_;
  std::vector<std::uint64_t> bytes_before_;
};

}  // namespace

class CompactionPicker::Choice {
 public:
  Choice(CompactionPicker& picker, const Version& version, const Busy& busy, Seqno oldest_snapshot,
         std::uint64_t now)
      : picker_(picker),
        limits_(picker.limits_),
        version_(version),
        busy_(busy),
        oldest_snapshot_(oldest_snapshot),
        now_(now),
        shape_(ShapeOf(version, limits_)) {}

  std::optional<CompactionPlan> MostUrgent(ReadsAsk reads_ask);
  RangeStep Manual(const RangeToCompact& range) const;
  std::optional<CompactionPlan> WhenIdle();
  std::optional<CompactionPlan> Above(const Busy& blocked) const;

 private:
  using Plan = std::optional<CompactionPlan>;

  Plan OutOfLevel0(const char* reason);
  Plan WithinLevel0(std::vector<FileRef> runs, const char* reason) const;
  Plan OutOfLevel(int level);
  Plan OfDeadRuns();
  Plan OfDeadEntries(int spared_level);
  Plan OfNothing(int level) const;
  Plan OfUnknownEnds() const;
  // Returns whether the file can be removed without being read. This is the case if it holds only
  // tombstones and expired values, and no older file overlaps its key range.
  bool IsNothing(int level, const FileMetadata& file) const;
  RangeStep ManualOutOfLevel0(const RangeToCompact& range) const;
  RangeStep RewriteInPlace(int level, const std::vector<FileRef>& files) const;

  Plan Make(int input_level, int output_level, std::vector<FileRef> inputs,
            const char* reason) const;
  // Builds a plan that compacts `inputs` into `output_level`. Unlike Make, it returns the plan even
  // if a running compaction is using some of its files.
  CompactionPlan Draft(int input_level, int output_level, std::vector<FileRef> inputs,
                       const char* reason) const;
  RangeStep StepOf(CompactionPlan plan) const;
  bool MayMove(const CompactionPlan& plan) const;
  // Returns whether every live snapshot is at least as new as the file's newest entry. In that
  // case, no snapshot needs the overwritten or deleted versions in the file.
  bool HeldByNoSnapshot(const FileMetadata& file) const {
    return file.largest_seqno <= oldest_snapshot_;
  }
  int NextLevelWithData(int level) const;
  int NextLevelInUse(int level) const;

  CompactionPicker& picker_;
  const CompactionLimits& limits_;
  const Version& version_;
  const Busy& busy_;
  const Seqno oldest_snapshot_;
  const std::uint64_t now_;
  const LevelShape shape_;
};

CompactionPlan CompactionPicker::Choice::Draft(int input_level, int output_level,
                                               std::vector<FileRef> inputs,
                                               const char* reason) const {
  CompactionPlan plan;
  plan.input_level = input_level;
  plan.output_level = output_level;
  plan.inputs = std::move(inputs);
  plan.score = shape_.score[input_level];
  plan.reason = reason;
  KeyHull hull(*plan.inputs.front());
  for (const FileRef& file : plan.inputs) hull.Include(*file);
  if (output_level != input_level) {
    plan.overlapping = version_.Overlapping(output_level, &hull.smallest, &hull.largest);
    for (const FileRef& file : plan.overlapping) hull.Include(*file);
  }
  plan.bottommost = true;
  for (int level = output_level + 1; level < kLevels; ++level) {
    std::vector<FileRef> deeper = version_.Overlapping(level, &hull.smallest, &hull.largest);
    plan.bottommost = plan.bottommost && deeper.empty();
    if (level == output_level + 1) plan.grandparents = std::move(deeper);
  }
  if (MayMove(plan)) plan.work = PlanWork::kMove;
  return plan;
}

std::optional<CompactionPlan> CompactionPicker::Choice::Make(int input_level, int output_level,
                                                             std::vector<FileRef> inputs,
                                                             const char* reason) const {
  RangeStep step = StepOf(Draft(input_level, output_level, std::move(inputs), reason));
  return step.busy ? std::nullopt : std::move(step.plan);
}

RangeStep CompactionPicker::Choice::StepOf(CompactionPlan plan) const {
  const bool busy = IsBusy(busy_, plan.inputs) || IsBusy(busy_, plan.overlapping);
  return {.plan = std::move(plan), .busy = busy};
}

bool CompactionPicker::Choice::MayMove(const CompactionPlan& plan) const {
  if (plan.inputs.size() != 1 || !plan.overlapping.empty()) return false;
  if (plan.input_level == plan.output_level) return false;
  if (plan.input_level == 0 && !limits_.move_level0) return false;
  if (plan.output_level == kBottomLevel && !limits_.move_to_bottom) return false;
  // Moving a file keeps all of its entries, so refuse the move if a rewrite would drop many of
  // them. A rewrite can drop tombstones and expired values if no deeper level overlaps the file,
  // and it can drop old versions at any level.
  const FileMetadata& file = *plan.inputs.front();
  const std::uint64_t ended = file.EndedBy(now_);
  if (plan.bottommost && file.tombstones + ended > file.entries / 10) return false;
  if (HeldByNoSnapshot(file) && plan.bottommost && file.range_tombstones > 0) return false;
  if (HeldByNoSnapshot(file) && file.old_versions() + file.range_deleted > file.entries / 10)
    return false;
  return SizeOf(plan.grandparents) <= kGrandparentTables * limits_.table_size;
}

std::optional<CompactionPlan> CompactionPicker::Choice::MostUrgent(ReadsAsk reads_ask) {
  for (int level = 0; level < kLevels; ++level) {
    if (Plan plan = OfNothing(level)) return plan;
  }
  std::array<int, kLevels> order{};
  for (int level = 0; level < kLevels; ++level) order[level] = level;
  std::stable_sort(order.begin(), order.end(),
                   [&](int a, int b) { return shape_.score[a] > shape_.score[b]; });
  // Try the levels in order of urgency. If level 0 needs a compaction that cannot start yet, skip
  // the level that would receive its output (`spared`). Otherwise new compactions could keep the
  // files of that output level busy, and level 0 would wait forever.
  int spared = -1;
  for (const int level : order) {
    if (shape_.score[level] < 1 || level == spared) continue;
    if (Plan plan = level == 0 ? OutOfLevel0("level 0 runs") : OutOfLevel(level)) return plan;
    if (level == 0) spared = shape_.base_level;
  }
  if (Plan plan = OfDeadEntries(spared)) return plan;
  if (reads_ask == ReadsAsk::kNoRuns) return OutOfLevel0("reads");
  if (reads_ask == ReadsAsk::kFewerRuns) return WithinLevel0(SmallRuns(version_, limits_), "reads");
  return now_ != 0 ? OfUnknownEnds() : std::nullopt;
}

std::optional<CompactionPlan> CompactionPicker::Choice::WhenIdle() {
  // Compact level 0 during idle time only if it has many tables and a substantial total size. A
  // level 0 with less data takes only milliseconds to compact, so that work can wait until reads
  // actually slow down.
  const auto are_many = [this](const std::vector<FileRef>& runs) {
    return runs.size() >= kIdleRunsMin && WeightOf(runs) >= limits_.table_size;
  };
  if (!are_many(version_.levels[0])) return std::nullopt;
  Plan down = OutOfLevel0("idle");
  // Readers would wait seconds for a large compaction into the next level. Merging only the flushed
  // tables takes a fraction of that time, and removes nearly as many runs.
  const bool is_quick =
      down && (down->overlapping.empty() ||
               SizeOf(down->inputs) + SizeOf(down->overlapping) <= limits_.base_size / 2);
  std::vector<FileRef> flushed =
      NewestRunsAlike(FlushedRuns(version_.levels[0], limits_), limits_.base_size);
  if (!is_quick && are_many(flushed)) return WithinLevel0(std::move(flushed), "idle");
  if (down && SizeOf(down->overlapping) <= kIdleOverlapMax * SizeOf(down->inputs)) return down;
  std::vector<FileRef> runs = NewestRunsAlike(version_.levels[0], limits_.base_size);
  return are_many(runs) ? WithinLevel0(std::move(runs), "idle") : std::nullopt;
}

std::optional<CompactionPlan> CompactionPicker::Choice::Above(const Busy& blocked) const {
  const std::vector<FileRef>& runs = version_.levels[0];
  if (std::cmp_less(runs.size(), limits_.level0_files)) return std::nullopt;
  const auto newest_blocked = std::find_if(
      runs.begin(), runs.end(), [&](const FileRef& run) { return blocked.contains(run->number); });
  if (newest_blocked == runs.end() && !IsBusy(blocked, version_.levels[shape_.base_level]))
    return std::nullopt;
  return WithinLevel0(NewestRunsAlike({runs.begin(), newest_blocked}, UINT64_MAX), "level 0 runs");
}

// Returns a plan that scans one file whose expiry times are not yet recorded in the manifest.
// Returns nullopt if there is no such file, or if all such files are busy. This function is called
// only if the database uses TTLs (tree/expiry_clock.h), because otherwise no value can have
// expired.
std::optional<CompactionPlan> CompactionPicker::Choice::OfUnknownEnds() const {
  for (int level = 1; level < kLevels; ++level) {
    for (const FileRef& file : version_.levels[level]) {
      if (file->endings.has_value() || busy_.contains(file->number)) continue;
      CompactionPlan plan = Draft(level, level, {file}, "unknown expiry times");
      plan.work = PlanWork::kExamine;
      return plan;
    }
  }
  return std::nullopt;
}

std::optional<CompactionPlan> CompactionPicker::Choice::OutOfLevel0(const char* reason) {
  const std::vector<FileRef>& runs = version_.levels[0];
  // Allow only one compaction of level 0 at a time. The input tables of a compaction may have gaps
  // between their key ranges, and its output can span those gaps. If a second compaction moved a
  // newer table into such a gap, that table would overlap the output of the first.
  if (runs.empty() || IsBusy(busy_, runs)) return std::nullopt;
  std::vector<FileRef> inputs = OverlappingRuns(runs, KeyHull(*runs.back()));
  const std::uint64_t bytes_max = kLevel0BaseSizes * limits_.base_size;
  if (SizeOf(inputs) > bytes_max) inputs = OldestRuns(runs, bytes_max);
  return Make(0, shape_.base_level, std::move(inputs), reason);
}

// Returns a plan that merges the level 0 tables in `runs` into one table, which stays in level 0.
// Returns nullopt if `runs` is empty or level 0 is already being compacted.
std::optional<CompactionPlan> CompactionPicker::Choice::WithinLevel0(std::vector<FileRef> runs,
                                                                     const char* reason) const {
  if (runs.empty() || IsBusy(busy_, version_.levels[0])) return std::nullopt;
  CompactionPlan plan;
  plan.inputs = std::move(runs);
  plan.score = shape_.score[0];
  plan.reason = reason;
  return plan;
}

std::optional<CompactionPlan> CompactionPicker::Choice::OutOfLevel(int level) {
  const std::vector<FileRef>& files = version_.levels[level];
  std::uint64_t idle = 0;  // total weight of the level's files that are not being compacted
  for (const FileRef& file : files) idle += !busy_.contains(file->number) ? file->weight() : 0;
  const std::uint64_t target = shape_.target_bytes[level];
  if (idle == 0 || idle < target) return std::nullopt;
  const int output_level = NextLevelInUse(level);
  const Overlaps overlaps(files, version_.levels[output_level], busy_);

  const bool by_turn = picker_.picks_[level]++ % kTurnEvery == kTurnEvery - 1;
  std::string& cursor = picker_.cursor_[level];
  std::size_t best = files.size();
  if (by_turn) {
    for (std::size_t i = 0; i < files.size(); ++i) {
      if (!overlaps.Free(i)) continue;
      if (best == files.size()) best = i;  // wrap around if no file is after the cursor
      if (files[i]->largest > cursor) {
        best = i;
        break;
      }
    }
    if (best < files.size()) cursor = files[best]->largest;
  } else {
    for (std::size_t i = 0; i < files.size(); ++i) {
      if (!overlaps.Free(i)) continue;
      if (best == files.size() || overlaps.Cost(i) < overlaps.Cost(best)) best = i;
    }
  }
  if (best == files.size()) return std::nullopt;

  // Add the following files of this level to the plan, as long as each one overlaps the same
  // next-level file as the file before it. That next-level file is then rewritten once instead of
  // twice. Stop before the plan gets too large, or before this level would shrink below its target
  // size.
  std::uint64_t bytes = files[best]->size;
  std::uint64_t weight = files[best]->weight();
  std::size_t end = best + 1;
  while (end < files.size() && overlaps.Free(end) && overlaps.SharesBelow(end)) {
    const std::uint64_t wider = bytes + files[end]->size;
    const std::uint64_t below = overlaps.BytesBelow(best, end + 1);
    weight += files[end]->weight();
    if (weight > idle - target || wider + below > kPlanTables * limits_.table_size) break;
    bytes = wider;
    ++end;
  }
  std::vector<FileRef> inputs(files.begin() + static_cast<std::ptrdiff_t>(best),
                              files.begin() + static_cast<std::ptrdiff_t>(end));
  return Make(level, output_level, std::move(inputs), "level size");
}

// Returns a plan that compacts level 0 if its tombstones would delete much of the data in the level
// below. Otherwise returns nullopt. The function first tests level 0 as a whole. It then tests the
// key range of each table, because the deletions may be concentrated in one range.
std::optional<CompactionPlan> CompactionPicker::Choice::OfDeadRuns() {
  const std::vector<FileRef>& runs = version_.levels[0];
  if (IsMergeMostlyDead(runs, version_.levels[shape_.base_level])) return OutOfLevel0("tombstones");
  if (IsBusy(busy_, runs)) return std::nullopt;
  for (const FileRef& run : runs) {
    if (!IsMostlyTombstones(*run)) continue;
    Plan plan = Make(0, shape_.base_level, OverlappingRuns(runs, KeyHull(*run)), "tombstones");
    if (plan && IsMergeMostlyDead(plan->inputs, plan->overlapping)) return plan;
  }
  return std::nullopt;
}

std::optional<CompactionPlan> CompactionPicker::Choice::OfDeadEntries(int spared_level) {
  if (Plan plan = OfDeadRuns()) return plan;
  for (int level = 1; level < kLevels; ++level) {
    if (level == spared_level) continue;
    for (const FileRef& file : version_.levels[level]) {
      // Above the bottom level, a file that is mostly tombstones is always worth compacting,
      // because that moves the tombstones towards the data they delete. A file that is mostly
      // expired values is worth compacting at any level. Other files with many dead entries are
      // compacted only if no snapshot needs those entries. Otherwise, the compaction would keep the
      // entries, and its output would be picked again and again.
      const bool tombstones = IsMostlyTombstones(*file);
      const bool ended = IsMostlyEnded(*file, now_);
      const bool due = ended || (tombstones && level < kBottomLevel);
      if (!due && !(IsMostlyDead(*file) && HeldByNoSnapshot(*file))) continue;
      const char* reason = ended ? "expired values" : tombstones ? "tombstones" : "old versions";
      if (Plan plan = Make(level, NextLevelInUse(level), {file}, reason)) return plan;
    }
  }
  return std::nullopt;
}

bool CompactionPicker::Choice::IsNothing(int level, const FileMetadata& file) const {
  if (file.entries == 0 || file.tombstones + file.EndedBy(now_) < file.entries) return false;
  const std::string_view smallest = file.smallest;
  const std::string_view largest = file.largest;
  for (int deeper = level + 1; deeper < kLevels; ++deeper) {
    if (!version_.Overlapping(deeper, &smallest, &largest).empty()) return false;
  }
  if (level > 0) return true;
  const std::vector<FileRef> runs = version_.Overlapping(0, &smallest, &largest);
  return runs.back()->number == file.number;
}

std::optional<CompactionPlan> CompactionPicker::Choice::OfNothing(int level) const {
  CompactionPlan plan;
  for (const FileRef& file : version_.levels[level]) {
    // Drop a file only if it has many tombstones, a range tombstone or expired values. A file with
    // just a few tombstones costs little, and the next compaction removes it anyway. Keeping such a
    // file also avoids modifying a database that receives no writes. A range tombstone is always
    // worth dropping, because every read of a nearby key has to check it.
    const bool worthwhile =
        IsMostlyTombstones(*file) || file->range_tombstones > 0 || file->EndedBy(now_) > 0;
    if (worthwhile && !busy_.contains(file->number) && IsNothing(level, *file)) {
      plan.inputs.push_back(file);
    }
  }
  if (plan.inputs.empty()) return std::nullopt;
  plan.input_level = plan.output_level = level;
  plan.work = PlanWork::kDrop;
  plan.reason = "no live data";
  return plan;
}

RangeStep CompactionPicker::Choice::Manual(const RangeToCompact& range) const {
  if (range.level == 0) return ManualOutOfLevel0(range);
  const std::vector<FileRef> files = version_.Overlapping(range.level, range.from, range.to);
  if (files.empty()) return {};
  const int output_level = NextLevelWithData(range.level);
  if (output_level == kLevels) return RewriteInPlace(range.level, files);
  const Overlaps overlaps(files, version_.levels[output_level], busy_);
  std::uint64_t bytes = files.front()->size;
  std::size_t end = 1;
  while (end < files.size() && overlaps.Free(end) && overlaps.SharesBelow(end)) {
    bytes += files[end]->size;
    if (bytes + overlaps.BytesBelow(0, end + 1) > kPlanTables * limits_.table_size) break;
    ++end;
  }
  return StepOf(Draft(range.level, output_level,
                      {files.begin(), files.begin() + static_cast<std::ptrdiff_t>(end)}, "manual"));
}

RangeStep CompactionPicker::Choice::ManualOutOfLevel0(const RangeToCompact& range) const {
  const std::vector<FileRef>& runs = version_.levels[0];
  std::vector<FileRef> wanted = version_.Overlapping(0, range.from, range.to);
  std::erase_if(wanted, [&](const FileRef& run) { return run->smallest_seqno > range.newest; });
  if (wanted.empty()) return {};
  const int next = NextLevelWithData(0);
  RangeStep step = StepOf(Draft(0, next == kLevels ? shape_.base_level : next,
                                OverlappingRuns(runs, KeyHull(*wanted.back())), "manual"));
  step.busy = step.busy || IsBusy(busy_, runs);
  return step;
}

RangeStep CompactionPicker::Choice::RewriteInPlace(int level,
                                                   const std::vector<FileRef>& files) const {
  for (const FileRef& file : files) {
    const bool dead =
        file->tombstones > 0 || file->range_tombstones > 0 || file->old_versions() > 0;
    const bool unknown = now_ != 0 && !file->endings.has_value();
    if (!unknown && file->EndedBy(now_) == 0 && !(dead && HeldByNoSnapshot(*file))) continue;
    CompactionPlan plan = Draft(level, level, {file}, "manual");
    if (unknown) {
      plan.work = PlanWork::kExamine;
    } else if (IsNothing(level, *file)) {
      plan.work = PlanWork::kDrop;
    }
    return StepOf(std::move(plan));
  }
  return {};
}

int CompactionPicker::Choice::NextLevelWithData(int level) const {
  int next = level + 1;
  while (next < kLevels && version_.levels[next].empty()) ++next;
  return next;
}

// Returns the level that the files of `level` are compacted into. Levels that are empty and have no
// target size are skipped. If `level` is the bottom level, the result is the bottom level itself.
int CompactionPicker::Choice::NextLevelInUse(int level) const {
  int next = level + 1;
  while (next < kBottomLevel && version_.levels[next].empty() && shape_.target_bytes[next] == 0) {
    ++next;
  }
  return std::min(next, kBottomLevel);
}

// Uses a sliding window over level 0 to find the longest sequence of consecutive tables that fits
// the size limit. Among equally long sequences, it chooses the newest.
std::vector<FileRef> SmallRuns(const Version& version, const CompactionLimits& limits) {
  const std::vector<FileRef>& runs = version.levels[0];
  const std::uint64_t merge =
      version.LevelBytes(0) + version.LevelBytes(ShapeOf(version, limits).base_level);
  const std::uint64_t bytes_max = std::min(limits.table_size, merge / kSmallInMerge);
  std::vector<FileRef> best;
  std::uint64_t bytes = 0;
  std::size_t first = 0;
  for (std::size_t end = 1; end <= runs.size(); ++end) {
    bytes += runs[end - 1]->size;
    while (bytes > bytes_max) bytes -= runs[first++]->size;
    if (end - first < 2 || end - first <= best.size()) continue;
    best.assign(runs.begin() + static_cast<std::ptrdiff_t>(first),
                runs.begin() + static_cast<std::ptrdiff_t>(end));
  }
  return best;
}

CompactionPicker::CompactionPicker(CompactionLimits limits) : limits_(limits) {
  CHECK(limits_.growth > 1 && limits_.level0_files > 0 && limits_.base_size > 0);
}

std::optional<CompactionPlan> CompactionPicker::Pick(const Version& version,
                                                     const std::set<std::uint64_t>& busy,
                                                     Seqno oldest_snapshot, ReadsAsk reads_ask,
                                                     std::uint64_t now) {
  return Choice(*this, version, busy, oldest_snapshot, now).MostUrgent(reads_ask);
}

std::optional<CompactionPlan> CompactionPicker::PickIdle(const Version& version,
                                                         const std::set<std::uint64_t>& busy) {
  return Choice(*this, version, busy, 0, 0).WhenIdle();
}

std::optional<CompactionPlan> CompactionPicker::PickAbove(const Version& version,
                                                          const std::set<std::uint64_t>& blocked,
                                                          const std::set<std::uint64_t>& busy) {
  return Choice(*this, version, busy, 0, 0).Above(blocked);
}

RangeStep CompactionPicker::PickRange(const Version& version, const RangeToCompact& range,
                                      const std::set<std::uint64_t>& busy, Seqno oldest_snapshot) {
  return Choice(*this, version, busy, oldest_snapshot, range.now).Manual(range);
}

}  // namespace beachdb
