// Keeps deletions from using up the disk reserve once it has been released on a full disk.
//
// A deletion takes space before it frees any: a tombstone in a table of at least one disk block, a
// manifest edit and some events. Ordinary compactions cannot be relied on to get that space back,
// because they read many tables and their output rarely fits. This class therefore runs jobs that
// need space for one table only, while the deletion waits:
//
//   1. Small tables of tombstones in level 0 are merged with each other.
//   2. Before the space becomes too small to rewrite the largest table, a cleanup rewrites the
//      tables without the deleted entries, and then drops the tombstones that hide nothing any
//      more.
//   3. If puts have counted as deletions, the cleanup then drops the values that they replaced.
//
// If the reserve is smaller than the tables, the cleanup may be unable to free anything. Deletions
// then leave a margin that depends on their Scope, so that a range delete can still free the disk.
//
// Thread safety: not thread-safe. The caller holds the commit lock, and the reserve is not held.
// Errors: a job that fails for another reason than a lack of space is logged and skipped.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "background/background.h"
#include "beachdb/result.h"
#include "compaction/compaction_picker.h"
#include "io/executor.h"
#include "manifest/version.h"
#include "tree/engine_context.h"
#include "tree/lsm_tree.h"

namespace beachdb {

class DeletionSpace {
 public:
  // Says what the widest deletion of a commit group covers. kRewrites means that the group has puts
  // that count as deletions (WriteBatch::CountAsDeletion).
  enum class Scope : std::uint8_t { kRewrites, kKeys, kRanges, kTables };
  struct Need {
    std::uint64_t memtable_bytes = 0;  // the size of the active memtable with the deletions
    std::uint64_t log_bytes = 0;       // the space that must be allocated for their WAL file
    Scope scope = Scope::kKeys;
  };
  enum class Room : std::uint8_t {
    kNone,       // Not even one byte can be allocated.
    kTooLittle,  // The deletions would not leave their margin.
    kBare,       // The deletions fit.
    kEnough,     // Another kStepBytes of deletions fit too.
    kAmple,      // The largest table can still be rewritten after that.
  };
  static constexpr std::uint64_t kStepBytes = 64u << 10;

  DeletionSpace(EngineContext& context, Executor& executor, LsmTree& tree, Background& background)
      : context_(context), executor_(executor), tree_(tree), background_(background) {}

  // Returns true if [begin, end) contains all keys of a table whose removal is worth a deletion.
  static bool CoversTable(const Version& version, std::string_view begin, std::string_view end);

  // Returns how much space the disk has for `need`. Make first frees space if that is due.
  Room Find(const Need& need);
  Room Make(const Need& need);
  // Returns the error of a deletion that has too little room.
  Error Refusal() const;

 private:
  // Names a table to rewrite, and estimates the size of the result. The estimate is 0 if unknown.
  struct Candidate {
    int level = 0;
    FileRef file;
    std::uint64_t live_bytes = 0;
  };
  enum class Urgency : std::uint8_t { kPrecaution, kDeletionsDoNotFit };

  bool Fits(std::uint64_t bytes) { return background_.reserve().HasSpaceFor(bytes); }
  std::uint64_t AmpleBytes(const Need& need) const;
  // Returns the number of bytes of deletions that justify a cleanup.
  std::uint64_t CleanupBytes() const { return context_.reserve.minimum() / 8; }
  // Estimates the disk space that all writes and flushes since the open have taken.
  std::uint64_t BytesWritten() const;

  void MergeSmallRuns();
  bool IsCleanupDue(Urgency urgency) const;
  // Frees space, and returns true as soon as `goal` bytes are free.
  bool CleanUp(std::uint64_t goal, Urgency urgency);
  // Waits a limited time for the removal of the tables that earlier jobs have replaced.
  void AwaitRemovals();
  bool DropDeleted(std::uint64_t goal, Urgency urgency);
  void ShortenLogs(std::uint64_t goal, Urgency urgency);
  // Returns the tables down to `last_level` that consist largely of tombstones.
  std::vector<Candidate> TombstoneTables(int last_level) const;
  // Returns the other tables that hold deleted entries, with the most deleted bytes first.
  std::vector<Candidate> TablesUnder(const std::vector<Candidate>& tombstone_tables) const;
  // Returns the tables of which any entries of level 0 hide a good part, in the same order.
  std::vector<Candidate> OverwrittenTables() const;
  static void SortByGain(std::vector<Candidate>& tables);
  // Rewrites the tables in order. Returns true as soon as `goal` bytes are free.
  bool Rewrite(const std::vector<Candidate>& tables, std::uint64_t goal);
  // Runs the plan and waits until its input files are removed. Returns false if the plan failed.
  bool Run(const CompactionPlan& plan);

  EngineContext& context_;
  Executor& executor_;
  LsmTree& tree_;
  Background& background_;
  bool has_rewrites_ = false;  // true once Make has seen Scope::kRewrites

  // The following fields describe the latest cleanup if it missed its goal.
  bool missed_ = false;
  Urgency missed_urgency_ = Urgency::kPrecaution;
  std::uint64_t missed_at_bytes_ = 0;  // the result of BytesWritten
  std::uint64_t missed_at_nanos_ = 0;
  // True if a reader keeps a replaced table on disk, so that more rewrites would only take space.
  bool tables_pinned_ = false;
};

}  // namespace beachdb
