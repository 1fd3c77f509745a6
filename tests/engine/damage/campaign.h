// Reads the environment variables that control the corruption tests. Each test file describes their
// effect at its top.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace beachdb {

// Returns true if BEACHDB_DAMAGE=full is set, which runs all cases instead of a sample.
inline bool FullCampaign() {
  const char* text = std::getenv("BEACHDB_DAMAGE");
  return text != nullptr && std::string_view(text) == "full";
}

// Returns the value of BEACHDB_SEED, or 1 if it is not set, and prints the command that replays the
// current test.
inline std::uint64_t AnnounceSeed() {
  const char* text = std::getenv("BEACHDB_SEED");
  const std::uint64_t seed = text == nullptr ? 1 : std::strtoull(text, nullptr, 0);
  const auto* test = testing::UnitTest::GetInstance()->current_test_info();
  fmt::print("replay: BEACHDB_SEED={}{} tests_engine_damage --gtest_filter={}.{}\n", seed,
             FullCampaign() ? " BEACHDB_DAMAGE=full" : "", test->test_suite_name(), test->name());
  return seed;
}

}  // namespace beachdb
