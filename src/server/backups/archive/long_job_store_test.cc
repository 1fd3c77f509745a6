#include "archive/long_job_store.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "archive/restore/site_test_util.h"

namespace beachdb::archive::long_job_store_test {
namespace {

TEST(LongJobStoreTest, OnlyAStoreThatHasAnsweredIsAwaitedAndOnlyForMinutes) {
  RestoreSite::Run(1, [](RestoreSite& site) {
    Clock& clock = site.world.clock();
    const auto now = [&] { return clock.MonotonicNanos() / 1'000'000'000; };
    std::uint64_t back_at = 0;
    Code code = Code::kIoError;
    auto inner = std::make_unique<SimStore>(site.bucket, site.world);
    inner->BeforeRequest([&](const StoreRequest&) {
      return now() < back_at ? Status(Error(code, "away")) : OkStatus();
    });
    std::vector<std::string> said;
    Status is_wanted = OkStatus();
    const auto store = ForLongJob(
        std::move(inner), clock,
        {[&](const std::string& text) { said.push_back(text); }, [&] { return is_wanted; }});
    const auto outlasts = [&](std::uint64_t seconds) {
      back_at = now() + seconds;
      return store->Create("name", "bytes").ok();
    };
    EXPECT_FALSE(outlasts(2)) << "the address may be wrong";
    EXPECT_TRUE(outlasts(0));
    EXPECT_TRUE(outlasts(290));
    EXPECT_EQ(said, (std::vector<std::string>{"away; retrying for up to 5 minutes",
                                              "sim://bucket answers again"}));
    code = Code::kInvalidArgument;
    EXPECT_FALSE(outlasts(2));
    code = Code::kIoError;
    is_wanted = Error(Code::kShutDown, "the job has ended");
    EXPECT_FALSE(outlasts(2));
    is_wanted = OkStatus();
    EXPECT_FALSE(outlasts(320));
    EXPECT_FALSE(outlasts(2)) << "the queued requests of a failed job must not wait again";
  });
}

}  // namespace
}  // namespace beachdb::archive::long_job_store_test
