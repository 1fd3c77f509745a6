#include "compaction/compaction_picker.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace beachdb {
namespace {

using Busy = std::set<std::uint64_t>;

// One in this many picks from a level takes the next file in key order instead of the file with the
// least overlap.
constexpr unsigned kTurnEvery = 8;
constexpr std::uint64_t kPlanTables = 12;  // maximum size of a plan, in multiples of table_size
// The maximum input from level 0, in multiples of base_size.
constexpr std::uint64_t kLevel0BaseSizes = 4;
// Small runs total at most 1/kSmallInMerge of the bytes in level 0 and the base level.
constexpr std::uint64_t kSmallInMerge = 8;
constexpr std::size_t kIdleRunsMin = 4;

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

// Returns the runs of level 0 that overlap `hull` directly or transitively, in the version's order.
// These runs can be compacted together, whichever other runs stay in level 0.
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

// Returns the oldest runs, up to `bytes_max` in total but at least one. They may overlap runs that
// stay in level 0, because all of those are newer.
std::vector<FileRef> OldestRuns(const std::vector<FileRef>& runs, std::uint64_t bytes_max) {
  std::size_t first = runs.size() - 1;
  std::uint64_t bytes = runs[first]->size;
  while (first > 0 && bytes + runs[first - 1]->size <= bytes_max) bytes += runs[--first]->size;
  return {runs.begin() + static_cast<std::ptrdiff_t>(first), runs.end()};
}

// Returns the newest runs, up to `bytes_max` in total, such that no single run is more than half of
// the total. Without that condition, an application that writes a little between idle periods would
// cause the same large run to be rewritten in every one.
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
  // Returns whether files i - 1 and i overlap a common file in the next level. Only such neighbours
  // may be compacted together. The common file is then busy and spans the gap between them, so no
  // other plan can put a file into that gap in the meantime.
  bool SharesBelow(std::size_t i) const { return spans_[i].first < spans_[i - 1].end; }
  // Returns the bytes in the next level that the files [i, end) overlap together.
  std::uint64_t BytesBelow(std::size_t i, std::size_t end) const {
    const std::size_t first = spans_[i].first;
    return bytes_before_[spans_[end - 1].end] - bytes_before_[first];
  }
  // Returns the bytes read from the next level per byte of file i. Tombstones lower the cost,
  // because they free the data that they delete.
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

 private:
  using Plan = std::optional<CompactionPlan>;

  Plan OutOfLevel0(const char* reason);
  Plan WithinLevel0(std::vector<FileRef> runs, const char* reason) const;
  Plan OutOfLevel(int level);
  Plan OfDeadRuns();
  Plan OfDeadEntries(int spared_level);
  Plan OfNothing(int level) const;
  Plan OfUnknownEnds() const;
  // Returns whether the file can be dropped unread. That requires that it holds only tombstones and
  // expired values, and that no older file overlaps it.
  bool IsNothing(int level, const FileMetadata& file) const;
  RangeStep ManualOutOfLevel0(const RangeToCompact& range) const;
  RangeStep RewriteInPlace(int level, const std::vector<FileRef>& files) const;

  Plan Make(int input_level, int output_level, std::vector<FileRef> inputs,
            const char* reason) const;
  // Works like Make, but returns the plan even if its files are busy.
  CompactionPlan Draft(int input_level, int output_level, std::vector<FileRef> inputs,
                       const char* reason) const;
  RangeStep StepOf(CompactionPlan plan) const;
  bool MayMove(const CompactionPlan& plan) const;
  // Returns whether every snapshot is at least as new as the whole file, so that none of them needs
  // the file's old versions.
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
  // Rewrite the file instead of moving it if that drops many entries: tombstones at the bottom, or
  // old versions at any level.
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
  // While level 0 is waiting for busy files of the base level, do not start another compaction of
  // the base level. Otherwise level 0 could wait forever.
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
  // Ignore a smaller level 0. It can be compacted in milliseconds once reads ask for that.
  const auto are_many = [this](const std::vector<FileRef>& runs) {
    return runs.size() >= kIdleRunsMin && SizeOf(runs) >= limits_.table_size;
  };
  if (!are_many(version_.levels[0])) return std::nullopt;
  Plan down = OutOfLevel0("idle");
  if (down && SizeOf(down->overlapping) <= SizeOf(down->inputs)) return down;
  std::vector<FileRef> runs = NewestRunsAlike(version_.levels[0], limits_.base_size);
  return are_many(runs) ? WithinLevel0(std::move(runs), "idle") : std::nullopt;
}

// Returns a plan to examine a file whose expiry times are unknown. It is called only if the expiry
// clock is in use, because otherwise no value can have expired.
std::optional<CompactionPlan> CompactionPicker::Choice::OfUnknownEnds() const {
  for (int level = 1; level < kLevels; ++level) {
    for (const FileRef& file : version_.levels[level]) {
      if (file->endings.has_value() || busy_.contains(file->number)) continue;
      CompactionPlan plan = Draft(level, level, {file}, "unknown ends");
      plan.work = PlanWork::kExamine;
      return plan;
    }
  }
  return std::nullopt;
}

std::optional<CompactionPlan> CompactionPicker::Choice::OutOfLevel0(const char* reason) {
  const std::vector<FileRef>& runs = version_.levels[0];
  // Only one job at a time may compact level 0. The oldest runs may have gaps between their key
  // ranges. If a second job moved a newer run into such a gap, that run would overlap the first
  // job's output.
  if (runs.empty() || IsBusy(busy_, runs)) return std::nullopt;
  std::vector<FileRef> inputs = OverlappingRuns(runs, KeyHull(*runs.back()));
  const std::uint64_t bytes_max = kLevel0BaseSizes * limits_.base_size;
  if (SizeOf(inputs) > bytes_max) inputs = OldestRuns(runs, bytes_max);
  return Make(0, shape_.base_level, std::move(inputs), reason);
}

// Returns a plan that merges `runs` into one run, which takes their place in level 0's order of
// age.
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
  std::uint64_t idle = 0;  // bytes that no running compaction is already removing
  for (const FileRef& file : files) idle += !busy_.contains(file->number) ? file->size : 0;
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

  // Add neighbours that overlap a common file in the next level, because compacting them together
  // costs less per byte. Stop before taking more than the level's excess over its target.
  std::uint64_t bytes = files[best]->size;
  std::size_t end = best + 1;
  while (end < files.size() && overlaps.Free(end) && overlaps.SharesBelow(end)) {
    const std::uint64_t wider = bytes + files[end]->size;
    const std::uint64_t below = overlaps.BytesBelow(best, end + 1);
    if (wider > idle - target || wider + below > kPlanTables * limits_.table_size) break;
    bytes = wider;
    ++end;
  }
  std::vector<FileRef> inputs(files.begin() + static_cast<std::ptrdiff_t>(best),
                              files.begin() + static_cast<std::ptrdiff_t>(end));
  return Make(level, output_level, std::move(inputs), "level size");
}

// Returns a plan for level 0 if its tombstones would delete much of the data below. It also checks
// the range of each run, because one key range may be mostly tombstones even if level 0 as a whole
// is not.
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
      // Moving tombstones down a level is useful whatever snapshots exist. In the bottom level, and
      // for old versions, compact only if entries are certain to be dropped. Otherwise the same
      // file would be picked again and again.
      const bool tombstones = IsMostlyTombstones(*file);
      const bool ended = IsMostlyEnded(*file, now_);
      const bool due = ended || (tombstones && level < kBottomLevel);
      if (!due && !(IsMostlyDead(*file) && HeldByNoSnapshot(*file))) continue;
      const char* reason = ended ? "ended values" : tombstones ? "tombstones" : "old versions";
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
    // Ignore a file with only a few tombstones. It costs little time or space and goes away in the
    // next compaction, and a database without writes then stays unchanged. A range tombstone is
    // worth dropping, because every read near it must check it.
    const bool worthwhile =
        IsMostlyTombstones(*file) || file->range_tombstones > 0 || file->EndedBy(now_) > 0;
    if (worthwhile && !busy_.contains(file->number) && IsNothing(level, *file)) {
      plan.inputs.push_back(file);
    }
  }
  if (plan.inputs.empty()) return std::nullopt;
  plan.input_level = plan.output_level = level;
  plan.work = PlanWork::kDrop;
  plan.reason = "nothing left";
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

// Returns the level that files of `level` are compacted into. It skips levels that are empty and
// have no target size. For the bottom level, it returns the bottom level.
int CompactionPicker::Choice::NextLevelInUse(int level) const {
  int next = level + 1;
  while (next < kBottomLevel && version_.levels[next].empty() && shape_.target_bytes[next] == 0) {
    ++next;
  }
  return std::min(next, kBottomLevel);
}

// Finds the longest sequence of adjacent runs that fits the size limit, and prefers the newest
// among equally long ones.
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

RangeStep CompactionPicker::PickRange(const Version& version, const RangeToCompact& range,
                                      const std::set<std::uint64_t>& busy, Seqno oldest_snapshot) {
  return Choice(*this, version, busy, oldest_snapshot, range.now).Manual(range);
}

}  // namespace beachdb
