// A test fixture with a store on the mock of S3, and with a clock that the test controls.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "objects/outcome_test_util.h"
#include "objects/s3/s3_store.h"
#include "tests/support/scratch.h"
#include "tests/tools/object_store/mock_s3.h"

namespace beachdb::objects {

// The real environment, with a clock whose sleeps take no time.
class QuickEnvironment final : public Environment, private Clock {
 public:
  FileSystem& file_system() override { return PosixFileSystem(); }
  Clock& clock() override { return *this; }
  Result<std::unique_ptr<Executor>> MakeExecutor(int threads) override {
    return MakeThreadExecutor(threads);
  }
  std::uint64_t Seed() override { return 1; }

  std::atomic<std::uint64_t> now_nanos = 0;
  std::uint64_t nanos_per_look = 0;
  std::function<void()> on_sleep;

 private:
  std::uint64_t MonotonicNanos() override { return now_nanos += nanos_per_look; }
  std::uint64_t WallMicros() override { return now_nanos / 1000; }
  void SleepNanos(std::uint64_t nanos) override {
    now_nanos += nanos;
    if (on_sleep) on_sleep();
  }
};

class S3StoreTest : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(folder);
    mock.Put("p/a", "0123456789");
    Open(mock.Variables());
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  void Open(const AwsVariables& variables, const HttpTimeouts& timeouts = {}) {
    auto opened = OpenS3Store("s3://tidepool/p", variables, environment, timeouts);
    ASSERT_EQ(Outcome(opened), "ok");
    store = std::move(*opened);
  }
  std::string WriteFile(const std::string& name, const std::string& text) const {
    std::string path = fmt::format("{}/{}", folder, name);
    std::ofstream(path) << text;
    return path;
  }
  // Reads the object "a", and returns its bytes, "(missing)" or the error.
  std::string ReadA(std::size_t bytes_max = ObjectStore::kWholeObject) const {
    const Result<std::optional<std::string>> bytes = store->Read("a", bytes_max);
    return bytes.ok() ? bytes->value_or("(missing)") : Outcome(bytes);
  }

  const std::string folder =
      ScratchDirectory(fmt::format("beachdb-s3-{:x}", SystemEnvironment().Seed()));
  MockS3 mock;
  QuickEnvironment environment;
  std::unique_ptr<ObjectStore> store;
};

}  // namespace beachdb::objects
