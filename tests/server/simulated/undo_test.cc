// Tests the recovery of keys together with TTLs and the other features of the server. The model
// with faults is in tests/cluster/sharded.
#include <functional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/collection_checks.h"
#include "tests/support/past_keys.h"
#include "undo/archive_guard.h"

namespace beachdb::server_test::undo_test {
namespace {

using undo::TtlChoice;

// Runs commands that harm some keys, and remembers the states of those keys.
class Accident {
 public:
  Accident(SimServer& sim, const std::vector<std::string>& keys, const std::string& commands)
      : sim_(sim) {
    Client client = sim.Native();
    for (const std::string& key : keys)
      changes_.push_back({0, key, CopyOfKey(client, key), {}, sim.log.NowMs()});
    sim.Ask(commands);
    for (undo::KeyChange& change : changes_) change.after = CopyOfKey(client, change.key);
  }

  // Returns the outcomes, in the order of the keys' names.
  std::string Undo(TtlChoice ttl = TtlChoice::kKeep) {
    const auto hook = [this](Client& client, std::span<const Client::Words> requests) {
      ++round_trips;
      if (before_write && (requests.back()[0] == "EXEC" || requests.back()[0] == "BEACH.REPLACE"))
        before_write(client);
      return client.Pipeline(requests);
    };
    undo::LiveServer server(
        [&](int /*database*/) { return HookedConnection::Make(sim_.Native(login), hook); },
        sim_.world.clock());
    std::map<std::string, std::string> outcomes;
    const auto report = [&](const undo::KeyChange& change, const undo::KeyResult& result) {
      constexpr const char* kNames[] = {"restored", "removed",  "done",
                                        "expired",  "conflict", "failed"};
      outcomes[change.key] = kNames[static_cast<int>(result.outcome)];
    };
    undo::KeyRecovery recovery(server, {is_dry_run, ttl, sim_.world.Seed(), report});
    for (const undo::KeyChange& change : changes_) EXPECT_TRUE(recovery.Add(change).ok());
    EXPECT_TRUE(recovery.Flush().ok());
    std::string text;
    for (const auto& [key, outcome] : outcomes) text += (text.empty() ? "" : " ") + outcome;
    return text;
  }

  bool is_dry_run = false;
  ClientOptions login;
  std::function<void(Client&)> before_write;
  int round_trips = 0;

 private:
  SimServer& sim_;
  std::vector<undo::KeyChange> changes_;
};

SIM_TEST(UndoTest, AStreamGetsItsMessagesAndReleasedEntriesBack) {
  const std::string id = Ask("XADD x IDMP p i * f v");
  Ask("XGROUP CREATE x g 0\nXNACK x g FATAL FORCE IDS 1 " + id);
  const std::string before = Ask("XINFO STREAM x FULL");
  ASSERT_THAT(before, HasSubstr(R"("nacked-count" 1)"));
  Accident accident(*this, {"x"},
                    "XGROUP DESTROY x g\nXCFGSET x IDMP-DURATION 1\nXADD x IDMP p j * f v");
  // Neither a duplicate nor the expiry of a message is a conflict.
  Ask("XADD x IDMP p j * f v");
  Pass(4000);
  EXPECT_EQ(accident.Undo(), "restored");
  EXPECT_EQ(Ask("XINFO STREAM x FULL"), before);
  EXPECT_EQ(Ask("XADD x IDMP p i * f v"), id);
}

SIM_TEST(UndoTest, EachChoiceOfTtlsCanBeRepeatedLater) {
  const struct {
    TtlChoice ttl;
    const char* first;
    const char* ttls;
    const char* second;
  } cases[] = {
      {TtlChoice::kKeep, "restored expired removed restored", "97, -2, -2, [-2 -2 97]",
       "done expired expired done"},
      {TtlChoice::kRemaining, "restored restored restored restored", "100, 2, 1, [-2 1 100]",
       "done done expired done"},
      {TtlChoice::kNone, "restored restored restored restored", "-1, -1, -1, [-2 -1 -1]",
       "done done done done"},
  };
  for (const auto& expected : cases) {
    Ask("FLUSHALL\nHSETEX h PX 1 FIELDS 1 x 1\nHSET h y 1");
    Pass(1);
    Ask("SETEX a 100 1\nSETEX b 2 1\nSETEX c 1 1\nHEXPIRE h 1 FIELDS 1 y\n"
        "HSETEX h EX 100 FIELDS 1 z 1");
    Accident accident(*this, {"a", "b", "c", "h"}, "EXPIRE a 1\nDEL b\nSET c oops\nHSET h z oops");
    Pass(3000);
    EXPECT_EQ(accident.Undo(expected.ttl), expected.first);
    EXPECT_EQ(Ask("TTL a\nTTL b\nTTL c\nHTTL h FIELDS 3 x y z"), expected.ttls);
    Pass(1500);
    EXPECT_EQ(accident.Undo(expected.ttl), expected.second);
  }
}

// Returns the command that adds the element `name` to a value of the given kind in the key "v".
std::vector<std::string> AddElement(const std::string& kind, const std::string& name,
                                    const std::string& text) {
  if (kind == "chunked string") return {"APPEND", "v", text};
  if (kind == "hash") return {"HSET", "v", name, text};
  if (kind == "hash with TTLs") return {"HSETEX", "v", "EX", "900", "FIELDS", "1", name, text};
  if (kind == "list") return {"RPUSH", "v", text};
  if (kind == "set") return {"SADD", "v", name + text};
  if (kind == "sorted set") return {"ZADD", "v", "1", name + text};
  if (kind == "stream") return {"XADD", "v", "*", name, text};
  if (kind == "JSON") return {"JSON.MERGE", "v", "$", fmt::format(R"({{"{}":"{}"}})", name, text)};
  return {"SET", "v", text};
}

// The server computes the digest of a small value, and the client computes that of a large one.
// Each key differs from its other states only in its TTL, or in whether it exists.
SIM_TEST(UndoTest, TheTtlOfAKeyCountsForEveryTypeAndSize) {
  RespClient client = Connect();
  for (const std::string kind : {"string", "chunked string", "hash", "hash with TTLs", "list",
                                 "set", "sorted set", "stream", "JSON"}) {
    for (const bool is_large : {false, true}) {
      SCOPED_TRACE(kind + (is_large ? ", large" : ", small"));
      Ask("FLUSHALL");
      const std::size_t bytes = is_large ? 1'060'000 : 100;
      const std::size_t elements = kind == "string" ? 1 : 20;
      for (std::size_t i = 0; i < elements; ++i)
        client.AskWords(AddElement(kind, std::to_string(i), std::string(bytes / elements, 'x')));
      ASSERT_EQ(Ask("BEACH.DIGEST v").starts_with("[\"large-"), is_large);
      ASSERT_EQ(Ask("COPY v a\nCOPY v b\nEXPIRE b 100"), "1, 1, 1");
      Accident accident(*this, {"a", "b", "c", "d", "e"},
                        "EXPIRE a 50\nPERSIST b\nCOPY a c\nCOPY a d\nRENAME v e");
      ASSERT_EQ(Ask("EXPIRE d 60\nEXPIRE e 70"), "1, 1");
      Pass(3000);
      EXPECT_EQ(accident.Undo(TtlChoice::kRemaining),
                "restored restored removed conflict conflict");
      Pass(2000);
      EXPECT_EQ(accident.Undo(TtlChoice::kRemaining), "done done done conflict conflict");
      EXPECT_EQ(Ask("TTL a\nTTL b\nTTL c\nTTL d\nTTL e"), "-1, 98, -2, 55, 65");
    }
  }
}

SIM_TEST(UndoTest, OnlyTheContentsAndTtlsDecideAboutAConflict) {
  Accident accident(*this, {"a", "b", "c", "d", "e", "f"},
                    "SADD a 1 2 3\nSET b x\nXGROUP CREATE c g 0 MKSTREAM\n"
                    "XGROUP CREATECONSUMER c g w\nRPUSH d 1 2\nSET e 1\nSADD f 1");
  Pass(10);
  Ask("CONFIG SET inline-elements 1\nDEL a\nSADD a 3 2 1\nSET b x\n"
      "XREADGROUP GROUP g w STREAMS c >\nRPOPLPUSH d d\nEXPIRE e 99\nSET f 1");
  ASSERT_EQ(Ask("OBJECT ENCODING a"), "\"hashtable\"");
  for (const bool is_dry_run : {true, false}) {
    accident.is_dry_run = is_dry_run;
    EXPECT_EQ(accident.Undo(), "removed removed removed conflict conflict conflict");
    EXPECT_EQ(Ask("DBSIZE"), is_dry_run ? "6" : "3");
  }
  EXPECT_EQ(accident.round_trips, 3);
}

SIM_TEST(UndoTest, FieldsThatExpireDuringEveryAttemptAreNoConflict) {
  for (const int fields : {30, 4200}) {
    Ask("DEL h\nHSET h" + Numbers(2 * fields));
    for (int i = 1; i < 20; ++i) Ask(fmt::format("HPEXPIRE h {} FIELDS 1 {}", 10 * i, 2 * i));
    Accident accident(*this, {"h"}, "HSET h 0 oops");
    accident.before_write = [this](Client& /*client*/) { Pass(10); };
    EXPECT_EQ(accident.Undo(), "restored");
    Pass(200);
    EXPECT_EQ(Ask("HGET h 0\nHLEN h"), fmt::format("\"1\", {}", fields - 19));
    ExpectSoundCollections(db());
  }
}

SIM_TEST(UndoTest, ALargeValueAppearsAtOnceAndLikeAnOrdinaryWrite) {
  Ask("RPUSH jobs" + Numbers(3000));
  Accident accident(*this, {"jobs"}, "DEL jobs\nCONFIG SET notify-keyspace-events KAn");
  RespClient worker = Connect(), subscriber = Connect(), cache = Connect();
  worker.Send("BLPOP jobs 0");
  subscriber.Ask("PSUBSCRIBE *");
  cache.Ask("HELLO 3\nCLIENT TRACKING ON BCAST");
  accident.before_write = [&](Client& /*client*/) {
    Pass();
    EXPECT_EQ(CountRecords(db(), types::kStagePrefix), 1);
    EXPECT_EQ(Ask("DBSIZE\nKEYS *\nRANDOMKEY"), "0, [], nil");
    EXPECT_FALSE(worker.HasReply() || subscriber.HasReply() || cache.HasReply());
    ExpectSoundCollections(db());
  };
  EXPECT_EQ(accident.Undo(), "restored");
  EXPECT_EQ(worker.Read(), R"(["jobs" "0"])");
  EXPECT_THAT(subscriber.Read(3), testing::MatchesRegex(".*new.*restore.*lpop.*"));
  EXPECT_EQ(cache.Read(), R"(>["invalidate" ["jobs"]])");
  EXPECT_EQ(Ask("LLEN jobs\nTTL jobs"), "2999, -1");
  EXPECT_EQ(CountRecords(db(), types::kStagePrefix), 0);
}

SIM_TEST(UndoTest, ANewConnectionCannotWriteWithoutItsWatch) {
  Ask("RPUSH l" + Numbers(3000));
  Accident accident(*this, {"l"}, "DEL l");
  accident.before_write = [this](Client& client) {
    client = Native();
    Ask("SET l newer");
  };
  EXPECT_EQ(accident.Undo(), "conflict");
  EXPECT_EQ(Ask("GET l"), "\"newer\"");
  // The abandoned stage goes with its TTL.
  EXPECT_GT(CountRecords(db(), types::kBodyPrefix), 0);
  Pass(610'000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
}

SIM_TEST(UndoTest, AStageThatAFlushHasRemovedIsBuiltAgain) {
  Ask("SADD s" + Numbers(3000));
  Accident accident(*this, {"s"}, "DEL s");
  int attempts = 0;
  accident.before_write = [&](Client& /*client*/) { Ask(++attempts == 1 ? "FLUSHALL" : "PING"); };
  EXPECT_EQ(accident.Undo(), "restored");
  EXPECT_EQ(ExpectSoundCollections(db()).elements, 3000u);
}

SIM_TEST(UndoTest, ARefusedKeyDoesNotStopTheOthers) {
  Ask("MSET price:a 1 secret 1 shop:a 1\nRPUSH shop:l" + Numbers(5000) + "\nCOPY shop:l price:l");
  Accident accident(*this, {"price:a", "price:l", "secret", "shop:a", "shop:l"},
                    "DEL price:a price:l secret shop:a\nLPOP shop:l");
  access.users = {{"shop", *service::HashPassword("till", 2), {"price:"}, {"shop:"}}};
  server->ReplaceAccess(access);
  accident.login = {.user = "shop", .password = "till"};
  EXPECT_EQ(accident.Undo(), "failed failed failed restored restored");
  EXPECT_EQ(CountRecords(db(), "price:") + CountRecords(db(), types::kStagePrefix), 0);
}

TEST(UndoTest, TheArchiveMustHavePassedTheTimeOrHoldAllWritesOfEachShard) {
  const auto verdict = [](const std::vector<undo::LogEnd>& logs) {
    const std::vector<undo::ArchivedShard> live = {{2, "", 7, false}, {3, "", 9, true}};
    const Status status = undo::CheckReached(live, logs, 5000);
    return status.ok() ? std::nullopt : std::optional(status.error().code());
  };
  EXPECT_EQ(verdict({{2, 7, 10}, {3, 8, 5001}}), std::nullopt);
  EXPECT_EQ(verdict({{1, 4, 5001}}), std::nullopt);
  EXPECT_EQ(verdict({{2, 7, 5001}, {3, 9, 5000}}), Code::kBusy);
  EXPECT_EQ(verdict({{2, 7, 5001}, {6, 12, 5001}}), Code::kBusy);
  EXPECT_EQ(verdict({{2, 6, 10}, {3, 9, 5001}}), Code::kInvalidArgument);
}

}  // namespace
}  // namespace beachdb::server_test::undo_test
