#include "archive/retired_logs.h"

#include <cstdint>
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "archive/base_ages.h"
#include "archive/restore/site_test_util.h"
#include "archive/shard_logs.h"

namespace beachdb::archive::retired_logs_test {
namespace {

constexpr std::uint64_t kNowMs = 1000, kKeepMs = 100;

enum class OldestBase : std::uint8_t {
  kNone,
  kInherited,
  kRecent,
  kInTheFuture,
  kMisdated,
  kOldEnough
};
constexpr int kKinds = 6;

void AddLog(objects::ObjectStore& store, LogId log, OldestBase kind) {
  using enum OldestBase;
  const LogDescription description{log, SourceKind::kCluster,
                                   "5c3e6f0a-1b2c-4d5e-8f90-a1b2c3d4e5f6", 1};
  ASSERT_TRUE(store.Create(DescriptionName(log), EncodeLogDescription(description)).ok());
  if (kind == kNone) return;
  BaseRecord base{
      log, 1, 10, kNowMs - kKeepMs, 10, {{.name = "CURRENT", .size = 1, .folder = {1, 0}}}};
  if (kind == kInherited) base.files.clear();
  if (kind == kRecent) ++base.time_ms;
  if (kind == kInTheFuture) base.time_ms = kNowMs + 1;
  ASSERT_TRUE(store.Create(BaseName(log, 1), EncodeBaseRecord(base)).ok());
  const AgeList ages{log, {{base.number, base.position, kKeepMs - (kind == kMisdated ? 1 : 0)}}};
  ASSERT_TRUE(store.Create(AgeListName(log, 1), EncodeAgeList(ages)).ok());
}

// Shard 1 has split into 2 and 3, and shard 3 into 6 and 7. Each case has a timeline of its own.
void CheckCase(RestoreSite& site, std::uint64_t timeline,
               const std::map<cluster::ShardNumber, OldestBase>& leaves) {
  AddLog(site.store, LogOfShard(timeline, 1), OldestBase::kOldEnough);
  AddLog(site.store, LogOfShard(timeline, 3), OldestBase::kInherited);
  for (const auto& [shard, kind] : leaves) AddLog(site.store, LogOfShard(timeline, shard), kind);
  for (int round = 0; round < 3; ++round) {
    for (const auto& [shard, kind] : leaves) {
      const LogCatalog catalog(site.store, LogOfShard(timeline, shard));
      DescendantAges ages(site.world.clock());
      ASSERT_TRUE(PruneAncestors(catalog, site.network, kNowMs, kKeepMs, ages).ok());
    }
  }
  for (const cluster::ShardNumber parent : {1u, 3u}) {
    bool is_needed = false;
    for (const auto& [shard, kind] : leaves)
      is_needed =
          is_needed || (cluster::DescendsFrom(shard, parent) && kind != OldestBase::kOldEnough);
    const LogId log = LogOfShard(timeline, parent);
    for (const std::string& name : {BaseName(log, 1), AgeListName(log, 1), DescriptionName(log)})
      EXPECT_EQ(site.store.Read(name, 1).value().has_value(), is_needed) << name;
  }
}

TEST(RetiredLogsTest, ALogStaysExactlyWhileADescendantLacksAnOldEnoughBase) {
  for (int n = 0; n < kKinds * kKinds * kKinds; ++n) {
    const auto kind = [n](int place) { return static_cast<OldestBase>(n / place % kKinds); };
    RestoreSite::Run(1, [&](RestoreSite& site) {
      CheckCase(site, n + 1, {{2, kind(1)}, {6, kind(kKinds)}, {7, kind(kKinds * kKinds)}});
    });
  }
}

// Shard 1 has split, and the oldest bases of its children have the given number and no stored age.
// Only the system clock says that they are old.
TEST(RetiredLogsTest, WithoutStoredAgesALogStaysUntilThePrunerHasMeasuredThem) {
  for (const std::uint64_t number : {1u, 2u}) {
    RestoreSite::Run(1, [&](RestoreSite& site) {
      AddLog(site.store, LogOfShard(1, 1), OldestBase::kOldEnough);
      for (const cluster::ShardNumber shard : {2u, 3u}) {
        const LogId log = LogOfShard(1, shard);
        AddLog(site.store, log, OldestBase::kNone);
        const BaseRecord base{log, number, 10,
                              1,   10,     {{.name = "CURRENT", .size = 1, .folder = {number, 0}}}};
        ASSERT_TRUE(site.store.Create(BaseName(log, number), EncodeBaseRecord(base)).ok());
      }
      const LogCatalog catalog(site.store, LogOfShard(1, 2));
      DescendantAges ages(site.world.clock());
      for (const bool stays : {true, true, false}) {
        ASSERT_TRUE(PruneAncestors(catalog, site.network, kNowMs, kKeepMs, ages).ok());
        EXPECT_EQ(site.store.Read(BaseName(LogOfShard(1, 1), 1), 1024).value().has_value(), stays);
        site.world.clock().SleepNanos(kKeepMs * 600'000);
      }
    });
  }
}

}  // namespace
}  // namespace beachdb::archive::retired_logs_test
