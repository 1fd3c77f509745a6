#include "archive/restore/shard_events.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/site_test_util.h"
#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::archive::shard_events_test {
namespace {

TEST(ShardEventsTest, EachCommandIsListedOnceWithTheTimeOfItsFirstShard) {
  for (CampaignSeeds seeds(50); const auto seed = seeds.Next();) {
    Random random(*seed);
    std::vector<cluster::ShardNumber> leaves = {cluster::kRootShard};
    std::map<cluster::ShardNumber, std::vector<LogEvent>> logs;
    std::vector<LogEvent> commands;
    for (std::uint64_t now_ms = 1; commands.size() < 8;) {
      LogEvent event{now_ms, 1, LogEventKind::kFlushDb, random.OneIn(2) ? 0u : 1u};
      commands.push_back(event);
      const std::size_t first = random.Uniform(leaves.size());
      for (std::size_t i = 0; i < leaves.size(); ++i) {
        logs[leaves[(first + i) % leaves.size()]].push_back(event);
        event.time_ms = now_ms += 1 + random.Uniform(3000);
      }
      leaves.push_back(cluster::UpperChildOf(leaves[first]));
      leaves[first] = cluster::LowerChildOf(leaves[first]);
    }
    std::vector<LogEvent> firsts;
    for (const TimelineEvent& event : JoinEventsOfShards(logs)) {
      firsts.push_back(event.first);
      EXPECT_EQ(event.parts.size(), firsts.size());
    }
    EXPECT_EQ(firsts, commands);
  }
}

TEST(ShardEventsTest, AStepBackThatShardsNoteAtDifferentTimesMixesNoStates) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    constexpr std::uint64_t kEarlierMs = ModelLog::kStartMs - 3'600'000;
    ModelLog busy(site.world, site.store, "/busy", {0xa1, 2}, SourceKind::kServer);
    ModelLog idle(site.world, site.store, "/idle", {0xa1, 3}, SourceKind::kServer);
    const auto now = [&] {
      return MomentText(ArchivePosition{0xa1, {{2, busy.position()}, {3, idle.position()}}});
    };
    busy.Wait(500);
    std::vector<std::string> wanted = {now()};
    busy.FlushAll();
    busy.StepClock(kEarlierMs);
    idle.StepClock(kEarlierMs + 100);
    wanted.push_back(now());
    idle.FlushAll();
    busy.Upload();
    idle.Upload();
    const std::vector<LogSurvey> logs = SurveyArchive(site.store).value();
    const ShardTree tree(logs, 0xa1);
    const TimelineEvents list = ListTimelineEvents(site.store, site.network, tree, {}).value();
    ASSERT_EQ(list.events.size(), wanted.size());
    for (std::size_t i = 0; i < wanted.size(); ++i)
      EXPECT_EQ(MomentText(list.events[i].before.value()), wanted[i]);
    EXPECT_GE(tree.Summary().ranges.back().to_ms, list.events[0].first.time_ms);
  });
}

TEST(ShardEventsTest, DistantEventsOfDifferentShardsStaySeparate) {
  const LogEvent early{.time_ms = 1}, late{.time_ms = 60'000};
  EXPECT_EQ(JoinEventsOfShards({{2, {early}}, {3, {late}}}).size(), 2u);
}

}  // namespace
}  // namespace beachdb::archive::shard_events_test
