// Chooses a directory for a database that a test opens and syncs thousands of times. It uses
// /dev/shm if that exists, so that the disk does not slow the test down. Set TEST_TMPDIR to
// override this choice.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <string>

#include <gtest/gtest.h>

namespace beachdb {

inline std::string ScratchDirectory(const std::string& name) {
  const std::filesystem::path memory = "/dev/shm";
  std::error_code ignored;
  const bool usable =
      std::getenv("TEST_TMPDIR") == nullptr && std::filesystem::is_directory(memory, ignored);
  return (usable ? memory.string() + "/" : testing::TempDir()) + name;
}

}  // namespace beachdb
