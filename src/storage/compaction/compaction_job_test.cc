#include "compaction/compaction_job.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "compaction/compaction_test_util.h"
#include "compaction/flush_job.h"
#include "compaction/mini_tree_test_util.h"

namespace beachdb::compaction_job_test {
namespace {

using test::Contents;
using test::ForEachSeed;
using test::MiniTree;
using test::NumbersOf;
using test::TableRig;
using test::TestKey;
using test::VisibleAt;

CompactionLimits SmallLimits(Random& random) {
  return {.table_size = 4000,
          .base_size = 8000,
          .growth = static_cast<int>(2 + random.Uniform(4)),
          .level0_files = static_cast<int>(3 + random.Uniform(6)),
          .move_level0 = random.OneIn(2),
          .move_to_bottom = random.OneIn(2)};
}

TEST(CompactionJobTest, FlushesAndCompactionsNeverChangeWhatAnyReaderSees) {
  int joined = 0;  // merges within level 0 that left an older run in place
  ForEachSeed(25, [&joined](Random& random) {
    MiniTree tree(SmallLimits(random));
    const std::uint64_t keys = 20 + random.Uniform(random.OneIn(2) ? 200 : 1000);
    std::vector<Entry> history;
    for (int round = 0; round < 40; ++round) {
      std::vector<Entry> memtable =
          test::RandomEntries(random, 1 + random.Uniform(60), keys, tree.seqno + 1, 100);
      tree.seqno += memtable.size();
      history.insert(history.end(), memtable.begin(), memtable.end());
      if (random.OneIn(3)) tree.snapshots.insert(tree.seqno - random.Uniform(memtable.size()));
      ASSERT_NO_FATAL_FAILURE(tree.Flush(memtable));
      while (random.OneIn(3) && !tree.snapshots.empty()) {
        tree.snapshots.erase(
            std::next(tree.snapshots.begin(),
                      static_cast<std::ptrdiff_t>(random.Uniform(tree.snapshots.size()))));
      }
      const ReadsAsk ask = random.OneIn(2) ? ReadsAsk::kFewerRuns : ReadsAsk::kNothing;
      int plans = 0;
      while (const auto plan = tree.Pick(ask)) {
        if (plan->output_level == 0 && plan->inputs.back() != tree.version().levels[0].back()) {
          ++joined;
        }
        ASSERT_NO_FATAL_FAILURE(tree.Compact(*plan));
        ASSERT_LT(++plans, 1000) << "compaction never comes to rest";
      }
    }
    std::sort(history.begin(), history.end(), EntryBefore);
    std::set<Seqno> readers = tree.snapshots;
    readers.insert({tree.seqno, tree.seqno + 1});
    const std::vector<Entry> kept = tree.Everything();
    for (const Seqno reader : readers) {
      ASSERT_EQ(VisibleAt(kept, reader), VisibleAt(history, reader)) << "at " << reader;
    }
    EXPECT_EQ(tree.rig().OnDisk(), tree.LiveNumbers());

    // Release all snapshots and compact manually into one level. Only the visible entries may
    // remain.
    tree.snapshots.clear();
    for (int level = 0; level < kLevels; ++level) {
      int plans = 0;
      while (const auto plan = tree.PickManual(level)) {
        ASSERT_NO_FATAL_FAILURE(tree.Compact(*plan));
        ASSERT_LT(++plans, 1000) << "level " << level;
      }
    }
    const std::vector<Entry> least = tree.Everything();
    ASSERT_EQ(VisibleAt(least, tree.seqno), VisibleAt(history, tree.seqno));
    for (const Entry& entry : least) ASSERT_EQ(TrailerKind(entry.trailer), Kind::kPut);
  });
  EXPECT_TRUE(joined > 10 || std::getenv("BEACHDB_SEED") != nullptr) << joined;
}

TEST(CompactionJobTest, ATombstoneStaysInLevel0WhileAnOlderRunHoldsItsKey) {
  MiniTree tree({});
  ASSERT_NO_FATAL_FAILURE(tree.Flush({{"limpet", PackTrailer(1, Kind::kPut), "grey"}}));
  ASSERT_NO_FATAL_FAILURE(tree.Flush({{"limpet", PackTrailer(2, Kind::kDelete), ""}}));
  ASSERT_NO_FATAL_FAILURE(tree.Flush({{"whelk", PackTrailer(3, Kind::kPut), "white"}}));
  tree.seqno = 3;
  const auto join = [&](std::size_t runs) {
    CompactionPlan plan;
    const std::vector<FileRef>& level0 = tree.version().levels[0];
    plan.inputs.assign(level0.begin(), level0.begin() + static_cast<std::ptrdiff_t>(runs));
    tree.Compact(plan);
  };
  ASSERT_NO_FATAL_FAILURE(join(2));
  ASSERT_EQ(tree.version().levels[0].size(), 2u);
  EXPECT_EQ(VisibleAt(tree.Everything(), 3), (Contents{{"whelk", "white"}}));
  ASSERT_NO_FATAL_FAILURE(join(2));
  EXPECT_EQ(tree.Everything().size(), 1u) << "nothing is older than what was merged";
}

// Flushes three runs with the same keys, and returns a plan that compacts them.
CompactionPlan PrepareMerge(MiniTree& tree) {
  for (int run = 0; run < 3; ++run) {
    std::vector<Entry> entries;
    for (std::uint64_t i = 0; i < 300; ++i) {
      entries.push_back({TestKey(i), PackTrailer(++tree.seqno, Kind::kPut), std::string(50, 'v')});
    }
    tree.Flush(entries);
  }
  const auto plan = tree.Pick();
  EXPECT_TRUE(plan.has_value());
  return plan.value_or(CompactionPlan{});
}

CompactionLimits PlainLimits() {
  return {.table_size = 4000, .base_size = 8000, .level0_files = 3};
}

TEST(CompactionJobTest, ADamagedInputEndsTheJobNamesTheFileAndChangesNothing) {
  MiniTree tree(PlainLimits());
  const CompactionPlan plan = PrepareMerge(tree);
  const std::set<std::uint64_t> before = tree.rig().OnDisk();
  const FileMetadata& victim = *plan.inputs.back();
  std::string& bytes = tree.rig().disk().Bytes(tree.rig().PathOf(victim.number));
  bytes[bytes.size() / 3] ^= 1;
  const auto outcome = tree.Run(plan);
  ASSERT_FALSE(outcome.ok());
  EXPECT_EQ(outcome.error().code(), Code::kCorruption);
  EXPECT_NE(outcome.error().message().find(TableName(victim.number)), std::string::npos)
      << outcome.error().message();
  EXPECT_EQ(tree.rig().OnDisk(), before);
}

TEST(CompactionJobTest, EveryFailingCallEndsTheJobAndChangesNothing) {
  for (const FileOp op : {FileOp::kOpen, FileOp::kRead, FileOp::kWrite, FileOp::kSync}) {
    MiniTree tree(PlainLimits());
    const CompactionPlan plan = PrepareMerge(tree);
    const std::set<std::uint64_t> before = tree.rig().OnDisk();
    for (std::uint64_t skip = 0;; skip += 3) {
      SCOPED_TRACE(std::string(FileOpName(op)) + " number " + std::to_string(skip));
      const auto fault = tree.rig().faults().Inject({.ops = {op}, .skip = skip, .times = 1});
      const std::uint64_t faults_before = tree.rig().faults().FaultCount();
      const auto outcome = tree.Run(plan);
      const bool fired = tree.rig().faults().FaultCount() > faults_before;
      tree.rig().faults().Remove(fault);
      if (!fired) {
        EXPECT_TRUE(outcome.ok());
        EXPECT_GT(skip, 0u) << "the fault never fired";
        break;
      }
      ASSERT_FALSE(outcome.ok());
      EXPECT_EQ(outcome.error().code(), Code::kIoError);
      EXPECT_EQ(tree.rig().OnDisk(), before);
    }
  }
}

TEST(CompactionJobTest, AnotherNumberOfEntriesThanTheManifestCountsIsNeverInstalled) {
  MiniTree tree(PlainLimits());
  CompactionPlan plan = PrepareMerge(tree);
  const std::set<std::uint64_t> before = tree.rig().OnDisk();
  FileMetadata wrong = *plan.inputs[0];
  ++wrong.entries;
  plan.inputs[0] = std::make_shared<const FileMetadata>(wrong);
  const auto outcome = tree.Run(plan);
  ASSERT_FALSE(outcome.ok());
  EXPECT_EQ(outcome.error().code(), Code::kCorruption);
  EXPECT_EQ(tree.rig().OnDisk(), before);
}

TEST(CompactionJobTest, StopsWhenTheDatabaseClosesAndLeavesNothingBehind) {
  MiniTree tree(PlainLimits());
  const CompactionPlan plan = PrepareMerge(tree);
  const std::set<std::uint64_t> before = tree.rig().OnDisk();
  tree.rig().stop() = true;
  const auto outcome = tree.Run(plan);
  ASSERT_FALSE(outcome.ok());
  EXPECT_EQ(outcome.error().code(), Code::kShutDown);
  EXPECT_EQ(tree.rig().OnDisk(), before);
}

TEST(CompactionJobTest, FlushesAndMergesTellHowFarTheyAre) {
  constexpr std::uint64_t kEntries = 5000;
  MiniTree tree(PlainLimits());
  JobProgress progress;
  tree.rig().output().progress = &progress;
  for (int run = 0; run < 3; ++run) {
    std::vector<Entry> entries;
    for (std::uint64_t i = 0; i < kEntries; ++i) {
      entries.push_back({TestKey(i), PackTrailer(++tree.seqno, Kind::kPut), "v"});
    }
    progress.Begin(kEntries);
    EXPECT_EQ(progress.part(), 0);
    tree.Flush(entries);
    EXPECT_GT(progress.part(), 0.7);
  }
  const auto plan = tree.Pick();
  ASSERT_TRUE(plan.has_value());
  progress.Begin(plan->inputs.size() * kEntries);
  ASSERT_NO_FATAL_FAILURE(tree.Compact(*plan));
  EXPECT_GT(progress.part(), 0.7);
  progress.End();
  EXPECT_FALSE(progress.running());
  EXPECT_EQ(progress.part(), 0);
}

TEST(CompactionJobTest, TablesSayWhichJobWroteThemAndFromWhat) {
  MiniTree tree(PlainLimits());
  const CompactionPlan plan = PrepareMerge(tree);
  ASSERT_NO_FATAL_FAILURE(tree.Compact(plan));
  const FileRef& file = tree.version().levels[kBottomLevel].front();
  const auto table = tree.rig().Opener()(file);
  ASSERT_TRUE(table.ok());
  const TableJob& job = (*table)->properties().job;
  EXPECT_EQ(job.origin, TableOrigin::kCompaction);
  EXPECT_EQ(job.id, 4u) << "after three flushes";
  EXPECT_EQ(job.output_level, kBottomLevel);
  const std::set<std::uint64_t> inputs(job.inputs.begin(), job.inputs.end());
  EXPECT_EQ(inputs, NumbersOf(plan.inputs));
}

TEST(FlushJobTest, AnEmptyMemtableMakesNoTable) {
  TableRig rig;
  const std::vector<Entry> none;
  VectorIterator source(none);
  const auto flushed = RunFlush(rig.output(), {}, source, {}, {}, 1, {});
  ASSERT_TRUE(flushed.ok());
  EXPECT_TRUE(flushed->outputs.empty());
  EXPECT_TRUE(rig.OnDisk().empty());
}

TEST(FlushJobTest, ADroppedVersionIsOneThatNoSnapshotSees) {
  TableRig rig;
  const std::vector<Entry> entries = {{"a", PackTrailer(9, Kind::kDelete), ""},
                                      {"a", PackTrailer(7, Kind::kPut), "x"},
                                      {"a", PackTrailer(5, Kind::kPut), "y"},
                                      {"b", PackTrailer(6, Kind::kPut), "z"}};
  VectorIterator source(entries);
  const auto flushed = RunFlush(rig.output(), {}, source, {}, {8}, 1, {77});
  ASSERT_TRUE(flushed.ok());
  EXPECT_EQ(rig.Read(TableRig::Refs(flushed->outputs)),
            (std::vector<Entry>{entries[0], entries[1], entries[3]}));
  EXPECT_EQ(flushed->entries_dropped, 1u);
  EXPECT_EQ(flushed->outputs[0].smallest_seqno, 6u);
  EXPECT_EQ(flushed->outputs[0].largest_seqno, 9u);
}

}  // namespace
}  // namespace beachdb::compaction_job_test
