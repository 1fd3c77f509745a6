// Provides an Environment for engine tests. It uses the real clock and real threads, a file system
// that the test chooses, and a fixed seed so that two runs create the same database.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>

#include "io/environment.h"

namespace beachdb {

class TestWorld final : public Environment {
 public:
  explicit TestWorld(FileSystem& fs, std::uint64_t seed = 1) : fs_(fs), seed_(seed) {}

  FileSystem& file_system() override { return fs_; }
  Clock& clock() override { return SystemClock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return MakeThreadExecutor(compaction_threads);
  }
  std::uint64_t Seed() override { return seed_++; }

 private:
  FileSystem& fs_;
  std::uint64_t seed_;
};

// Returns the seed for a randomised test: the value of BEACHDB_SEED if it is set, and otherwise
// `fallback`.
inline std::uint64_t SeedFromEnvironment(std::uint64_t fallback) {
  const char* text = std::getenv("BEACHDB_SEED");
  return text == nullptr ? fallback : std::strtoull(text, nullptr, 0);
}

}  // namespace beachdb
