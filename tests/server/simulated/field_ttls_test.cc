// Tests the TTLs of hash fields together with the other features of the server. The model test
// compares their commands with Redis.
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "tests/server/simulated/collection_checks.h"
#include "types/transfer/chunk.h"

namespace beachdb::server_test::field_ttls_test {
namespace {

// Returns the names of the events that have arrived, each followed by a space.
std::string TakeEvents(RespClient& subscriber) {
  std::string events;
  while (subscriber.HasReply()) {
    const std::string message = subscriber.Read();
    const std::size_t name = message.rfind("__:") + 3;
    events += message.substr(name, message.find('"', name) - name) + " ";
  }
  return events;
}

std::string Unquoted(const std::string& reply) { return reply.substr(1, reply.size() - 2); }

SIM_TEST(FieldTtlsTest, NoCommandSeesAnExpiredFieldThatIsStillStored) {
  Ask("HSET h kept 1\nHSETEX h PX 10 FIELDS 4 a 5 b 5 c 5 d 5\nRPUSH l h");
  Pass(10);
  EXPECT_EQ(Ask("HLEN h\nHGETALL h\nHSCAN h 0\nHMGET h a kept\nHEXISTS h a\nHSTRLEN h a"),
            R"(1, ["kept" "1"], ["0" ["kept" "1"]], [nil "1"], 0, 0)");
  EXPECT_EQ(Ask("HRANDFIELD h\nHRANDFIELD h 5\nHRANDFIELD h -2\nSORT l BY none GET *->a"),
            R"("kept", ["kept"], ["kept" "kept"], [nil])");
  EXPECT_EQ(Ask("HTTL h FIELDS 1 a\nHEXPIRE h 9 FIELDS 1 a\nHPERSIST h FIELDS 1 a\nHDEL h a"),
            "[-2], [-2], [-2], 0");
  EXPECT_EQ(ExpectSoundCollections(db()).elements, 6u);
  EXPECT_EQ(Ask("HSET h a 1\nHSETNX h b 1\nHINCRBY h c 1\nHTTL h FIELDS 3 a b c"),
            "1, 1, 1, [-1 -1 -1]");
  EXPECT_EQ(Ask("HDEL h kept a b c\nEXISTS h"), "4, 0");
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
}

SIM_TEST(FieldTtlsTest, AHashWhoseFieldsHaveAllExpiredDoesNotExist) {
  for (const char* key : {"h", "list", "target", "string"})
    Ask(fmt::format("HSETEX {0} PX 5 FIELDS 1 a 1\nHSETEX {0} PX 10 FIELDS 1 b 1", key));
  Ask("EXPIRE h 100");
  Pass(9);
  EXPECT_EQ(Ask("DBSIZE\nHLEN h\nTTL h"), "4, 1, 100");
  Pass(1);
  const std::string reads = "EXISTS h\nTYPE h\nTTL h\nGET h\nDUMP h\nKEYS *\nDBSIZE\nRANDOMKEY";
  EXPECT_EQ(Ask(reads + "\nSCAN 0"), R"(0, none, -2, nil, nil, [], 0, nil, ["0" []])");
  EXPECT_THAT(Ask("MULTI\n" + reads + "\nEXEC"), HasSubstr("[0 none -2 nil nil [] 0 nil]"));
  EXPECT_EQ(Ask("RPUSH list x\nRENAMENX list target\nSET string 1 NX"), "1, 1, OK");
  EXPECT_EQ(Ask("HSET h a 2\nHGETALL h\nTTL h"), R"(1, ["a" "2"], -1)");
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 0);
}

SIM_TEST(FieldTtlsTest, ExpiredFieldsFreeTheirSpaceAfterRenamesCopiesAndAPowerCut) {
  Ask("HSET h kept 1\nHSETEX h PX 500 FIELDS 1000" + Numbers(2000) + "\nCOPY h copy\nRENAME h new");
  const std::string payload = Unquoted(Ask("DUMP new"));
  EXPECT_EQ(Connect().AskWords({"RESTORE", "restored", "0", payload}), "OK");
  EXPECT_EQ(Ask("HPEXPIRETIME restored FIELDS 2 0 kept"), Ask("HPEXPIRETIME new FIELDS 2 0 kept"));
  Ask("HSETEX extended PX 10 FIELDS 1 a 1\nHPEXPIRE extended 2500 FIELDS 1 a");
  CutPower();
  Pass(2000);
  EXPECT_EQ(ExpectSoundCollections(db()).elements, 4u);
  Pass(2000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 3);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
}

SIM_TEST(FieldTtlsTest, ARefusedCleanupIsRetriedOnlyOnceASecond) {
  Ask("HSET h kept 1\nHSETEX h PX 500 FIELDS 1 a 1\nBEACH.FLUSH");
  FailBatches(1000);
  Pass(5000);
  const std::uint64_t refused = service().metrics.writes_refused;
  EXPECT_GT(refused, 0u);
  EXPECT_LT(refused, 15u);
  EXPECT_EQ(Ask("HGETALL h"), R"(["kept" "1"])");
  fs.Heal();
  Pass(5000);
  EXPECT_EQ(CountRecords(db(), types::kCleanupPrefix), 0);
}

SIM_TEST(FieldTtlsTest, EachChangeAndEachExpiryIsAnnounced) {
  RespClient subscriber = Connect();
  subscriber.Ask("PSUBSCRIBE __keyevent*");
  Ask("CONFIG SET notify-keyspace-events EAn");
  const auto events_of = [&](const std::string& commands, std::uint64_t ms = 1) {
    Ask(commands);
    Pass(ms);
    return TakeEvents(subscriber);
  };
  EXPECT_EQ(events_of("HSETEX h EX 9 FIELDS 3 a 1 b 1 c 1"), "new hset hexpire ");
  EXPECT_EQ(events_of("HPERSIST h FIELDS 1 a\nHGETEX h PERSIST FIELDS 1 a"), "hpersist ");
  EXPECT_EQ(events_of("HEXPIRE h 0 FIELDS 1 c\nHEXPIRE h 1 NX FIELDS 1 b"), "hdel ");
  EXPECT_EQ(events_of("HPEXPIRE h 10 FIELDS 1 b", 2000), "hexpire hexpired ");
  EXPECT_EQ(events_of("HGETEX h PX 10 FIELDS 1 a", 2000), "hexpire hexpired del ");
  EXPECT_EQ(events_of("HSETEX h PX 1 FIELDS 1 a 1"), "new hset hexpire ");
  EXPECT_EQ(events_of("SET h 1 PX 10", 2000), "hexpired del new set expire expired ");
}

SIM_TEST(FieldTtlsTest, AnExpiryAbortsOnlyTheTransactionsThatWatchedBeforeIt) {
  Ask("HSETEX h EX 99 FIELDS 1 a 1\nHSETEX h PX 10 FIELDS 1 b 1\nHSETEX all PX 10 FIELDS 1 a 1");
  RespClient early = Connect(), late = Connect();
  early.Ask("WATCH h");
  Pass(10);
  late.Ask("WATCH h all");
  EXPECT_EQ(early.Ask("MULTI\nEXEC"), "OK, nil");
  Pass(2000);
  EXPECT_EQ(ExpectSoundCollections(db()).elements, 1u);
  EXPECT_EQ(late.Ask("MULTI\nEXEC"), "OK, []");
}

SIM_TEST(FieldTtlsTest, ACachedHashIsInvalidatedWhenAFieldExpires) {
  Ask("HSET h a 1 b 1\nHPEXPIRE h 100 FIELDS 1 b");
  RespClient client = Connect();
  client.Ask("HELLO 3\nCLIENT TRACKING ON\nHGETALL h");
  Pass(90);
  EXPECT_FALSE(client.HasReply());
  Pass(120);
  ASSERT_TRUE(client.HasReply());
  EXPECT_EQ(client.Read(), R"(>["invalidate" ["h"]])");
}

SIM_TEST(FieldTtlsTest, NoFieldExpiresBeforeTheLastChunkOfAnImport) {
  const auto import_row = [&](std::uint64_t part, bool more, types::Row row) {
    std::string rows;
    types::AppendRow(rows, row);
    return Connect().AskWords(
        {"BEACH.IMPORT", "h", "0", types::Chunk{types::Type::kHash, part, more, rows}.Encode()});
  };
  EXPECT_EQ(import_row(0, true, std::array<std::string_view, 3>{"a", "1", "1"}), "OK");
  Pass(2000);
  EXPECT_EQ(import_row(1, false, std::array<std::string_view, 2>{"b", "1"}), "OK");
  EXPECT_EQ(Ask("HKEYS h"), R"(["b"])");
  EXPECT_THAT(import_row(0, false, std::array<std::string_view, 3>{"a", "1", "0"}),
              HasSubstr("an optional expiry time"));
}

SIM_TEST(FieldTtlsTest, NoFollowedFieldExpiresBeforeTheRelease) {
  Ask("HSETEX dumped PX 10 FIELDS 1 a 1");
  const std::string payload = Unquoted(Ask("DUMP dumped"));
  Pass(10);
  std::string commands;
  using Words = std::vector<std::string_view>;
  for (const Words& row :
       {Words{"0", "RESTORE", "restored", "0", payload},
        Words{"0", "HSETEX", "h", "PXAT", "5", "FIELDS", "2", "a", "1", "b", "1"},
        Words{"0", "HPERSIST", "h", "FIELDS", "1", "b"}})
    types::AppendRow(commands, row);
  Ask("BEACH.FOLLOW CLAIM one");
  EXPECT_EQ(Connect().AskWords({"BEACH.FOLLOW", "APPLY", "one", "two", "", commands}), "OK");
  Pass(2000);
  EXPECT_EQ(Ask("HLEN restored\nHPEXPIRETIME h FIELDS 1 a\nHTTL h FIELDS 1 a"), "1, [5], [0]");
  EXPECT_EQ(Ask("BEACH.FOLLOW RELEASE two \"\"\nBEACH.FOLLOW END two"), "nil, OK");
  EXPECT_EQ(Ask("EXISTS restored\nHKEYS h"), R"(0, ["b"])");
  Pass(2000);
  EXPECT_EQ(CountRecords(db(), types::kBodyPrefix), 1);
}

}  // namespace
}  // namespace beachdb::server_test::field_ttls_test
