#include "archive/restore/shard_events.h"

#include <cstdint>
#include <vector>

#include <gtest/gtest.h>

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

TEST(ShardEventsTest, DistantEventsOfDifferentShardsStaySeparate) {
  const LogEvent early{.time_ms = 1}, late{.time_ms = 60'000};
  EXPECT_EQ(JoinEventsOfShards({{2, {early}}, {3, {late}}}).size(), 2u);
}

}  // namespace
}  // namespace beachdb::archive::shard_events_test
