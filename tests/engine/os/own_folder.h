// Provides a test fixture that uses a new empty folder as the working directory, and deletes it
// afterwards.
//
// ctest runs each test in its own process, so the change of directory does not affect other tests.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <string>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/scratch.h"

namespace beachdb {

class OwnFolder : public testing::Test {
 protected:
  OwnFolder()
      : before_(std::filesystem::current_path()),
        folder_(std::filesystem::absolute(
            ScratchDirectory(std::string("beachdb_world_") +
                             testing::UnitTest::GetInstance()->current_test_info()->name() + "_" +
                             std::to_string(::getpid())))) {
    std::filesystem::remove_all(folder_);
    std::filesystem::create_directories(folder_);
    std::filesystem::current_path(folder_);
  }
  ~OwnFolder() override {
    std::filesystem::current_path(before_);
    std::filesystem::remove_all(folder_);
  }

  const std::filesystem::path& folder() const { return folder_; }

  // Returns options with small memtables and tables, so that little data triggers flushes and
  // compactions.
  static Options SmallOptions() {
    Options options;
    options.memory_budget = 4u << 20;
    options.write_buffer = 64u << 10;
    options.table_size = 64u << 10;
    options.log = [](LogLevel, std::string_view) {};
    return options;
  }

 private:
  const std::filesystem::path before_;
  const std::filesystem::path folder_;
};

}  // namespace beachdb
