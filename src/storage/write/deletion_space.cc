#include "write/deletion_space.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/round_up.h"
#include "base/try.h"
#include "format/file_names.h"
#include "sstable/table_iterator.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kDiskBlockBytes = 4096;
// A flush of deletions takes this many bytes in addition to its entries.
constexpr std::uint64_t kDeletionFlushBytes = 2 * kDiskBlockBytes;
// Range deletes leave this many bytes for one that covers a table, and deletes of keys leave twice
// as many. Batches with puts leave three times as many.
constexpr std::uint64_t kDeletionMarginBytes = 5 * kDiskBlockBytes;
// Level 0 tables are merged once there are this many of similar size.
constexpr std::size_t kDeletionRunsMin = 4;
// Level 0 tables of up to this total size are merged however little space is left.
constexpr std::uint64_t kTinyRunsBytes = 8 * kDiskBlockBytes;
// A cleanup that could not make room is repeated for the same data after this many nanoseconds.
constexpr std::uint64_t kCleanupRepeatNanos = 1'000'000'000;
// Another thread removes the replaced tables. It is polled this often, at this interval.
constexpr int kRemovalPolls = 500;
constexpr std::uint64_t kRemovalPollNanos = 2'000'000;

// Returns the free space that `need` requires for its flush and its margin, if the memtable grows
// by another `more_bytes`.
std::uint64_t BytesToFlush(const DeletionSpace::Need& need, std::uint64_t more_bytes) {
  const std::uint64_t bytes = need.memtable_bytes + more_bytes;
  std::uint64_t margins = need.scope == DeletionSpace::Scope::kKeys ? 2 : 1;
  if (need.scope == DeletionSpace::Scope::kRewrites) margins = 3;
  return bytes + bytes / 8 + kDeletionFlushBytes + margins * kDeletionMarginBytes;
}

bool IsTombstoneTable(const FileMetadata& file) { return 4 * file.tombstones >= file.entries; }

// Returns the newest tiny tables and tables of tombstones that take at most `bytes_max`, or none if
// they are too few. No table makes up more than half of the result, so an entry is rewritten only
// log(n) times.
std::vector<FileRef> TombstoneRunsToMerge(const std::vector<FileRef>& runs,
                                          std::uint64_t bytes_max) {
  std::vector<FileRef> chosen;
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  std::uint64_t largest = 0;
  for (const FileRef& run : runs) {
    const std::uint64_t size = RoundUp(run->size, kDiskBlockBytes);
    bytes += size;
    largest = std::max(largest, size);
    if ((!IsTombstoneTable(*run) && size > kTinyRunsBytes) || bytes > bytes_max) break;
    chosen.push_back(run);
    if (largest <= bytes / 2) count = chosen.size();
  }
  chosen.resize(count >= kDeletionRunsMin ? count : 0);
  return chosen;
}

// Calls `visit` for each table that is older than `file`, and whose key range contains `key`.
template <typename Visit>
void VisitOlderTables(const ReadState& state, int level, const FileMetadata& file,
                      std::string_view key, Visit visit) {
  const auto visit_if_older = [&](TableSlot& run) {
    if (run.file().largest_seqno < file.smallest_seqno) visit(run);
  };
  if (level == 0) state.levels[0].VisitHolders(key, visit_if_older);
  for (auto deeper = static_cast<std::size_t>(level) + 1; deeper < state.levels.size(); ++deeper) {
    const LevelView& view = state.levels[deeper];
    if (TableSlot* older = view.empty() ? nullptr : view.Find(key)) visit(*older);
  }
}

// Counts each tombstone of `slot` for all older tables whose key range contains it. `counts` is
// indexed by file number.
Status CountTombstonesAbove(const ReadState& state, int level, TableSlot& slot,
                            std::map<std::uint64_t, std::uint64_t>& counts) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, slot.Open());
  const auto count = [&](TableSlot& older) { ++counts[older.file().number]; };
  TableIterator entry(*table, ScanKind::kCompact);
  for (entry.SeekToFirst(); entry.Valid(); entry.Next()) {
    if (TrailerKind(entry.trailer()) == Kind::kDelete)
      VisitOlderTables(state, level, slot.file(), entry.user_key(), count);
  }
  return entry.status();
}

// Counts each entry of a table in level 0 for all older tables whose filter has its key.
Status CountOverwrites(const ReadState& state, TableSlot& run,
                       std::map<std::uint64_t, std::uint64_t>& counts) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, run.Open());
  TableIterator entry(*table, ScanKind::kCompact);
  Status opened;
  const auto count = [&](TableSlot& slot) {
    const auto older = slot.Open();
    if (!older.ok()) {
      opened = older.error();
    } else if ((*older)->MayContain(Hash64(entry.user_key()))) {
      ++counts[slot.file().number];
    }
  };
  for (entry.SeekToFirst(); entry.Valid() && opened.ok(); entry.Next())
    VisitOlderTables(state, 0, run.file(), entry.user_key(), count);
  return opened.ok() ? entry.status() : opened;
}

// Estimates the size of the table without its range-deleted entries and `deleted` other entries.
std::uint64_t SizeAfterDeletions(TableSlot& slot, std::uint64_t deleted) {
  const FileMetadata& file = slot.file();
  const auto in_ranges = slot.range_delete_stats().deleted_bytes.load(std::memory_order_relaxed);
  const double dead = static_cast<double>(deleted) / static_cast<double>(file.entries) +
                      static_cast<double>(in_ranges) / static_cast<double>(file.weight());
  return static_cast<std::uint64_t>(static_cast<double>(file.size) * std::max(1 - dead, 0.0));
}

}  // namespace

bool DeletionSpace::CoversTable(const Version& version, std::string_view begin,
                                std::string_view end) {
  for (int level = 0; level < kLevels; ++level) {
    for (const FileRef& file : version.Overlapping(level, &begin, &end)) {
      const bool inside = begin <= file->smallest && file->largest < end;
      if (inside && file->weight() >= kDeletionMarginBytes) return true;
    }
  }
  return false;
}

Error DeletionSpace::Refusal() const {
  return {Code::kNoSpace,
          context_.directory +
              ": the disk is full, and these deletions do not fit into the space that is left of "
              "the reserve; delete a larger key range, use smaller batches, or free disk space"};
}

// ---- measuring ----------------------------------------------------------------------------------

// A table is rewritten only after the flush has freed the WAL file, so both can use the same space.
std::uint64_t DeletionSpace::AmpleBytes(const Need& need) const {
  return std::max(need.log_bytes, background_.reserve().largest_table()) +
         BytesToFlush(need, kStepBytes);
}

DeletionSpace::Room DeletionSpace::Find(const Need& need) {
  if (Fits(AmpleBytes(need))) return Room::kAmple;
  if (Fits(need.log_bytes + BytesToFlush(need, kStepBytes))) return Room::kEnough;
  if (Fits(need.log_bytes + BytesToFlush(need, 0))) return Room::kBare;
  return Fits(1) ? Room::kTooLittle : Room::kNone;
}

std::uint64_t DeletionSpace::BytesWritten() const {
  const EngineCounters& counters = context_.counters;
  return counters.levels[0].bytes_in.load() + counters.flushes.load() * kDiskBlockBytes / 4;
}

// ---- freeing space ------------------------------------------------------------------------------

DeletionSpace::Room DeletionSpace::Make(const Need& need) {
  has_rewrites_ = has_rewrites_ || need.scope == Scope::kRewrites;
  MergeSmallRuns();
  const Room room = Find(need);
  const Urgency urgency = room < Room::kBare ? Urgency::kDeletionsDoNotFit : Urgency::kPrecaution;
  if (room == Room::kAmple || !IsCleanupDue(urgency)) return room;
  missed_ = !CleanUp(AmpleBytes(need) + CleanupBytes(), urgency);
  missed_urgency_ = urgency;
  missed_at_bytes_ = BytesWritten();
  missed_at_nanos_ = context_.clock.MonotonicNanos();
  const Room made = Find(need);
  missed_ = missed_ && made != Room::kAmple;
  return made;
}

bool DeletionSpace::IsCleanupDue(Urgency urgency) const {
  if (!missed_ || urgency > missed_urgency_) return true;
  const std::uint64_t written = BytesWritten() - missed_at_bytes_;
  if (urgency == Urgency::kPrecaution) return written > CleanupBytes();
  return written > 0 || context_.clock.MonotonicNanos() - missed_at_nanos_ >= kCleanupRepeatNanos;
}

void DeletionSpace::MergeSmallRuns() {
  std::uint64_t bytes_max = context_.options.table_size;
  if (TombstoneRunsToMerge(tree_.version()->levels[0], bytes_max).empty()) return;
  const CompactionScheduler::Suspension suspension = background_.SuspendCompactions();
  CompactionPlan plan;
  for (;;) {
    plan.inputs = TombstoneRunsToMerge(tree_.version()->levels[0], bytes_max);
    if (plan.inputs.empty()) return;
    // The output must stay small compared with the free space, so that a cleanup can rewrite it.
    const std::uint64_t bytes = SizeOf(plan.inputs);
    if (bytes <= kTinyRunsBytes || Fits(4 * bytes)) break;
    bytes_max = std::max(bytes / 2, kTinyRunsBytes);
  }
  plan.reason = "low disk space";
  Run(plan);
}

bool DeletionSpace::CleanUp(std::uint64_t goal, Urgency urgency) {
  const CompactionScheduler::Suspension suspension = background_.SuspendCompactions();
  tables_pinned_ = false;
  if (urgency == Urgency::kDeletionsDoNotFit) AwaitRemovals();
  ShortenLogs(goal, urgency);
  return DropDeleted(goal, urgency) || (has_rewrites_ && Rewrite(OverwrittenTables(), goal));
}

// The output of a compaction may have taken the released reserve, while its inputs still exist.
void DeletionSpace::AwaitRemovals() {
  const auto reached = std::make_shared<std::atomic<bool>>(false);
  executor_.Schedule(Lane::kRemove, [reached] { reached->store(true); });
  for (int poll = 0; poll < kRemovalPolls && !reached->load(); ++poll) {
    context_.clock.SleepNanos(kRemovalPollNanos);
  }
}

bool DeletionSpace::DropDeleted(std::uint64_t goal, Urgency urgency) {
  // Tombstones that hide nothing are dropped first, because they would be counted as deleted data.
  if (Fits(goal) || Rewrite(TombstoneTables(0), goal)) return true;
  const std::vector<Candidate> tombstone_tables = TombstoneTables(kLevels - 1);
  std::uint64_t tombstone_bytes = 0;
  for (const Candidate& table : tombstone_tables) tombstone_bytes += table.file->size;
  if (urgency == Urgency::kPrecaution && tombstone_bytes < CleanupBytes()) return false;
  const VersionRef before = tree_.version();
  if (Rewrite(TablesUnder(tombstone_tables), goal)) return true;
  return tree_.version() != before && Rewrite(tombstone_tables, goal);
}

void DeletionSpace::ShortenLogs(std::uint64_t goal, Urgency urgency) {
  context_.events.HalveSoon();
  if (urgency == Urgency::kDeletionsDoNotFit) context_.retained_logs.Free(goal);
  const Status shrunk = tree_.ShrinkManifest();
  if (!shrunk.ok()) background_.health().Poison(shrunk.error());
}

std::vector<DeletionSpace::Candidate> DeletionSpace::TombstoneTables(int last_level) const {
  const VersionRef version = tree_.version();
  std::vector<Candidate> tables;
  for (int level = 0; level <= last_level; ++level) {
    for (const FileRef& file : version->levels[level]) {
      // A table that holds only range deletes has one placeholder tombstone, which always stays.
      const bool only_ranges = file->range_tombstones > 0 && file->entries == 1;
      if (IsTombstoneTable(*file) && !only_ranges) tables.push_back({.level = level, .file = file});
    }
  }
  return tables;
}

std::vector<DeletionSpace::Candidate> DeletionSpace::TablesUnder(
    const std::vector<Candidate>& tombstone_tables) const {
  const ReadStateRef state = tree_.TakeCurrent();
  std::map<std::uint64_t, std::uint64_t> counts;
  std::vector<Candidate> tables;
  // Only the tables above a table count for it, so one pass from the newest to the oldest suffices.
  for (int level = 0; level < kLevels; ++level) {
    for (const TableRef& slot : state->levels[static_cast<std::size_t>(level)].tables()) {
      const FileMetadata& file = slot->file();
      const auto is_this = [&](const Candidate& table) {
        return table.file->number == file.number;
      };
      if (std::any_of(tombstone_tables.begin(), tombstone_tables.end(), is_this)) {
        const Status counted = CountTombstonesAbove(*state, level, *slot, counts);
        if (!counted.ok()) context_.logger.Warning("counting tombstones: " + counted.ToString());
      } else if (!IsTombstoneTable(file)) {
        const std::uint64_t live_bytes = SizeAfterDeletions(*slot, counts[file.number]);
        if (live_bytes < file.size) tables.push_back({level, slot->file_ref(), live_bytes});
      }
    }
  }
  SortByGain(tables);
  return tables;
}

std::vector<DeletionSpace::Candidate> DeletionSpace::OverwrittenTables() const {
  // A smaller share of the entries may consist of the filter's false positives.
  constexpr std::uint64_t kShare = 32;
  const ReadStateRef state = tree_.TakeCurrent();
  std::map<std::uint64_t, std::uint64_t> counts;
  for (const TableRef& run : state->levels[0].tables()) {
    const Status counted = CountOverwrites(*state, *run, counts);
    if (!counted.ok()) context_.logger.Warning("counting overwrites: " + counted.ToString());
  }
  std::vector<Candidate> tables;
  for (int level = 0; level < kLevels; ++level) {
    for (const TableRef& slot : state->levels[static_cast<std::size_t>(level)].tables()) {
      const std::uint64_t hidden = counts[slot->file().number];
      if (hidden > slot->file().entries / kShare)
        tables.push_back({level, slot->file_ref(), SizeAfterDeletions(*slot, hidden)});
    }
  }
  SortByGain(tables);
  return tables;
}

void DeletionSpace::SortByGain(std::vector<Candidate>& tables) {
  std::stable_sort(tables.begin(), tables.end(), [](const Candidate& a, const Candidate& b) {
    return a.file->size - a.live_bytes > b.file->size - b.live_bytes;
  });
}

bool DeletionSpace::Rewrite(const std::vector<Candidate>& tables, std::uint64_t goal) {
  for (const Candidate& table : tables) {
    if (tables_pinned_ || background_.poisoned()) return false;
    if (table.live_bytes > 0 && !Fits(table.live_bytes)) continue;
    CompactionPlan plan;
    plan.input_level = plan.output_level = table.level;
    plan.inputs = {table.file};
    plan.drop_obsolete = true;
    plan.reason = "low disk space";
    if (Run(plan) && Fits(goal)) return true;
  }
  return false;
}

bool DeletionSpace::Run(const CompactionPlan& plan) {
  if (const Status ran = background_.CompactAlone(plan); !ran.ok()) {
    if (ran.error().code() != Code::kNoSpace) {
      context_.logger.Warning("freeing space for deletions: " + ran.ToString());
    }
    return false;
  }
  const auto is_on_disk = [&](const FileRef& file) {
    const auto exists = context_.fs.Exists(JoinPath(context_.directory, TableName(file->number)));
    return !exists.ok() || *exists;
  };
  for (int poll = 0; poll < kRemovalPolls; ++poll) {
    if (std::none_of(plan.inputs.begin(), plan.inputs.end(), is_on_disk)) return true;
    context_.clock.SleepNanos(kRemovalPollNanos);
  }
  tables_pinned_ = true;
  return true;
}

}  // namespace beachdb
