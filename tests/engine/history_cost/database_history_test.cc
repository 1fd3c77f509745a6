// Runs each operation on a short queue, in each place, after each kind of history.
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/engine/history_cost/queue_db.h"
#include "tests/engine/history_cost/work.h"

namespace beachdb::history_cost::database_history_test {
namespace {

constexpr int kUsualHistory = 150;
constexpr int kQueueLength = 10;
// The first rounds are not counted, because one scan must find the removed items before later ones
// can skip them.
constexpr int kUncountedRounds = 2;
constexpr int kCountedRounds = 8;

struct History {
  const char* name;
  void (*step)(QueueDb& queue, int number);
};

const History kHistories[] = {
    {"RemovedItems", [](QueueDb& queue, int) { queue.PushAndPop(); }},
    {"OldVersions",
     [](QueueDb& queue, int) {
       BatchBuilder batch;
       for (const char* key : {"queue/", "queue/~", "plain", "counter", "text"})
         batch.Put(key, "1");
       ASSERT_TRUE(batch.Delete("queue/").Delete("queue/~").WriteTo(queue.db).ok());
     }},
    {"RangeDeletes",
     [](QueueDb& queue, int number) {
       ASSERT_TRUE(queue.db.DeleteRange("old" + Item(number), "old" + Item(number + 1)).ok());
     }},
};

enum class Operation : std::uint8_t {
  kGet,
  kMultiGet,
  kSeek,
  kSeekBack,
  kScan,
  kPut,
  kAdd,
  kAppend,
  kPop
};
constexpr const char* kOperationNames[] = {"get", "multi-get", "seek",   "seek back", "scan",
                                           "put", "add",       "append", "pop"};

// Returns true if the operation has had its expected result. `handle` is a Db or a Transaction.
template <typename Handle>
bool Perform(Operation operation, Handle& handle) {
  switch (operation) {
    case Operation::kGet:
      return handle.Get("plain").ok() && handle.Get(Item(0)).ok();
    case Operation::kMultiGet:
      return handle.MultiGet({"plain", Item(0), "missing"}).ok();
    case Operation::kSeek:
      return !Head(handle).empty();
    case Operation::kSeekBack:
      return !Tail(handle).empty();
    case Operation::kScan: {
      Iterator it = handle.NewIterator({.prefix = kQueue});
      int items = 0;
      for (it.SeekToFirst(); it.Valid(); it.Next()) ++items;
      return items >= kQueueLength;
    }
    case Operation::kPut:
      return handle.Put("plain", "2").ok();
    case Operation::kAdd:
      return handle.Add("counter", 1).ok();
    case Operation::kAppend:
      return handle.Append("text", "2").ok();
    case Operation::kPop:
      break;
  }
  return handle.Delete(Head(handle)).ok();
}

// Counts a whole transaction, but not what `meanwhile` does before its operation and its commit.
void CountTransaction(QueueDb& queue, Operation operation, Work& work,
                      const std::function<void()>& meanwhile) {
  Transaction txn = queue.db.BeginTransaction();
  meanwhile();
  work.Count([&] { EXPECT_TRUE(Perform(operation, txn) && txn.Put("result", "1").ok()); });
  meanwhile();
  work.Count([&] {
    const Status committed = txn.Commit();
    EXPECT_TRUE(committed.ok() || committed.error().code() == Code::kConflict);
  });
}

struct Place {
  const char* name;
  bool is_read_only;
  // Runs the operation once. `handle` is the read-only handle if the place has one.
  void (*count)(QueueDb& queue, Db& handle, Operation operation, Work& work);
};

void CountCall(QueueDb& /*queue*/, Db& handle, Operation operation, Work& work) {
  work.Count([&] { EXPECT_TRUE(Perform(operation, handle)); });
}

const Place kPlaces[] = {
    {"Writer", false, CountCall},
    {"Reader", true, CountCall},
    {"TransactionOfReader", true,
     [](QueueDb&, Db& handle, Operation operation, Work& work) {
       Transaction txn = handle.BeginTransaction();
       work.Count([&] { EXPECT_TRUE(Perform(operation, txn) && txn.Commit().ok()); });
     }},
    {"Transaction", false,
     [](QueueDb& queue, Db&, Operation operation, Work& work) {
       CountTransaction(queue, operation, work, [] {});
     }},
    {"TransactionBesideAWrite", false,
     [](QueueDb& queue, Db&, Operation operation, Work& work) {
       CountTransaction(queue, operation, work, [&] { ASSERT_TRUE(queue.db.Put("z", "1").ok()); });
     }},
    {"TransactionBesideAConsumer", false,
     [](QueueDb& queue, Db&, Operation operation, Work& work) {
       CountTransaction(queue, operation, work, [&] {
         for (int i = 0; i < 12; ++i) queue.PushAndPop();
       });
     }},
};

enum class Storage : std::uint8_t { kMemTable, kTable };

class DatabaseHistoryTest
    : public testing::TestWithParam<std::tuple<std::size_t, std::size_t, Storage>> {
 protected:
  static std::map<Operation, Work> Measure(int length) {
    const History& history = kHistories[std::get<0>(GetParam())];
    const Place& place = kPlaces[std::get<1>(GetParam())];
    QueueDb queue;
    // The snapshot keeps a flush from dropping the history.
    std::optional<Snapshot> first = queue.db.GetSnapshot();
    while (queue.pushed < kQueueLength) queue.Push();
    for (int i = 0; i < length; ++i) history.step(queue, i);
    EXPECT_TRUE(std::get<2>(GetParam()) == Storage::kMemTable || queue.db.Flush().ok());
    first.reset();
    // The queue has been in use recently after every kind of history.
    for (int i = 0; i < 40; ++i) queue.PushAndPop();

    std::optional<Db> reader;
    if (place.is_read_only) reader = Db::OpenReadOnly("/db", queue.options).value();
    const Operation last = place.is_read_only ? Operation::kScan : Operation::kPop;
    std::map<Operation, Work> works;
    for (int i = 0; i <= static_cast<int>(last); ++i) {
      const auto operation = static_cast<Operation>(i);
      for (int round = -kUncountedRounds; round < kCountedRounds; ++round) {
        if (round == 0) works[operation] = {};
        queue.PushAndPop();
        if (operation == Operation::kPop) queue.Push();
        EXPECT_TRUE(!reader.has_value() || reader->Refresh().ok());
        place.count(queue, reader.has_value() ? *reader : queue.db, operation, works[operation]);
      }
    }
    return works;
  }
};

TEST_P(DatabaseHistoryTest, NoOperationCostsMoreAfterTenTimesTheHistory) {
  const std::map<Operation, Work> tenfold = Measure(10 * kUsualHistory);
  for (const auto& [operation, usual] : Measure(kUsualHistory)) {
    SCOPED_TRACE(kOperationNames[static_cast<int>(operation)]);
    ExpectNoGrowth(usual, tenfold.at(operation));
  }
}

std::string NameOf(const testing::TestParamInfo<DatabaseHistoryTest::ParamType>& info) {
  const auto& [history, place, storage] = info.param;
  return fmt::format("{}_{}_{}", kPlaces[place].name, kHistories[history].name,
                     storage == Storage::kMemTable ? "InMemTable" : "InTable");
}

INSTANTIATE_TEST_SUITE_P(All, DatabaseHistoryTest,
                         testing::Combine(testing::Range(std::size_t{0}, std::size(kHistories)),
                                          testing::Range(std::size_t{0}, std::size(kPlaces)),
                                          testing::Values(Storage::kMemTable, Storage::kTable)),
                         NameOf);

TEST(WorkTest, TheCountsGrowWithTheWorkOfTheEngine) {
  const auto scan_and_get = [](int items) {
    QueueDb queue;
    while (queue.pushed < items) queue.Push();
    EXPECT_TRUE(
        queue.db.Put("large", std::string(1000 * static_cast<std::size_t>(items), 'v')).ok());
    Work work;
    work.Count(
        [&] { EXPECT_TRUE(Perform(Operation::kScan, queue.db) && queue.db.Get("large").ok()); });
    return work;
  };
  const Work few = scan_and_get(100);
  const Work many = scan_and_get(1000);
  EXPECT_GT(many.comparisons, 5 * few.comparisons);
  EXPECT_GT(many.allocated_bytes, 5 * few.allocated_bytes);
}

}  // namespace
}  // namespace beachdb::history_cost::database_history_test
