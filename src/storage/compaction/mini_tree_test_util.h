// A small LSM tree of real tables, without the engine. Tests use it to run flushes and compactions,
// hold snapshots, and check what readers see.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "compaction/compaction_job.h"
#include "compaction/compaction_picker.h"
#include "compaction/compaction_test_util.h"
#include "compaction/flush_job.h"
#include "kv/merging_iterator.h"
#include "kv/range_tombstones.h"
#include "manifest/version_builder.h"

namespace beachdb::test {

using Contents = std::map<std::string, std::string>;

// Returns the keys and values that a reader at `snapshot` sees, given `entries` in internal key
// order and the range tombstones in `ranges`.
inline Contents VisibleAt(const std::vector<Entry>& entries, Seqno snapshot,
                          const RangeTombstones& ranges = {}) {
  Contents visible;
  const std::string* settled = nullptr;
  for (const Entry& entry : entries) {
    if (settled != nullptr && *settled == entry.key) continue;
    if (TrailerSeqno(entry.trailer) > snapshot) continue;
    settled = &entry.key;
    if (ranges.Covering(entry.key, snapshot) > TrailerSeqno(entry.trailer)) continue;
    if (TrailerKind(entry.trailer) == Kind::kPut) visible[entry.key] = entry.value;
  }
  return visible;
}

class MiniTree {
 public:
  explicit MiniTree(CompactionLimits limits) : limits_(limits), picker_(limits) {}

  // Flushes the entries and range tombstones to a new run in level 0.
  void Flush(const std::vector<Entry>& entries, const std::vector<RangeTombstone>& ranges = {}) {
    VectorIterator source(entries);
    auto flushed = RunFlush(rig_.output(), {}, source, ranges, Snapshots(), ++job_id_, {});
    ASSERT_TRUE(flushed.ok()) << flushed.error().ToString();
    ASSERT_EQ(flushed->outputs.size(), entries.empty() && ranges.empty() ? 0u : 1u);
    EXPECT_EQ(flushed->entries_in, entries.size());
    for (const FileMetadata& file : flushed->outputs) {
      if (ranges.empty()) {
        EXPECT_EQ(flushed->entries_dropped, entries.size() - file.entries);
      }
      Install({.added = {{0, file}}});
    }
  }

  std::optional<CompactionPlan> Pick(ReadsAsk ask = ReadsAsk::kNothing) {
    return picker_.Pick(version_, {}, OldestReader(), ask);
  }
  std::optional<CompactionPlan> PickManual(int level, const std::string_view* from = nullptr,
                                           const std::string_view* to = nullptr) {
    return picker_.PickRange(version_, {level, from, to}, {}, OldestReader()).plan;
  }

  Result<CompactionResult> Run(const CompactionPlan& plan) {
    return RunCompaction(rig_.output(), {}, plan, version_, rig_.Opener(), Snapshots(), limits_,
                         ++job_id_);
  }

  void Compact(const CompactionPlan& plan) {
    if (plan.work != PlanWork::kMerge) {
      VersionEdit edit;
      for (const FileRef& file : plan.inputs) {
        edit.removed.push_back({plan.input_level, file->number});
        if (plan.work == PlanWork::kMove) edit.added.push_back({plan.output_level, *file});
      }
      Install(edit);
      return;
    }
    auto done = Run(plan);
    ASSERT_TRUE(done.ok()) << done.error().ToString();
    std::uint64_t written = 0;
    std::uint64_t entries = 0;
    std::uint64_t ranges = 0;
    for (const FileMetadata& file : done->job.outputs) {
      written += file.size;
      entries += file.entries;
      ranges += file.range_tombstones;
    }
    EXPECT_EQ(done->job.bytes_written, written);
    // Skip this check if there are range tombstones. A table that has only ranges gets an extra
    // entry that was not in the input.
    if (ranges == 0) {
      EXPECT_EQ(done->job.entries_in - done->job.entries_dropped, entries);
    }
    Install(done->edit);
  }

  void Install(const VersionEdit& edit) {
    VersionBuilder builder(version_);
    const Status applied = builder.Apply(edit);
    ASSERT_TRUE(applied.ok()) << applied.ToString();
    version_ = *std::move(builder).Finish();
    for (const auto& removed : edit.removed) {
      const bool moved = std::any_of(edit.added.begin(), edit.added.end(), [&](const auto& added) {
        return added.file.number == removed.number;
      });
      if (moved) continue;
      ASSERT_TRUE(rig_.disk().RemoveFile(rig_.PathOf(removed.number)).ok());
    }
  }

  std::vector<Entry> Everything() {
    std::vector<FileRunIterator> sources;
    for (std::size_t level = 0; level < version_.levels.size(); ++level) {
      const auto& files = version_.levels[level];
      if (level > 0) {
        sources.emplace_back(FileRun(files, rig_.Opener()), ScanKind::kRead);
        continue;
      }
      for (const FileRef& run : files) {
        sources.emplace_back(FileRun({run}, rig_.Opener()), ScanKind::kRead);
      }
    }
    MergingIterator<FileRunIterator> merged(std::move(sources));
    return ReadAll(merged);
  }
  // Returns the range tombstones of all tables. The result is valid until the next call.
  const RangeTombstones& Ranges() {
    std::vector<RangeTombstone> all;
    std::vector<std::shared_ptr<Table>> held;
    for (const auto& level : version_.levels) {
      for (const FileRef& file : level) {
        if (file->range_tombstones == 0) continue;
        const auto table = rig_.Opener()(file);
        EXPECT_TRUE(table.ok());
        if (!table.ok()) continue;
        held.push_back(*table);
        for (std::size_t i = 0; i < held.back()->ranges().size(); ++i) {
          all.push_back(held.back()->ranges()[i]);
        }
      }
    }
    ranges_ = RangeTombstones(std::move(all));
    held_ = std::move(held);
    return ranges_;
  }

  std::set<std::uint64_t> LiveNumbers() const {
    std::set<std::uint64_t> numbers;
    for (const auto& level : version_.levels) numbers.merge(NumbersOf(level));
    return numbers;
  }

  std::vector<Seqno> Snapshots() const { return {snapshots.begin(), snapshots.end()}; }
  Seqno OldestReader() const { return snapshots.empty() ? seqno : *snapshots.begin(); }
  TableRig& rig() { return rig_; }
  const Version& version() const { return version_; }

  std::set<Seqno> snapshots;
  Seqno seqno = 0;  // the visible seqno

 private:
  TableRig rig_;
  const CompactionLimits limits_;
  CompactionPicker picker_;
  Version version_;
  std::uint64_t job_id_ = 0;
  std::vector<std::shared_ptr<Table>> held_;  // keeps the bytes of ranges_ alive
  RangeTombstones ranges_;
};

}  // namespace beachdb::test
