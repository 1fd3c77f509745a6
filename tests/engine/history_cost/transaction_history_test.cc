// Repeats an operation within one transaction, or a commit within one group, and checks that the
// average work does not grow with the number of repetitions.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/engine/history_cost/queue_db.h"
#include "tests/engine/history_cost/work.h"

namespace beachdb::history_cost::transaction_history_test {
namespace {

constexpr int kUsualRepetitions = 100;

// Scales the work of `repetitions` to that of the usual number.
Work Scaled(const Work& work, int repetitions) {
  const auto factor = static_cast<std::uint64_t>(repetitions / kUsualRepetitions);
  return {work.comparisons / factor, work.allocated_bytes / factor};
}

struct Repeated {
  const char* name;
  // Returns true if the repetition `i` of `count` has had its expected result.
  std::function<bool(Transaction& txn, int i, int count)> run;
};

bool PopSecond(Transaction& txn, int i, int /*count*/) {
  Iterator it = txn.NewIterator({.prefix = kQueue});
  it.SeekToFirst();
  it.Next();
  return it.Valid() && it.key() == Item(i + 1) && txn.Delete(it.key()).ok();
}

std::vector<Repeated> QueueOperations() {
  return {
      {"pop the head", [](Transaction& txn, int i,
                          int) { return Head(txn) == Item(i) && txn.Delete(Item(i)).ok(); }},
      {"pop the tail",
       [](Transaction& txn, int i, int count) {
         return Tail(txn) == Item(count - i) && txn.Delete(Item(count - i)).ok();
       }},
      {"pop the second item", PopSecond},
      {"move the head to the tail",
       [](Transaction& txn, int i, int count) {
         return txn.Delete(Head(txn)).ok() && txn.Put(Item(count + 1 + i), "1").ok();
       }},
      {"push and pop in an emptied queue",
       [](Transaction& txn, int i, int count) {
         return (i > 0 || txn.DeleteRange(Item(0), Item(count + 1)).ok()) &&
                txn.Put(Item(i), "1").ok() && txn.Delete(Tail(txn)).ok() && Head(txn).empty();
       }},
      {"rewrite the head",
       [](Transaction& txn, int, int) { return txn.Append(Head(txn), "1").ok(); }},
  };
}

std::vector<Repeated> WritesOfOneKey() {
  const std::string line(100, 'x');
  return {
      {"put", [=](Transaction& txn, int, int) { return txn.Put("key", line).ok(); }},
      {"add", [](Transaction& txn, int i, int) { return txn.Add("key", 1).value() == i + 1; }},
      {"put and delete", [=](Transaction& txn, int,
                             int) { return txn.Put("key", line).ok() && txn.Delete("key").ok(); }},
      {"append", [=](Transaction& txn, int, int) { return txn.Append("key", line).ok(); }},
      {"append with a TTL",
       [=](Transaction& txn, int i, int) {
         return (i > 0 ? txn.Append("key", line).ok()
                       : txn.PutExpiring("key", line, UINT32_MAX * 9ull).ok());
       }},
  };
}

// Returns the work of `count` repetitions in one transaction, including its commit.
Work RunTransaction(QueueDb& queue, const Repeated& repeated, int count) {
  Work work;
  work.Count([&] {
    Transaction txn = queue.db.BeginTransaction();
    for (int i = 0; i < count; ++i) ASSERT_TRUE(repeated.run(txn, i, count)) << i;
    EXPECT_TRUE(txn.Commit().ok());
  });
  return Scaled(work, count);
}

TEST(TransactionHistoryTest, AQueueOperationCostsTheSameAfterManyEarlierOnes) {
  for (const Repeated& repeated : QueueOperations()) {
    SCOPED_TRACE(repeated.name);
    ExpectNoGrowth(kUsualRepetitions, [&](int count) {
      QueueDb queue;
      while (queue.pushed <= count) queue.Push();
      return RunTransaction(queue, repeated, count);
    });
  }
}

TEST(TransactionHistoryTest, ASeekPassesStoredTombstonesOnlyOnce) {
  const Repeated peek{"peek", [](Transaction& txn, int, int) { return Head(txn) == Tail(txn); }};
  ExpectNoGrowth(kUsualRepetitions, [&](int count) {
    QueueDb queue;
    BatchBuilder batch;
    for (int i = 0; i < count; ++i) batch.Delete(Item(i));
    EXPECT_TRUE(batch.Put(Item(count / 2), "1").WriteTo(queue.db).ok());
    return RunTransaction(queue, peek, count);
  });
}

TEST(TransactionHistoryTest, AnOldIteratorSeeksWithoutPassingAllLaterWrites) {
  ExpectNoGrowth(kUsualRepetitions, [](int count) {
    QueueDb queue;
    while (queue.pushed < count) queue.Push();
    Transaction txn = queue.db.BeginTransaction();
    Iterator it = txn.NewIterator();
    Work work;
    work.Count([&] {
      for (int i = count - 1; i >= 0; --i) {
        it.Seek(Item(i));
        ASSERT_TRUE(it.Valid() && txn.Add(it.key(), 1).ok());
      }
    });
    return Scaled(work, count);
  });
}

TEST(TransactionHistoryTest, OnlyTheLastWriteOfAKeyIsKeptAndLogged) {
  for (const Repeated& repeated : WritesOfOneKey()) {
    SCOPED_TRACE(repeated.name);
    ExpectNoGrowth(kUsualRepetitions, [&](int count) {
      QueueDb queue;
      queue.Push();
      const Work work = RunTransaction(queue, repeated, count);
      EXPECT_EQ(queue.db.GetStats().puts, 2u);
      return work;
    });
  }
}

TEST(TransactionHistoryTest, WritesOfDifferentKeysAreNotSortedBeforeTheCommit) {
  QueueDb queue;
  Transaction txn = queue.db.BeginTransaction();
  Work work;
  work.Count([&] {
    for (int i = 1000; i > 0; --i) ASSERT_TRUE(txn.Put(Item(i), "1").ok());
  });
  EXPECT_EQ(work.comparisons, 0u);
  EXPECT_EQ(Head(txn), Item(1));
}

TEST(TransactionHistoryTest, RepeatedWritesOfManyKeysAreLoggedOnce) {
  constexpr int kKeys = 500;
  QueueDb queue;
  Transaction txn = queue.db.BeginTransaction();
  for (int i = 0; i < 5 * kKeys; ++i) ASSERT_TRUE(txn.Put(Item(i % kKeys), "1").ok());
  ASSERT_TRUE(txn.Commit().ok());
  EXPECT_EQ(queue.db.GetStats().last_seqno, std::uint64_t{kKeys});
}

TEST(TransactionHistoryTest, ACommitCostsTheSameAfterManyEarlierOnesOfItsGroup) {
  const Repeated commits[] = {
      {"get and put", [](Transaction& txn, int i, int) { return txn.Add(Item(i), 1).ok(); }},
      {"scan and put",
       [](Transaction& txn, int i, int) {
         txn.NewIterator({.prefix = Item(i)}).SeekToFirst();
         return txn.Put(Item(i), "1").ok();
       }},
      {"get after a commit with many range deletes",
       [](Transaction& txn, int i, int count) {
         BatchBuilder ranges;
         for (int j = 0; i == 0 && j < count; ++j) ranges.DeleteRange(Item(j) + "a", Item(j) + "b");
         return txn.Write(ranges.batch()).ok() && txn.Add(Item(i), 1).ok();
       }},
  };
  for (const Repeated& repeated : commits) {
    SCOPED_TRACE(repeated.name);
    ExpectNoGrowth(kUsualRepetitions, [&](int count) {
      QueueDb queue;
      std::vector<Transaction> txns;
      txns.reserve(static_cast<std::size_t>(count));
      std::vector<WriteRequest> requests;
      for (int i = 0; i < count; ++i) {
        Transaction& txn = txns.emplace_back(queue.db.BeginTransaction());
        EXPECT_TRUE(repeated.run(txn, i, count));
        requests.push_back({.kind = RequestKind::kCommit, .transaction = &txn});
      }
      Work work;
      work.Count([&] { queue.db.WriteMixed(requests); });
      for (const WriteRequest& request : requests) EXPECT_TRUE(request.result.ok());
      return Scaled(work, count);
    });
  }
}

}  // namespace
}  // namespace beachdb::history_cost::transaction_history_test
