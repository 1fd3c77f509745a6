// Tests when receipts are confirmed, and when their jobs return.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/collection_checks.h"
#include "tests/server/simulated/receipt_steps.h"
#include "types/receipt.h"

namespace beachdb::server_test::receipt_times_test {
namespace {

using testing::AllOf;
using testing::Ge;
using testing::Le;

constexpr std::uint64_t kPollMs = 200;

std::uint64_t NowMs(SimServer& sim) {
  return sim.world.clock().MonotonicNanos() / service::kMillisecond;
}

struct PoppedJob {
  std::string queue;
  std::string receipt_key;
  std::uint64_t hold_ms = 0;
  std::uint64_t popped_at_ms = 0;
  std::optional<RespClient> worker;  // is empty if the connection was reset
  std::optional<std::uint64_t> receipt_lifetime_ms = {};
};

// Sets the hold time, and lets a healthy and a lost worker pop one job each.
void PopTwoJobs(SimServer& sim, std::uint64_t hold_ms, std::vector<PoppedJob>& jobs) {
  ASSERT_EQ(sim.Ask(fmt::format("CONFIG SET job-queues-hold {}ms", hold_ms)), "OK");
  for (const bool is_lost : {false, true}) {
    const std::uint64_t number = sim.service().jobs.written + 1;
    PoppedJob job{fmt::format("q{}", number), types::ReceiptKey(0, number),
                  (hold_ms + 999) / 1000 * 1000, NowMs(sim), sim.Connect()};
    ASSERT_EQ(job.worker->Ask(fmt::format("RPUSH {0} a\nLPOP {0}", job.queue)), R"(1, "a")");
    if (is_lost) ResetConnection(sim, *std::exchange(job.worker, std::nullopt));
    jobs.push_back(std::move(job));
  }
}

// Returns the time after which a receipt is due, if each round takes a second.
std::uint64_t DueMs(std::uint64_t hold_ms) {
  return hold_ms + std::max<std::uint64_t>(hold_ms, 4000);
}

void ExpectReceiptsToEndOnTime(SimServer& sim, std::vector<PoppedJob>& jobs) {
  const std::uint64_t hold_ms = jobs.back().hold_ms;
  const std::uint64_t latest_return_ms = DueMs(hold_ms) + 1000;
  for (std::uint64_t ms = 0; ms < latest_return_ms; ms += kPollMs) {
    sim.Pass(kPollMs);
    for (PoppedJob& job : jobs) {
      if (!job.receipt_lifetime_ms && CountRecords(sim.db(), job.receipt_key) == 0)
        job.receipt_lifetime_ms = NowMs(sim) - job.popped_at_ms;
    }
  }
  for (const PoppedJob& job : jobs) {
    SCOPED_TRACE(fmt::format("a {} worker with a hold time of {} ms",
                             job.worker ? "healthy" : "lost", job.hold_ms));
    EXPECT_EQ(sim.Ask("LLEN " + job.queue), job.worker ? "0" : "1");
    // The first round can follow the pop at once.
    const std::uint64_t held_ms = std::min(job.hold_ms, hold_ms);
    const std::uint64_t earliest_ms = job.worker ? held_ms : DueMs(hold_ms) - 1000;
    const std::uint64_t latest_ms = job.worker ? held_ms + 2000 : latest_return_ms;
    EXPECT_THAT(job.receipt_lifetime_ms.value_or(UINT64_MAX),
                AllOf(Ge(earliest_ms), Le(latest_ms)));
  }
}

SIM_TEST(ReceiptTimesTest, AChangedHoldTimeAppliesToOpenReceiptsAndRepeatsNoJob) {
  UseJobQueues(*this);
  constexpr std::array<std::uint64_t, 4> kHoldsMs = {1000, 2500, 10'000, 21'000};
  for (const std::uint64_t old_ms : kHoldsMs) {
    for (const std::uint64_t new_ms : kHoldsMs) {
      for (const std::uint64_t phase_ms : {50, 450, 850}) {  // the position within a round
        SCOPED_TRACE(fmt::format("from {} to {} ms, in phase {}", old_ms, new_ms, phase_ms));
        Ask(fmt::format("CONFIG SET job-queues-hold {}ms", old_ms));
        Pass(3000 - NowMs(*this) % 1000 + phase_ms);
        std::vector<PoppedJob> jobs;
        PopTwoJobs(*this, old_ms, jobs);
        PopTwoJobs(*this, new_ms, jobs);
        ASSERT_EQ(jobs.size(), 4u);
        ExpectReceiptsToEndOnTime(*this, jobs);
        if (testing::Test::HasFailure()) return;
      }
    }
  }
  EXPECT_EQ(service().jobs.late, 0u);
  EXPECT_EQ(service().jobs.open, 0u);
}

SIM_TEST(ReceiptTimesTest, AHoldTimeThatIsRaisedOnlyBetweenTwoRoundsRepeatsNoJob) {
  UseJobQueues(*this);
  Pass(2500);
  RespClient worker = Connect();
  worker.Ask("CONFIG SET job-queues-hold 1h\nRPUSH q a\nLPOP q\nCONFIG SET job-queues-hold 10s");
  Pass(kUntilReturnMs);
  EXPECT_EQ(Ask("LLEN q"), "0");
}

SIM_TEST(ReceiptTimesTest, TheHoldTimeCountsWhileTheWorkerWaitsInABlockingCommand) {
  UseJobQueues(*this);
  for (const char* wait : {"BLPOP other 0", "XREAD BLOCK 0 STREAMS other $", "SUBSCRIBE news"}) {
    RespClient worker = Connect();
    worker.Ask("RPUSH q a\nLPOP q");
    worker.Send(wait);
    Pass(kUntilReturnMs);
    EXPECT_EQ(Ask("DEL q"), "0") << wait;
  }
}

}  // namespace
}  // namespace beachdb::server_test::receipt_times_test
