// Compares the restores of positions and times with a model whose clock jumps.
#include "archive/restore/moment.h"

#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/site_test_util.h"
#include "archive/restore/time_search.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::archive::moment_test {
namespace {

constexpr LogId kLog{0xa1, 0};

ArchivePosition At(std::uint64_t position) { return {kLog.timeline, {{1, position}}}; }

TEST(MomentTest, APositionIsOneWordWhoseShardsDoNotOverlap) {
  const std::string timeline = "00000000000000a1";
  ArchivePosition sharded{0xa1, {{3, 7}, {4, 80}, {5, 0}}};
  EXPECT_EQ(PositionText(At(12)), timeline + ":12");
  EXPECT_EQ(PositionText(sharded), timeline + ":3=7:4=80:5=0");
  for (const Moment& moment : {Moment(At(12)), Moment(sharded), Moment(ModelLog::kStartMs)})
    EXPECT_TRUE(ParseMoment(MomentText(moment), 0).value() == moment);
  EXPECT_TRUE(sharded.IsComplete());
  sharded.shards.erase(5);
  EXPECT_FALSE(sharded.IsComplete());
  for (const char* rest :
       {":", ":-1", ":1:2", ":2=1:", ":2=1:2=1", ":2=1:5=1", ":0=1", ":4294967298=1"})
    EXPECT_TRUE(FailsWithText(ParseMoment(timeline + rest, 0), Code::kInvalidArgument, "position"))
        << rest;
}

// A log whose clock jumps, and what an observer of that clock has seen.
struct JumpingLog {
  explicit JumpingLog(RestoreSite& site)
      : model(site.world, site.store, "/db", kLog, SourceKind::kServer) {
    Random random(site.world.Seed());
    states[model.position()] = model.state();
    runs.push_back({{model.now_ms(), model.position()}});
    for (int step = 0; step < 20; ++step) {
      if (step % 6 == 5) {
        const std::uint64_t distance = 2 + random.Uniform(8);
        const std::uint64_t to_ms =
            random.OneIn(3) ? model.now_ms() + distance : model.now_ms() - distance;
        runs.push_back({{to_ms, model.position()}});
        model.StepClock(to_ms);
      } else {
        model.Commit(1);
      }
      states[model.position()] = model.state();
      runs.back()[model.now_ms()] = model.position();
      if (random.OneIn(2)) model.Upload();
      if (random.OneIn(7)) model.Base();
    }
    model.Upload();
    runs.back()[UINT64_MAX] = model.position();
  }

  // Returns the last batch for each moment at which the clock has shown the time.
  std::vector<std::uint64_t> SeenAt(std::uint64_t time_ms) const {
    std::vector<std::uint64_t> seen;
    for (const auto& run : runs) {
      if (time_ms >= run.begin()->first && time_ms <= run.rbegin()->first)
        seen.push_back(std::prev(run.upper_bound(time_ms))->second);
    }
    return seen;
  }
  std::uint64_t BatchAt(std::uint64_t position) const {
    return std::prev(states.upper_bound(position))->first;
  }

  ModelLog model;
  std::map<std::uint64_t, ModelState> states;                // by position
  std::vector<std::map<std::uint64_t, std::uint64_t>> runs;  // the positions by time, between steps
};

void CheckEveryPosition(RestoreSite& site) {
  const JumpingLog log(site);
  const std::uint64_t first = log.states.begin()->first;
  for (std::uint64_t position = first; position <= log.model.position(); ++position)
    ASSERT_TRUE(site.Gives({.position = At(position)}, log.states.at(log.BatchAt(position))))
        << position;
  for (const std::uint64_t outside : {first - 1, log.model.position() + 1})
    EXPECT_TRUE(FailsWithText(site.StateOf({.position = At(outside)}), Code::kInvalidArgument,
                              "has the positions"));
}

TEST(MomentTest, EveryPositionGivesItsStateWhateverTheClockDid) {
  for (CampaignSeeds seeds(SampleSize(2, 1)); const auto seed = seeds.Next();)
    RestoreSite::Run(*seed, CheckEveryPosition);
}

void CheckEveryTime(RestoreSite& site) {
  const JumpingLog log(site);
  const std::vector<LogSurvey> logs = SurveyArchive(site.store).value();
  const RestorableRange& range = logs.at(0).ranges.at(0);
  for (std::uint64_t ms = range.from_ms; ms <= range.to_ms + 1; ++ms) {
    SCOPED_TRACE(ms);
    const std::vector<std::uint64_t> seen = log.SeenAt(ms);
    const std::vector<ArchivePosition> positions =
        PositionsAtTime(site.store, site.network, ShardTree(logs, kLog.timeline), ms).value();
    ASSERT_FALSE(positions.empty());
    if (seen.empty()) continue;
    std::set<std::uint64_t> offered;
    for (const ArchivePosition& position : positions)
      offered.insert(log.BatchAt(position.shards.at(1)));
    ASSERT_EQ(offered, std::set(seen.begin(), seen.end()));
    ASSERT_TRUE(seen.size() == 1 ? site.Gives({.time_ms = ms}, log.states.at(seen.front()))
                                 : FailsWithText(site.StateOf({.time_ms = ms}),
                                                 Code::kInvalidArgument, "more than once"));
  }
}

TEST(MomentTest, ATimeGivesItsOnlyStateOrIsRefusedAndEachOfItsStatesIsOffered) {
  for (CampaignSeeds seeds(SampleSize(8, 1)); const auto seed = seeds.Next();)
    RestoreSite::Run(*seed, CheckEveryTime);
}

TEST(MomentTest, ASkippedTimeGivesTheStateAtTheStepUnlessThatStepWasTakenBack) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    ModelLog model(site.world, site.store, "/db", kLog, SourceKind::kServer);
    const ModelState before = model.state();
    const std::uint64_t ms = model.now_ms();
    model.StepClock(ms + 9000);
    model.CommitAndUpload(5);
    EXPECT_TRUE(site.Gives({.time_ms = ms + 10}, before));
    model.StepClock(ms + 20);
    model.Upload();
    EXPECT_TRUE(FailsWithText(site.StateOf({.time_ms = ms + 10}), Code::kInvalidArgument,
                              "a clock went back"));
    EXPECT_TRUE(site.Gives({.time_ms = ms + 30}, model.state()));
  });
}

}  // namespace
}  // namespace beachdb::archive::moment_test
