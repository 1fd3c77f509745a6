// Tests fork(2) in a process that has a database open. The child must not be able to harm the
// database, and must never hang.
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "io/file_system.h"
#include "tests/support/child_process.h"
#include "tests/support/scratch.h"

namespace beachdb::fork_test {
namespace {

std::string Key(int i) { return "key" + std::to_string(1'000'000 + i); }

class ForkTest : public testing::Test {
 protected:
  ForkTest()
      : directory_(
            ScratchDirectory("beachdb_fork_" + std::to_string(::getpid()) + "_" +
                             testing::UnitTest::GetInstance()->current_test_info()->name())) {
    std::filesystem::remove_all(directory_);
    std::filesystem::create_directories(directory_);
    options_.memory_budget = 8u << 20;
    options_.write_buffer = 256u << 10;
    options_.log = [](LogLevel, std::string_view) {};
  }
  ~ForkTest() override { std::filesystem::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }
  Db Open(const std::string& name) const { return Opened(Db::Open(Path(name), options_)); }
  Db OpenReadOnly(const std::string& name) const {
    return Opened(Db::OpenReadOnly(Path(name), options_));
  }
  static Db Opened(Result<Db> db) {
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    return *std::move(db);
  }
  static void Fill(Db& db, int from, int to) {
    for (int i = from; i < to; ++i) {
      ASSERT_TRUE(db.Put(Key(i), "value", {.durability = Durability::kBuffered}).ok());
    }
  }
  static int Count(const Db& db) {
    int count = 0;
    Iterator it = db.NewIterator();
    for (it.SeekToFirst(); it.Valid(); it.Next()) ++count;
    EXPECT_TRUE(it.status().ok()) << it.status().ToString();
    return count;
  }

  const std::string directory_;
  Options options_;
};

// Returns an empty string if `call` failed with the error for a forked child, and a description
// otherwise.
template <typename Outcome>
std::string Judge(const char* call, const Outcome& outcome) {
  if (outcome.ok()) return std::string(call) + " is not refused; ";
  const Error& error = outcome.error();
  const bool right = error.code() == Code::kShutDown &&
                     error.message().find("fork") != std::string::npos &&
                     error.message().find(std::to_string(::getppid())) != std::string::npos;
  return right ? "" : std::string(call) + " says " + error.ToString() + "; ";
}

TEST_F(ForkTest, EveryCallOfAChildIsRefusedAndToldWhy) {
  Db db = Open("db");
  Fill(db, 0, 10);
  const std::string said = InChild([&] {
    WriteBatch batch;
    std::string wrong = batch.Put("a", "b").ok() ? "" : "no batch; ";
    wrong += Judge("Put", db.Put("a", "b"));
    wrong += Judge("Delete", db.Delete("a"));
    wrong += Judge("DeleteRange", db.DeleteRange("a", "b"));
    wrong += Judge("PutExpiring", db.PutExpiring("a", "b", 1));
    wrong += Judge("Write", db.Write(batch));
    wrong += Judge("Add", db.Add("a", 1));
    wrong += Judge("BeginTransaction", db.BeginTransaction().Commit());
    wrong += Judge("Transact", db.Transact([](Transaction&) { return OkStatus(); }));
    wrong += Judge("Get", db.Get(Key(1)));
    wrong += Judge("GetPinned", db.GetPinned(Key(1)));
    const std::string key = Key(1);
    wrong += Judge("MultiGet", db.MultiGet(std::vector<std::string_view>{key}));
    wrong += Judge("Explain", db.Explain(key));
    wrong += Judge("ExplainScan", db.ExplainScan());
    wrong += Judge("History", db.History(key));
    wrong += Judge("SetClock", db.SetClock({}));
    wrong += Judge("SetMemoryBudget", db.SetMemoryBudget(16u << 20));
    wrong += Judge("SyncWal", db.SyncWal());
    wrong += Judge("Flush", db.Flush());
    wrong += Judge("CompactRange", db.CompactRange());
    wrong += Judge("Checkpoint", db.Checkpoint(Path("checkpoint")));
    wrong += Judge("NewBulkLoad", db.NewBulkLoad());
    wrong += Judge("Ingest", db.Ingest(std::vector<std::string>{Path("table")}));
    wrong += Judge("SetEventListener", db.SetEventListener({}));
    wrong += Judge("Verify", db.Verify());
    wrong += Judge("CreateBackup", CreateBackup(db, Path("backups")));
    Iterator it = db.NewIterator();
    it.SeekToFirst();
    if (it.Valid() || it.status().ok()) wrong += "an iterator works; ";
    if (db.GetSnapshot().seqno() != 0 || db.AppliedIndex() != 0) wrong += "it knows something; ";
    if (!db.RecentEvents().empty() || db.GetStats().batches != 0) wrong += "it has figures; ";
    return wrong;
  });
  EXPECT_EQ(said, "");
  EXPECT_EQ(Count(db), 10);
}

TEST_F(ForkTest, OnlyTheParentCanCommitATransaction) {
  Db db = Open("db");
  Transaction txn = db.BeginTransaction();
  ASSERT_TRUE(txn.Put("a", "1").ok());
  Iterator it = txn.NewIterator();
  const std::string said = InChild([&] {
    it.SeekToFirst();
    std::string wrong = Judge("Iterator", it.status());
    wrong += Judge("Get", txn.Get("a"));
    return wrong + Judge("Commit", txn.Commit());
  });
  EXPECT_EQ(said, "");
  EXPECT_EQ(Count(db), 0);
  EXPECT_TRUE(txn.Commit().ok());
  EXPECT_EQ(Count(db), 1);
}

TEST_F(ForkTest, WhatAChildHoldsOfADatabaseIsRefusedAndLetGoWithoutATrace) {
  std::optional<Db> db(Open("db"));
  Fill(*db, 0, 1000);
  ASSERT_TRUE(db->Flush().ok());
  Fill(*db, 1000, 1100);
  std::optional<Iterator> it(db->NewIterator());
  it->Seek(Key(500));
  std::optional<Snapshot> snapshot(db->GetSnapshot());
  auto in_table = db->GetPinned(Key(7)).value();
  auto in_memory = db->GetPinned(Key(1007)).value();
  std::optional<BulkLoad> load(db->NewBulkLoad().value());
  ASSERT_TRUE(load->Add("a", "1").ok());
  std::optional<TableFileBuilder> table(TableFileBuilder::Create(Path("a.sst")).value());
  ASSERT_TRUE(table->Add("b", "1").ok());
  const std::string said = InChild([&]() -> std::string {
    // Keys and values that the child already holds remain readable.
    if (it->key() != Key(500) || in_table->view() != "value" || in_memory->view() != "value") {
      return "what it held has changed";
    }
    it->Next();
    std::string wrong = Judge("Iterator::Next", it->status());
    it->Seek(Key(1));
    if (it->Valid()) wrong += "the iterator moves; ";
    wrong += Judge("BulkLoad::Add", load->Add("b", "1"));
    wrong += Judge("BulkLoad::Commit", load->Commit());
    wrong += Judge("TableFileBuilder::Add", table->Add("c", "1"));
    wrong += Judge("TableFileBuilder::Finish", table->Finish());
    it.reset();
    snapshot.reset();
    in_table.reset();
    in_memory.reset();
    load.reset();
    table.reset();
    db.reset();
    return wrong;
  });
  EXPECT_EQ(said, "");
  it->Next();
  EXPECT_EQ(it->key(), Key(501));
  ASSERT_TRUE(load->Add("b", "1").ok());
  ASSERT_TRUE(load->Commit().ok());
  ASSERT_TRUE(table->Add("c", "1").ok());
  ASSERT_TRUE(table->Finish().ok());
  it.reset();
  snapshot.reset();
  in_table.reset();
  in_memory.reset();
  load.reset();
  ASSERT_TRUE(db->Ingest(std::vector<std::string>{Path("a.sst")}).ok());
  ASSERT_TRUE(db->Close().ok());
  EXPECT_EQ(Count(Open("db")), 1103);
}

// Each child closes or destroys the inherited database at a different stage. The parent is then
// killed, and its synced writes must survive.
TEST_F(ForkTest, WhateverItsChildrenCloseAProgramKeepsWhatItWasPromised) {
  constexpr int kRounds = 4;
  constexpr int kPuts = 200;
  const std::string said = InChild([&]() -> std::string {
    std::optional<Db> db(Open("db"));
    for (int round = 0; round < kRounds; ++round) {
      if (round == 2 && !db->Flush().ok()) return "no flush";
      const std::string child = InChild([&]() -> std::string {
        if (round % 2 == 0) return db->Close().ok() ? "" : "Close fails";
        db.reset();
        return "";
      });
      if (!child.empty()) return child;
      for (int i = 0; i < kPuts; ++i) {
        if (!db->Put(Key(round * kPuts + i), "value").ok()) return "no put";
      }
    }
    ::kill(::getpid(), SIGKILL);
    return "";
  });
  EXPECT_EQ(said, " and dies of signal 9");
  EXPECT_EQ(Count(Open("db")), kRounds * kPuts);
}

TEST_F(ForkTest, AReadOnlyHandleAndAClosedOneAreLetGoInAChild) {
  {
    Db db = Open("db");
    Fill(db, 0, 100);
  }
  std::optional<Db> reader(OpenReadOnly("db"));
  std::optional<Db> closed(Open("other"));
  ASSERT_TRUE(closed->Close().ok());
  const std::string said = InChild([&] {
    std::string wrong = Judge("Get", reader->Get(Key(1)));
    reader.reset();
    closed.reset();
    if (Count(OpenReadOnly("db")) != 100) wrong += "its own handle does not read; ";
    return wrong;
  });
  EXPECT_EQ(said, "");
  EXPECT_EQ(Count(*reader), 100);
}

// Reads 16 pages of the file with one ReadMany call, `times` times. Page n must be filled with the
// byte n. Returns an empty string on success.
std::string ReadAtOnce(const std::string& path, int times) {
  constexpr std::size_t kPages = 16;
  constexpr std::size_t kPage = 4096;
  FileSystem& fs = PosixFileSystem();
  const auto file = fs.Open(path, OpenMode::kRead);
  if (!file.ok()) return file.error().ToString();
  std::string bytes(kPages * kPage, '\0');
  for (int time = 0; time < times; ++time) {
    std::fill(bytes.begin(), bytes.end(), '\xff');
    std::array<ReadRequest, kPages> requests;
    for (std::size_t i = 0; i < kPages; ++i) {
      requests[i] = {.file = file->get(),
                     .offset = i * kPage,
                     .out = std::span<char>(bytes).subspan(i * kPage, kPage)};
    }
    fs.ReadMany(requests);
    for (std::size_t i = 0; i < kPages; ++i) {
      if (!requests[i].got.ok() || bytes[i * kPage + 7] != static_cast<char>(i)) return "wrong";
    }
  }
  return "";
}

TEST_F(ForkTest, AThreadThatHasReadManyThingsAtOnceDoesSoInItsChildrenToo) {
  std::string pages;
  for (int i = 0; i < 16; ++i) pages.append(4096, static_cast<char>(i));
  ASSERT_TRUE(PosixFileSystem().WriteFileSynced(Path("pages"), pages).ok());
  ASSERT_EQ(ReadAtOnce(Path("pages"), 3), "");
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(InChild([&] { return ReadAtOnce(Path("pages"), 50); }), "");
    EXPECT_EQ(ReadAtOnce(Path("pages"), 50), "");
  }
}

// Forks a child that stays alive until this object is destroyed.
class Bystander {
 public:
  Bystander() : child_(::fork()) {
    if (child_ != 0) return;
    ::alarm(60);
    for (;;) ::pause();
  }
  ~Bystander() {
    ::kill(child_, SIGKILL);
    ::waitpid(child_, nullptr, 0);
  }
  Bystander(const Bystander&) = delete;
  Bystander& operator=(const Bystander&) = delete;

 private:
  const pid_t child_;
};

TEST_F(ForkTest, AClosedDatabaseOpensAgainWhileAChildLives) {
  Db db = Open("db");
  const Bystander bystander;
  ASSERT_TRUE(db.Close().ok());
  EXPECT_EQ(Count(Open("db")), 0);
}

TEST_F(ForkTest, ADeadOwnersChildrenKeepNothing) {
  std::array<int, 2> living{};
  ASSERT_EQ(::pipe(living.data()), 0);
  const std::string said = InChild([&]() -> std::string {
    Db db = Open("db");
    Fill(db, 0, 10);
    if (::fork() == 0) {
      ::close(living[1]);  // the grandchild exits when the test closes its own copy
      // Also close the pipe of InChild, or the test would wait for this grandchild.
      struct stat info {};
      for (int fd = 3; fd < 256; ++fd) {
        if (fd != living[0] && ::fstat(fd, &info) == 0 && S_ISFIFO(info.st_mode)) ::close(fd);
      }
      char byte = 0;
      static_cast<void>(::read(living[0], &byte, 1));
      ::_exit(0);
    }
    ::kill(::getpid(), SIGKILL);
    return "";
  });
  EXPECT_EQ(said, " and dies of signal 9");
  EXPECT_EQ(Count(Open("db")), 10);
  ::close(living[0]);
  ::close(living[1]);
}

TEST_F(ForkTest, AChildOfAChildAndOneThatLibcDoesNotKnowAreTold) {
  Db db = Open("db");
  EXPECT_EQ(
      InChild([&] {
        return InChild([&]() -> std::string { return db.Get("a").ok() ? "read" : "refused"; });
      }),
      "refused");
  const auto child = static_cast<pid_t>(::syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0));
  if (child == 0) ::_exit(db.Get("a").ok() ? 1 : 0);
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// The sanitizers' allocators do not support fork while other threads are running.
#if !defined(BEACHDB_SANITIZED)

TEST_F(ForkTest, AChildThatHasADatabaseOfItsOwnMayForkToo) {
  Db db = Open("db");
  EXPECT_EQ(InChild([&] {
              Db own = Open("own");
              return InChild([&]() -> std::string {
                const bool refused = !db.Get("a").ok() && !own.Get("a").ok();
                return refused ? "refused" : "not refused";
              });
            }),
            "refused");
}

TEST_F(ForkTest, ChildrenOpenDatabasesOfTheirOwnWhileThreadsOfTheParentReadAndWrite) {
  Db db = Open("db");
  Fill(db, 0, 2000);
  std::atomic<bool> stop{false};
  std::vector<std::thread> threads;
  for (int t = 0; t < 3; ++t) {
    threads.emplace_back([&, t] {
      for (int i = t; !stop.load(); ++i) {
        if (t == 0) {
          static_cast<void>(
              db.Put(Key(i % 4000), std::string(200, 'x'), {.durability = Durability::kBuffered}));
        } else {
          static_cast<void>(db.Get(Key(i % 2000)));
        }
      }
    });
  }
  for (int i = 0; i < 20; ++i) {
    const std::string name = "child" + std::to_string(i);
    ASSERT_EQ(InChild([&]() -> std::string {
                Db own = Open(name);
                Fill(own, 0, 100);
                if (!own.Flush().ok()) return "no flush";
                if (Count(own) != 100) return "wrong count";
                return own.Close().ok() ? "" : "no close";
              }),
              "")
        << i;
  }
  stop = true;
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(db.Close().ok());
}

#endif

}  // namespace
}  // namespace beachdb::fork_test
