// Runs the picker's plans, several at a time, on a simulated tree without real files. The tree must
// stay consistent, compaction must eventually finish, and write amplification must stay within the
// expected bound.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "compaction/compaction_picker.h"
#include "compaction/compaction_test_util.h"
#include "manifest/version.h"

namespace beachdb::compaction_simulation_test {
namespace {

// A simulated table, which maps each key to the seqno of its only version.
using Contents = std::map<std::string, Seqno>;

class SimulatedTree {
 public:
  SimulatedTree(std::uint64_t seed, CompactionLimits limits)
      : random_(seed), limits_(limits), picker_(limits) {}

  void Flush(std::uint64_t keys, std::uint64_t key_space, bool sequential) {
    Contents contents;
    for (std::uint64_t i = 0; i < keys; ++i) {
      const std::uint64_t key = sequential ? next_key_++ : random_.Uniform(key_space);
      contents[KeyOf(key)] = ++seqno_;
      model_[KeyOf(key)] = seqno_;
    }
    user_bytes_ += contents.size();
    bytes_written_ += contents.size();
    auto& level0 = version_.levels[0];
    level0.insert(level0.begin(), Store(contents));
  }

  // Starts the next compaction that is due. Returns false if there is none that can run now.
  bool Start() { return StartPlan(picker_.Pick(version_, busy_, seqno_)); }
  bool StartManual(int level) {
    RangeStep step = picker_.PickRange(version_, {.level = level}, busy_, seqno_);
    return !step.busy && StartPlan(std::move(step.plan));
  }
  bool StartPlan(std::optional<CompactionPlan> plan) {
    if (!plan) return false;
    CheckPlan(*plan);
    for (const auto* files : {&plan->inputs, &plan->overlapping}) {
      for (const FileRef& file : *files) EXPECT_TRUE(busy_.insert(file->number).second);
    }
    running_.push_back(*std::move(plan));
    return true;
  }

  void FinishOne() {
    const std::size_t which = random_.Uniform(running_.size());
    const CompactionPlan plan = running_[which];
    running_.erase(running_.begin() + static_cast<std::ptrdiff_t>(which));
    Contents merged;
    for (const auto* files : {&plan.inputs, &plan.overlapping}) {
      for (const FileRef& file : *files) {
        for (const auto& [key, seqno] : contents_.at(file->number)) {
          Seqno& newest = merged[key];
          newest = std::max(newest, seqno);
        }
        busy_.erase(file->number);
      }
    }
    Remove(plan.input_level, plan.inputs);
    Remove(plan.output_level, plan.overlapping);
    auto& level = version_.levels[static_cast<std::size_t>(plan.output_level)];
    if (plan.work == PlanWork::kMove) {
      level.push_back(plan.inputs.front());
    } else {
      bytes_written_ += merged.size();
      Contents part;
      for (auto it = merged.begin(); it != merged.end(); ++it) {
        part.insert(*it);
        if (part.size() < limits_.table_size && std::next(it) != merged.end()) continue;
        level.push_back(Store(part));
        part.clear();
      }
    }
    std::sort(level.begin(), level.end(),
              [](const FileRef& a, const FileRef& b) { return a->smallest < b->smallest; });
    const Status sound = CheckVersion(version_);
    ASSERT_TRUE(sound.ok()) << sound.ToString();
  }

  // Checks that for each key, a lookup from the top of the tree finds the newest version first.
  void CheckReads() const {
    for (const auto& [key, seqno] : model_) ASSERT_EQ(Read(key), seqno) << key;
  }

  std::size_t running() const { return running_.size(); }
  const Version& version() const { return version_; }
  double WriteAmplification() const {
    return static_cast<double>(bytes_written_) / static_cast<double>(user_bytes_);
  }

 private:
  static std::string KeyOf(std::uint64_t key) {
    std::string digits = std::to_string(key);
    return std::string(8 - digits.size(), '0') + digits;
  }

  FileRef Store(const Contents& contents) {
    FileMetadata file;
    file.number = ++number_;
    file.size = contents.size();
    file.entries = contents.size();
    file.distinct_keys = contents.size();
    file.smallest = contents.begin()->first;
    file.largest = contents.rbegin()->first;
    file.smallest_seqno = kMaxSeqno;
    for (const auto& [key, seqno] : contents) {
      file.smallest_seqno = std::min(file.smallest_seqno, seqno);
      file.largest_seqno = std::max(file.largest_seqno, seqno);
    }
    contents_[file.number] = contents;
    return std::make_shared<const FileMetadata>(file);
  }

  void Remove(int level, const std::vector<FileRef>& files) {
    auto& held = version_.levels[static_cast<std::size_t>(level)];
    for (const FileRef& file : files) {
      const auto found = std::find(held.begin(), held.end(), file);
      ASSERT_NE(found, held.end()) << "an input of a plan is gone";
      held.erase(found);
    }
  }

  Seqno Read(const std::string& key) const {
    for (const auto& level : version_.levels) {
      for (const FileRef& file : level) {
        if (key < file->smallest || file->largest < key) continue;
        const Contents& contents = contents_.at(file->number);
        if (const auto found = contents.find(key); found != contents.end()) return found->second;
      }
    }
    return 0;
  }

  // Checks the guarantees that every plan must meet, without using the picker's own helper
  // functions.
  void CheckPlan(const CompactionPlan& plan) const {
    ASSERT_FALSE(plan.inputs.empty());
    ASSERT_LT(plan.input_level, plan.output_level);
    std::set<std::uint64_t> taken;
    std::string smallest = plan.inputs[0]->smallest;
    std::string largest = plan.inputs[0]->largest;
    for (const auto* files : {&plan.inputs, &plan.overlapping}) {
      for (const FileRef& file : *files) {
        ASSERT_EQ(busy_.count(file->number), 0u);
        taken.insert(file->number);
        smallest = std::min(smallest, file->smallest);
        largest = std::max(largest, file->largest);
      }
    }
    for (int level = 0; level < kLevels; ++level) {
      bool older = false;  // whether `file` is older than one of the level 0 inputs
      for (const FileRef& file : version_.levels[static_cast<std::size_t>(level)]) {
        if (taken.count(file->number) != 0) {
          older = true;
          continue;
        }
        const bool meets = file->smallest <= largest && smallest <= file->largest;
        if (level == 0 && plan.input_level == 0 && older) {
          for (const FileRef& input : plan.inputs) {
            ASSERT_TRUE(file->largest < input->smallest || input->largest < file->smallest)
                << "an older run is left behind";
          }
        }
        ASSERT_FALSE(level > plan.input_level && level < plan.output_level) << "data is passed";
        if (level == plan.output_level) {
          ASSERT_FALSE(meets) << "overlap left out";
        }
        if (level > plan.output_level && plan.bottommost) {
          ASSERT_FALSE(meets);
        }
      }
    }
  }

  Random random_;
  const CompactionLimits limits_;
  CompactionPicker picker_;
  Version version_;
  std::map<std::uint64_t, Contents> contents_;  // indexed by table number
  Contents model_;
  std::vector<CompactionPlan> running_;
  std::set<std::uint64_t> busy_;
  std::uint64_t number_ = 0;
  std::uint64_t next_key_ = 0;
  Seqno seqno_ = 0;
  std::uint64_t user_bytes_ = 0;
  std::uint64_t bytes_written_ = 0;
};

TEST(CompactionSimulationTest, PlansCarriedOutInAnyOrderKeepTheTreeSoundAndCalmItDown) {
  test::ForEachSeed(30, [](Random& random) {
    CompactionLimits limits = test::SmallLimits();
    limits.growth = static_cast<int>(2 + random.Uniform(9));
    SimulatedTree tree(random.Next(), limits);
    const std::uint64_t key_space = 200 + random.Uniform(3000);
    for (int step = 0; step < 600; ++step) {
      if (HasFatalFailure()) return;
      const std::uint64_t choice = random.Uniform(8);
      if (choice < 3) {
        tree.Flush(1 + random.Uniform(30), key_space, random.OneIn(5));
      } else if (choice < 6) {
        if (tree.running() < 3) tree.Start();
      } else if (choice == 6 && random.OneIn(20)) {
        tree.StartManual(static_cast<int>(random.Uniform(kLevels)));
      } else if (tree.running() > 0) {
        tree.FinishOne();
      }
      if (step % 100 == 0) tree.CheckReads();
    }
    int plans = 0;
    while (!HasFatalFailure() && (tree.Start() || tree.running() > 0)) {
      tree.FinishOne();
      ASSERT_LT(++plans, 2000) << "compaction never comes to rest";
    }
    tree.CheckReads();
    const LevelShape shape = ShapeOf(tree.version(), limits);
    for (int level = 0; level < kLevels; ++level) {
      EXPECT_LT(shape.score[static_cast<std::size_t>(level)], 1.0 + 1e-9) << "level " << level;
    }
  });
}

TEST(CompactionSimulationTest, AManualCompactionOfEverythingLeavesOneLevel) {
  SimulatedTree tree(1, test::SmallLimits());
  for (int i = 0; i < 200; ++i) {
    tree.Flush(10, 2000, false);
    while (tree.Start()) tree.FinishOne();
  }
  for (int level = 0; level < kLevels; ++level) {
    int plans = 0;
    while (!HasFatalFailure() && tree.StartManual(level)) {
      tree.FinishOne();
      ASSERT_LT(++plans, 1000);
    }
  }
  for (int level = 0; level < kBottomLevel; ++level) {
    EXPECT_TRUE(tree.version().levels[static_cast<std::size_t>(level)].empty()) << level;
  }
  tree.CheckReads();
}

TEST(CompactionSimulationTest, SequentialLoadsAreWrittenOnce) {
  SimulatedTree tree(1, test::SmallLimits());
  for (int i = 0; i < 1000; ++i) {
    tree.Flush(10, 0, true);
    while (tree.Start()) tree.FinishOne();
  }
  EXPECT_EQ(tree.WriteAmplification(), 1);
}

TEST(CompactionSimulationTest, RandomOverwritesStayWithinTheWriteAmplificationOfTheirLevels) {
  // The bottom level holds 80 times base_size, so there are two levels above it. Each byte is
  // written by one flush and three compactions. The two deeper compactions rewrite at most ten
  // bytes for each byte that moves down, and usually about half of that.
  SimulatedTree tree(1, test::SmallLimits());
  for (int i = 0; i < 1500; ++i) {
    tree.Flush(10, 3200, false);
    while (tree.Start()) tree.FinishOne();
  }
  EXPECT_LT(tree.WriteAmplification(), 12);
  EXPECT_GT(tree.WriteAmplification(), 2) << "the simulation does not compact at all";
}

}  // namespace
}  // namespace beachdb::compaction_simulation_test
