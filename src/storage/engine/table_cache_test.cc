// Tests that an obsolete table is closed by a background thread, and never by the last reader that
// used it.
#include "tree/table_cache.h"

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "io/environment.h"

namespace beachdb::table_cache_test {
namespace {

// An executor with real threads that counts the tasks scheduled on Lane::kRemove.
class CountingExecutor final : public Executor {
 public:
  CountingExecutor(int compaction_threads, std::atomic<int>& removals)
      : inner_(MakeThreadExecutor(compaction_threads).value()), removals_(removals) {}

  void Schedule(Lane lane, std::function<void()> task) override {
    if (lane == Lane::kRemove) ++removals_;
    inner_->Schedule(lane, std::move(task));
  }
  void Wait(Mutex& mu, CondVar& cv) override REQUIRES(mu) { inner_->Wait(mu, cv); }
  void WaitWhile(std::atomic<std::uint32_t>& word, std::uint32_t value, WaitFor what) override {
    inner_->WaitWhile(word, value, what);
  }
  void WakeAll(std::atomic<std::uint32_t>& word) override { inner_->WakeAll(word); }
  bool Yield() override { return inner_->Yield(); }

 private:
  const std::unique_ptr<Executor> inner_;
  std::atomic<int>& removals_;
};

class CountingEnvironment final : public Environment {
 public:
  FileSystem& file_system() override { return SystemEnvironment().file_system(); }
  Clock& clock() override { return SystemEnvironment().clock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return std::unique_ptr<Executor>(
        std::make_unique<CountingExecutor>(compaction_threads, removals_));
  }
  std::uint64_t Seed() override { return SystemEnvironment().Seed(); }

  int removals() const { return removals_.load(); }

 private:
  std::atomic<int> removals_{0};
};

TEST(TableCacheTest, TablesAreClosedAndRemovedOnTheLaneForIt) {
  const std::string directory = testing::TempDir() + "beachdb_table_cache";
  std::filesystem::remove_all(directory);
  CountingEnvironment world;
  Options options;
  options.environment = &world;
  {
    auto db = Db::Open(directory, options);
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    for (const char* value : {"old", "new"}) {
      ASSERT_TRUE(db->Put("conch", value).ok());
      ASSERT_TRUE(db->Flush().ok());
      ASSERT_EQ(*db->Get("conch"), value);  // opens the table
    }
    EXPECT_EQ(world.removals(), 0);
    ASSERT_TRUE(db->CompactRange().ok());
    ASSERT_EQ(*db->Get("conch"), "new");
    ASSERT_TRUE(db->Close().ok());
  }
  EXPECT_EQ(world.removals(), 5) << "two tables merged: closed, removed; their outcome: closed";
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace beachdb::table_cache_test
