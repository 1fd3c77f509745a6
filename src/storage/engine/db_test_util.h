// A test fixture that gives each test of the public API its own database.
#pragma once

#include <algorithm>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "tests/support/idle_world.h"

namespace beachdb::test {

class DbTest : public testing::Test {
 protected:
  DbTest() { std::filesystem::remove_all(directory_); }
  ~DbTest() override { std::filesystem::remove_all(directory_); }

  static Options Quiet() {
    Options options;
    options.log = [](LogLevel, std::string_view) {};
    return options;
  }
  Db Open(Options options = Quiet()) {
    if (options.environment == nullptr) options.environment = &without_timers_;
    auto db = Db::Open(directory_, std::move(options));
    if (!db.ok()) throw std::runtime_error(db.error().ToString());
    return std::move(db).value();
  }
  static Code CodeOf(const Status& status) {
    EXPECT_FALSE(status.ok());
    return status.ok() ? Code{} : status.error().code();
  }

  // The name of a parameterized test contains slashes, which a file name cannot contain.
  static std::string WithoutSlashes(std::string name) {
    std::replace(name.begin(), name.end(), '/', '_');
    return name;
  }

  const testing::TestInfo& info_ = *testing::UnitTest::GetInstance()->current_test_info();
  const std::string directory_ =
      testing::TempDir() + "beachdb_" +
      WithoutSlashes(info_.test_suite_name() + ("_" + std::string(info_.name())));
  // With timers, a test that is descheduled for a moment would meet the compactions of an idle
  // database. idle_test.cc covers those in a simulation.
  IdleWorld without_timers_;
};

}  // namespace beachdb::test
