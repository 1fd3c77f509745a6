// Tests the searches of the catalog against a sorted set, and the survey of handmade logs.
#include "archive/catalog.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "archive/survey.h"
#include "base/random.h"
#include "io/environment.h"
#include "sim/sim_store.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::archive::catalog_test {
namespace {

constexpr LogId kLog{0xa1, 0};

// Holds a log whose bases have no files, and whose segments have one batch each.
struct Handmade {
  void Describe(LogId id, std::uint64_t created_ms) {
    bucket.Put(DescriptionName(id),
               EncodeLogDescription(
                   {id, SourceKind::kServer, "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", created_ms}));
  }
  void Segment(std::uint64_t after, std::uint64_t last, std::uint64_t from_ms,
               std::uint64_t to_ms) {
    SegmentBuilder builder(kLog, {after, 1}, from_ms);
    builder.Add(last, to_ms, "");
    bucket.Put(SegmentName(kLog, after), std::move(builder).Finish({last, 1}).bytes);
  }
  void Gap(std::uint64_t after, std::uint64_t last, std::uint64_t from_ms, std::uint64_t to_ms) {
    if (after > 0) Mark({from_ms, after, LogEventKind::kGap, 0});
    bucket.Put(SegmentName(kLog, after),
               EncodeGap(kLog, {after, 1}, {last, 1}, from_ms, to_ms).bytes);
  }
  void Base(std::uint64_t number, std::uint64_t position, std::uint64_t time_ms,
            std::uint64_t segment) {
    bucket.Put(BaseName(kLog, number),
               EncodeBaseRecord({kLog, number, position, time_ms, segment, {}}));
  }
  void Mark(const LogEvent& event) { bucket.Put(EventName(kLog, event), ""); }

  SimBucket bucket;
  SimStore store{bucket, SystemEnvironment()};
  LogCatalog catalog{store, kLog, 4};
};

TEST(LogCatalogTest, SearchesAgreeWithASortedSetAndNeedFewRequests) {
  for (CampaignSeeds seeds(10); const std::optional<std::uint64_t> seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    Handmade made;
    made.bucket.Put(SegmentsFolder(kLog) + "0-notes", "foreign");
    made.bucket.Put(SegmentsFolder(kLog) + "notes", "foreign");
    std::set<std::uint64_t> starts;
    std::uint64_t end = random.Uniform(3) * 1000;
    for (std::uint64_t count = 1 + random.Uniform(600); count > 0; --count) {
      const std::uint64_t after = end;
      end += 1 + random.Uniform(random.OneIn(50) ? 1'000'000 : 5);
      starts.insert(after);
      made.Segment(after, end, 0, 0);
    }
    EXPECT_EQ(made.catalog.Head(0).value().value().last.position, end);
    EXPECT_LT(made.store.requests(), 80u);
    EXPECT_FALSE(made.catalog.Head(end).value().has_value());
    for (int i = 0; i < 50; ++i) {
      const auto skipped = static_cast<std::ptrdiff_t>(random.Uniform(starts.size()));
      const std::uint64_t to =
          random.OneIn(2) ? random.Uniform(end + 9) : *std::next(starts.begin(), skipped);
      const std::uint64_t from = random.Uniform(to + 1);
      std::optional<std::uint64_t> last;
      const auto above = starts.upper_bound(to);
      if (above != starts.begin() && *std::prev(above) >= from) last = *std::prev(above);
      EXPECT_EQ(made.catalog.LastSegment(from, to).value(), last) << from << " to " << to;
      const std::optional<SegmentHeader> covering = made.catalog.Covering(to).value();
      ASSERT_EQ(covering.has_value(), to > *starts.begin() && to <= end) << to;
      EXPECT_TRUE(!covering || (covering->after.position < to && to <= covering->last.position));
    }
  }
}

TEST(LogCatalogTest, AnObjectUnderAnotherNameIsDamaged) {
  Handmade made;
  made.Describe({0xb2, 0}, 1);
  made.Segment(5, 6, 0, 0);
  made.Base(1, 6, 0, 5);
  made.bucket.Put(DescriptionName(kLog), made.bucket.Get(DescriptionName({0xb2, 0})).value());
  made.bucket.Put(SegmentName(kLog, 6), made.bucket.Get(SegmentName(kLog, 5)).value());
  made.bucket.Put(BaseName(kLog, 2), made.bucket.Get(BaseName(kLog, 1)).value());
  EXPECT_FALSE(made.catalog.ReadDescription().ok());
  EXPECT_FALSE(made.catalog.Head(0).ok());
  EXPECT_FALSE(made.catalog.NewestBase().ok());
  const LogSurvey survey = SurveyLog(made.catalog).value();
  EXPECT_EQ(survey.problems.size(), 3u);
  EXPECT_EQ(survey.last_segment, 6u);
  EXPECT_EQ(survey.head.value().last.position, 6u);
}

TEST(LogCatalogTest, BasesBeforeAMissingNumberAreIgnored) {
  Handmade made;
  EXPECT_FALSE(made.catalog.NewestBase().value().has_value());
  for (const unsigned number : {1u, 3u, 4u, 6u, 7u, 8u}) made.Base(number, number, 0, 0);
  const BaseNumbers numbers = made.catalog.ListBases().value();
  EXPECT_EQ(numbers.usable, (std::vector<std::uint64_t>{6, 7, 8}));
  EXPECT_EQ(numbers.ignored, (std::vector<std::uint64_t>{1, 3, 4}));
  EXPECT_EQ(made.catalog.NewestBase().value().value().number, 8u);
}

TEST(LogSurveyTest, EachGapEndsARangeAndTheNextBaseBeginsOne) {
  Handmade made;
  made.Describe(kLog, 90);
  made.Gap(0, 10, 0, 100);
  made.Base(1, 10, 110, 0);
  made.Segment(10, 20, 100, 200);
  made.Base(2, 20, 250, 10);  // The gap begins before this time.
  made.Gap(20, 30, 200, 300);
  made.Segment(30, 40, 300, 400);
  made.Gap(40, 50, 400, 500);
  made.Mark({500, 50, LogEventKind::kGap, 0});  // Another node had the batches after all.
  made.Segment(50, 60, 500, 600);
  made.Base(3, 55, 650, 50);
  const LogSurvey survey = SurveyLog(made.catalog).value();
  const std::vector<RestorableRange> ranges = {{110, 200, 1, 2, 20},
                                               {650, 650, 3, 3, std::nullopt}};
  EXPECT_TRUE(survey.ranges == ranges);
  EXPECT_EQ(survey.bases.at(1).time_ms, 200u);
  EXPECT_EQ(survey.gaps.size(), 2u);
  EXPECT_EQ(survey.end_ms(), 650u);
  EXPECT_TRUE(survey.problems.empty());
}

TEST(LogSurveyTest, ALogWithoutItsDescriptionIsFoundAmongForeignObjects) {
  Handmade made;
  made.Describe({0xb2, 0}, 500);
  made.Describe({0xb2, 1}, 500);
  made.Base(1, 10, 110, 0);
  for (int i = 0; i < 250; ++i) {
    made.bucket.Put("0" + std::to_string(i), "");
    made.bucket.Put("0/" + std::to_string(i), "");
    made.bucket.Put("00-" + std::to_string(i), "");
  }
  const std::vector<LogSurvey> logs = SurveyArchive(made.store).value();
  ASSERT_EQ(logs.size(), 3u);
  EXPECT_TRUE(logs[0].description.id == kLog);
  EXPECT_EQ(logs[0].problems.at(0).object, DescriptionName(kLog));
  EXPECT_EQ(SurveyArchive(made.store, 0xb2).value().size(), 2u);
}

TEST(LogSurveyTest, EventsAreConfirmedMergedAndLimited) {
  Handmade made;
  made.Segment(10, 20, 100, 200);
  made.Gap(20, 30, 200, 300);
  const LogEvent flush{150, 12, LogEventKind::kFlushAll, 0};
  const LogEvent range{160, 15, LogEventKind::kRangeDelete, 0};
  const LogEvent gap{200, 20, LogEventKind::kGap, 0};
  made.Mark(flush);
  made.Mark(range);
  made.Mark({170, 12, LogEventKind::kFlushAll, 0});  // by another node's clock
  made.Mark({99, 13, LogEventKind::kFlushDb, 1});    // outside the times of its segment
  made.Mark({250, 25, LogEventKind::kFlushAll, 0});  // lost in the gap
  made.Mark({350, 35, LogEventKind::kFlushAll, 0});  // whose segment was never stored
  EXPECT_TRUE(NewestEvents(made.catalog, 100).value().events ==
              (std::vector<LogEvent>{flush, range, gap}));
  const EventList newest = NewestEvents(made.catalog, 1).value();
  EXPECT_TRUE(newest.events == std::vector<LogEvent>{gap});
  EXPECT_TRUE(newest.has_older);
}

}  // namespace
}  // namespace beachdb::archive::catalog_test
