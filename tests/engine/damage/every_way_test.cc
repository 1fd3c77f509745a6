// A data block can reach a reader along several paths: a read call, a mapping of the page cache, a
// batched read, read-ahead for a scan, or direct I/O. These tests corrupt a single byte of a value,
// which only the block checksum can detect, and check that every path verifies that checksum.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"

namespace beachdb::every_way_test {
namespace {

namespace fs = std::filesystem;

constexpr int kRecords = 6000;  // about 1 KiB each, which exceeds the smaller cache
constexpr int kDamagedEvery = 100;

std::string KeyOf(int record) { return fmt::format("key{:06}", record); }
std::string ValueOf(int record) {
  Random random(static_cast<std::uint64_t>(record) + 1);
  std::string value(1000, '\0');
  for (char& c : value) c = static_cast<char>(random.Next());
  return value;
}
bool IsDamaged(int record) { return record % kDamagedEvery == kDamagedEvery / 2; }

// A Way reads one key through one API, and returns the value or an error.
using Way = std::function<Result<std::optional<std::string>>(const Db&, const std::string& key)>;

Result<std::optional<std::string>> Read(Iterator it, const std::string& key) {
  if (!it.status().ok()) return it.status().error();
  if (!it.Valid() || it.key() != key) return std::optional<std::string>();
  return std::optional(std::string(it.value()));
}

const std::pair<const char*, Way> kWays[] = {
    {"get", [](const Db& db, const std::string& key) { return db.Get(key); }},
    {"get that keeps nothing",
     [](const Db& db, const std::string& key) { return db.Get(key, {.fill_cache = false}); }},
    {"pinned",
     [](const Db& db, const std::string& key) -> Result<std::optional<std::string>> {
       const auto pinned = db.GetPinned(key);
       if (!pinned.ok()) return pinned.error();
       if (!pinned->has_value()) return std::optional<std::string>();
       return std::optional(std::string((*pinned)->view()));
     }},
    {"many",
     [](const Db& db, const std::string& key) -> Result<std::optional<std::string>> {
       const std::string before = KeyOf(7);
       const std::string behind = KeyOf(kRecords - 7);
       const std::vector<std::string_view> keys{before, key, behind};
       const auto all = db.MultiGet(keys);
       if (!all.ok()) return all.error();
       return (*all)[1];
     }},
    {"seek",
     [](const Db& db, const std::string& key) {
       Iterator it = db.NewIterator();
       it.Seek(key);
       return Read(std::move(it), key);
     }},
    {"seek back",
     [](const Db& db, const std::string& key) {
       Iterator it = db.NewIterator();
       it.SeekForPrev(key);
       return Read(std::move(it), key);
     }},
    {"scan",
     [](const Db& db, const std::string& key) {
       const std::string from = KeyOf(std::stoi(key.substr(3)) - 40);
       Iterator it = db.NewIterator({{.fill_cache = false}, {}, {}, {}});
       for (it.Seek(from); it.Valid() && it.key() < key;) it.Next();
       return Read(std::move(it), key);
     }},
    {"explain",
     [](const Db& db, const std::string& key) -> Result<std::optional<std::string>> {
       const auto explained = db.Explain(key);
       if (!explained.ok()) return explained.error();
       return explained->value;
     }},
};

class EveryWayTest : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    fs::remove_all(Directory());
    auto db = Db::Open(Directory(), OptionsOf(64u << 20, false));
    ASSERT_TRUE(db.ok()) << db.error().ToString();
    {
      auto load = db->NewBulkLoad();
      ASSERT_TRUE(load.ok());
      for (int i = 0; i < kRecords; ++i) ASSERT_TRUE(load->Add(KeyOf(i), ValueOf(i)).ok());
      ASSERT_TRUE(load->Commit().ok());
    }
    ASSERT_TRUE(db->Close().ok());
    Damage();
  }
  static void TearDownTestSuite() { fs::remove_all(Directory()); }

  // CTest runs each test of the suite in its own process, and several of them at a time.
  static std::string Directory() {
    return fmt::format("{}beachdb_every_way_{}", testing::TempDir(), getpid());
  }
  static Options OptionsOf(std::size_t budget, bool direct) {
    Options options;
    options.memory_budget = budget;
    options.table_size = 1u << 20;
    options.compression = options.bottom_compression = Compression::kNone;
    options.direct_writes = false;  // leaves the tables in the page cache
    options.direct_reads = direct;
    options.log = [](LogLevel, std::string_view) {};
    return options;
  }

  static void Damage() {
    int damaged = 0;
    for (const auto& entry : fs::directory_iterator(Directory())) {
      if (entry.path().extension() != ".sst") continue;
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      const std::string bytes{std::istreambuf_iterator<char>(file), {}};
      for (int i = 0; i < kRecords; ++i) {
        if (!IsDamaged(i)) continue;
        const std::size_t at = bytes.find(ValueOf(i));
        if (at == std::string::npos) continue;
        file.clear();
        file.seekp(static_cast<std::streamoff>(at + 500));
        file.put(static_cast<char>(~bytes[at + 500]));
        ++damaged;
      }
    }
    ASSERT_EQ(damaged, kRecords / kDamagedEvery);
  }

  // Reads the corrupted records through each API and expects a corruption error. If `filled` is
  // set, it first reads intact records to fill the block cache.
  static void ReadOnEveryWay(const Options& options, bool filled) {
    for (const auto& [name, way] : kWays) {
      SCOPED_TRACE(name);
      const auto db = Db::Open(Directory(), options);
      ASSERT_TRUE(db.ok()) << db.error().ToString();
      for (int i = 0; filled && i < kRecords; i += 3) {
        // Skip the records that may share a block with a corrupted record.
        if (std::abs(i % kDamagedEvery - kDamagedEvery / 2) < 5) continue;
        ASSERT_TRUE(db->Get(KeyOf(i)).ok());
      }
      for (int i = 0; i < kRecords; ++i) {
        if (!IsDamaged(i)) continue;
        const auto got = way(*db, KeyOf(i));
        ASSERT_FALSE(got.ok()) << KeyOf(i) << ": the damage is not noticed";
        EXPECT_EQ(got.error().code(), Code::kCorruption) << got.error().ToString();
      }
    }
  }
};

TEST_F(EveryWayTest, OneWrongByteIsNoticedWhereTheCacheHasRoom) {
  ReadOnEveryWay(OptionsOf(64u << 20, false), false);
}

TEST_F(EveryWayTest, OneWrongByteIsNoticedWhereOnlyThePageCacheHasRoom) {
  ReadOnEveryWay(OptionsOf(4u << 20, false), true);
}

TEST_F(EveryWayTest, OneWrongByteIsNoticedPastThePageCache) {
  ReadOnEveryWay(OptionsOf(4u << 20, true), false);
}

TEST_F(EveryWayTest, AMergeDoesNotCarryAWrongByteOn) {
  auto db = Db::Open(Directory(), OptionsOf(4u << 20, false));
  ASSERT_TRUE(db.ok());
  for (int i = 0; i < kRecords; i += 7) ASSERT_TRUE(db->Delete(KeyOf(i)).ok());
  EXPECT_FALSE(db->CompactRange().ok());
  EXPECT_FALSE(db->Get(KeyOf(kDamagedEvery / 2)).ok());
}

}  // namespace
}  // namespace beachdb::every_way_test
