// Tests the limits on the size of a receipt, and on the log lines about pops without one.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/receipt_steps.h"

namespace beachdb::server_test::receipt_limits_test {
namespace {

int CountInLog(const SimServer& sim, std::string_view text) {
  int count = 0;
  for (std::size_t at = 0; (at = sim.logged.find(text, at)) != std::string::npos; ++at) ++count;
  return count;
}

SIM_TEST(ReceiptLimitsTest, APopBeyondTheLimitSucceedsAndIsCounted) {
  UseJobQueues(*this);
  std::vector<std::string> push(1003, "x");
  push[0] = "RPUSH";
  push[1] = "q";
  Client client = Native();
  for (int i = 0; i < 100; ++i) Connect().AskWords(push);
  EXPECT_EQ(client.Call({"LPOP", "q", "100001"}).items.size(), 100'001u);
  EXPECT_EQ(service().jobs.omitted, 1u);
  EXPECT_THAT(logged, HasSubstr("jobs of 'q' were taken without a receipt"));
}

// A receipt that is too large to return would keep its jobs for ever.
SIM_TEST(ReceiptLimitsTest, APopEitherGetsAReceiptThatCanReturnOrCountsAsOmitted) {
  settings.job_queues_trust_close = 0;
  UseJobQueues(*this);
  ASSERT_EQ(Ask("CONFIG SET max-value-size 16KiB max-request-size 64KiB"), "OK");
  const struct {
    const char *add, *pop, *count;
  } kTypes[] = {
      {"RPUSH q", "LPOP", "LLEN"}, {"SADD q", "SPOP", "SCARD"}, {"ZADD q 1", "ZPOPMIN", "ZCARD"}};
  for (const auto& [add, pop, count] : kTypes) {
    for (const std::size_t bytes : {4, 1000}) {
      const std::size_t fitting = (64u << 10) / (bytes + 128);
      for (const std::size_t jobs : {fitting, fitting + 2}) {
        SCOPED_TRACE(fmt::format("{} of {} jobs of {} bytes", pop, jobs, bytes));
        std::string lines = "DEL q";
        for (std::size_t i = 0; i < jobs; ++i) lines += fmt::format("\n{} {:x>{}}", add, i, bytes);
        Ask(lines);
        const std::uint64_t omitted = service().jobs.omitted;
        EXPECT_THAT(Ask(fmt::format("{} q {}", pop, jobs)), StartsWith("[\""));
        EXPECT_EQ(service().jobs.omitted - omitted, jobs == fitting ? 0u : 1u);
        Pass(kUntilReturnMs);
        EXPECT_EQ(Ask(fmt::format("{} q", count)), std::to_string(jobs == fitting ? jobs : 0));
      }
    }
  }
  EXPECT_EQ(service().jobs.failed_returns, 0u);
}

SIM_TEST(ReceiptLimitsTest, EachOmissionIsCountedButOnlyOneAMinuteIsLogged) {
  UseJobQueues(*this);
  ASSERT_EQ(Ask("CONFIG SET max-value-size 16KiB max-request-size 64KiB"), "OK");
  std::vector<std::string> push = {"RPUSH", "q"};
  push.resize(1000, "x");
  for (int i = 0; i < 4; ++i) {
    Connect().AskWords({push.begin(), push.begin() + 500});
    Connect().AskWords({push.begin(), push.begin() + 500});
    Ask("LPOP q 1000");
    Pass(40'000);
  }
  EXPECT_EQ(service().jobs.omitted, 4u);
  EXPECT_EQ(CountInLog(*this, "were taken without a receipt"), 2);
}

SIM_TEST(ReceiptLimitsTest, TheLogNamesTheFirstHundredUnselectedKeysOfBlockingPopsOnce) {
  UseJobQueues(*this);
  RespClient client = Connect();
  client.Ask("RPUSH plain a\nLPOP plain\nRPUSH q a\nBLPOP q 0");
  for (int i = 0; i < 110; ++i)
    client.Ask(fmt::format("RPUSH k{0} a b\nBLPOP k{0} 0\nBRPOP k{0} 0", i));
  EXPECT_EQ(CountInLog(*this, "which gets no receipts"), 100);
  EXPECT_EQ(CountInLog(*this, "the key 'k99'"), 1);
}

}  // namespace
}  // namespace beachdb::server_test::receipt_limits_test
