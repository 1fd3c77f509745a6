// Tests what the JSON commands write, their limits and their notifications. commands/json.txt has
// their replies.
#include <array>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "json/value.h"
#include "tests/server/simulated/sim_server.h"
#include "types/json/document.h"
#include "types/transfer/chunk.h"

namespace beachdb::server_test::json_test {
namespace {

// Returns an object whose member "items" has this many strings of about 1 KiB.
std::string LargeDocument(int items) {
  std::string text = R"({"count":0,"items":[)";
  for (int i = 0; i < items; ++i)
    text += fmt::format(R"({}"{:04}{}")", i == 0 ? "" : ",", i, std::string(1020, 'e'));
  return text + R"(],"done":false})";
}

SIM_TEST(JsonTest, AnEditWritesOnlyThePiecesThatChange) {
  RespClient client = Connect();
  ASSERT_EQ(client.AskWords({"JSON.SET", "d", "$", LargeDocument(4096)}), "OK");
  const auto bytes_written_by = [&](const std::string& line) {
    const std::uint64_t before = db().GetStats().user_bytes_written;
    EXPECT_THAT(client.Ask(line), testing::Not(StartsWith("-"))) << line;
    return db().GetStats().user_bytes_written - before;
  };
  for (const char* edit : {R"(JSON.MERGE d $ '{"done":true}')", "JSON.NUMINCRBY d count 10",
                           "JSON.SET d $.items[2000] null", "JSON.ARRPOP d items 1000"}) {
    const std::uint64_t bytes = bytes_written_by(edit);
    EXPECT_GT(bytes, 0u) << edit;
    EXPECT_LT(bytes, types::kPieceBytesMax) << edit;
  }
  for (const char* edit : {R"(JSON.MERGE d $ '{"done":true}')", "JSON.NUMINCRBY d count 0",
                           "JSON.SET d $.items[1999] null", "JSON.ARRTRIM d items 0 -1"})
    EXPECT_LT(bytes_written_by(edit), types::kPieceBytesMin / 2) << edit;
  CutPower();
  EXPECT_EQ(Ask("JSON.GET d count done items[1999]\nJSON.ARRLEN d items"),
            R"("{"count":10,"done":true,"items[1999]":null}", 4095)");
}

SIM_TEST(JsonTest, ADocumentInPiecesIsCopiedRenamedAndMeasured) {
  const std::string text = LargeDocument(1000);
  RespClient client = Connect();
  client.AskWords({"JSON.SET", "d", "$", text});
  EXPECT_EQ(client.Ask("COPY d copy\nJSON.CLEAR d items\nRENAME copy moved"), "1, 1, OK");
  EXPECT_TRUE(client.Ask("JSON.MGET moved d .") ==
              fmt::format(R"(["{}" "{}"])", text, LargeDocument(0)));
  EXPECT_NEAR(std::stod(client.Ask("MEMORY USAGE moved")), static_cast<double>(text.size()), 1000);
}

SIM_TEST(JsonTest, NoEditExceedsTheDepth) {
  const auto nested = [](std::size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  // Each command puts its value within two levels.
  for (const std::string command :
       {"JSON.SET d a[0] ", "JSON.SET d o.new ", "JSON.MSET d a[0] ", "JSON.MERGE d a[0] ",
        "JSON.MERGE d o.new ", "JSON.ARRAPPEND d a 1 ", "JSON.ARRINSERT d a 0 "}) {
    Ask(R"(JSON.SET d $ '{"a":[0],"o":{}}')");
    EXPECT_THAT(Ask(command + nested(json::kDepthMax - 1)), StartsWith("-ERR recursion limit"))
        << command;
    EXPECT_THAT(Ask(command + nested(json::kDepthMax - 2)), testing::Not(StartsWith("-")))
        << command;
    EXPECT_THAT(Ask("JSON.RESP d"), StartsWith("[{")) << command;
  }
}

SIM_TEST(JsonTest, ADocumentCannotGrowBeyondTheValueSizeButCanShrink) {
  const std::string string = fmt::format(R"('"{}"')", std::string(600, 's'));
  Ask(fmt::format("JSON.SET d $ [1]\nJSON.ARRAPPEND d $ {0} {0}", string));
  settings.max_value_size = 1024;
  const auto names_the_limit = testing::ContainsRegex("a JSON document may .*max-value-size");
  for (const char* growth : {"JSON.SET d [0] 10", "JSON.ARRAPPEND d $ 1", "JSON.NUMINCRBY d [0] 9",
                             R"(JSON.STRAPPEND d [1] '"x"')"})
    EXPECT_THAT(Ask(growth), names_the_limit) << growth;
  EXPECT_THAT(Connect().AskWords({"JSON.SET", "new", "$", LargeDocument(1)}), names_the_limit);
  EXPECT_THAT(Ask("MULTI\nSET k 1\nJSON.ARRAPPEND d $ 1\nEXEC\nEXISTS k"),
              testing::EndsWith("was undone, 0"));
  EXPECT_EQ(Ask("JSON.ARRPOP d . 0\nJSON.ARRLEN d"), R"("1", 2)");
}

SIM_TEST(JsonTest, AnExpensivePathEndsAtTheWorkLimit) {
  settings.max_request_size = 4u << 20;
  Connect().AskWords({"JSON.SET", "d", "$", LargeDocument(3000)});
  // The filter compares all items again for each item.
  for (const std::string command : {"JSON.GET", "JSON.MGET", "JSON.DEL"})
    EXPECT_THAT(Ask(command + " d $.items[?($.items[*]==$.count)]"),
                HasSubstr("may process 64.0 MiB"));
}

SIM_TEST(JsonTest, ADocumentThatOnlyEditsCanBuildIsImported) {
  settings.max_request_size = 4u << 20;
  // The parser spends the most work on numbers with a long exponent.
  std::string half = "[";
  for (int i = 0; i < 150'000; ++i) half += "1e100,";
  half += "0]";
  RespClient client = Connect();
  const std::string whole = fmt::format("[{0},{0}]", half);
  ASSERT_THAT(client.AskWords({"JSON.SET", "d", "$", whole}), HasSubstr("may process 64.0 MiB"));
  std::string rows;
  types::AppendRow(rows, std::array{std::string_view(whole)});
  const std::string chunk = types::Chunk{.type = types::Type::kJson, .rows = rows}.Encode();
  EXPECT_EQ(client.AskWords({"BEACH.IMPORT", "d", "0", chunk}), "OK");
  EXPECT_EQ(client.Ask("JSON.ARRLEN d"), "2");
}

SIM_TEST(JsonTest, AWritePublishesItsEventOnlyIfItFindsAValue) {
  RespClient subscriber = Connect();
  subscriber.Ask("CONFIG SET notify-keyspace-events Kd\nSUBSCRIBE __keyspace@0__:d");
  Ask(R"(JSON.SET d $ '{"a":[1],"b":true,"n":1,"s":""}')"
      "\nJSON.SET d $ 1 NX\nJSON.DEL d none\nJSON.CLEAR d s\nJSON.TOGGLE d $.n\n"
      "JSON.NUMINCRBY d $.b 1\nJSON.MSET d n 2\nJSON.MERGE d n 3\nJSON.NUMINCRBY d n 1\n"
      "JSON.TOGGLE d b\nJSON.ARRPOP d a\nJSON.CLEAR d n\nJSON.FORGET d s\nJSON.DEL d");
  for (const char* event :
       {"set", "mset", "merge", "numincrby", "toggle", "arrpop", "clear", "del", "del"}) {
    EXPECT_EQ(subscriber.Read(), fmt::format(R"(["message" "__keyspace@0__:d" "json.{}"])", event));
  }
}

SIM_TEST(JsonTest, AnEditAbortsWatchExactlyIfItPublishesItsEvent) {
  RespClient subscriber = Connect(), watcher = Connect();
  Ask(R"(JSON.SET d $ '{"a":[1],"empty":[],"n":0,"s":""}')");
  subscriber.Ask("CONFIG SET notify-keyspace-events Kd\nSUBSCRIBE __keyspace@0__:d");
  const auto expect = [&](const char* edit, bool is_write) {
    watcher.Ask("WATCH d");
    EXPECT_THAT(Ask(edit), testing::Not(testing::StartsWith("-"))) << edit;
    Pass();
    ASSERT_EQ(subscriber.HasReply(), is_write) << edit;
    if (is_write) subscriber.Read();
    EXPECT_EQ(watcher.Ask("MULTI\nEXEC"), is_write ? "OK, nil" : "OK, []") << edit;
  };
  for (const char* edit : {"JSON.SET d $.n 0", "JSON.NUMINCRBY d $.n 0", "JSON.MERGE d $ {}",
                           R"(JSON.STRAPPEND d $.s '""')", "JSON.ARRTRIM d $.a 0 -1"})
    expect(edit, true);
  for (const char* edit : {"JSON.ARRPOP d $.empty", "JSON.ARRPOP d empty", "JSON.DEL d $.none",
                           "JSON.CLEAR d $.n", "JSON.TOGGLE d $.n", "JSON.SET d $.n 1 NX"})
    expect(edit, false);
}

SIM_TEST(JsonTest, AnEditThatWouldApplyTwiceToOneValueIsRefused) {
  Ask(R"(JSON.SET d $ '[1,[],"",true]')");
  for (const char* edit : {"JSON.NUMINCRBY d $[0,0] 1", "JSON.ARRAPPEND d $[1,*] 1",
                           R"(JSON.STRAPPEND d $[2,-2] '"x"')", "JSON.TOGGLE d $[3,2:]"})
    EXPECT_THAT(Ask(edit), HasSubstr("matches a value twice")) << edit;
  EXPECT_EQ(Ask("JSON.TOGGLE d $[0,*]\nJSON.SET d $[0,0] 2\nJSON.DEL d $[1,1,2]\nJSON.GET d"),
            R"([nil nil nil nil 0], OK, 2, "[2,false]")");
}

SIM_TEST(JsonTest, AnEditOfOnePieceBreaksWatchesAndInvalidatesCaches) {
  RespClient writer = Connect(), watcher = Connect(), reader = Connect();
  writer.AskWords({"JSON.SET", "d", "$", LargeDocument(100)});
  watcher.Ask("WATCH d");
  reader.Ask("HELLO 3\nCLIENT TRACKING ON\nJSON.MGET none d count");
  EXPECT_EQ(writer.Ask("JSON.SET d count 1"), "OK");
  EXPECT_EQ(reader.Read(), R"(>["invalidate" ["d"]])");
  EXPECT_EQ(watcher.Ask("MULTI\nJSON.DEL d\nEXEC\nEXISTS d"), "OK, QUEUED, nil, 1");
}

}  // namespace
}  // namespace beachdb::server_test::json_test
