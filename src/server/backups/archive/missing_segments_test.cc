#include "archive/missing_segments.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "archive/model_site_test_util.h"
#include "archive/restore/site_test_util.h"
#include "tests/support/test_world.h"

namespace beachdb::archive::missing_segments_test {
namespace {

MissingSegments Find(objects::ObjectStore& store, net::Network& network,
                     std::uint64_t limit_nanos = 3600 * model::kSecond) {
  return FindMissingSegments(store, network, SurveyArchive(store).value(), limit_nanos).value();
}

// Expects the ranges to have exactly those times, up to the end of the log, that a restore gives.
void ExpectRangesMatchRestores(RestoreSite& site, const ModelLog& log) {
  const LogSurvey survey =
      SurveyArchive(site.store, {}, {Find(site.store, site.network).holes}).value().at(0);
  for (std::uint64_t ms = log.bases().front().time_ms; ms <= log.now_ms(); ++ms) {
    const bool is_listed = std::ranges::any_of(survey.ranges, [ms](const RestorableRange& range) {
      return range.from_ms <= ms && ms <= range.to_ms;
    });
    EXPECT_EQ(is_listed, bool(site.Gives({.time_ms = ms}, log.StateAt(ms)))) << "at " << ms;
    if (!is_listed) {
      EXPECT_FALSE(survey.problems.empty());
    }
  }
}

TEST(MissingSegmentsTest, ATimeIsListedExactlyIfItCanBeRestored) {
  RestoreSite::Run(SeedFromEnvironment(1), [](RestoreSite& site) {
    ModelLog log(site.world, site.store, "/db", {7, 0}, SourceKind::kServer);
    for (const std::uint64_t meanwhile : {0u, 2u}) {
      for (int i = 0; i < 2; ++i) {
        log.Wait(1);
        log.CommitAndUpload(1);
      }
      log.Wait(1);
      log.Commit(1);
      log.Base(meanwhile);
    }
    for (int i = 0; i < 2; ++i) {
      log.Wait(1);
      log.CommitAndUpload(1);
    }
    EXPECT_TRUE(Find(site.store, site.network).holes.empty());
    // Nothing shows that the last segment has existed.
    for (std::size_t i = 1; i + 1 < log.segments().size(); ++i) {
      const std::string name = SegmentName(log.id(), log.segments()[i].after.position);
      SCOPED_TRACE(name);
      const std::string bytes = *site.bucket.Get(name);
      site.bucket.Remove(name);
      ExpectRangesMatchRestores(site, log);
      site.bucket.Put(name, bytes);
    }
    EXPECT_THAT(Find(site.store, site.network, 0).warnings,
                testing::ElementsAre(testing::HasSubstr("beach backup verify")));
  });
}

TEST(MissingSegmentsTest, AGapEndsARangeEvenIfItsEventIsLost) {
  RestoreSite::Run(SeedFromEnvironment(1), [](RestoreSite& site) {
    ModelLog log(site.world, site.store, "/db", {7, 0}, SourceKind::kServer);
    log.Wait(1);
    log.CommitAndUpload(1);
    log.Wait(1);
    log.Gap();
    log.Wait(1);
    log.Base();
    log.CommitAndUpload(1);
    const std::vector<RestorableRange> ranges = SurveyArchive(site.store).value().at(0).ranges;
    ASSERT_EQ(ranges.size(), 2u);
    EXPECT_TRUE(Find(site.store, site.network).holes.empty());
    for (const std::string& name : site.bucket.Names(EventsFolder(log.id())))
      site.bucket.Remove(name);
    const MissingObjects missing{Find(site.store, site.network).holes};
    EXPECT_EQ(SurveyArchive(site.store, {}, missing).value().at(0).ranges, ranges);
  });
}

TEST(MissingSegmentsTest, RunsSaveMostRequestsAndHideNoLossAndExpire) {
  model::ModelSite site(SeedFromEnvironment(1), model::Shape::kServer);
  site.schedule = {model::kSecond, 3600 * model::kSecond, 3600 * model::kSecond};
  site.Run([&] {
    site.SetFaults({});
    site.StartAll();
    model::ModelNode& node = site.leader().node;
    while (node.archiver->status().segments < 530) site.Pass(10);
    site.Pass(3, model::Load::kIdle);
    SimStore store(site.bucket, node.machine);
    EXPECT_TRUE(Find(store, node.machine.network()).holes.empty());
    EXPECT_LT(store.requests(), 60u);

    const std::vector<std::string> names = site.bucket.Names(SegmentsFolder(node.log_id()));
    for (const std::size_t i : {100u, 255u, 256u, 520u}) {
      const std::string bytes = *site.bucket.Get(names[i]);
      site.bucket.Remove(names[i]);
      const std::vector<SegmentHole> holes = Find(store, node.machine.network()).holes;
      ASSERT_EQ(holes.size(), 1u) << i;
      EXPECT_EQ(SegmentName(node.log_id(), holes[0].after), names[i]);
      EXPECT_EQ(SegmentName(node.log_id(), holes[0].last), names[i + 1]);
      site.bucket.Put(names[i], bytes);
    }

    site.schedule = {model::kSecond, 10 * model::kSecond, 10 * model::kSecond};
    site.Pass(60);
    EXPECT_TRUE(site.bucket.Names(RunsFolder(node.log_id())).empty());
  });
}

}  // namespace
}  // namespace beachdb::archive::missing_segments_test
