#include "base/spread_pointer.h"

#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

namespace beachdb::spread_pointer_test {
namespace {

TEST(SpreadPointerTest, TheObjectLivesAsLongAsAnyReference) {
  auto object = std::make_shared<int>(7);
  const std::weak_ptr<int> seen = object;
  std::optional<SpreadPointer<int>> shared(object);
  object.reset();
  std::vector<std::shared_ptr<int>> taken(20);
  for (std::shared_ptr<int>& mine : taken) {
    // Each reference is taken on a different thread and released on the main thread.
    std::thread([&] { mine = shared->Take(); }).join();
  }
  shared.reset();
  while (!taken.empty()) {
    ASSERT_FALSE(seen.expired());
    EXPECT_EQ(*taken.back(), 7);
    taken.pop_back();
  }
  EXPECT_TRUE(seen.expired());
}

TEST(SpreadPointerTest, ThreadsDoNotCountTogether) {
  const SpreadPointer<int> shared(std::make_shared<int>(7));
  const std::shared_ptr<int> mine = shared.Take();
  const long before = mine.use_count();
  // This thread runs while the main thread is alive, so it has a different thread number.
  std::thread([&] {
    const std::shared_ptr<int> other = shared.Take();
    EXPECT_EQ(other.get(), mine.get());
    EXPECT_EQ(mine.use_count(), before);
  }).join();
  const std::shared_ptr<int> another = shared.Take();
  EXPECT_EQ(mine.use_count(), before + 1);
}

}  // namespace
}  // namespace beachdb::spread_pointer_test
