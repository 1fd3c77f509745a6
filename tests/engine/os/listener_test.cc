// Tests event listeners and log callbacks that call into databases. They may use their own
// database, or other databases whose callbacks use the first one.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/scratch.h"

namespace beachdb::listener_test {
namespace {

constexpr WriteOptions kFast{.durability = Durability::kBuffered};

class ListenerTest : public testing::Test {
 protected:
  ListenerTest()
      : directory_(
            ScratchDirectory("beachdb_listener_" + std::to_string(::getpid()) + "_" +
                             testing::UnitTest::GetInstance()->current_test_info()->name())) {
    std::filesystem::remove_all(directory_);
  }
  ~ListenerTest() override { std::filesystem::remove_all(directory_); }

  Db Open(const std::string& name, Options options = {}) const {
    options.memory_budget = 8u << 20;
    options.write_buffer = 64u << 10;
    if (!options.log) options.log = [](LogLevel, std::string_view) {};
    auto db = Db::Open(directory_ + "/" + name, options);
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    return *std::move(db);
  }
  static std::string Value(const Db& db, std::string_view key) {
    const auto value = db.Get(key);
    return !value.ok() ? value.error().ToString() : value->value_or("nothing");
  }

  const std::string directory_;
};

TEST_F(ListenerTest, EachDatabaseStoresItsOwnRecordWhileOneWritesToTheOther) {
  Db shells = Open("shells");
  Db journal = Open("journal");
  ASSERT_TRUE(shells
                  .SetEventListener([&](const Event& event) {
                    if (event.kind == EventKind::kLog) {
                      EXPECT_TRUE(journal.Put("newlog", "000002").ok());
                    }
                  })
                  .ok());
  ASSERT_TRUE(shells.Put("conchs", "spiral").ok());
  EXPECT_EQ(Value(shells, "conchs"), "spiral");
  EXPECT_EQ(Value(shells, "newlog"), "nothing");
  EXPECT_EQ(Value(journal, "newlog"), "000002");
}

// Unlike the event listener, the log callback can run in the middle of a write.
TEST_F(ListenerTest, ALogFunctionMayWriteToAnotherDatabase) {
  Db journal = Open("journal");
  std::atomic<int> lines{0};
  Options options;
  options.log = [&](LogLevel, std::string_view) {
    EXPECT_TRUE(journal.Put("line" + std::to_string(++lines), "1").ok());
  };
  { EXPECT_TRUE(Open("shells", options).Put("conch", "spiral").ok()); }
  Db shells = Open("shells", options);
  EXPECT_EQ(Value(shells, "conch"), "spiral");
  EXPECT_GT(lines.load(), 0);
}

TEST_F(ListenerTest, DatabasesWhoseListenersWriteToEachOtherAllGoOn) {
  constexpr int kPuts = 3000;
  std::vector<Db> dbs;
  for (const char* name : {"a", "b", "c"}) dbs.push_back(Open(name));
  std::atomic<int> notes{0};
  for (std::size_t i = 0; i < dbs.size(); ++i) {
    Db& next = dbs[(i + 1) % dbs.size()];
    ASSERT_TRUE(dbs[i]
                    .SetEventListener([&next, &notes](const Event& event) {
                      const std::string key = "note" + std::to_string(++notes);
                      EXPECT_TRUE(next.Put(key, event.ToJson(), kFast).ok());
                    })
                    .ok());
  }
  std::vector<std::thread> writers;
  for (Db& db : dbs) {
    writers.emplace_back([&db] {
      for (int i = 0; i < kPuts; ++i) {
        ASSERT_TRUE(db.Put("key" + std::to_string(i), std::string(200, 'x'), kFast).ok());
      }
    });
  }
  for (std::thread& writer : writers) writer.join();
  for (Db& db : dbs) {
    for (int i = 0; i < kPuts; i += 97) {
      ASSERT_EQ(Value(db, "key" + std::to_string(i)), std::string(200, 'x'));
    }
  }
  EXPECT_GT(notes.load(), 3);
  for (Db& db : dbs) ASSERT_TRUE(db.SetEventListener({}).ok());
  for (Db& db : dbs) ASSERT_TRUE(db.Close().ok());
}

TEST_F(ListenerTest, AListenerReadsWritesAndFlushesItsOwnDatabase) {
  Db db = Open("db");
  int events = 0;
  ASSERT_TRUE(db.SetEventListener([&](const Event&) {
                  if (++events > 5) return;
                  EXPECT_TRUE(db.Put("event" + std::to_string(events), "1").ok());
                  EXPECT_TRUE(db.Flush().ok());
                  EXPECT_EQ(Value(db, "event1"), "1");
                }).ok());
  ASSERT_TRUE(db.Put("conch", "spiral").ok());
  ASSERT_TRUE(db.SetEventListener({}).ok());
  EXPECT_GE(events, 5);
  EXPECT_EQ(Value(db, "event5"), "1");
}

TEST_F(ListenerTest, ItHasHeardOfAFlushWhenTheFlushReturns) {
  std::vector<EventKind> heard;  // must outlive the database, because closing is also an event
  Db db = Open("db");
  ASSERT_TRUE(db.SetEventListener([&](const Event& event) { heard.push_back(event.kind); }).ok());
  for (int i = 0; i < 5; ++i) {
    heard.clear();
    ASSERT_TRUE(db.Put("conch", "spiral").ok());
    ASSERT_TRUE(db.Flush().ok());
    EXPECT_EQ(heard, (std::vector{EventKind::kLog, EventKind::kFlush})) << i;
  }
  heard.clear();
  ASSERT_TRUE(db.CompactRange().ok());
  EXPECT_EQ(std::count(heard.begin(), heard.end(), EventKind::kCompaction), 1);
}

TEST_F(ListenerTest, OneThatWasTakenAwayIsNotRunningAnyMore) {
  Db db = Open("db");
  std::mutex mu;
  std::condition_variable changed;
  bool running = false;
  bool may_end = false;
  std::atomic<bool> ended{false};
  ASSERT_TRUE(db.SetEventListener([&](const Event& event) {
                  if (event.kind != EventKind::kLog) return;
                  std::unique_lock lock(mu);
                  running = true;
                  changed.notify_all();
                  changed.wait(lock, [&] { return may_end; });
                  ended = true;
                }).ok());
  std::thread writer([&] { EXPECT_TRUE(db.Put("conch", "spiral").ok()); });
  {
    std::unique_lock lock(mu);
    changed.wait(lock, [&] { return running; });
  }
  std::thread releaser([&] {
    const std::lock_guard lock(mu);
    may_end = true;
    changed.notify_all();
  });
  EXPECT_TRUE(db.SetEventListener({}).ok());
  EXPECT_TRUE(ended.load());
  writer.join();
  releaser.join();
}

}  // namespace
}  // namespace beachdb::listener_test
