// Runs random histories, and then loses a WAL file, damages its end, or unpacks a backup over the
// directory. Every open must be refused with the name of the file, and the remedy in the refusal
// must work. The files are real, because salvage reads no others.
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "tests/engine/damage/campaign.h"
#include "tests/engine/damage/sample.h"
#include "tests/engine/damage/world.h"
#include "tools/salvage/salvage.h"

namespace beachdb::refusal_test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using Files = std::map<std::string, std::string>;

class RefusalTest : public testing::Test {
 protected:
  void SetUp() override { fs::remove_all(root_); }
  void TearDown() override {
    db_.reset();
    fs::remove_all(root_);
  }

  // Calls `history` with an empty directory, once for each of several seeds.
  template <typename History>
  void ForEachSeed(History history) {
    const std::uint64_t first = AnnounceSeed() * 1000;
    for (std::uint64_t round = 0; round < (FullCampaign() ? 600u : 24u) && !HasFailure(); ++round) {
      SCOPED_TRACE(fmt::format("round {}", round));
      fs::remove_all(root_);
      random_ = Random(first + round);
      model_.clear();
      history(round);
    }
  }

  Options Quiet() {
    return {.write_buffer = 64u << 10,
            .log = [](LogLevel, std::string_view) {},
            .environment = &world_};
  }
  void Start() { db_.emplace(Db::Open(directory_, Quiet()).value()); }
  void Stop() {
    EXPECT_TRUE(db_->Close().ok());
    db_.reset();
  }
  void Kill() {
    const Files left = Pack(directory_);
    Stop();
    Replace(left);
  }
  void StopOrKill() { random_.OneIn(2) ? Stop() : Kill(); }

  // Writes a value that no other write has, and returns it.
  std::string Write(Durability durability = Durability::kSync) {
    const std::string key = fmt::format("key-{}", random_.Uniform(8));
    model_[key] = fmt::format("value-{}-end", ++writes_);
    EXPECT_TRUE(db_->Put(key, model_[key], {.durability = durability}).ok());
    return model_[key];
  }
  void Work() {
    for (std::uint64_t steps = random_.Uniform(5); steps > 0; --steps) {
      Write(random_.OneIn(2) ? Durability::kSync : Durability::kBuffered);
      if (random_.OneIn(3)) world_.Rest();
      EXPECT_TRUE(!random_.OneIn(3) || db_->Flush().ok());
      EXPECT_TRUE(!random_.OneIn(4) || db_->CompactRange().ok());
    }
  }

  static Files Pack(const std::string& directory) {
    Files files;
    for (const auto& entry : fs::directory_iterator(directory)) {
      std::string bytes(entry.file_size(), '\0');
      std::ifstream(entry.path(), std::ios::binary)
          .read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
      files[entry.path().filename()] = std::move(bytes);
    }
    files.erase("LOCK");
    return files;
  }
  void Unpack(const Files& files) const {
    fs::create_directories(directory_);
    for (const auto& [name, bytes] : files) {
      fs::remove(directory_ + "/" + name);
      std::ofstream(directory_ + "/" + name, std::ios::binary) << bytes;
    }
  }
  void Replace(const Files& files) const {
    fs::remove_all(directory_);
    Unpack(files);
  }
  static std::string LogWith(const Files& files, const std::string& value) {
    for (const auto& [name, bytes] : files) {
      if (name.ends_with(".wal") && bytes.find(value) != std::string::npos) return name;
    }
    return "no log";
  }

  Model ContentsOf(const std::string& directory) {
    Result<Db> db = Db::Open(directory, Quiet());
    if (!db.ok()) return {{"refused", db.error().ToString()}};
    Model contents;
    Iterator it = db->NewIterator();
    for (it.SeekToFirst(); it.Valid(); it.Next()) contents.emplace(it.key(), it.value());
    return contents;
  }
  // Checks that both kinds of open are refused with `text` and the remedy, and change nothing.
  void ExpectRefused(const std::string& text) {
    const Files before = Pack(directory_);
    for (const bool read_only : {true, false}) {
      const Result<Db> db =
          read_only ? Db::OpenReadOnly(directory_, Quiet()) : Db::Open(directory_, Quiet());
      ASSERT_FALSE(db.ok());
      EXPECT_EQ(db.error().code(), Code::kCorruption);
      EXPECT_THAT(db.error().message(), HasSubstr(text));
      EXPECT_THAT(db.error().message(), HasSubstr("beach salvage " + directory_));
    }
    EXPECT_TRUE(Pack(directory_) == before);
  }
  tools::SalvageReport Salvage() {
    return tools::Salvage({.source = directory_, .destination = saved_, .progress = {}}).value();
  }
  // Checks that `log` is blamed for the damage, that salvage keeps `left`, and that `intact` opens.
  void ExpectLossIn(const std::string& log, const Model& left, const Files& intact) {
    ExpectRefused(log);
    const tools::SalvageReport report = Salvage();
    ASSERT_EQ(report.losses.size(), 1u);
    EXPECT_EQ(report.losses.front().file, log);
    EXPECT_EQ(ContentsOf(saved_), left);
    Unpack({{log, intact.at(log)}});
    EXPECT_EQ(ContentsOf(directory_), model_);
  }

  const std::string root_ = testing::TempDir() + "beachdb_refusal_" +
                            testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string directory_ = root_ + "/db";
  const std::string saved_ = root_ + "/saved";
  OneThreadWorld world_{PosixFileSystem()};
  Random random_{1};
  std::optional<Db> db_;
  Model model_;
  int writes_ = 0;
};

// The first WAL file of a process is recorded before its first write, so that case needs no rest.
TEST_F(RefusalTest, ALostLogIsNamedEvenIfItIsTheNewest) {
  ForEachSeed([&](std::uint64_t round) {
    Start();
    Work();
    const bool is_first_log = random_.OneIn(2);
    if (is_first_log) {
      StopOrKill();
      Start();
    }
    ASSERT_TRUE(db_->Flush().ok());
    const Model flushed = model_;
    const std::string value = Write();
    if (!is_first_log) world_.Rest();
    const Files intact = Pack(directory_);
    Stop();
    Files files = intact;
    const std::string log = LogWith(files, value);
    if (!files.contains(log)) return;  // The idle database has flushed the write.
    if (round % 4 == 0) files.erase(log);
    if (round % 4 == 1) files[log].clear();
    if (round % 4 == 2) files[log].assign(files[log].size(), '\0');
    if (round % 4 == 3) files[log].resize(random_.Uniform(files[log].find(value) + value.size()));
    Replace(files);
    ExpectLossIn(log, flushed, intact);
  });
}

TEST_F(RefusalTest, ALastWriteThatIsDamagedAtRestIsNotTakenForATornOne) {
  ForEachSeed([&](std::uint64_t round) {
    Start();
    Work();
    ASSERT_TRUE(db_->CompactRange().ok());
    Write();
    world_.Rest();
    const Model before = model_;
    const Files older = Pack(directory_);
    const bool is_buffered = random_.OneIn(2);
    const std::string value = Write(is_buffered ? Durability::kBuffered : Durability::kSync);
    if (is_buffered) {
      world_.Rest();
      ASSERT_TRUE(db_->SyncWal().ok());
    }
    world_.Rest();
    Kill();
    const Files intact = Pack(directory_);
    const std::string log = LogWith(intact, value);
    std::string bytes = intact.at(log);
    if (round % 2 == 0) {
      bytes[bytes.rfind(value)] ^= 1;
    } else {
      bytes = older.at(log);
    }
    Unpack({{log, bytes}});
    ExpectLossIn(log, before, intact);
  });
}

TEST_F(RefusalTest, ABackupThatIsUnpackedOverTheDatabaseIsNotMixedWithIt) {
  ForEachSeed([&](std::uint64_t round) {
    Start();
    Write();
    Work();
    const bool is_checkpoint = round % 3 == 0;
    if (is_checkpoint) {
      ASSERT_TRUE(db_->Checkpoint(root_ + "/checkpoint").ok());
    } else {
      round % 3 == 1 ? Stop() : Kill();
    }
    const Files backup = Pack(is_checkpoint ? root_ + "/checkpoint" : directory_);
    const Model backed_up = model_;
    if (!is_checkpoint) Start();
    Write();
    Work();
    StopOrKill();
    while (random_.OneIn(2)) {
      Start();
      if (random_.OneIn(2)) Work();
      StopOrKill();
    }
    Unpack(backup);
    ExpectRefused("two states");
    EXPECT_TRUE(Salvage().complete());
    EXPECT_EQ(ContentsOf(saved_), model_);
    Replace(backup);
    EXPECT_EQ(ContentsOf(directory_), backed_up);
  });
}

// The copy has the name of the live MANIFEST, so only the later WAL file shows the second state.
TEST_F(RefusalTest, ACopyOfTheOpenDatabaseDoesNotAdoptALaterLog) {
  Start();
  Write();
  Stop();
  Start();
  const Files copy = Pack(directory_);
  const std::string value = Write();
  Kill();
  Unpack(copy);
  ExpectRefused(LogWith(Pack(directory_), value));
  EXPECT_TRUE(Salvage().complete());
  EXPECT_EQ(ContentsOf(saved_), model_);
}

}  // namespace
}  // namespace beachdb::refusal_test
