// The guarantees of a pipeline that do not depend on its length or on the fate of its client.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "service/evaluator.h"
#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::pipeline_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

// A client that has ended its output is no longer read from, so the server learns of its departure
// from a failed send. Otherwise it learns of it from a failed read.
SIM_TEST(PipelineTest, ReceivedWritesRunInOrderWhetherASendOrAReadFindsTheClientGone) {
  settings.connection_window = 16u << 10;
  Ask("SETRANGE large 200000 x");
  for (const bool ends_output : {true, false}) {
    for (const std::string obstacle : {"DEL nothing", "GET large"}) {
      for (const std::string between : {"PING", "GET log", "KEYS *", "SELECT 0"}) {
        SCOPED_TRACE(obstacle + ", " + between + (ends_output ? ", failed send" : ", failed read"));
        Ask("DEL log");
        std::string lines = obstacle;
        for (const char digit : std::string("123456"))
          lines.append("\n").append(between).append("\nAPPEND log ") += digit;
        if (obstacle == "DEL nothing") log.HoldTurns();
        {
          RespClient client = Connect();
          client.Send(lines);
          if (ends_output) client.stream().EndWriting();
          Pass();
          EXPECT_EQ(Ask("GET log"), "nil");
        }
        log.Release();
        Pass(100);
        EXPECT_EQ(service().metrics.connections, 0u);
        EXPECT_EQ(service().memory.used(), 0u);
        EXPECT_EQ(Ask("GET log"), "\"123456\"");
      }
    }
  }
}

SIM_TEST(PipelineTest, RepliesBeforeAWriteAreSentWithItsReplyOrAfterAFewMilliseconds) {
  RespClient client = Connect();
  client.Ask("PING");
  log.HoldTurns();
  client.Send("GET a\nSET a 1");
  Pass();
  EXPECT_FALSE(client.HasReply());
  Pass(5);
  EXPECT_TRUE(client.HasReply());
  EXPECT_EQ(client.Read(), "nil");
  log.Release();
  EXPECT_EQ(client.Read(), "OK");
  client.Send("GET a\nBLPOP queue 0");
  Pass();
  EXPECT_TRUE(client.HasReply());
}

// The requests arrive in one event loop iteration, and so share their batches of lookups.
SIM_TEST(PipelineTest, TheReadsOfManyConnectionsGetTheirOwnRepliesFromOneBatch) {
  settings.inline_elements = 0;
  Ask("SET cold c\nBEACH.FLUSH");
  Restart(*this);
  Ask("MSET a 1 b 2\nHSET hash f 3\nSETRANGE chunks 5000 x");
  const std::pair<const char*, const char*> kReads[] = {
      {"GET a", R"("1")"},
      {"MGET b a none a b", R"(["2" "1" nil "1" "2"])"},
      {"GET cold", R"("c")"},
      {"GETRANGE chunks -1 -1", R"("x")"},
      {"EXISTS a b a b a b a b a b a b a b a b a none", "17"},
      {"PING", "PONG"},
      {"HGET hash f", R"("3")"}};
  std::vector<RespClient> clients;
  clients.reserve(40);
  while (clients.size() < 40) clients.emplace_back(Connect()).Ask("PING");
  for (std::size_t shift = 0; shift < std::size(kReads); ++shift) {
    const auto read_of = [&](std::size_t i) { return kReads[(i + shift) % std::size(kReads)]; };
    for (std::size_t i = 0; i < clients.size(); ++i)
      clients[i].Send(read_of(i).first + std::string(i % 3 == 0 ? "\nSET a 1" : ""));
    for (std::size_t i = 0; i < clients.size(); ++i) {
      EXPECT_EQ(clients[i].Read(), read_of(i).second) << read_of(i).first;
      if (i % 3 == 0) EXPECT_EQ(clients[i].Read(), "OK");
    }
  }
}

// Exactly one of the keys a and b exists at any time. The key is renamed while the first batch of
// lookups waits for the disk, and the command is tried at every position around the batch's end.
SIM_TEST(PipelineTest, ACommandReadsOneStateWhereverItsKeysFallInTheLookupBatches) {
  Ask("SET cold 1\nBEACH.FLUSH");
  Restart(*this);
  bool renamed = false;
  const auto rename = [&](const FileCall&) {
    if (std::exchange(renamed, true)) return;
    EXPECT_TRUE(db().Write(BatchBuilder().Delete("a").Put("b", "1").batch()).ok());
  };
  fs.Inject({.ops = {FileOp::kRead}, .name = ".sst", .then = rename});
  RespClient client = Connect();
  constexpr int kBatch = service::Evaluator::kLookahead;
  for (const std::string command : {"MGET a b", "EXISTS a b", "MGET a warm b"}) {
    for (int before = kBatch - 3; before <= kBatch + 1; ++before) {
      SCOPED_TRACE(command + " after " + std::to_string(before) + " lookups");
      ASSERT_EQ(client.Ask("MSET a 1 b 1 warm 2\nDEL b"), "OK, 1");
      std::string lines = "GET cold\n";
      for (int i = 1; i < before; ++i) lines += "GET other" + std::to_string(i) + "\n";
      BlockWrites(*this, client);  // The reads arrive meanwhile, and so form one pipeline.
      client.Send(lines + command);
      Pass();
      renamed = false;
      log.Release();
      client.Read(1 + before);
      EXPECT_THAT(client.Read(), testing::AnyOf("1", "[\"1\" nil]", "[nil \"1\"]",
                                                "[\"1\" \"2\" nil]", "[nil \"2\" \"1\"]"));
      EXPECT_TRUE(renamed);
    }
  }
}

// The first value uses up most of the bytes that one batch may load, so a worker repeats the lookup
// of the second one.
SIM_TEST(PipelineTest, ACommandReadsOneStateIfOneOfItsLookupsIsRepeated) {
  ASSERT_EQ(Connect().AskWords({"MSET", "first", std::string(450'000, 'x'), "second",
                                std::string(100'000, 'y'), "cold", "1"}),
            "OK");
  Ask("BEACH.FLUSH");
  Restart(*this);
  RespClient client = Connect();
  ASSERT_EQ(client.Ask("SET a 1"), "OK");
  bool renamed = false;
  const auto rename = [&](const FileCall&) {
    renamed = true;
    EXPECT_TRUE(db().Write(BatchBuilder().Delete("a").Put("b", "1").batch()).ok());
  };
  BlockWrites(*this, client);
  client.Send("GET cold\nGETRANGE first 0 0\nMGET a second b");
  Pass();
  fs.Inject({.ops = {FileOp::kRead}, .name = ".sst", .times = 1, .then = rename});
  log.Release();
  client.Read(3);
  const std::string reply = client.Read();
  EXPECT_TRUE(renamed);
  EXPECT_NE(reply.starts_with("[nil "), reply.ends_with(" nil]")) << "exactly one of a and b";
}

}  // namespace
}  // namespace beachdb::server_test::pipeline_test
