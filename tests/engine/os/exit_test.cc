// Tests a database that is still open while its process exits.
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/child_process.h"
#include "tests/support/scratch.h"

namespace beachdb::exit_test {
namespace {

constexpr int kWorked = 7;

Db* open_database = nullptr;

// Uses everything that the library keeps for the process or for a thread: the clock, the file
// system, the buffers of a write and of a direct read, the io_uring and the Zstandard context.
bool WriteAndReadBack(Db& db, char filler) {
  const std::string value(1500, filler);
  std::vector<std::string> keys;
  for (int i = 0; i < 20; ++i) {
    keys.push_back("key" + std::to_string(i));
    if (!db.Put(keys.back(), value, {.durability = Durability::kBuffered}).ok()) return false;
  }
  if (!db.Flush().ok()) return false;
  const std::vector<std::string_view> views(keys.begin(), keys.end());
  const auto values = db.MultiGet(views, {.fill_cache = false});
  const auto first = db.Get(keys.front());
  return values.ok() && values->back() == value && first.ok() && *first == value;
}

TEST(ExitTest, AnExitHandlerCanUseAndCloseADatabase) {
  const std::string directory = ScratchDirectory("beachdb_exit_" + std::to_string(::getpid()));
  const std::string outcome = InChild([&]() -> std::string {
    // A handler that is registered first runs last, after the destructors of later static objects.
    std::atexit([] {
      ::_exit(WriteAndReadBack(*open_database, 'b') && open_database->Close().ok() ? kWorked : 1);
    });
    Options options;
    options.compression = Compression::kZstd;
    options.direct_reads = true;
    options.log = [](LogLevel, std::string_view) {};
    auto db = Db::Open(directory, options);
    if (!db.ok()) return db.error().ToString();
    open_database = &*db;
    if (!WriteAndReadBack(*db, 'a')) return "the database does not work before the exit";
    std::exit(0);
  });
  EXPECT_EQ(outcome, " and ends with " + std::to_string(kWorked));
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace beachdb::exit_test
