// Compares the change feed with a list of all committed batches, under random writes, flushes, bulk
// loads, restarts, power cuts, releases and changes of the limit. BEACHDB_SEED selects the run.
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "engine/feed_test_util.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/test_world.h"

namespace beachdb::test {
namespace {

class ChangeFeedModelTest : public testing::Test {
 protected:
  void Open() {
    Options options;
    options.write_buffer = 64u << 10;
    options.log = [](LogLevel, std::string_view) {};
    options.environment = &world_.emplace(*disk_, random_.Next(), SimWorld::Threads::kInline);
    Result<Db> opened = Db::Open("/db", options);
    ASSERT_TRUE(opened.ok()) << opened.error().ToString();
    db_.emplace(*std::move(opened));
    ASSERT_GE(LastSeqno(), position_.seqno) << "a crash took back a delivered batch";
    model_.erase(model_.upper_bound(LastSeqno()), model_.end());
  }

  void Restart(bool cut) {
    feed_.reset();
    const std::uint64_t before_close = disk_->Mark();
    EXPECT_TRUE(db_->Close().ok());
    db_.reset();
    world_.reset();
    if (cut) {
      const DiskJournal journal = disk_->TakeJournal();
      DiskHistory history(journal);
      history.AdvanceTo(before_close);
      const CutPolicy& policy = kCutPolicies[random_.Uniform(kCutPolicies.size())];
      disk_.emplace(history.Cut(policy, random_.Next()));
    }
    Open();
  }

  std::uint64_t LastSeqno() const { return db_->GetSnapshot().seqno(); }

  void Write() {
    BatchBuilder batch;
    std::string text;
    if (random_.OneIn(5)) batch.RequireAbsent("absent");
    for (std::uint64_t n = random_.Uniform(4); n > 0; --n) {
      const std::string key = "k" + std::to_string(random_.Uniform(50));
      std::string value = std::to_string(random_.Next());
      if (random_.OneIn(20)) value.resize(20'000, 'v');
      Change change{.key = key, .value = value};
      const std::uint64_t dice = random_.Uniform(8);
      if (dice == 0) {
        batch.Delete(key);
        change = {.kind = ChangeKind::kDelete, .key = key};
      } else if (dice == 1) {
        batch.DeleteRange(key, "l");
        change = {.kind = ChangeKind::kDeleteRange, .key = key, .value = "l"};
      } else if (dice == 2) {
        batch.PutExpiring(key, value, 7);
        change.expires_at_ms = 7000;
      } else if (dice == 3) {
        change.expires_at_ms = 7001;
        batch.PutExpiringMs(key, value, change.expires_at_ms);
      } else if (dice == 4) {
        change.marked = true;
        change.expires_at_ms = random_.Uniform(2);
        batch.PutMarked(key, value, change.expires_at_ms);
      } else {
        batch.Put(key, value);
      }
      text += Describe(change);
    }
    ASSERT_TRUE(batch.WriteTo(*db_, random_.OneIn(4) ? WriteOptions() : kUnsynced).ok());
    if (!text.empty()) model_[LastSeqno()] = text;
  }

  void Load() {
    Result<BulkLoad> load = db_->NewBulkLoad();
    ASSERT_TRUE(load->Add("loaded", "value").ok() && load->Commit().ok());
    model_[LastSeqno()] = kGap;
  }

  void Consume() {
    if (!feed_.has_value()) {
      Result<ChangeFeed> feed = db_->NewChangeFeed(position_);
      if (!feed.ok()) return StartAgain(feed.error().ToString());
      feed_.emplace(*std::move(feed));
    }
    const auto want = model_.upper_bound(position_.seqno);
    const std::string got = NextOf(*feed_);
    position_ = feed_->position();
    if (got.starts_with("not retained")) return StartAgain(got);
    ASSERT_EQ(got, want == model_.end() ? "none" : want->second);
    if (want == model_.end()) return;
    ASSERT_EQ(position_.seqno, want->first);
    ++delivered_;
  }

  // Checks that the feed had a reason to stop, and continues from a snapshot.
  void StartAgain(const std::string& error) {
    const auto next = model_.upper_bound(position_.seqno);
    const ChangeFeedStats stats = db_->GetChangeFeedStats();
    if (next == model_.end() || next->second != kGap) {
      ASSERT_LT(position_.seqno, stats.oldest_seqno) << error;
      ASSERT_NE(error.find("no longer retained"), std::string::npos) << error;
      ASSERT_TRUE(limit_was_low_) << error;
    }
    ++restarts_;
    feed_.reset();
    position_ = *db_->ChangePositionOf(db_->GetSnapshot());
    limit_was_low_ = stats.retention_bytes < kAmple;
  }

  void SetLimit(std::uint64_t bytes) {
    ASSERT_TRUE(db_->SetChangeRetention(bytes).ok());
    limit_was_low_ = limit_was_low_ || bytes < kAmple;
  }

  static constexpr const char* kGap = "gap";
  static constexpr std::uint64_t kAmple = 1u << 30;
  const std::uint64_t seed_ = SeedFromEnvironment(1);
  Random random_{seed_};
  std::optional<SimDisk> disk_{std::in_place};
  std::optional<SimWorld> world_;
  std::optional<Db> db_;
  std::optional<ChangeFeed> feed_;
  std::map<std::uint64_t, std::string> model_;  // the batches, by their last seqno
  ChangePosition position_;
  bool limit_was_low_ = false;
  int delivered_ = 0;
  int restarts_ = 0;
};

TEST_F(ChangeFeedModelTest, TheFeedDeliversEveryBatchOnceOrSaysWhyItCannot) {
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed_));
  Open();
  Write();  // The feed starts in the middle of a WAL file.
  SetLimit(kAmple);
  position_ = *db_->LatestChangePosition();
  for (int step = 0; step < 600 && !HasFailure(); ++step) {
    const std::uint64_t dice = random_.Uniform(100);
    if (dice < 42) {
      Write();
    } else if (dice < 85) {
      Consume();
    } else if (dice < 88) {
      ASSERT_EQ(db_->ReleaseChanges(position_).ToString(), "ok");
    } else if (dice < 90) {
      feed_.reset();
    } else if (dice < 94) {
      ASSERT_TRUE(db_->Flush().ok());
    } else if (dice < 97) {
      Restart(/*cut=*/dice != 94);
    } else if (dice < 99) {
      SetLimit(random_.OneIn(2) ? kAmple : 1 + random_.Uniform(200u << 10));
    } else {
      Load();
    }
    const ChangeFeedStats stats = db_->GetChangeFeedStats();
    ASSERT_LE(stats.retained_bytes, stats.retention_bytes);
  }
  EXPECT_TRUE(db_->Verify()->problems.empty());
  EXPECT_GT(delivered_, 50);
  EXPECT_GT(restarts_, 0);
}

TEST_F(ChangeFeedModelTest, APowerCutWhileAReleasedFileIsRecycledLeavesTheFeedIntact) {
  Open();
  SetLimit(kAmple);
  ASSERT_TRUE(db_->Put("a", "1").ok() && db_->Flush().ok());
  position_ = *db_->LatestChangePosition();
  const std::uint64_t first = disk_->Mark();
  ASSERT_TRUE(db_->ReleaseChanges(position_).ok());
  ASSERT_TRUE(db_->Put("b", "2").ok() && db_->Flush().ok());
  const std::uint64_t last = disk_->Mark();
  db_.reset();
  world_.reset();

  const DiskJournal journal = disk_->TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t event = first; event <= last && !HasFailure(); ++event) {
    SCOPED_TRACE("cut at " + std::to_string(event));
    history.AdvanceTo(event);
    disk_.emplace(history.Cut(kCutPolicies[event % kCutPolicies.size()], event));
    ASSERT_NO_FATAL_FAILURE(Open());
    EXPECT_TRUE(db_->Verify()->problems.empty());
    EXPECT_EQ(FirstAfter(*db_, position_), LastSeqno() == 1 ? "none" : "put b=2;");
    db_.reset();
    world_.reset();
  }
}

}  // namespace
}  // namespace beachdb::test
