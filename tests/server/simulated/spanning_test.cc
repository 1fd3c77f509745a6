// Tests the commands that span shards. Their replies must equal those of a standalone server with
// the same keys, although every shard still stores the keys of all others.
#include "routing/spanning.h"

#include <functional>
#include <sstream>

#include <fmt/format.h>

#include "service/errors.h"
#include "service/session/session.h"
#include "tests/server/simulated/child_shards.h"

namespace beachdb::server_test {
namespace {

// Plays the router for one connection.
struct SpanningClient {
  explicit SpanningClient(SimServer& server)
      : children(server), session(server.service(), 1u << 30, "test"), service(server.service()) {
    children.Split(3);
  }

  std::string Ask(const std::string& line) {
    std::istringstream in(line);
    std::vector<std::string> words;
    for (std::string word; in >> word;) words.push_back(word == "''" ? "" : word);
    service::Pipeline pipeline(session.id(), service.memory);
    session.Admit({{words.begin(), words.end()}}, pipeline);
    pipeline.client.on_cluster_port = on_cluster_port;
    std::string bytes;
    protocol::Reply reply(bytes, session.dialect);
    if (const Status done = Run(pipeline, reply); !done.ok()) {
      reply.Rewind(0);
      reply.Failure(done.error());
    }
    std::string_view rest = bytes;
    return TakeRespReply(rest).value_or("(incomplete)");
  }

  Status Run(const service::Pipeline& pipeline, protocol::Reply& reply) {
    const auto command =
        service::NewSpanningCommand({service, session, children.view, pipeline, 0});
    if (!command.ok()) return command.error();
    for (;; between_rounds()) {
      for (const service::ShardRoute& route : children.view.shards) {
        const std::optional<service::ShardRequest> request = (*command)->RequestFor(route);
        if (!request) continue;
        std::string part;
        if (route.number == unavailable) {
          protocol::Reply(part, protocol::Dialect::kUnframed).Failure(service::TryAgain("down"));
        } else {
          part = children.Run(route.number, request->args, protocol::Dialect::kUnframed);
        }
        (*command)->OnReply({route.number, route.slots, part});
      }
      const Result<bool> is_complete = (*command)->EndRound(reply);
      if (!is_complete.ok()) return is_complete.error();
      if (*is_complete) return OkStatus();
    }
  }

  // Runs a whole SCAN, and returns its keys as KEYS would.
  std::string Scan(
      const std::string& options, const std::function<void()>& after_page = [] {}) {
    std::string keys;
    std::string cursor = "0";
    do {
      const std::string page = Ask(fmt::format("SCAN {} {}", cursor, options));
      const std::size_t cursor_end = page.find("\" [");
      if (cursor_end == std::string::npos) return page;
      cursor = page.substr(2, cursor_end - 2);
      const std::string items = page.substr(cursor_end + 3, page.size() - cursor_end - 5);
      keys += (keys.empty() || items.empty() ? "" : " ") + items;
      after_page();
    } while (cursor != "0");
    return "[" + keys + "]";
  }

  ChildShards children;
  service::Session session;
  service::Service& service;
  bool on_cluster_port = false;
  cluster::ShardNumber unavailable = 0;
  std::function<void()> between_rounds = [] {};
};

// The values are large enough for a range to need several rounds.
void FillForSpanning(SimServer& server) {
  std::vector<std::string> words = {"MSET", "", "empty"};
  for (int i = 0; i < 600; ++i)
    words.insert(words.end(), {fmt::format("k{}", i), std::string(1000, 'v')});
  server.Connect().AskWords(words);
  server.Ask("SADD set x\nSET ttl v EX 9999\nMSET {t}1 a {t}2 b");
}

SIM_TEST(SpanningTest, RepliesEqualThoseOfOneServer) {
  FillForSpanning(*this);
  SpanningClient sharded(*this);
  RespClient model = Connect();
  const std::string script = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  for (const std::string& line : std::vector<std::string>{"MGET k1 none k2 set k1 ttl",
                                                          "EXISTS k1 k1 none k2 k3",
                                                          "TOUCH k1 k2 none",
                                                          "DBSIZE",
                                                          "KEYS *",
                                                          "KEYS k1?",
                                                          "KEYS none",
                                                          "BEACH.COUNT k1 k3",
                                                          "BEACH.COUNT k l LIMIT 7",
                                                          "BEACH.COUNT k",
                                                          "BEACH.RANGE k z",
                                                          "BEACH.RANGE k z REV",
                                                          "BEACH.RANGE z a",
                                                          "BEACH.RANGE k z LIMIT 301",
                                                          "BEACH.RANGE a z REV LIMIT 5",
                                                          "BEACH.RANGE a ~ PREFIX {t}",
                                                          "BEACH.OPEN k z REV",
                                                          "BEACH.NEXT 1 2",
                                                          "MSET k1 x k2 y new z k1 w",
                                                          "BEACH.NEXT 1 9999",
                                                          "BEACH.STORED 1 set",
                                                          "BEACH.STORED 1 k1",
                                                          "BEACH.NEXT 1 0",
                                                          "BEACH.NEXT 1 1",
                                                          "BEACH.NEXT 1 1",
                                                          "BEACH.OPEN a z",
                                                          "BEACH.CLOSE 2",
                                                          "BEACH.CLOSE 2",
                                                          "MSET a 1 b",
                                                          "MGET k1 k2 new a",
                                                          "DEL k1 k1 k2 k3 none",
                                                          "UNLINK k4 k5",
                                                          "BEACH.DELRANGE k2 k4",
                                                          "KEYS *",
                                                          "SCRIPT EXISTS " + script,
                                                          "BEACH.STORED SCRIPTS",
                                                          "SCRIPT LOAD return",
                                                          "BEACH.STORED SCRIPTS",
                                                          "SCRIPT FLUSH",
                                                          "FUNCTION DELETE none",
                                                          "FLUSHDB x",
                                                          "FLUSHDB",
                                                          "DBSIZE",
                                                          "RANDOMKEY",
                                                          "SCAN 0",
                                                          "SCAN 12345 COUNT 9999"}) {
    SCOPED_TRACE(line);
    EXPECT_EQ(sharded.Ask(line), model.Ask(line));
  }
}

SIM_TEST(SpanningTest, ScansContinueAcrossSplits) {
  FillForSpanning(*this);
  SpanningClient sharded(*this);
  std::vector<cluster::ShardNumber> splits = {4, 2};
  const auto split = [&] {
    if (splits.empty()) return;
    sharded.children.Split(splits.back());
    splits.pop_back();
  };
  EXPECT_EQ(sharded.Scan("COUNT 7", split), Ask("KEYS *"));
  EXPECT_EQ(sharded.Scan("MATCH *5 COUNT 1 TYPE string"), Ask("KEYS *5"));

  splits = {7};
  sharded.between_rounds = split;
  EXPECT_EQ(sharded.Ask("BEACH.RANGE k z REV"), Ask("BEACH.RANGE k z REV"));
  EXPECT_TRUE(splits.empty());

  EXPECT_EQ(sharded.Ask("BEACH.OPEN '' ''"), "1");
  sharded.children.Split(6);
  EXPECT_THAT(sharded.Ask("BEACH.NEXT 1 10"), HasSubstr("has split"));
}

SIM_TEST(SpanningTest, OnlyAWriteThatSomeShardHasAppliedIsUnknown) {
  FillForSpanning(*this);
  SpanningClient sharded(*this);
  sharded.unavailable = 2;  // It has the tags {b} and {f}.
  EXPECT_THAT(sharded.Ask("MSET {a} 1 {b} 2"), StartsWith("-UNKNOWN"));
  EXPECT_THAT(sharded.Ask("FLUSHALL"), StartsWith("-UNKNOWN"));
  EXPECT_EQ(sharded.Ask("DEL {b} {f}"), "-TRYAGAIN down");
  EXPECT_EQ(sharded.Ask("MGET {a} {b}"), "-TRYAGAIN down");
  EXPECT_EQ(sharded.Ask("BEACH.RANGE '' '' PREFIX {a}"), "[]");
  EXPECT_THAT(sharded.Ask("BEACH.PAGE HOLD"), StartsWith("-ERR only the nodes"));
}

SIM_TEST(SpanningTest, EachShardGetsThePathOfJsonMGet) {
  Ask("JSON.MSET {a} $ [1] {b} $ [2] {c} $ [3] {f} $ []\nSET {d} 4");
  SpanningClient sharded(*this);
  EXPECT_EQ(sharded.Ask("JSON.MGET {a} {b} none {c} {d} {f} {a} [0]"),
            R"(["1" "2" nil "3" nil nil "1"])");
  EXPECT_THAT(sharded.Ask("JSON.MGET {a} {b} $["), StartsWith("-ERR invalid JSON path"));
}

SIM_TEST(SpanningTest, TheClusterPortCoversTheShardsThatTheNodeLeads) {
  constexpr cluster::NodeId kSelf = 1, kOther = 2;
  FillForSpanning(*this);
  SpanningClient sharded(*this);
  sharded.on_cluster_port = true;
  service::LedShards& led = service().led_shards;
  const auto lead = [&](cluster::ShardNumber number) {
    for (service::ShardRoute& route : sharded.children.view.shards)
      route.master = route.leader = route.number == number ? kSelf : kOther;
    led.Note(sharded.children.view, kSelf, world.clock().MonotonicNanos());
  };
  lead(2);
  const std::string keys = sharded.children.Ask(2, {"keys", "*"});
  EXPECT_EQ(sharded.Ask("KEYS *"), keys);
  EXPECT_EQ(sharded.Ask("DBSIZE"), sharded.children.Ask(2, {"dbsize"}));
  EXPECT_FALSE(led.IsEventOfOtherNode("__keyspace@0__:{b}", "set"));
  EXPECT_TRUE(led.IsEventOfOtherNode("__keyevent@0__:set", "{a}"));
  EXPECT_FALSE(led.IsEventOfOtherNode("news", "{a}"));

  // An unknown cursor, or one of the other port, starts the scan again for all slots.
  const auto rest_of = [](const std::string& page) {
    return "SCAN " + page.substr(2, page.find('"', 2) - 2) + " COUNT 9999";
  };
  EXPECT_EQ(sharded.Ask("SCAN 192 COUNT 9999"), Ask("SCAN 0 COUNT 9999"));
  EXPECT_EQ(sharded.Ask(rest_of(Ask("SCAN 0"))), Ask("SCAN 0 COUNT 9999"));
  const std::string of_cluster_port = rest_of(sharded.Ask("SCAN 0"));
  sharded.on_cluster_port = false;
  EXPECT_EQ(sharded.Ask(of_cluster_port), Ask("SCAN 0 COUNT 9999"));
  EXPECT_EQ(Ask(of_cluster_port), Ask("SCAN 0 COUNT 9999"));
  sharded.on_cluster_port = true;

  EXPECT_EQ(sharded.Scan("COUNT 50", [&] { lead(6); }), keys) << "the cursor keeps its slots";
  lead(0);
  EXPECT_EQ(sharded.Ask("DBSIZE"), "0");
  EXPECT_NE(sharded.Scan("COUNT 50"), "[]");
  const std::uint64_t later = world.clock().MonotonicNanos() + service::LedShards::kMemoryNanos + 1;
  EXPECT_THAT(led.Recent(later), testing::IsEmpty());
}

SIM_TEST(SpanningTest, ReceiptsAreListedAsOnOneServer) {
  settings.job_queues = "q*";
  CutPower();
  std::string commands;
  for (int i = 0; i < 12; ++i)
    commands += fmt::format("SELECT {0}\nRPUSH q{1} a\nLPOP q{1}\n", i % 4 / 3, i);
  RespClient worker = Connect();
  worker.Ask(commands + "PING");
  SpanningClient sharded(*this);
  for (const char* options : {"", "COUNT 4", "COUNT 3 CURSOR 6", "COUNT 9", "DB 1", "QUEUE q5"}) {
    const std::string line = fmt::format("BEACH.RECEIPTS LIST {}", options);
    EXPECT_THAT(sharded.Ask(line), testing::AllOf(HasSubstr("queue"), Ask(line))) << line;
  }
  EXPECT_EQ(sharded.Ask("BEACH.STORED RECEIPTS"), "12");
  sharded.unavailable = 6;
  EXPECT_THAT(sharded.Ask("BEACH.RECEIPTS LIST"), StartsWith("-TRYAGAIN"));
}

}  // namespace
}  // namespace beachdb::server_test
