#include "archive/pruning.h"

#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "io/environment.h"
#include "sim/sim_store.h"

namespace beachdb::archive::pruning_test {
namespace {

using testing::ElementsAre;

class PruningTest : public testing::Test {
 protected:
  static constexpr LogId kPruned{1, 0};
  static constexpr std::uint64_t kKeepMs = 100;

  // Adds a base with a file of its own, a table that all bases share, a segment and an event.
  void AddBase(std::uint64_t time_ms) {
    const std::uint64_t number = ++newest_;
    const BaseFile shared{.name = "000001.sst", .size = 1, .folder = {1, 0}};
    const BaseFile own{.name = "CURRENT", .size = 1, .folder = {number, 0}};
    const BaseRecord record{kPruned, number, 10 * number + 1, time_ms, 10 * number, {shared, own}};
    for (const BaseFile& file : record.files)
      bucket_.Put(PieceName(kPruned, file.folder, file.name, 0), "x");
    bucket_.Put(BaseName(kPruned, number), EncodeBaseRecord(record));
    bucket_.Put(SegmentName(kPruned, record.segment), "");
    bucket_.Put(Mark(number), "");
  }
  static std::string Mark(std::uint64_t number) {
    return EventName(kPruned, {1, 10 * number + 1, LogEventKind::kGap});
  }
  void Prune(std::uint64_t now_ms, std::uint64_t newest_old_base = UINT64_MAX) {
    EXPECT_EQ(Pruner(catalog_, {now_ms, kKeepMs, newest_old_base}).Run().ToString(), "ok");
  }
  bool Has(const std::string& name) const { return bucket_.Get(name).has_value(); }
  // Returns, for each base, whether its record, piece, segment and event exist, such as "-pse".
  std::vector<std::string> Left() const {
    std::vector<std::string> left;
    for (std::uint64_t number = 1; number <= newest_; ++number) {
      left.push_back({Has(BaseName(kPruned, number)) ? 'r' : '-',
                      Has(PieceName(kPruned, {number, 0}, "CURRENT", 0)) ? 'p' : '-',
                      Has(SegmentName(kPruned, 10 * number)) ? 's' : '-',
                      Has(Mark(number)) ? 'e' : '-'});
    }
    EXPECT_TRUE(Has(PieceName(kPruned, {1, 0}, "000001.sst", 0)));
    return left;
  }

  SimBucket bucket_;
  SimStore store_{bucket_, SystemEnvironment()};
  LogCatalog catalog_{store_, kPruned};
  std::uint64_t newest_ = 0;
};

TEST_F(PruningTest, KeepsTheBaseThatTheOldestTimeNeedsAndDeletesObjectsOneRoundLater) {
  for (const std::uint64_t time_ms : {100u, 200u, 300u}) AddBase(time_ms);
  Prune(299);
  EXPECT_THAT(Left(), ElementsAre("rpse", "rpse", "rpse"));
  Prune(300);
  EXPECT_THAT(Left(), ElementsAre("-pse", "rpse", "rpse"));
  Prune(300);
  EXPECT_THAT(Left(), ElementsAre("----", "rpse", "rpse"));
}

TEST_F(PruningTest, ARecordExpiresOnlyIfBothClocksAgree) {
  for (const std::uint64_t time_ms : {100u, 200u, 300u}) AddBase(time_ms);
  Prune(1'000'000, 1);
  Prune(299, 3);
  EXPECT_THAT(Left(), ElementsAre("rpse", "rpse", "rpse"));
  Prune(1'000'000, 2);
  EXPECT_THAT(Left(), ElementsAre("-pse", "rpse", "rpse"));
}

TEST_F(PruningTest, MissingRecordsKeepTheirObjectsUntilTheyWouldHaveExpired) {
  for (const std::uint64_t time_ms : {200u, 220u, 240u, 260u}) AddBase(time_ms);
  for (const std::uint64_t number : {1u, 3u}) bucket_.Remove(BaseName(kPruned, number));
  Prune(300);
  Prune(1'000'000, 0);
  EXPECT_THAT(Left(), ElementsAre("-pse", "rpse", "-pse", "rpse"));
  Prune(360);
  Prune(360);
  EXPECT_THAT(Left(), ElementsAre("----", "----", "----", "rpse"));
}

TEST_F(PruningTest, ARoundDeletesTwoRecordsAndNeverTheNewest) {
  for (const std::uint64_t time_ms : {100u, 200u, 300u, 400u}) AddBase(time_ms);
  Prune(1'000'000);
  EXPECT_THAT(Left(), ElementsAre("-pse", "-pse", "rpse", "rpse"));
  Prune(1'000'000);
  Prune(1'000'000);
  EXPECT_THAT(Left(), ElementsAre("----", "----", "----", "rpse"));
}

TEST_F(PruningTest, BaseInTheFutureDoesNotStopThePruning) {
  for (const std::uint64_t time_ms : {100u, 9'000'000u, 300u}) AddBase(time_ms);
  Prune(399);
  EXPECT_THAT(Left(), ElementsAre("rpse", "rpse", "rpse"));
  Prune(400);
  EXPECT_THAT(Left(), ElementsAre("-pse", "-pse", "rpse"));
}

TEST_F(PruningTest, BaseInThePastDoesNotExpireTheOneBeforeIt) {
  for (const std::uint64_t time_ms : {1000u, 5u, 1050u}) AddBase(time_ms);
  for (std::uint64_t now_ms = 1000; now_ms < 1050 + kKeepMs; ++now_ms) Prune(now_ms);
  EXPECT_THAT(Left(), ElementsAre("rpse", "rpse", "rpse"));
  Prune(1050 + kKeepMs);
  EXPECT_THAT(Left(), ElementsAre("-pse", "-pse", "rpse"));
}

TEST_F(PruningTest, DamagedRecordKeepsItsObjectsUntilItExpires) {
  for (const std::uint64_t time_ms : {100u, 200u}) AddBase(time_ms);
  bucket_.Put(BaseName(kPruned, 1), "damaged");
  Prune(250);
  EXPECT_THAT(Left(), ElementsAre("rpse", "rpse"));
  Prune(300);
  Prune(300);
  EXPECT_THAT(Left(), ElementsAre("----", "rpse"));
}

TEST_F(PruningTest, DeletesAbandonedPiecesButNeitherThoseOfTheNextBaseNorForeignObjects) {
  AddBase(100);
  const std::string abandoned = PieceName(kPruned, {1, 5}, "CURRENT", 0);
  const std::vector<std::string> others = {
      PieceName(kPruned, {2, 5}, "CURRENT", 0), PiecesFolder(kPruned) + "0-notes",
      SegmentsFolder(kPruned) + "0-notes", SegmentName({2, 0}, 0)};
  bucket_.Put(abandoned, "x");
  for (const std::string& name : others) bucket_.Put(name, "x");
  Prune(100);
  EXPECT_FALSE(Has(abandoned));
  for (const std::string& name : others) EXPECT_TRUE(Has(name)) << name;
}

TEST_F(PruningTest, ContinuedRoundDeletesNoMoreThanAnUndisturbedOne) {
  for (const std::uint64_t time_ms : {100u, 200u, 300u, 400u, 500u}) AddBase(time_ms);
  int deletions = 0;
  store_.AfterRequest([&](const StoreRequest& request) -> Status {
    if (request.op != StoreOp::kDelete || ++deletions % 2 == 0) return OkStatus();
    return Error(Code::kIoError, "the reply was lost");
  });
  Pruner pruner(catalog_, {1'000'000, kKeepMs, UINT64_MAX});
  EXPECT_FALSE(pruner.Run().ok());
  EXPECT_FALSE(pruner.Run().ok());
  EXPECT_TRUE(pruner.Run().ok());
  EXPECT_THAT(Left(), ElementsAre("-pse", "-pse", "rpse", "rpse", "rpse"));
}

}  // namespace
}  // namespace beachdb::archive::pruning_test
