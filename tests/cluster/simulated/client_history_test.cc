#include "tests/cluster/simulated/client_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace beachdb::cluster_test {
namespace {

TEST(ClientHistoryTest, EachKindOfViolationIsFound) {
  using enum ClientOperation::Type;
  using enum ClientOperation::Outcome;
  constexpr bool kWrite = true;
  constexpr bool kRead = false;
  const struct {
    const char* want;
    std::vector<ClientOperation> history;
  } kCases[] = {
      // clang-format off
      // type, key, writes, ID, outcome, called, returned, number, text
      {"acknowledged write was lost", {{kList, "k", kWrite, 1, kDone, 1, 2, 2},
                                       {kList, "k", kRead, 2, kDone, 3, 4, 0, ""}}},
      {"applied twice",               {{kList, "k", kWrite, 1, kUnknown, 1, 2},
                                       {kList, "k", kRead, 2, kDone, 3, 4, 0, "1;1;"}}},
      {"refused write was applied",   {{kList, "k", kWrite, 1, kNotApplied, 1, 2},
                                       {kList, "k", kRead, 2, kDone, 3, 4, 0, "1;"}}},
      {"missed the effect",           {{kList, "k", kWrite, 1, kDone, 1, 2, 2},
                                       {kList, "k", kRead, 2, kDone, 3, 4, 0, ""},
                                       {kList, "k", kRead, 3, kDone, 5, 6, 0, "1;"}}},
      {"missed the effect",           {{kList, "k", kWrite, 1, kDone, 1, 2, 4},
                                       {kList, "k", kWrite, 2, kDone, 1, 3, 2},
                                       {kList, "k", kRead, 3, kDone, 5, 6, 0, "2;1;"}}},
      {"saw a write that was lost",   {{kList, "k", kWrite, 1, kUnknown, 1, 2},
                                       {kList, "k", kRead, 2, kDone, 3, 4, 0, "1;", true},
                                       {kList, "k", kRead, 3, kDone, 5, 6, 0, ""}}},
      {"exceeds its increments",      {{kCounter, "k", kWrite, 1, kNotApplied, 1, 2},
                                       {kCounter, "k", kWrite, 2, kDone, 3, 4, 2}}},
      {"the same result",             {{kCounter, "k", kWrite, 1, kDone, 1, 3, 1},
                                       {kCounter, "k", kWrite, 2, kDone, 2, 4, 1}}},
      {"not linearizable",            {{kRegister, "k", kWrite, 1, kDone, 1, 2},
                                       {kRegister, "k", kRead, 2, kDone, 3, 4, 0}}},
      {"has come back",               {{kExpiring, "k", kWrite, 1, kDone, 1, 2},
                                       {kExpiring, "k", kRead, 2, kDone, 3, 4, 0},
                                       {kExpiring, "k", kRead, 3, kDone, 5, 6, 1}}},
      {"refused message",             {{kChannel, "k", kWrite, 1, kNotApplied, 1, 2},
                                       {kChannel, "k", kRead, 2, kDone, 3, 4, 1}}},
      {"delivered twice",             {{kChannel, "k", kWrite, 1, kDone, 1, 2},
                                       {kChannel, "k", kRead, 2, kDone, 3, 4, 1},
                                       {kChannel, "k", kRead, 2, kDone, 5, 6, 1}}},
      // clang-format on
  };
  for (const auto& c : kCases) EXPECT_THAT(FindViolation(c.history), testing::HasSubstr(c.want));
}

}  // namespace
}  // namespace beachdb::cluster_test
