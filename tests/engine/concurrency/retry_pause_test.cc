// Checks that a background job that keeps failing pauses between its attempts.
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb::concurrency::retry_pause_test {
namespace {

// Runs `disturb` while every compaction fails. It must take about a second of simulated time.
void ExpectPausesDuring(const std::function<void(Db&, FaultFileSystem&, Clock&)>& disturb) {
  SimDisk disk;
  FaultFileSystem fs(disk);
  SimWorld world(fs, 1, SimWorld::Threads::kInterleaved);
  world.Run([&] {
    auto db = Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world});
    ASSERT_TRUE(db.ok());
    // Each attempt reads every table once. The number of failures is limited, because simulated
    // time stands still if the attempts do not pause.
    std::map<std::string, int> reads;
    const auto count = [&](const FileCall& call) { ++reads[call.path]; };
    fs.Inject({.ops = {FileOp::kRead}, .name = ".sst", .times = 5000, .then = count});
    while (db->GetStats().background_error.empty()) {
      for (const char* key : {"a", "z"}) ASSERT_TRUE(db->Put(key, std::string(100, 'x')).ok());
      ASSERT_TRUE(db->Flush().ok());
    }
    disturb(*db, fs, world.clock());
    ASSERT_FALSE(reads.empty());
    for (const auto& [path, attempts] : reads) EXPECT_LT(attempts, 100) << path;
    fs.Heal();
  });
}

TEST(RetryPauseTest, AFailingCompactionPausesEvenAfterARequestToRetry) {
  ExpectPausesDuring([](Db& db, FaultFileSystem& fs, Clock& clock) {
    // A deletion on a full disk makes all failed jobs retry at once.
    fs.Inject({.ops = {FileOp::kAllocate}, .name = ".wal", .code = Code::kNoSpace});
    static_cast<void>(db.Delete("a"));
    clock.SleepNanos(1'000'000'000);
  });
}

TEST(RetryPauseTest, AFailingCompactionPausesWhileACallerWaitsForAFlush) {
  ExpectPausesDuring([](Db& db, FaultFileSystem& fs, Clock& clock) {
    const auto slow = [&clock](const FileCall&) { clock.SleepNanos(1'000'000'000); };
    fs.Inject({.ops = {FileOp::kSync}, .name = ".sst", .times = 1, .then = slow});
    ASSERT_TRUE(db.Put("a", "x").ok());
    static_cast<void>(db.Flush());  // The slow attempt fails.
  });
}

}  // namespace
}  // namespace beachdb::concurrency::retry_pause_test
