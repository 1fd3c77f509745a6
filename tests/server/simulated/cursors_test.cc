// Tests that a scan finishes and misses nothing, whatever has happened to its cursor.
#include <functional>
#include <string>

#include <fmt/format.h>

#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {
namespace {

// Stores 200 keys in database 0, and three collections of 200 members in database 1.
void FillForScans(SimServer& sim) {
  sim.Connect().AskWords({"EVAL", R"lua(
    for i = 1, 200 do redis.call('set', i, i) end
    redis.call('select', 1)
    redis.call('del', 'h', 's', 'z')
    for i = 1, 200 do
      redis.call('hset', 'h', i, i) redis.call('sadd', 's', i) redis.call('zadd', 'z', i, i)
    end)lua",
                          "0"});
}

struct ScanOutcome {
  int pages = 0;
  int names = 0;  // without repetitions
};

// Scans with pages of 20 in a script that converts the cursor to a number and back. It runs SCAN if
// `key` is empty, and otherwise the command that starts with that letter.
ScanOutcome ScanFrom(
    SimServer& sim, const std::string& key, std::string cursor,
    const std::function<void(int)>& after_page = [](int) {}) {
  constexpr const char* kStep = R"lua(
    local key, page = ARGV[1]
    if key == '' then page = redis.call('scan', ARGV[2], 'count', 20) end
    redis.call('select', 1)
    page = page or redis.call(key .. 'scan', key, ARGV[2], 'count', 20)
    for _, name in ipairs(page[2]) do redis.call('sadd', 'seen', name) end
    return {ok = tostring(tonumber(page[1]))})lua";
  sim.Ask("SELECT 1\nDEL seen");
  ScanOutcome outcome;
  do {
    cursor = sim.Connect().AskWords({"EVAL", kStep, "0", key, cursor});
    after_page(++outcome.pages);
  } while (cursor != "0" && outcome.pages < 30);
  EXPECT_EQ(cursor, "0");
  RespClient client = sim.Connect();
  client.Ask("SELECT 1");
  outcome.names = std::stoi(client.Ask("SCARD seen"));
  return outcome;
}

void ExpectWholeScansFromAnyNumber(SimServer& sim, const std::string& key) {
  for (const char* cursor :
       {"0", "192", "4294967295", "52776558133248", "3000000000000000", "18446744073709551615"}) {
    SCOPED_TRACE(fmt::format("{}scan {}", key, cursor));
    const ScanOutcome outcome = ScanFrom(sim, key, cursor);
    EXPECT_EQ(outcome.names, 200);
    EXPECT_EQ(outcome.pages, 10);
  }
}

SIM_TEST(CursorsTest, AForeignOrOutdatedCursorRestartsAScanOfKeys) {
  FillForScans(*this);
  ExpectWholeScansFromAnyNumber(*this, "");
  const auto restart = [&](int page) {
    if (page != 2) return;
    CutPower();
    for (int i = 0; i < 100; ++i) Ask("SCAN 0 COUNT 150");
  };
  EXPECT_EQ(ScanFrom(*this, "", "0", restart).names, 200);
}

SIM_TEST(CursorsTest, ASlowScanFinishesWhileOtherScansOverflowTheTable) {
  FillForScans(*this);
  const auto overflow = [&](int /*page*/) {
    service::ScanCursors& cursors = service().cursors;
    for (int i = 0; i < 500; ++i) {
      const std::uint64_t cursor = cursors.Remember("key", service::ScanAttempt::kFirst, 4096);
      if (i % 2 == 0) cursors.Recall(cursor);
    }
  };
  const ScanOutcome outcome = ScanFrom(*this, "", "0", overflow);
  EXPECT_EQ(outcome.names, 200);
  EXPECT_EQ(outcome.pages, 11);
}

SIM_TEST(CursorsTest, AScanOfMembersRestartsOnlyForAForeignCursorOrAReplacedKey) {
  FillForScans(*this);
  for (const std::string key : {"h", "s", "z"}) {
    SCOPED_TRACE(key);
    ExpectWholeScansFromAnyNumber(*this, key);
    const auto restart = [&](int page) {
      if (page == 5) CutPower();
    };
    EXPECT_EQ(ScanFrom(*this, key, "0", restart).pages, 10);
    const auto replace = [&](int page) {
      if (page == 5) FillForScans(*this);
    };
    EXPECT_EQ(ScanFrom(*this, key, "0", replace).names, 200);
  }
}

SIM_TEST(CursorsTest, AScanOfMembersFailsIfItsKeyIsReplacedTwice) {
  RespClient client = Connect();
  client.Ask("SELECT 1");
  for (const std::string key : {"h", "s", "z"}) {
    std::string reply = R"(["0")";
    for (int page = 1; page <= 3; ++page) {
      FillForScans(*this);
      const std::string cursor = reply.substr(2, reply.find('"', 2) - 2);
      reply = client.AskWords({key + "scan", key, cursor});
      ASSERT_THAT(reply, testing::StartsWith(page < 3 ? "[" : "-ERR invalid cursor: the key was"));
    }
  }
}

}  // namespace
}  // namespace beachdb::server_test
