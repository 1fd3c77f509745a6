// Tests that no durable write is acknowledged after another program has deleted files of an open
// database.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "engine/db_test_util.h"
#include "sim/sim_world.h"

namespace beachdb::removed_files_test {
namespace {

namespace fs = std::filesystem;

// The files are real, and the clock is simulated.
class RemovedFilesTest : public test::DbTest {
 protected:
  template <typename Remove>
  void ExpectReadOnlyAfter(bool write_first, Remove remove) {
    SimWorld world(PosixFileSystem(), 1, SimWorld::Threads::kInterleaved);
    world.Run([&] {
      Options options = Quiet();
      options.environment = &world;
      Db db = Open(options);
      if (write_first) {
        ASSERT_TRUE(db.Put("before", "1").ok());
      }
      remove();
      world.clock().SleepNanos(100'000'000);
      const Status put = db.Put("after", "2");
      ASSERT_EQ(CodeOf(put), Code::kShutDown);
      EXPECT_NE(put.error().message().find("was removed"), std::string::npos) << put.ToString();
      EXPECT_EQ(*db.Get("after"), std::nullopt);
      EXPECT_EQ(db.Get("before")->has_value(), write_first);
      const std::vector<Event> events = db.RecentEvents();
      EXPECT_TRUE(std::any_of(events.begin(), events.end(), [](const Event& event) {
        return event.kind == EventKind::kReadOnly;
      }));
    });
  }

  fs::path Log() const {
    for (const auto& entry : fs::directory_iterator(directory_)) {
      if (entry.path().extension() == ".wal") return entry.path();
    }
    return {};
  }
};

TEST_F(RemovedFilesTest, TheDirectoryIsRemoved) {
  for (const bool write_first : {false, true}) {
    ExpectReadOnlyAfter(write_first, [&] { fs::remove_all(directory_); });
  }
}

TEST_F(RemovedFilesTest, TheLogIsRenamedAndItsWritesAreSaved) {
  ExpectReadOnlyAfter(true, [&] { fs::rename(Log(), directory_ + "/moved"); });
  EXPECT_EQ(*Open().Get("before"), "1");
}

TEST_F(RemovedFilesTest, TheLogIsReplacedByACopy) {
  ExpectReadOnlyAfter(true, [&] {
    fs::copy_file(Log(), directory_ + "/copy");
    fs::rename(directory_ + "/copy", Log());
  });
}

}  // namespace
}  // namespace beachdb::removed_files_test
