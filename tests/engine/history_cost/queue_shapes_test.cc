// Pushes and pops at each end of a short queue, and checks that finding the next item does not cost
// more after many items have been removed.
#include <cstdint>
#include <deque>
#include <string>
#include <tuple>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/engine/history_cost/queue_db.h"
#include "tests/engine/history_cost/work.h"

namespace beachdb::history_cost::queue_shapes_test {
namespace {

constexpr int kUsualRounds = 100;
constexpr int kCountedRounds = 32;

enum class End : std::uint8_t { kLow, kHigh };
enum class Removal : std::uint8_t { kDelete, kRangeDelete };

// The parameters are the end of the pushes, the end of the pops, and the kind of the pops.
class QueueShapesTest : public testing::TestWithParam<std::tuple<End, End, Removal>> {
 protected:
  // Runs `rounds` rounds, in each of which two items come and go. Returns the work of the seeks in
  // the last rounds.
  static Work Measure(int rounds) {
    QueueDb queue;
    std::deque<int> items;
    Work work;
    for (int i = 0; i < 10; ++i) Push(queue, items);
    for (int round = -rounds; round < kCountedRounds; ++round) {
      if (round == 0) work = {};
      Push(queue, items);
      Push(queue, items);
      Pop(queue, items, work);
      Pop(queue, items, work);
      Peek(queue, items, work);
    }
    return work;
  }

 private:
  static void Push(QueueDb& queue, std::deque<int>& items) {
    constexpr int kMiddle = 1'000'000;
    ++queue.pushed;
    const int item = std::get<0>(GetParam()) == End::kLow
                         ? items.emplace_front(kMiddle - queue.pushed)
                         : items.emplace_back(kMiddle + queue.pushed);
    ASSERT_TRUE(queue.db.Put(Item(item), "1").ok());
  }

  static bool PopsLow() { return std::get<1>(GetParam()) == End::kLow; }

  static std::string Peek(QueueDb& queue, const std::deque<int>& items, Work& work) {
    std::string key;
    work.Count([&] { key = PopsLow() ? Head(queue.db) : Tail(queue.db); });
    EXPECT_EQ(key, Item(PopsLow() ? items.front() : items.back()));
    return key;
  }

  static void Pop(QueueDb& queue, std::deque<int>& items, Work& work) {
    const std::string key = Peek(queue, items, work);
    items.erase(PopsLow() ? items.begin() : items.end() - 1);
    const bool is_range = std::get<2>(GetParam()) == Removal::kRangeDelete;
    ASSERT_TRUE((is_range ? queue.db.DeleteRange(key, key + '\0') : queue.db.Delete(key)).ok());
  }
};

TEST_P(QueueShapesTest, ASeekCostsTheSameAfterTenTimesTheHistory) {
  ExpectNoGrowth(kUsualRounds, Measure);
}

std::string NameOf(const testing::TestParamInfo<QueueShapesTest::ParamType>& info) {
  const auto name = [](End end) { return end == End::kLow ? "Low" : "High"; };
  const auto& [push, pop, removal] = info.param;
  return fmt::format("Push{}_Pop{}_{}", name(push), name(pop),
                     removal == Removal::kDelete ? "Delete" : "RangeDelete");
}

INSTANTIATE_TEST_SUITE_P(All, QueueShapesTest,
                         testing::Combine(testing::Values(End::kLow, End::kHigh),
                                          testing::Values(End::kLow, End::kHigh),
                                          testing::Values(Removal::kDelete, Removal::kRangeDelete)),
                         NameOf);

}  // namespace
}  // namespace beachdb::history_cost::queue_shapes_test
