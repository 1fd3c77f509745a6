// Replaces each database file with something that only a real file system offers: a directory, a
// pipe or a broken symbolic link. Db::Open must not hang, and must either work or return an error
// that names the file. Once the file is restored, all data must be readable.
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/engine/damage/sample.h"

namespace beachdb::posix_test {
namespace {

namespace fs = std::filesystem;

class PosixDamageTest : public testing::TestWithParam<const char*> {
 protected:
  PosixDamageTest() { fs::remove_all(directory_); }
  ~PosixDamageTest() override { fs::remove_all(directory_); }

  std::string Path(const std::string& name) const { return directory_ + "/" + name; }

  void Lay(const Sample& sample) {
    fs::remove_all(directory_);
    fs::create_directories(directory_);
    for (const auto& [name, contents] : sample.image) {
      std::ofstream(Path(name), std::ios::binary) << sample.Bytes(name);
    }
  }

  // Replaces the file `name` with the kind of object that the test parameter selects.
  void Replace(const std::string& name) {
    const std::string kind = GetParam();
    const std::string path = Path(name);
    fs::remove(path);
    if (kind == "directory") fs::create_directory(path);
    if (kind == "pipe") {
      ASSERT_EQ(::mkfifo(path.c_str(), 0644), 0);
    }
    if (kind == "dangling_link") fs::create_symlink(Path("nowhere/at-all"), path);
    if (kind == "circular_link") fs::create_symlink(path, path);
  }

  // Returns true if the database opens. Checks that every result is correct and that every error
  // mentions the file `name`.
  bool ReadsAsFar(const Sample& sample, const std::string& name) const {
    const auto db = Db::Open(directory_, sample.options);
    if (!db.ok()) {
      EXPECT_NE(db.error().message().find(name), std::string::npos) << db.error().ToString();
      return false;
    }
    for (const std::string& key : sample.keys) {
      const auto found = db->Get(key);
      if (!found.ok()) {
        EXPECT_NE(found.error().message().find(name), std::string::npos)
            << found.error().ToString();
        continue;
      }
      const auto want = sample.answers.find(key);
      EXPECT_EQ(*found, want == sample.answers.end() ? std::nullopt : std::optional(want->second));
    }
    return true;
  }

  const std::string directory_ =
      testing::TempDir() + "beachdb_posix_damage_" + std::string(GetParam());
};

TEST_P(PosixDamageTest, InThePlaceOfAFileIsRefusedByNameOrWithoutMeaning) {
  const Sample sample = MakeSamples().at(6);
  ASSERT_EQ(sample.name, "crashed with a recycled log, synced") << "it has every kind of file";
  for (const auto& [name, contents] : sample.image) {
    SCOPED_TRACE(name);
    Lay(sample);
    Replace(name);
    if (HasFatalFailure()) return;
    if (ReadsAsFar(sample, name)) continue;
    // The failed open must not have changed anything, so restoring the file repairs the database.
    fs::remove(Path(name));
    std::ofstream(Path(name), std::ios::binary) << sample.Bytes(name);
    EXPECT_TRUE(ReadsAsFar(sample, "no error now"));
  }
}

INSTANTIATE_TEST_SUITE_P(Things, PosixDamageTest,
                         testing::Values("directory", "pipe", "dangling_link", "circular_link"),
                         [](const auto& thing) { return std::string(thing.param); });

}  // namespace
}  // namespace beachdb::posix_test
