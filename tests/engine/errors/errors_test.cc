// Makes each file system call of a workload fail in every possible way, both once and persistently.
//
// A campaign (tests/support/campaign_seeds.h) covers every call for each seed. The default run uses
// a few seeds and samples their calls. BEACHDB_FAULT replays a single fault.
#include <cstdio>
#include <string>

#include <gtest/gtest.h>

#include "tests/engine/errors/error_enumeration.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::errors_test {
namespace {

TEST(ErrorsTest, EveryErrorIsReportedAndLosesNothingAcknowledged) {
  CampaignSeeds seeds(3);
  ErrorReport total;
  for (auto seed = seeds.Next(); seed && total.failures.empty(); seed = seeds.Next()) {
    ErrorConfig config;
    config.seed = *seed;
    config.large_values = *seed % 3 == 0;
    if (!CampaignSeeds::IsCampaign()) config.calls_max = 30;
    ReadReplay(config);
    total.Add(EnumerateErrors(config));
  }
  std::printf("PROOF errors seeds=%llu %s\n", static_cast<unsigned long long>(seeds.given()),
              total.Line().c_str());
  if (seeds.given() >= 3) {
    EXPECT_TRUE(total.values.IncludesCopies()) << "no workload has reached a collection";
  }
  for (const std::string& failure : total.failures) {
    ADD_FAILURE() << failure << " tests_engine_errors";
  }
}

}  // namespace
}  // namespace beachdb::errors_test
