// Tests which directories may start to serve beside an archive that holds data, in every mode.
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include "tests/cluster/archive/archive_sim.h"

namespace beachdb::cluster_test {
namespace {

enum class Contents : std::uint8_t { kNothing, kOtherEmpty, kOtherKeys, kOwnEmpty, kOwnKeys };

// Fills the archive, and leaves node 0 stopped with `contents` in its directory.
void PrepareContents(ArchiveSim& sim, Contents contents) {
  sim.StartServer();
  EXPECT_EQ(sim.Ask(0, "SET a 1"), "OK");
  if (contents == Contents::kOwnEmpty) {
    EXPECT_EQ(sim.Ask(0, "DEL a"), "1");
  }
  sim.Stop(0);
  sim.Wipe(0);
  if (contents == Contents::kNothing) return;
  if (contents == Contents::kOwnEmpty || contents == Contents::kOwnKeys) {
    sim.machine(0).Boot();
    EXPECT_EQ(sim.RestoreTo(sim.machine(0), {}).ToString(), "ok");
    return;
  }
  sim.node(0).settings.cluster = service::kClusterOff;
  sim.node(0).settings.archive.clear();
  sim.Start(0);
  if (contents == Contents::kOtherKeys) {
    EXPECT_EQ(sim.Ask(0, "SET b 1"), "OK");
  }
  sim.Stop(0);
  sim.node(0).settings.archive = sim.settings.archive;
}

// Returns "serves", "waits", "refuses", or "fails" for an exit that a supervisor retries.
std::string OutcomeOfStart(ArchiveSim& sim, std::uint64_t mode) {
  SimNode& node = sim.node(0);
  node.settings.cluster = mode;
  node.settings.cluster_size = 1;
  node.settings.cluster_peers = SimCluster::PeerAddress(0);
  node.may_fail = true;
  sim.Start(0);
  sim.Pass(mode == service::kClusterAuto ? 12'000 : 1000);
  if (node.error) return node.error->code() == Code::kInvalidArgument ? "refuses" : "fails";
  return sim.Ask(0, "SET c 1") == "OK" ? "serves" : "waits";
}

TEST(AdmissionTest, NothingEmptyIsServedBesideAnArchiveAndDataNeverNeedsTheStore) {
  using enum Contents;
  const struct {
    Contents contents;
    StoreOutage outage;
    const char* want;  // with the option cluster set to off, init and auto
  } kCases[] = {
      {kNothing, StoreOutage::kNone, "refuses refuses refuses"},
      {kNothing, StoreOutage::kDenies, "refuses refuses refuses"},
      {kNothing, StoreOutage::kRefuses, "fails fails waits"},
      {kNothing, StoreOutage::kHangs, "fails fails waits"},
      {kOtherEmpty, StoreOutage::kNone, "refuses refuses refuses"},
      {kOtherKeys, StoreOutage::kNone, "serves refuses refuses"},
      {kOwnEmpty, StoreOutage::kNone, "serves serves serves"},
      {kOwnKeys, StoreOutage::kNone, "serves serves serves"},
      {kOwnKeys, StoreOutage::kHangs, "serves serves serves"},
  };
  for (const auto& c : kCases) {
    SCOPED_TRACE(fmt::format("case {}", &c - kCases));
    std::string outcomes;
    for (const std::uint64_t mode :
         {service::kClusterOff, service::kClusterInit, service::kClusterAuto}) {
      ArchiveSim sim;
      sim.Run([&] {
        PrepareContents(sim, c.contents);
        const auto stored = sim.bucket.Objects();
        sim.bucket.SetOutage(c.outage);
        outcomes += (outcomes.empty() ? "" : " ") + OutcomeOfStart(sim, mode);
        const bool is_own = c.contents == kOwnEmpty || c.contents == kOwnKeys;
        EXPECT_TRUE(is_own || sim.bucket.Objects() == stored);
      });
    }
    EXPECT_EQ(outcomes, c.want);
  }
}

ARCHIVE_TEST(AdmissionTest, AClusterThatFindsAnotherArchiveAfterItsStartIsUnhealthy) {
  PrepareContents(*this, Contents::kOtherKeys);
  const auto stored = bucket.Objects();
  bucket.SetOutage(StoreOutage::kRefuses);
  ASSERT_EQ(OutcomeOfStart(*this, service::kClusterAuto), "serves");
  bucket.SetOutage(StoreOutage::kNone);
  WaitUntil("the archive has stopped", [&] { return ArchiveOf(0).is_stopped; });
  EXPECT_THAT(Ask(0, "BEACH.CLUSTER STATUS"),
              testing::AllOf(StartsWith("\"Not healthy"), HasSubstr("stopped archiving"),
                             HasSubstr("of another database")));
  EXPECT_TRUE(bucket.Objects() == stored);
}

}  // namespace
}  // namespace beachdb::cluster_test
