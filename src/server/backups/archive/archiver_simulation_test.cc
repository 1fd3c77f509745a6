// Takes archivers through every kind of fault in a random order, and through a crash at each
// request. model_site_test_util.h lists the properties that are checked all along.
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "archive/model_site_test_util.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::archive::model::simulation_test {
namespace {

using Episode = void (*)(ModelSite&);

constexpr const char* kForeignObject = "notes/about-this-bucket";

// ---- the faults of servers and clusters ---------------------------------------------------------

void Outage(ModelSite& site) {
  constexpr StoreOutage kKinds[] = {StoreOutage::kRefuses, StoreOutage::kHangs, StoreOutage::kFull,
                                    StoreOutage::kDenies};
  site.SetOutage(kKinds[site.random.Uniform(4)]);
  site.Pass(20 + site.random.Uniform(60));
  site.SetOutage(StoreOutage::kNone);
}

void UnreliableStore(ModelSite& site) {
  site.SetFaults(
      {.latency_nanos = 300'000'000, .error_one_in = 8, .repeat_one_in = 5, .late_one_in = 8});
  site.Pass(80);
  site.SetFaults(kUsualFaults);
}

void Crashes(ModelSite& site) {
  for (int i = 0; i < 3; ++i) {
    SiteNode& leader = site.leader();
    leader.crash = site.random.OneIn(2) ? Moment::kBefore : Moment::kAfter;
    leader.requests_left = site.random.Uniform(20);
    site.Pass(15);
  }
  site.leader().crash.reset();
  site.Pass(1);
}

void GracefulRestart(ModelSite& site) {
  site.WriteAtRandom(site.leader());
  site.leader().node.archiver->Stop();
  site.CheckNothingIsMissing();
  site.Start(site.leader());
}

void FullBuffer(ModelSite& site) {
  site.SetOutage(StoreOutage::kRefuses);
  site.Pass(5);
  for (std::uint64_t i = 0; i < 2 * site.buffer_entries; ++i) site.WriteAtRandom(site.leader());
  site.Pass(5);
  site.SetOutage(StoreOutage::kNone);
  site.Pass(100);
}

void WrongClock(ModelSite& site, std::int64_t error_ms) {
  for (const std::int64_t error : {error_ms, std::int64_t{0}}) {
    site.SetClockError(error);
    site.WriteAtRandom(site.leader());
    site.Pass(20);
  }
  site.WriteAtRandom(site.leader());
  site.TrustClocks();
}

void ClockFarOff(ModelSite& site) {
  WrongClock(site, site.random.OneIn(2) ? 7'200'000 : -7'200'000);
}
void ClockSlightlyOff(ModelSite& site) { WrongClock(site, -15'000); }

void OtherDatabase(ModelSite& site) {
  SiteNode& other =
      site.AddNode({false, site.random.Next(), kOtherDatabase}, *site.leader().node.log);
  other.node.is_leader = true;
  site.Start(other);
  site.Pass(15);
  EXPECT_NE(other.node.archiver->status().problem.find("another database"), std::string::npos);
  EXPECT_EQ(other.node.store->requests(StoreOp::kCreate), 0u);
  ModelSite::Kill(other);
  ++site.hazards["other_databases"];
}

// ---- the faults of a standalone server ----------------------------------------------------------

void RunBeside(ModelSite& site, SiteNode& copy) {
  site.Start(copy);
  // If the original is silent at first, the copy writes first.
  const std::uint64_t head_start = site.random.OneIn(2) ? 5 : 0;
  for (std::uint64_t second = 0; second < 50; ++second) {
    site.WriteAtRandom(copy);
    site.Pass(1, second < head_start ? Load::kIdle : Load::kWriting);
  }
  ModelSite::Kill(copy);
}

void RestoredCopy(ModelSite& site) { RunBeside(site, site.AddCopy(site.random.Next())); }

void SnapshotOfTheDisk(ModelSite& site) {
  SiteNode& copy = site.AddCopy(site.leader().node.id.timeline);
  RunBeside(site, copy);
  EXPECT_NE(copy.node.id.timeline, site.leader().node.id.timeline);
}

// ---- the faults of a cluster --------------------------------------------------------------------

void Failover(ModelSite& site) {
  SiteNode& old = site.leader();
  site.WriteAtRandom(old);
  ModelSite::Kill(old);
  site.Elect(site.Follower());
  site.Pass(30);
  site.Start(old);
}

void DeposedLeader(ModelSite& site) {
  SiteNode& old = site.leader();
  site.WriteAtRandom(old);
  old.node.is_cut_off = true;
  site.Elect(site.Follower());
  old.node.is_leader = true;
  site.Pass(45);
  old.node.is_leader = old.node.is_cut_off = false;
}

void LaggingFollower(ModelSite& site) {
  SiteNode& follower = site.Follower();
  site.WriteAtRandom(site.leader());
  follower.node.is_cut_off = true;
  site.Pass(30);
  follower.node.is_cut_off = false;
}

void LeaderWithoutStore(ModelSite& site) {
  ModelSite::SetOutage(site.leader(), StoreOutage::kHangs);
  site.Pass(70);
  ModelSite::SetOutage(site.leader(), StoreOutage::kNone);
}

// The leader is suspended in a request until the name of its segment has been pruned.
void PausedLeader(ModelSite& site) {
  site.leader().pauses = true;
  site.Pass(330);
  site.leader().pauses = false;
}

// The new node lacks only entries without writes, and must not record a gap even as the leader.
void NewNodeInIdleCluster(ModelSite& site) {
  site.Pass(65, Load::kIdle);
  const std::uint64_t gaps = site.hazards["gaps"];
  SiteNode& fresh = site.Follower();
  site.Wipe(fresh);
  site.Commit(site.leader(), {});
  site.Start(fresh);
  site.Pass(75, Load::kIdle);
  site.Elect(fresh);
  site.Pass(75, Load::kIdle);
  EXPECT_EQ(site.hazards["gaps"], gaps);
}

// ---- the campaign -------------------------------------------------------------------------------

// The objects of the last two deleted records may remain, and so may those of a base in progress.
void CheckHistoryIsBounded(ModelSite& site) {
  const LogSurvey survey = site.Survey();
  const LogId log = survey.description.id;
  const std::uint64_t keep_ms = site.schedule.keep_nanos / 1'000'000;
  const std::uint64_t interval_ms = site.schedule.base_interval_nanos / 1'000'000;
  ASSERT_FALSE(survey.bases.empty());
  const BaseSummary& oldest = survey.bases.front();
  // A follower that has taken over remains a writer while its segments equal the leader's, and then
  // makes its bases at the same moments.
  std::size_t moments = 1;
  for (std::size_t i = 1; i < survey.bases.size(); ++i)
    moments += survey.bases[i].time_ms - survey.bases[i - 1].time_ms >= 1000 ? 1 : 0;
  EXPECT_LE(moments, keep_ms / interval_ms + 3);
  EXPECT_LE(survey.bases.size(), moments * site.nodes.size());
  EXPECT_LE(oldest.time_ms + keep_ms, site.WallMs()) << "too much was pruned";

  const std::uint64_t earliest_ms = oldest.time_ms - 3 * interval_ms;
  const std::vector<std::string> segments = site.bucket.Names(SegmentsFolder(log));
  EXPECT_GE(DecodeSegmentHeader(*site.bucket.Get(segments.front()))->last_time_ms, earliest_ms);
  for (const std::string& name : site.bucket.Names(EventsFolder(log)))
    EXPECT_GE(ParseEventName(log, name)->time_ms, earliest_ms) << name;
  std::size_t manifests = 0;
  for (const std::string& name : site.bucket.Names(PiecesFolder(log)))
    manifests += name.find("MANIFEST") != std::string::npos ? 1 : 0;
  EXPECT_LE(manifests, survey.bases.size() + 4);
}

// An idle site makes one more base, prunes all others as they expire, and then sends no request
// to a bucket.
void CheckIdleSiteIsSilent(ModelSite& site) {
  // A node that keeps losing its bases to another one pauses for up to 300 s. Only then does it see
  // the last base, and begin to measure its age.
  site.Pass(300 + (site.schedule.keep_nanos + 4 * site.schedule.base_interval_nanos) / kSecond,
            Load::kIdle);
  const LogSurvey survey = site.Survey();
  ASSERT_EQ(survey.bases.size(), 1u);
  EXPECT_EQ(site.bucket.Names(SegmentsFolder(survey.description.id)).front(),
            SegmentName(survey.description.id, survey.bases.front().segment));
  const std::uint64_t requests = site.bucket.requests();
  site.Pass(130, Load::kIdle);
  // In a directory, each node makes four requests once a minute.
  const std::uint64_t checks = site.is_directory ? 3 * site.nodes.size() : 0;
  EXPECT_LE(site.bucket.requests() - requests, 4 * checks);
  for (const SiteNode& one : site.nodes) {
    if (!one.node.runs()) continue;
    const ArchiveStatus status = one.node.archiver->status();
    EXPECT_EQ(status.problem, "");
    EXPECT_EQ(status.oldest_unarchived_ms, 0u);
    EXPECT_FALSE(status.uploads_base);
  }
}

void RunEpisodes(ModelSite& site, std::vector<Episode> episodes) {
  site.copy_one_in = 100;
  site.bucket.Put(kForeignObject, "keep");
  site.StartAll();
  site.Pass(10);
  while (!episodes.empty() && !testing::Test::HasFailure()) {
    std::swap(episodes[site.random.Uniform(episodes.size())], episodes.back());
    episodes.back()(site);
    episodes.pop_back();
    site.CheckRestores();
    site.Pass(15 + site.random.Uniform(10));
  }
  site.Pass(400);
  CheckHistoryIsBounded(site);
  CheckIdleSiteIsSilent(site);
  site.CheckRestores();
  site.CheckNothingIsMissing();
  EXPECT_EQ(site.bucket.Get(kForeignObject), "keep");
  for (SiteNode& one : site.nodes)
    EXPECT_EQ(one.node.CountLines("no longer has the last segment"), 0u) << "a false alarm";
}

void RunCampaign(Shape shape, std::vector<Episode> episodes, std::vector<std::string> wanted) {
  episodes.insert(episodes.end(), {Outage, UnreliableStore, Crashes, GracefulRestart, FullBuffer,
                                   ClockFarOff, ClockSlightlyOff, OtherDatabase});
  wanted.insert(wanted.end(),
                {"clock_steps", "crashes", "gaps", "lost_replies", "other_databases",
                 "pruned_bases", "pruned_pieces", "pruned_segments", "restores", "reused_tables"});
  Hazards total;
  CampaignSeeds seeds(SampleSize(2, 1));
  while (const std::optional<std::uint64_t> seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("replay with BEACHDB_SEED={}", *seed));
    for (const bool is_directory : {false, true}) {
      SCOPED_TRACE(is_directory ? "in a directory" : "in a bucket");
      ModelSite site(*seed, shape);
      site.is_directory = is_directory;
      site.Run([&] { RunEpisodes(site, episodes); });
      ASSERT_FALSE(testing::Test::HasFailure());
      for (const auto& hazard : site.hazards) total[hazard.first] += hazard.second;
    }
  }
  for (const std::string& hazard : wanted) EXPECT_GT(total[hazard], 0u) << hazard;
  std::string counts = fmt::format(" seeds={}", seeds.given());
  for (const auto& hazard : total) counts += fmt::format(" {}={}", hazard.first, hazard.second);
  std::printf("PROOF archive_of_a_%s%s\n", shape == Shape::kCluster ? "cluster" : "server",
              counts.c_str());
}

TEST(ArchiverCampaignTest, ServerSurvivesEveryFault) {
  RunCampaign(Shape::kServer, {RestoredCopy, SnapshotOfTheDisk}, {"foreign_heads"});
}

TEST(ArchiverCampaignTest, ClusterSurvivesEveryFault) {
  RunCampaign(Shape::kCluster,
              {Failover, DeposedLeader, LaggingFollower, LeaderWithoutStore, PausedLeader,
               NewNodeInIdleCluster},
              {"heads_ahead", "lacking_nodes", "lost_races", "pruned_names", "takeovers"});
}

// ---- a crash at each request --------------------------------------------------------------------

// Takes a server from its first start to the pruning of objects, and counts its requests.
std::uint64_t RunCrashStory(std::uint64_t seed, std::optional<Moment> moment,
                            std::uint64_t request) {
  ModelSite site(seed, Shape::kServer);
  site.schedule = {kSecond, 3 * kSecond, 2 * kSecond};
  std::uint64_t requests = 0;
  site.Run([&] {
    SiteNode& server = site.leader();
    server.crash = moment;
    server.requests_left = request;
    site.StartAll();
    for (int second = 0; second < 11; ++second) {
      site.WriteAtRandom(server);
      const std::uint64_t crashes = site.hazards["crashes"];
      site.Pass(1, Load::kIdle);
      if (site.hazards["crashes"] != crashes) site.CheckRestores();
    }
    site.Pass(3, Load::kIdle);
    requests = site.bucket.requests();
    // The last request may still be running. After its crash, the server needs time to start again.
    site.Pass(1, Load::kIdle);
    server.crash.reset();
    site.Pass(3, Load::kIdle);
    site.CheckNothingIsMissing();
    EXPECT_TRUE(server.node.earlier_timelines.empty());
  });
  EXPECT_EQ(site.hazards["crashes"], moment ? 1u : 0u);
  EXPECT_EQ(site.hazards["gaps"], 0u);
  EXPECT_TRUE(moment || site.hazards["pruned_pieces"] > 0);
  return requests;
}

// Only a build with a sanitizer takes a sample of the moments.
TEST(ArchiverCampaignTest, CrashBeforeOrAfterAnyRequestLosesNothing) {
  const std::uint64_t stride = CampaignSeeds::IsCampaign() ? 1 : SampleSize(1, 37);
  std::uint64_t crashes = 0;
  CampaignSeeds seeds(1);
  while (const std::optional<std::uint64_t> seed = seeds.Next()) {
    const std::uint64_t requests = RunCrashStory(*seed, std::nullopt, 0);
    for (std::uint64_t point = 0; point < 2 * requests; point += stride) {
      const std::uint64_t request = point / 2;
      const bool is_after = point % 2 == 1;
      SCOPED_TRACE(fmt::format("BEACHDB_SEED={}, {} request {}", *seed,
                               is_after ? "after" : "before", request));
      RunCrashStory(*seed, is_after ? Moment::kAfter : Moment::kBefore, request);
      ASSERT_FALSE(HasFailure());
      ++crashes;
    }
  }
  std::printf("%s\n", fmt::format("PROOF archive_crashes crashes={}", crashes).c_str());
}

}  // namespace
}  // namespace beachdb::archive::model::simulation_test
