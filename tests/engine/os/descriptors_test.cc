// Tests that the library never uses file descriptors 0, 1 or 2, even briefly, if the application
// has closed its standard streams.
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/backup.h"
#include "beachdb/db.h"
#include "io/file_system.h"
#include "sim/sim_world.h"
#include "tests/engine/os/own_folder.h"

namespace beachdb::descriptors_test {
namespace {

// Makes the library open directories and every kind of file, from several threads. Returns false if
// a call fails.
bool UseEverything(const Options& options) {
  auto db = Db::Open("shells", options);
  if (!db.ok()) return false;
  for (int i = 0; i < 600; ++i) {
    if (!db->Put("key" + std::to_string(i), std::string(500, 'v')).ok()) return false;
  }
  const std::vector<std::string_view> keys = {"key1", "key100", "key300", "key599"};
  return db->CompactRange().ok() && db->MultiGet(keys).ok() && db->Checkpoint("checkpoint").ok() &&
         CreateBackup(*db, "backups").ok() && db->Close().ok() &&
         Db::OpenReadOnly("shells", options).ok();
}

class DescriptorsTest : public OwnFolder {};

TEST_F(DescriptorsTest, WhatIsPrintedToAClosedStreamNeverReachesAFile) {
  const Options options = SmallOptions();
  // The first time that a sanitizer sees a type, it briefly opens a pipe, which could take a closed
  // standard descriptor. Run the workload once while the streams are still open, to avoid that
  // later.
  ASSERT_TRUE(UseEverything(options));
  for (const char* made : {"shells", "checkpoint", "backups"}) std::filesystem::remove_all(made);
  const pid_t child = ::fork();
  if (child == 0) {
    for (int stream = 0; stream < 3; ++stream) ::close(stream);
    std::atomic<bool> done = false;
    std::atomic<bool> taken = false;
    // Imitate an application thread that keeps printing. It uses pwrite, which fails on a
    // sanitizer's pipe.
    std::thread printer([&] {
      while (!done.load()) {
        for (int stream = 0; stream < 3; ++stream) {
          if (::pwrite(stream, "warning: low tide\n", 18, 0) >= 0) taken = true;
        }
      }
    });
    const bool worked = UseEverything(options);
    done = true;
    printer.join();
    ::_exit(!worked ? 3 : taken ? 4 : 0);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFEXITED(status));
  EXPECT_EQ(WEXITSTATUS(status), 0) << "3: a call failed; 4: something took the place of a stream";
  const auto db = Db::Open("shells", options);
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  EXPECT_EQ(db->Get("key599")->value(), std::string(500, 'v'));
}

// Returns the deleted files in `folder` that this process still has open or mapped.
std::string RemovedFilesInUse(const std::filesystem::path& folder) {
  std::string found;
  const auto note = [&](const std::string& text) {
    if (text.find(folder.filename().string()) != std::string::npos && text.ends_with("(deleted)")) {
      found += text + "\n";
    }
  };
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed_meanwhile;
    note(std::filesystem::read_symlink(entry.path(), closed_meanwhile).string());
  }
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) note(line);
  return found;
}

TEST_F(DescriptorsTest, NoRemovedFileStaysOpen) {
  // A background task may briefly keep a deleted table open, so run the tasks in this thread.
  SimWorld world(PosixFileSystem(), 1, SimWorld::Threads::kInline);
  Options options = SmallOptions();
  options.environment = &world;
  auto db = Db::Open("db", options);
  ASSERT_TRUE(db.ok()) << db.error().ToString();
  for (const Durability durability : {Durability::kSync, Durability::kBuffered}) {
    // This value makes the WAL file too large to be recycled, so the flush deletes it.
    ASSERT_TRUE(db->Put("large", std::string(1u << 20, 'x'), {durability}).ok());
    ASSERT_TRUE(db->Flush().ok());
    world.Pause();
    EXPECT_EQ(RemovedFilesInUse(folder()), "");
    ASSERT_TRUE(db->Get("large").ok());
  }
  ASSERT_TRUE(db->CompactRange().ok());
  world.Pause();
  EXPECT_EQ(RemovedFilesInUse(folder()), "");
}

TEST_F(DescriptorsTest, StreamsThatAreClosedStayFreeForTheProgram) {
  const Options options = SmallOptions();
  const pid_t child = ::fork();
  if (child == 0) {
    ::close(STDIN_FILENO);
    auto db = Db::Open("shells", options);
    const int next = ::open("/dev/null", O_RDONLY);
    ::_exit(db.ok() && next == STDIN_FILENO ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

}  // namespace
}  // namespace beachdb::descriptors_test
