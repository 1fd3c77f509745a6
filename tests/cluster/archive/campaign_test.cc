// Writes all the time, while nodes crash and the store fails. The buffer is ample, so the archive
// must have one timeline without a gap. Odd seeds run a cluster, and even seeds a standalone
// server.
#include <cstdint>
#include <cstdio>
#include <memory>

#include "base/random.h"
#include "tests/cluster/archive/archive_sim.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/cut_enumeration.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test {
namespace {

class ArchiveCampaign : public ArchiveSim {
 public:
  explicit ArchiveCampaign(std::uint64_t seed)
      : ArchiveSim(seed), is_cluster_(seed % 2 == 1), random_(seed) {
    settings.archive_base_interval = (2 + random_.Uniform(8)) * kSecond;
  }

  void Body() {
    is_cluster_ ? StartCluster() : StartServer();
    RestartWithFaultyStores();
    // The limit ends the writer even if a timeout leaves this function with an exception.
    const std::unique_ptr<net::Thread> writer = Spawn([this] {
      for (int n = 0; n < 2000 && !faults_ended_; ++n) {
        blob_bytes = random_.OneIn(5) ? 40'000 : 500;
        TryStep(RandomNode());
        Pass(random_.Uniform(300));
      }
      writer_ended_ = true;
    });
    for (int n = 0; n < 10; ++n) {
      Pass(random_.Uniform(2500));
      InjectFault();
    }
    faults_ended_ = true;
    bucket.SetOutage(StoreOutage::kNone);
    without_store.clear();
    WaitUntil("the last step has ended", [this] { return writer_ended_; });
    if (is_cluster_) AwaitVoters(3);
    AwaitArchived(is_cluster_ ? Leader() : 0);
    EXPECT_GT(acks.size(), 10u);
    ExpectOneTimeline(1);
  }

 private:
  int RandomNode() { return is_cluster_ ? static_cast<int>(random_.Uniform(3)) : 0; }

  // The faults begin after the first start, which is refused if it cannot read the archive.
  void RestartWithFaultyStores() {
    store_faults = {.latency_nanos = random_.Uniform(200) * kMillisecond,
                    .error_one_in = 15,
                    .repeat_one_in = 15,
                    .late_one_in = 30};
    for (int i = 0; i < size(); ++i) {
      Stop(i);
      Start(i);
    }
  }

  void InjectFault() {
    constexpr StoreOutage kOutages[] = {StoreOutage::kNone, StoreOutage::kNone,
                                        StoreOutage::kRefuses, StoreOutage::kHangs,
                                        StoreOutage::kFull};
    const int i = RandomNode();
    const std::uint64_t dice = random_.Uniform(7);
    if (dice == 0) Crash(i);
    if (dice == 1) CutPower(i, kCutPolicies[random_.Uniform(kCutPolicies.size())]);
    if (dice == 2) Stop(i);
    if (dice == 3) Isolate(i);
    if (dice == 4 && !without_store.insert(i).second) without_store.erase(i);
    if (dice >= 5) bucket.SetOutage(kOutages[random_.Uniform(5)]);
    Pass(random_.Uniform(1500));
    Heal();
    if (dice <= 2) Start(i);
  }

  const bool is_cluster_;
  Random random_;
  bool faults_ended_ = false;
  bool writer_ended_ = false;
};

TEST(ArchiveCampaignTest, EveryMomentIsRestoredAfterRandomFaults) {
  CampaignSeeds seeds(SampleSize(6, 2));
  std::uint64_t steps = 0;
  while (const auto seed = HasFailure() ? std::nullopt : seeds.Next()) {
    // The seed is printed first, in case the run aborts.
    std::printf("BEACHDB_SEED=%lu\n", *seed);
    std::fflush(stdout);
    ArchiveCampaign campaign(*seed);
    campaign.Run([&campaign] { campaign.Body(); });
    steps += campaign.acks.size();
  }
  std::printf("PROOF archive_servers seeds=%lu steps=%lu\n", seeds.given(), steps);
}

}  // namespace
}  // namespace beachdb::cluster_test
