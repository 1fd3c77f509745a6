// Tests transactions on one thread: their own view, what conflicts with what, and their lifetime.
// tests/engine/concurrency/serializable_test.cc tests concurrent histories.
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/db_test_util.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/transaction_steps.h"

namespace beachdb::transaction_test {
namespace {

namespace steps = transaction_steps;

constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

class TransactionTest : public test::DbTest {
 protected:
  // Returns a database in memory that holds the keys b, d, f and h.
  static Db Small() {
    Db db = Db::OpenInMemory(Quiet()).value();
    for (const char* key : {"b", "d", "f", "h"}) EXPECT_TRUE(db.Put(key, "1").ok());
    return db;
  }
  static bool Conflicts(Transaction& txn) {
    EXPECT_TRUE(txn.Put("result", "written").ok());
    const Status committed = txn.Commit();
    return !committed.ok() && CodeOf(committed) == Code::kConflict;
  }
};

// An iterator, and what the transaction's view was when it was created.
struct OldIterator {
  steps::Step step;
  steps::Contents view;
  Iterator it;
};

void RunRandomTransaction(Db& db, Random& random, steps::Contents& stored) {
  Transaction txn = db.BeginTransaction();
  steps::Contents view = stored;
  std::vector<OldIterator> iterators;
  for (std::uint64_t i = random.Uniform(random.OneIn(2) ? 10 : 150); i > 0; --i) {
    const std::string value(random.OneIn(40) ? 9000 : 1, static_cast<char>('a' + i % 26));
    const steps::Step step = steps::RandomStep(random, 20, value);
    ASSERT_EQ(RunStep(step, txn), RunStep(step, view)) << step.moves;
    if (!iterators.empty() && random.OneIn(4)) {
      OldIterator& old = iterators[random.Uniform(iterators.size())];
      ASSERT_EQ(RunScan(old.step, old.it), RunScan(old.step, old.view)) << old.step.moves;
      std::swap(old, iterators.back());
      if (random.OneIn(2)) iterators.pop_back();
    }
    if (step.op != steps::Step::Op::kScan || !random.OneIn(3)) continue;
    iterators.push_back({step, view, txn.NewIterator({.lower = step.key, .upper = step.end})});
  }
  ASSERT_EQ(steps::ContentsOf(db), stored) << "the writes are invisible before the commit";
  if (random.OneIn(4)) {
    txn.Rollback();
  } else {
    ASSERT_TRUE(txn.Commit(kBuffered).ok());
    stored = view;
  }
  for (OldIterator& old : iterators) {
    ASSERT_EQ(RunScan(old.step, old.it), RunScan(old.step, old.view)) << old.step.moves;
  }
}

TEST_F(TransactionTest, ItsViewIsThatOfASortedMap) {
  CampaignSeeds seeds(4);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    Db db = Db::OpenInMemory(Quiet()).value();
    steps::Contents stored;
    for (int round = 0; round < 40; ++round) {
      ASSERT_NO_FATAL_FAILURE(RunRandomTransaction(db, random, stored));
      if (!random.OneIn(5)) continue;
      ASSERT_TRUE((random.OneIn(3) ? db.CompactRange() : db.Flush()).ok());
    }
    EXPECT_EQ(steps::ContentsOf(db), stored);
  }
}

// Describes a way to read, and which of the keys a to i it covers.
struct Reading {
  const char* name;
  std::function<void(Transaction&)> read;
  std::string covered;
};

std::function<void(Transaction&)> Scan(const char* lower, const char* upper, const char* target,
                                       const char* moves) {
  return [=](Transaction& txn) {
    Iterator it = txn.NewIterator({.lower = lower, .upper = upper});
    steps::RunScan({steps::Step::Op::kScan, "", "", target, moves}, it);
  };
}

std::vector<Reading> Readings() {
  const auto many_keys = [](Transaction& txn) {
    for (int i = 0; i < 100; ++i) EXPECT_TRUE(txn.Get("x" + std::to_string(i)).ok());
    EXPECT_TRUE(txn.MultiGet({"c", "h"}).ok());
  };
  const auto own_write = [](Transaction& txn) {
    EXPECT_TRUE(txn.Put("d", "2").ok() && txn.DeleteRange("e", "g").ok());
    EXPECT_TRUE(txn.MultiGet({"d", "f"}).ok());
  };
  const auto nested_scans = [](Transaction& txn) {
    Scan("b", "h", "", "Fnnn")(txn);
    Scan("c", "e", "", "Fn")(txn);
  };
  return {
      {"get", [](Transaction& txn) { EXPECT_TRUE(txn.Get("d").ok() && txn.Get("e").ok()); }, "de"},
      {"add", [](Transaction& txn) { EXPECT_TRUE(txn.Add("f", 1).ok()); }, "f"},
      {"many keys", many_keys, "ch"},
      {"own writes", own_write, ""},
      {"no seek", Scan("", "", "", ""), ""},
      {"stops early", Scan("", "", "", "Fn"), "abcd"},
      {"stops early in reverse", Scan("", "", "", "Lp"), "fghi"},
      {"runs out", Scan("", "", "g", "Sn"), "ghi"},
      {"runs out in reverse", Scan("", "", "c", "Rp"), "abc"},
      {"bounds", Scan("c", "g", "", "Fnn"), "cdef"},
      {"empty range", Scan("c", "d", "", "L"), "c"},
      {"turns round", Scan("", "", "e", "Spp"), "bcdef"},
      {"two seeks", Scan("", "", "g", "FS"), "abgh"},
      {"nested scans", nested_scans, "bcdefg"},
  };
}

struct Changing {
  const char* name;
  std::function<Status(Db&, const std::string&)> change;
};

std::vector<Changing> Changings() {
  using Key = const std::string&;
  const auto load = [](Db& db, Key key) -> Status {
    ASSIGN_OR_RETURN(BulkLoad bulk, db.NewBulkLoad());
    RETURN_IF_ERROR(bulk.Add(key, "1"));
    return bulk.Commit();
  };
  const auto flushed_range = [](Db& db, Key key) -> Status {
    RETURN_IF_ERROR(db.DeleteRange(key, key + '\0'));
    return db.Flush();
  };
  // The tombstone of a key that does not exist changes nothing, so a compaction may drop it.
  const auto compacted = [](Db& db, Key key) -> Status {
    ASSIGN_OR_RETURN(const auto value, db.Get(key));
    RETURN_IF_ERROR(value.has_value() ? db.Delete(key) : db.Put(key, "1"));
    return db.CompactRange();
  };
  return {{"put", [](Db& db, Key key) { return db.Put(key, "1"); }},
          {"range delete", [](Db& db, Key key) { return db.DeleteRange(key, key + '\0'); }},
          {"flushed range delete", flushed_range},
          {"compacted", compacted},
          {"bulk load", load}};
}

TEST_F(TransactionTest, ItConflictsWithExactlyTheWritesToWhatItHasRead) {
  Db db = Small();
  WriteBatch reset;
  ASSERT_TRUE(reset.DeleteRange("a", "z").ok());
  for (const char* kept : {"b", "d", "f", "h"}) ASSERT_TRUE(reset.Put(kept, "1").ok());
  for (const Changing& changing : Changings()) {
    for (const Reading& reading : Readings()) {
      std::string conflicting;
      for (char key = 'a'; key <= 'i'; ++key) {
        ASSERT_TRUE(db.Write(reset).ok());
        Transaction txn = db.BeginTransaction();
        reading.read(txn);
        ASSERT_TRUE(changing.change(db, std::string(1, key)).ok());
        if (Conflicts(txn)) conflicting += key;
      }
      EXPECT_EQ(conflicting, reading.covered) << reading.name << " beside " << changing.name;
    }
  }
}

TEST_F(TransactionTest, AnIngestedFileConflicts) {
  Db db = Open();
  const std::string path = directory_ + "/outside.table";
  TableFileBuilder file = TableFileBuilder::Create(path).value();
  ASSERT_TRUE(file.Add("a", "1").ok() && file.Add("z", "1").ok() && file.Finish().ok());
  Transaction between = db.BeginTransaction();
  Scan("b", "y", "", "F")(between);
  Transaction phantom = db.BeginTransaction();
  Scan("y", "", "", "F")(phantom);
  ASSERT_TRUE(db.Ingest({path}).ok());
  EXPECT_TRUE(Conflicts(phantom));
  EXPECT_FALSE(Conflicts(between));
}

TEST_F(TransactionTest, AValueThatExpiresAfterItWasReadConflicts) {
  const std::function<void(Transaction&)> reads[] = {
      [](Transaction& txn) { EXPECT_TRUE(txn.Get("a").ok()); },
      [](Transaction& txn) {
        EXPECT_TRUE(txn.MultiGet({"a", "b"}).ok());
      },
      Scan("", "c", "", "F"), Scan("", "c", "", "Lp")};
  // The second start is too large to express in milliseconds.
  for (const std::uint64_t start : {std::uint64_t{100}, std::uint64_t{1} << 62}) {
    std::atomic<std::uint64_t> now = start;
    Db db = Small();
    ASSERT_TRUE(db.SetClock([&now] { return now.load(); }).ok());
    for (const auto& read : reads) {
      ASSERT_TRUE(db.PutExpiring("a", "1", now + 2).ok());
      Transaction in_time = db.BeginTransaction();
      Transaction late = db.BeginTransaction();
      read(in_time);
      read(late);
      ++now;
      EXPECT_FALSE(Conflicts(in_time));
      ++now;
      EXPECT_TRUE(Conflicts(late));
      Transaction afterwards = db.BeginTransaction();
      read(afterwards);
      EXPECT_FALSE(Conflicts(afterwards));
    }
  }
}

TEST_F(TransactionTest, AllItsReadsHappenAtTheTimeOfItsBeginning) {
  std::atomic<std::uint64_t> now = 100;
  Db db = Db::OpenInMemory(Quiet()).value();
  ASSERT_TRUE(db.SetClock([&now] { return now.load(); }).ok());
  const auto count_live = [](Transaction& txn) {
    const auto values = txn.MultiGet({"a", "own"}).value();
    int live = txn.Get("a")->has_value() + txn.Get("own")->has_value();
    live += values[0].has_value() + values[1].has_value();
    Iterator it = txn.NewIterator();
    for (it.SeekToLast(); it.Valid(); it.Prev()) ++live;
    return live;
  };
  ASSERT_TRUE(db.PutExpiring("a", "1", 101).ok());
  Transaction early = db.BeginTransaction();
  now = 101;
  Transaction late = db.BeginTransaction();
  ASSERT_TRUE(early.PutExpiring("own", "1", 101).ok() && late.PutExpiring("own", "1", 101).ok());
  ASSERT_TRUE(db.CompactRange().ok());
  EXPECT_EQ(count_live(early), 6);
  EXPECT_EQ(count_live(late), 0);
  EXPECT_TRUE(Conflicts(early));
  ASSERT_TRUE(db.CompactRange().ok());
  EXPECT_TRUE(db.GetStats().tables.empty()) << "the value is removed once no transaction sees it";
}

TEST_F(TransactionTest, AWriteAmongRemovedItemsConflictsWithAScanThatHasSkippedThem) {
  const auto item = [](int number) { return "q" + std::to_string(1000 + number); };
  for (const Changing& changing : Changings()) {
    for (const int changed : {50, 100, 101}) {
      Db db = Db::OpenInMemory(Quiet()).value();
      BatchBuilder history;
      for (int i = 0; i < 100; ++i) history.Delete(item(i));
      for (int version = 0; version < 20; ++version) history.Put(item(100), "1");
      ASSERT_TRUE(history.WriteTo(db).ok());
      db.NewIterator().SeekToFirst();
      ASSERT_TRUE(db.Put("z", "1").ok());
      Transaction txn = db.BeginTransaction();
      Scan("q", "r", "", "Fn")(txn);
      ASSERT_TRUE(changing.change(db, item(changed)).ok());
      EXPECT_TRUE(Conflicts(txn)) << changing.name << " of item " << changed;
    }
  }
}

TEST_F(TransactionTest, ItsOwnTtlsAndMarksAreVisibleAndCommitted) {
  Db db = Small();
  ASSERT_TRUE(db.SetClock([] { return std::uint64_t{100}; }).ok());
  Transaction txn = db.BeginTransaction();
  WriteBatch batch;
  ASSERT_TRUE(batch.PutMarked("c", "marked", 0).ok() && txn.Write(batch).ok());
  ASSERT_TRUE(txn.PutExpiring("b", "expired", 100).ok());
  ASSERT_TRUE(txn.PutExpiringMs("a", "1", 100'500).ok());
  EXPECT_EQ(txn.Add("a", 1).value(), 2);
  EXPECT_EQ(txn.Get("b").value(), std::nullopt);
  const auto check = [](Iterator it) {
    it.SeekToFirst();
    EXPECT_TRUE(it.value() == "2" && it.expires_at_ms() == 100'500 && !it.marked());
    it.Next();
    EXPECT_TRUE(it.key() == "c" && it.expires_at_ms() == 0 && it.marked());
  };
  check(txn.NewIterator());
  ASSERT_TRUE(txn.Commit().ok());
  check(db.NewIterator());
}

TEST_F(TransactionTest, ATransactionWithoutWritesNeverConflicts) {
  Db db = Small();
  Transaction txn = db.BeginTransaction();
  ASSERT_TRUE(db.Put("b", "2").ok());
  EXPECT_EQ(txn.Get("b").value(), "1");
  EXPECT_TRUE(txn.Commit().ok());
}

TEST_F(TransactionTest, ACommitWithoutWritesStoresItsAppliedIndex) {
  Db db = Small();
  EXPECT_TRUE(db.BeginTransaction().Commit({.applied_index = 7}).ok());
  EXPECT_EQ(db.AppliedIndex(), 7u);
}

TEST_F(TransactionTest, CommitsOfOneGroupSeeEachOtherAndShareASync) {
  Db db = Small();
  std::vector<Transaction> txns;
  txns.reserve(5);
  for (int i = 0; i < 5; ++i) txns.push_back(db.BeginTransaction());
  // The first two form a write skew, the third misses a phantom, and the fourth a range delete.
  ASSERT_TRUE(txns[0].Get("b").ok() && txns[0].Put("d", "0").ok() && txns[0].Put("e", "0").ok());
  ASSERT_TRUE(txns[0].DeleteRange("g", "i").ok());
  ASSERT_TRUE(txns[1].Get("d").ok() && txns[1].Put("b", "0").ok());
  Scan("e", "f", "", "F")(txns[2]);
  ASSERT_TRUE(txns[2].Put("b", "0").ok() && txns[3].Get("h").ok() && txns[3].Put("b", "0").ok());
  ASSERT_TRUE(txns[4].Add("b", 1).ok());
  std::vector<WriteRequest> requests;
  requests.reserve(txns.size());
  for (Transaction& txn : txns) {
    requests.push_back({.kind = RequestKind::kCommit, .transaction = &txn});
  }
  const std::uint64_t syncs = db.GetStats().wal_syncs;
  db.WriteMixed(requests);
  EXPECT_EQ(db.GetStats().wal_syncs, syncs + 1);
  EXPECT_TRUE(requests[0].result.ok() && requests[4].result.ok());
  for (const std::size_t i : {1u, 2u, 3u}) EXPECT_EQ(CodeOf(requests[i].result), Code::kConflict);
  for (const Transaction& txn : txns) EXPECT_FALSE(txn.active());
  EXPECT_EQ(db.Get("b").value(), "2");
}

// Adds a few random reads and writes of the keys a to z to `txn`, and notes their keys.
void ReadAndWriteLetters(Transaction& txn, Random& random, std::string& read,
                         std::string& written) {
  for (std::string* const letters : {&read, &written}) {
    for (std::uint64_t i = 1 + random.Uniform(3); i > 0; --i) {
      const std::string begin(1, static_cast<char>('a' + random.Uniform(22)));
      const std::string end(1,
                            static_cast<char>(begin[0] + 1 + static_cast<int>(random.Uniform(3))));
      const bool is_range = random.OneIn(2);
      const char last = is_range ? static_cast<char>(end[0] - 1) : begin[0];
      for (char key = begin[0]; key <= last; ++key) *letters += key;
      if (letters == &written) {
        ASSERT_TRUE((is_range ? txn.DeleteRange(begin, end) : txn.Delete(begin)).ok());
      } else if (is_range) {
        Scan(begin.c_str(), end.c_str(), "", "F")(txn);
      } else {
        ASSERT_TRUE(txn.Get(begin).ok());
      }
    }
  }
}

TEST_F(TransactionTest, ACommitConflictsWithExactlyTheAdmittedWritesOfItsGroup) {
  constexpr std::size_t kCommits = 8;
  CampaignSeeds seeds(2);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    Db db = Db::OpenInMemory(Quiet()).value();
    for (int round = 0; round < 100; ++round) {
      std::vector<Transaction> txns;
      txns.reserve(kCommits);
      std::vector<WriteRequest> requests;
      std::vector<bool> admitted;
      std::string changed;
      while (txns.size() < kCommits) {
        std::string read;
        std::string written;
        ReadAndWriteLetters(txns.emplace_back(db.BeginTransaction()), random, read, written);
        requests.push_back({.kind = RequestKind::kCommit, .transaction = &txns.back()});
        admitted.push_back(changed.find_first_of(read) == std::string::npos);
        if (admitted.back()) changed += written;
      }
      db.WriteMixed(requests);
      for (std::size_t i = 0; i < kCommits; ++i) ASSERT_EQ(requests[i].result.ok(), admitted[i]);
    }
  }
}

TEST_F(TransactionTest, MisuseGetsAnErrorAndWritesNothing) {
  Db db = Small();
  Db other = Small();
  Transaction txn = db.BeginTransaction();
  WriteBatch conditional;
  ASSERT_TRUE(conditional.RequireAbsent("a").ok());
  EXPECT_EQ(CodeOf(txn.Write(conditional)), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(txn.DeleteRange("b", "a")), Code::kInvalidArgument);
  EXPECT_FALSE(txn.Get("").ok() || txn.MultiGet({"a", ""}).ok());
  const Snapshot snapshot = db.GetSnapshot();
  EXPECT_EQ(CodeOf(txn.NewIterator({.snapshot = &snapshot}).status()), Code::kInvalidArgument);
  ASSERT_TRUE(txn.Put("a", "1").ok());
  WriteRequest requests[] = {{.kind = RequestKind::kCommit, .transaction = &txn},
                             {.kind = RequestKind::kCommit, .transaction = &txn},
                             {.kind = RequestKind::kCommit},
                             {.kind = RequestKind::kBatch}};
  other.WriteMixed(requests);
  for (const WriteRequest& request : requests) {
    EXPECT_EQ(CodeOf(request.result), Code::kInvalidArgument);
  }
  EXPECT_EQ(CodeOf(txn.Commit()), Code::kInvalidArgument);
  EXPECT_FALSE(db.Get("a")->has_value() || other.Get("a")->has_value());
}

TEST_F(TransactionTest, OnlyAnActiveTransactionOrItsIteratorKeepsTheDatabaseOpen) {
  Db db = Small();
  Transaction txn = db.BeginTransaction();
  EXPECT_EQ(CodeOf(db.Close()), Code::kBusy);
  std::optional<Iterator> it = txn.NewIterator();
  ASSERT_TRUE(txn.Commit().ok());
  EXPECT_EQ(CodeOf(db.Close()), Code::kBusy);
  it.reset();
  EXPECT_TRUE(db.Close().ok());
  EXPECT_EQ(CodeOf(txn.Put("a", "1")), Code::kInvalidArgument);
  EXPECT_EQ(CodeOf(txn.NewIterator().status()), Code::kShutDown);
  EXPECT_EQ(CodeOf(db.BeginTransaction().Commit()), Code::kShutDown);
}

TEST_F(TransactionTest, AReadOnlyHandleCommitsNoWrites) {
  Db db = Open();
  ASSERT_TRUE(db.Put("a", "1").ok());
  Db reader = Db::OpenReadOnly(directory_, Quiet()).value();
  EXPECT_TRUE(reader.Transact([](Transaction& txn) { return txn.NewIterator().status(); }).ok());
  Transaction txn = reader.BeginTransaction();
  EXPECT_EQ(txn.Add("a", 1).value(), 2);
  EXPECT_EQ(CodeOf(txn.Commit()), Code::kInvalidArgument);
  EXPECT_EQ(reader.Add("a", 1).error().code(), Code::kInvalidArgument);
}

TEST_F(TransactionTest, TransactRetriesOnlyConflictsOfItsCommit) {
  Db db = Small();
  int runs = 0;
  const auto disturbed_twice = [&](Transaction& txn) -> Status {
    RETURN_IF_ERROR(txn.Add("b", 10));
    return ++runs <= 2 ? db.Put("b", "5") : OkStatus();
  };
  EXPECT_EQ(CodeOf(db.Transact(disturbed_twice, {.max_attempts = 2})), Code::kConflict);
  EXPECT_EQ(std::exchange(runs, 0), 2);
  EXPECT_TRUE(db.Transact(disturbed_twice).ok());
  EXPECT_EQ(std::exchange(runs, 0), 3);
  const auto failing = [&](Transaction& txn) -> Status {
    RETURN_IF_ERROR(txn.Delete("b"));
    if (++runs == 2) throw std::runtime_error("thrown");
    return Error(Code::kConflict, "the function's own error");
  };
  EXPECT_EQ(db.Transact(failing).error().message(), "the function's own error");
  EXPECT_THROW(static_cast<void>(db.Transact(failing)), std::runtime_error);
  EXPECT_EQ(CodeOf(db.Transact(failing, {.max_attempts = 0})), Code::kInvalidArgument);
  EXPECT_EQ(db.Get("b").value(), "15");
  EXPECT_TRUE(db.Close().ok());
}

}  // namespace
}  // namespace beachdb::transaction_test
