// Simulates a power cut at every disk event of each job that writes or removes value tables: a
// flush, a recovery, a compaction that separates values, and both kinds of collection.
//
// By default, each event gets one of the policies in turn. A campaign uses all policies.
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/bulk_load.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "sim/fault_file_system.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/cut_story.h"
#include "tests/support/scan.h"
#include "tests/support/value_work.h"

namespace beachdb::value_tables_test {
namespace {

Options OptionsIn(SimWorld& world) {
  Options options = StoryOptions(world);
  options.table_size = 64u << 10;
  options.compression = options.bottom_compression = Compression::kNone;
  return options;
}

// Runs the jobs once, and keeps the journal of the disk.
class ValueStory {
 public:
  // Describes a value table, and the time at which the call that wrote it returned.
  struct Written {
    std::uint64_t number = 0;
    std::uint64_t acknowledged = 0;
  };

  ValueStory() {
    world_.Run([this] { RunJobs(); });
    journal_ = disk_.TakeJournal();
  }

  const DiskJournal& journal() const { return journal_; }
  std::uint64_t began() const { return began_; }
  // Maps the kind of each job to the value table that it has written.
  const std::map<EventKind, Written>& written() const { return written_; }

  // Returns what is wrong with the database after a cut at `event`, or an empty string.
  std::string Judge(const DiskImage& image, std::uint64_t event, const CutPolicy& policy) const {
    SimDisk disk(image);
    SimWorld world(disk, event, SimWorld::Threads::kInline);
    const auto db = Db::Open(kSimDirectory, OptionsIn(world));
    if (!db.ok()) return "recovery: " + db.error().ToString();
    std::size_t last = 0;
    while (last + 1 < states_.size() && states_[last + 1].acknowledged < event) ++last;
    const KeyValues found = ScanAll(*db);
    if (found != states_[last].contents &&
        (last + 1 == states_.size() || found != states_[last + 1].contents)) {
      return "the contents are neither those of write " + std::to_string(last) + " nor of the next";
    }
    world.RunTasks();
    if (std::string problem = FirstProblem(*db); !problem.empty()) return problem;
    // Recovery does not remove a file whose header is noise, because it may be a foreign file.
    if (policy.data == DataFate::kTornNoise) return {};
    const std::set<std::uint64_t> live = LiveTables(*db);
    const auto names = disk.List(kSimDirectory);
    for (const std::string& name : *names) {
      const auto file = ParseFileName(name);
      if (file && file->type == FileType::kTable && !live.contains(file->number)) {
        return "an orphan was not removed: " + name;
      }
    }
    return {};
  }

 private:
  struct State {
    KeyValues contents;
    std::uint64_t acknowledged = 0;
  };

  static void Succeed(const Status& status) { ASSERT_TRUE(status.ok()) << status.ToString(); }
  static std::string ValueOf(char key) { return std::string(3000, key); }

  void RunJobs() {
    Open();
    began_ = disk_.Mark();
    Load("bc");  // a bulk load leaves its values in the tree
    Write("adef", "");
    Succeed(db_->Flush());
    NoteTables();
    Write("gh", "d");
    CrashAndOpen();
    NoteTables();
    Succeed(db_->CompactRange());
    NoteTables();
    Write("", "gh");
    Succeed(db_->CompactRange());
    EXPECT_EQ(db_->GetValueStats().tables.size(), 2u) << "the table of g and h must be removed";
    Succeed(db_->Close());
    db_.reset();
  }

  void Open() {
    db_.emplace(*Db::Open(kSimDirectory, OptionsIn(world_)));
    Succeed(db_->SetEventListener([this](const Event& event) {
      for (const std::uint64_t number : event.outputs) writers_.emplace(number, event.kind);
    }));
  }
  void CrashAndOpen() {
    faults_.Freeze();
    EXPECT_FALSE(db_->Close().ok());
    db_.reset();
    faults_.Heal();
    Open();
  }
  // Each character of the arguments of Load and Write is a key.
  void Load(const std::string& keys) {
    KeyValues contents = states_.back().contents;
    auto load = db_->NewBulkLoad();
    for (const char key : keys) Succeed(load->Add({&key, 1}, contents[{key}] = ValueOf(key)));
    Succeed(load->Commit());
    states_.push_back({std::move(contents), disk_.Mark()});
  }
  void Write(const std::string& puts, const std::string& deletes) {
    KeyValues contents = states_.back().contents;
    WriteBatch batch;
    for (const char key : puts) Succeed(batch.Put({&key, 1}, contents[{key}] = ValueOf(key)));
    for (const char key : deletes) {
      contents.erase(std::string(1, key));
      Succeed(batch.Delete({&key, 1}));
    }
    Succeed(db_->Write(batch));
    states_.push_back({std::move(contents), disk_.Mark()});
  }
  void NoteTables() {
    world_.clock().SleepNanos(1'000'000);  // lets the simulated threads deliver the events
    for (const ValueTableStats& table : db_->GetValueStats().tables) {
      written_.try_emplace(writers_.at(table.number), Written{table.number, disk_.Mark()});
    }
  }

  SimDisk disk_;
  FaultFileSystem faults_{disk_};
  SimWorld world_{faults_, 1, SimWorld::Threads::kInterleaved};
  std::map<std::uint64_t, EventKind> writers_;  // maps a table's number to the kind of its job
  std::optional<Db> db_;
  std::vector<State> states_{State{}};
  std::map<EventKind, Written> written_;
  std::uint64_t began_ = 0;
  DiskJournal journal_;
};

TEST(ValueTablesCutTest, NoCutLosesAValueOrLeavesAFile) {
  const ValueStory story;
  DiskHistory history(story.journal());
  for (std::uint64_t event = story.began(); event <= story.journal().events.size(); ++event) {
    history.AdvanceTo(event);
    for (std::size_t i = 0; i < (CampaignSeeds::IsCampaign() ? kCutPolicies.size() : 1); ++i) {
      const CutPolicy& policy = kCutPolicies[(event + i) % kCutPolicies.size()];
      ASSERT_EQ(story.Judge(history.Cut(policy, event), event, policy), "")
          << "cut at event " << event << ", " << policy.ToString();
    }
  }
}

TEST(ValueTablesCutTest, TheSyncOfEachJobsValueTableIsNecessary) {
  const ValueStory story;
  const CutPolicy policy{DataFate::kLost, NameFate::kLost};
  for (const EventKind kind :
       {EventKind::kFlush, EventKind::kRecovery, EventKind::kCompaction, EventKind::kCollection}) {
    SCOPED_TRACE(std::string(EventKindName(kind)));
    ASSERT_TRUE(story.written().contains(kind));
    const auto [number, acknowledged] = story.written().at(kind);
    const auto judge = [&, event = acknowledged](const DiskJournal& journal) {
      DiskHistory history(journal);
      history.AdvanceTo(event);
      return story.Judge(history.Cut(policy, 1), event, policy);
    };
    EXPECT_EQ(judge(story.journal()), "");
    DiskJournal unsynced = story.journal();
    for (DiskEvent& event : unsynced.events) {
      if (event.op == DiskOp::kSyncEnd && event.path.ends_with(TableName(number))) {
        event.op = DiskOp::kMark;
      }
    }
    EXPECT_NE(judge(unsynced).find(TableName(number)), std::string::npos);
  }
}

}  // namespace
}  // namespace beachdb::value_tables_test
